import EngineKit

extension CmanRefusal: CustomStringConvertible {
    /// The sender and the reason, for the log.
    public var description: String {
        switch self {
        case .malformed(let error, let source): "a packet from \(source) that cannot be read: \(error)"
        case .foreignCluster(let number, let source):
            "a packet from \(source), which is in another cluster (number \(number))"
        case .wrongAddress(let node, let source):
            "a packet from \(source) with the id of node \(node), which is a member at another address"
        case .stranger(let message, let source): "\(message) from \(source), which is not a member"
        case .unexpected(let message, let detail, let source):
            "\(message) from \(source), which is unexpected in this state: \(detail)"
        }
    }
}
