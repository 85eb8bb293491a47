/// The cluster's membership, in the terms of the SA Forum's membership service, saClm
/// (docs/reference/clients.md#track-the-membership).
public struct ClusterView: Sendable, Hashable, Codable {
    /// A member (`SaClmClusterNodeT`).
    public struct Node: Sendable, Hashable, Codable {
        /// Its id.
        public var nodeID: UInt32
        /// Its name.
        public var nodeName: String
        /// Its address, as text.
        public var nodeAddress: String
        /// Its boot time, in nanoseconds since 1970; nil if its protocol does not report one.
        public var bootTimestamp: UInt64?
        /// The view in which it was seen to join.
        public fileprivate(set) var initialViewNumber: UInt64 = 0

        /// A node that is in no view yet.
        public init(id: UInt32, name: String, address: String, bootTimestamp: UInt64? = nil) {
            nodeID = id
            nodeName = name
            nodeAddress = address
            self.bootTimestamp = bootTimestamp
        }
    }

    /// How a node changed (`SaClmClusterChangesT`).
    public enum Change: String, Sendable, Hashable, Codable {
        case noChange = "no-change"
        case joined
        case left
        /// It is still a member, with a different name, address or boot time.
        case reconfigured
    }

    /// A node and its change (`SaClmClusterNotificationT`).
    public struct Notification: Sendable, Hashable, Codable {
        /// The view that it came with.
        public var viewNumber: UInt64
        /// The node. For a node that has left, its last known state.
        public var clusterNode: Node
        public var clusterChange: Change
    }

    /// The number of the view.
    public private(set) var viewNumber: UInt64 = 0
    /// The members, ascending by id.
    public private(set) var members: [Node] = []

    /// A view without members.
    public init() {}

    /// Every member, unchanged: the answer to `SA_TRACK_CURRENT`.
    public var current: [Notification] {
        members.map { Notification(viewNumber: viewNumber, clusterNode: $0, clusterChange: .noChange) }
    }

    /// Sets the members to `nodes` and returns the changes, departures first. If the protocol supplies no `number`,
    /// views are numbered consecutively.
    public mutating func update(to nodes: [Node], number: UInt64? = nil) -> [Notification] {
        let next = number ?? viewNumber + 1
        var former = Dictionary(members.map { ($0.nodeID, $0) }) { first, _ in first }
        var changes: [(Node, Change)] = []
        members = nodes.sorted { $0.nodeID < $1.nodeID }.map { node in
            var node = node
            let known = former.removeValue(forKey: node.nodeID)
            node.initialViewNumber = known?.initialViewNumber ?? next
            node.bootTimestamp = node.bootTimestamp ?? known?.bootTimestamp
            // Learning a node's boot time does not count as a change.
            var before = known
            if known?.bootTimestamp == nil { before?.bootTimestamp = node.bootTimestamp }
            if before != node { changes.append((node, known == nil ? .joined : .reconfigured)) }
            return node
        }
        changes = former.values.sorted { $0.nodeID < $1.nodeID }.map { ($0, .left) } + changes
        if number != nil || !changes.isEmpty { viewNumber = next }
        return changes.map { Notification(viewNumber: next, clusterNode: $0, clusterChange: $1) }
    }
}
