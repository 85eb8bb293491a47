import ClusterServices

/// Something that happened to a cluster, as a bridge or relay saw it.
public struct StatusEvent: Codable, Sendable, Equatable {
    /// What it is about. A later version may have further kinds.
    public enum Kind: String, Sendable, CaseIterable {
        /// A node has come, on `side`.
        case up
        /// A node is gone from `side`.
        case down
        /// A node's proxy on `side` has come, gone, or is about to.
        case proxy
        /// The quorum of a side.
        case quorum
        /// A ring has formed, or is being formed anew.
        case ring
        /// How far the upgrade is.
        case progress
        /// Something was refused.
        case refused
        /// What an operator has to look at.
        case alarm
        /// The connection between two gateways has come up or gone down.
        case link
        /// A gateway has lost messages, or may have.
        case gap
    }

    /// Counts up from 1 since the process began.
    public var number: UInt64
    /// Seconds since 1970.
    public var time: Double
    /// A `Kind`, by its name.
    public var kind: String
    /// The side on which it happened, if on one of two.
    public var side: String?
    /// The node that it happened to, if to one.
    public var node: UInt32?
    /// The same for people.
    public var text: String
    /// Of a bridge: how it changed who is in the cluster.
    public var clm: ClusterView.Notification?
}

/// The last events of a process.
package struct StatusEvents: Sendable {
    /// From the oldest to the newest.
    package private(set) var list: [StatusEvent] = []
    private var count: UInt64 = 0

    /// As many as somebody reads who comes back after a while; the log has them all.
    package static let limit = 100

    package init() {}

    /// Adds what happens at `time`, in nanoseconds since 1970.
    package mutating func add(
        _ kind: StatusEvent.Kind,
        side: String? = nil,
        node: UInt32? = nil,
        clm: ClusterView.Notification? = nil,
        _ text: String,
        at time: Int64
    ) {
        count += 1
        if list.count == Self.limit { list.removeFirst() }
        list.append(StatusEvent(number: count, time: Double(time) / 1e9, kind: kind.rawValue, side: side, node: node, text: text, clm: clm))
    }
}
