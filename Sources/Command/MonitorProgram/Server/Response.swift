import NIOHTTP1

struct Response {
    var status = HTTPResponseStatus.ok
    var type = "text/plain; charset=utf-8"
    var body: String
    /// The Content-Security-Policy.
    var policy = "default-src 'none'"
    /// Further headers.
    var headers: [(String, String)] = []

    /// The response headers. No response may be cached or shared with another origin.
    var head: HTTPHeaders {
        HTTPHeaders(
            [
                ("Content-Type", type),
                ("Content-Security-Policy", "\(policy); base-uri 'none'; form-action 'none'; frame-ancestors 'none'"),
                ("X-Content-Type-Options", "nosniff"), ("Referrer-Policy", "no-referrer"),
                ("Cross-Origin-Resource-Policy", "same-origin"),
                ("Cache-Control", "no-store"), ("Connection", "close"),
            ] + headers
        )
    }
}
