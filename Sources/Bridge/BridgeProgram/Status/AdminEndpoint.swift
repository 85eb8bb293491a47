import BridgeStatusAPI
import LinuxRuntime
import StatusAPI

/// Answers `ringbridge status` for a bridge.
final class AdminEndpoint: Sendable {
    private let endpoint: StatusEndpoint

    /// Listens at `path`, as `StatusEndpoint` does.
    init(path: String) throws(SystemCallError) {
        endpoint = try StatusEndpoint(path: path, of: "bridge")
    }

    var process: StatusEndpoint.Process { endpoint.process }

    /// Replaces the snapshot.
    func publish(_ document: StatusDocument) {
        endpoint.publish { try? Array(StatusCoding.encode(document).utf8) }
    }
}
