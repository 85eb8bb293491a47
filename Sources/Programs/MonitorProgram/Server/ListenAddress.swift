import Configuration
import Reporting
import WireFormat

/// Where a monitor answers: on this host only.
public enum ListenAddress: Sendable, Hashable, CustomStringConvertible {
    /// At a Unix socket.
    case path(String)
    /// At a TCP port of a loopback address; port 0 is any that is free.
    case loopback(Endpoint)

    /// An address that cannot be used, and what to do instead.
    public struct Refusal: Error, CustomStringConvertible {
        /// What is wrong with it.
        public var description: String
    }

    /// Reads `/PATH`, `127.0.0.1:PORT`, `[::1]:PORT` or `localhost:PORT`.
    public init(_ text: String) throws(Refusal) {
        if text.hasPrefix("/") {
            self = .path(text)
            return
        }
        let text = text.hasPrefix("localhost:") ? "127.0.0.1" + text.dropFirst(9) : text
        guard let endpoint = Endpoint(text) else {
            throw Refusal(description: "--listen \(text.visible): use 127.0.0.1:PORT, or the absolute path of a Unix socket")
        }
        guard endpoint.address.isLoopback else {
            throw Refusal(
                description:
                    """
                    --listen \(endpoint): the monitor has no authentication, so it listens on this host only; use \
                    127.0.0.1:\(endpoint.port), and reach it from other hosts through a reverse proxy or `ssh -L`
                    """
            )
        }
        self = .loopback(endpoint)
    }

    /// As a browser or curl wants it.
    public var description: String {
        switch self {
        case .path(let path): path
        case .loopback(let endpoint): "http://\(endpoint)/"
        }
    }
}
