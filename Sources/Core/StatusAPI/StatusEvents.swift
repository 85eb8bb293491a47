import ClusterServices

/// A cluster event, as seen by a bridge or relay.
public struct StatusEvent: Codable, Sendable, Equatable {
    /// A later version may add kinds.
    public enum Kind: String, Sendable, CaseIterable {
        /// A node has joined `side`.
        case up
        /// A node has left `side`.
        case down
        /// A node's proxy on `side` has changed its phase.
        case proxy
        /// The quorum of a side has changed.
        case quorum
        /// A ring has formed, or is re-forming.
        case ring
        /// The upgrade has progressed.
        case progress
        /// Something was refused.
        case refused
        /// An event that needs the operator's attention.
        case alarm
        /// The connection between two gateways has come up or gone down.
        case link
        /// A gateway has lost messages, or may have.
        case gap
    }

    /// Counts from 1 since the process started.
    public var number: UInt64
    /// Seconds since 1970.
    public var time: Double
    /// A `Kind`, by its name.
    public var kind: String
    /// The affected side, if any.
    public var side: String?
    /// The affected node, if any.
    public var node: UInt32?
    /// The event in words.
    public var text: String
    /// For a bridge, the resulting change of the cluster's membership.
    public var clm: ClusterView.Notification?
}

/// The recent events of a process.
package struct StatusEvents: Sendable {
    /// Oldest first.
    package private(set) var list: [StatusEvent] = []
    private var count: UInt64 = 0

    /// Enough for an operator who returns after a while. The log has all events.
    package static let limit = 100

    package init() {}

    /// `time` is in nanoseconds since 1970.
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
        list.append(
            StatusEvent(
                number: count,
                time: Double(time) / 1e9,
                kind: kind.rawValue,
                side: side,
                node: node,
                text: text,
                clm: clm
            )
        )
    }
}
