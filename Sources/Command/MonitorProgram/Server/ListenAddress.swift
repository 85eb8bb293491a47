import Configuration
import Reporting
import WireFormat

/// The address of a monitor, which is always local.
public enum ListenAddress: Sendable, Hashable, CustomStringConvertible {
    /// A Unix socket.
    case path(String)
    /// A TCP port on a loopback address. Port 0 selects a free one.
    case loopback(Endpoint)

    /// The address cannot be used. The text includes the remedy.
    public struct Refusal: Error, CustomStringConvertible {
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
            throw Refusal(
                description: "--listen \(text.visible): use 127.0.0.1:PORT, or the absolute path of a Unix socket"
            )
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

    /// The form that a browser or curl accepts.
    public var description: String {
        switch self {
        case .path(let path): path
        case .loopback(let endpoint): "http://\(endpoint)/"
        }
    }
}
