/// The state of the upgrade that a relay knows and the daemons do not.
public struct RelayState: Sendable {
    /// Which corosync a node runs.
    public enum NodeState: String, Codable, Sendable {
        case old, upgraded
        /// The node is down, or has not been heard yet.
        case silent
        /// This node has no relay that could know.
        case unknown
    }

    public enum Progress: String, Codable, Sendable, CaseIterable {
        /// Packets pass through the relays.
        case mixed
        /// Every node is upgraded, and this node's direct paths are verified.
        case complete
        /// The relays are bypassed.
        case aside
    }

    public enum Completion: String, Codable, Sendable {
        case reopened, open, committed
    }

    package struct Node: Sendable {
        package var id: UInt32
        package var name: String
        package var standing: NodeState

        package init(id: UInt32, name: String, standing: NodeState) {
            self.id = id
            self.name = name
            self.standing = standing
        }
    }

    package var nodes: [Node]
    package var progress: Progress
    package var completion: Completion?
    /// The nodes whose relay does not have `completion` on disk.
    package var unrecorded: [String] = []
    /// Whether corosync's port is open.
    package var hasDaemon = true
    package var hasGuard = true
    /// The problems that the relay has detected itself, each with its remedy.
    package var problems: [String] = []

    package init(nodes: [Node], progress: Progress) {
        self.nodes = nodes
        self.progress = progress
    }
}
