/// A workload command for the nodes of a bridged cluster. Nodes are numbered from 0.
public enum BridgedCommand: Sendable, Hashable, CustomStringConvertible {
    /// A node sends its next message of so many bytes to another, or to all.
    case send(node: Int, to: Int?, length: Int)
    /// A node leaves its side cleanly and rejoins on the other: an upgrade step or a rollback.
    case move(node: Int)

    public var description: String {
        switch self {
        case .send(let node, let target, let length):
            "node \(node) sends \(length) bytes to \(target.map { "node \($0)" } ?? "all")"
        case .move(let node): "node \(node) moves to the other side"
        }
    }
}
