import EngineKit

extension TotemRefusal: CustomStringConvertible {
    /// The sender and the reason, for the log.
    public var description: String {
        switch self {
        case .malformed(let error, let source): "a malformed packet from \(source): \(error)"
        case .foreignDialect(let source): "a packet from \(source) that uses a different protocol than this ring"
        case .unknownNode(let node, let source):
            "a packet from \(source) with node id \(node), which is not in the nodelist"
        case .unknownAddress(let node, let source):
            "a packet from \(source), which is not the configured address of node \(node)"
        case .brokenFragment(let node): "a packet from node \(node) with inconsistent message fragments"
        }
    }
}
