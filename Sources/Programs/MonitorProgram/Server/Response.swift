import NIOHTTP1

/// An answer to a request.
struct Response {
    var status = HTTPResponseStatus.ok
    var type = "text/plain; charset=utf-8"
    var body: String
    /// What the browser may do with a page.
    var policy = "default-src 'none'"
    /// Further headers.
    var headers: [(String, String)] = []

    /// What the protocol wants to know of it. No answer is worth keeping, nor anybody else's business.
    var head: HTTPHeaders {
        HTTPHeaders(
            [
                ("Content-Type", type),
                ("Content-Security-Policy", "\(policy); base-uri 'none'; form-action 'none'; frame-ancestors 'none'"),
                ("X-Content-Type-Options", "nosniff"), ("Referrer-Policy", "no-referrer"), ("Cross-Origin-Resource-Policy", "same-origin"),
                ("Cache-Control", "no-store"), ("Connection", "close"),
            ] + headers
        )
    }
}
