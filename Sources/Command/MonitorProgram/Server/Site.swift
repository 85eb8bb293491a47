import NIOHTTP1
import Reporting
import StatusQueries
import WireFormat

/// The monitor's routes, all of which are read-only.
struct Site: Sendable {
    let watch: StatusWatch

    enum Answer {
        case response(Response)
        /// Live events, for as long as the client stays connected.
        case stream(EventStream)
    }

    func answer(_ request: HTTPRequestHead) -> Answer {
        guard Self.isForThisHost(request) else {
            return .response(
                Response(
                    status: .misdirectedRequest,
                    body:
                        """
                        The Host header must be localhost or a loopback address. Make your reverse proxy send `Host: \
                        localhost`.\n
                        """
                )
            )
        }
        guard request.method == .GET || request.method == .HEAD else {
            return .response(
                Response(
                    status: .methodNotAllowed,
                    body: "The monitor is read-only.\n",
                    headers: [("Allow", "GET, HEAD")]
                )
            )
        }
        let snapshot = watch.snapshot
        switch request.uri.prefix(while: { $0 != "?" }) {
        case "/":
            return .response(
                Response(
                    type: "text/html; charset=utf-8",
                    body: StatusPage(snapshot: snapshot).html,
                    policy: StatusPage.policy
                )
            )
        case "/events":
            guard request.method == .GET,
                request.headers[canonicalForm: "Accept"].contains(where: { $0.hasPrefix("text/event-stream") })
            else { return .response(Response(type: "application/json", body: EventStream.list(of: snapshot))) }
            return .stream(EventStream(after: request.headers.first(name: "Last-Event-ID")))
        case "/healthz": return .response(Self.health(snapshot))
        case "/metrics":
            return .response(
                Response(type: "text/plain; version=0.0.4; charset=utf-8", body: ProgramMetrics.text(of: snapshot))
            )
        case "/status":
            guard let json = try? snapshot.status?.json else {
                return .response(Response(status: .serviceUnavailable, body: "no answer: \(snapshot.failure)\n"))
            }
            return .response(Response(type: "application/json", body: json))
        default:
            return .response(
                Response(
                    status: .notFound,
                    body: "Not found. The paths are /, /events, /healthz, /metrics and /status.\n"
                )
            )
        }
    }

    /// Protects against DNS rebinding, in which a foreign page points its own name at this host to read the responses.
    /// Browsers always send the host name that they requested.
    static func isForThisHost(_ request: HTTPRequestHead) -> Bool {
        let hosts = request.headers["Host"]
        guard let host = hosts.first else { return request.version.major == 1 && request.version.minor == 0 }
        guard hosts.count == 1 else { return false }
        // A client behind a tunnel or a proxy names another port, so any port is accepted.
        let name = host.lowercased()
        if name == "localhost" || name.hasPrefix("localhost:") && UInt16(name.dropFirst(10)) != nil { return true }
        let endpoint = Endpoint(name) ?? Endpoint(name + ":80")
        return endpoint?.address.isLoopback ?? false
    }

    /// A liveness check. Problems are listed but are not a failure, because nodes leave and join during an upgrade.
    private static func health(_ snapshot: StatusWatch.Snapshot) -> Response {
        guard let status = snapshot.status else {
            return Response(status: .serviceUnavailable, body: "no answer: \(snapshot.failure)\n")
        }
        guard status.age.isFresh else {
            return Response(status: .serviceUnavailable, body: "hangs: \(status.problems.first?.visible ?? "")\n")
        }
        guard !status.problems.isEmpty else { return Response(body: "ok\n") }
        return Response(body: "needs attention\n" + status.problems.map { "\($0.visible)\n" }.joined())
    }
}
