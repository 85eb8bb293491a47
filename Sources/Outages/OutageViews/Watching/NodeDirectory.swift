import Captures
import Dissection
import OutageLedger
import WireFormat

/// Maps addresses to nodes, and records when each node last sent.
///
/// The sender id in a packet is not always reliable: openais 0.80 retransmits a token under the id of the node that
/// created it, and a retransmitted message names its author. The source address and port are always the sender's own.
package struct NodeDirectory {
    private struct Entry {
        var node: UInt32
        /// Whether the id comes from a JOIN, a merge detect or a knet packet, which always carry the sender's own id.
        var isCertain: Bool
    }

    /// When a node sent. Closely spaced packets form one burst, and the packet before a burst shows whether the node
    /// had stalled.
    package struct Activity {
        package var first: Moment
        package var last: Moment
        /// When the latest burst began, and the last packet before it.
        var burst: Moment
        var beforeBurst: Moment?
        package var packets = 0
        package var bytes = 0
    }

    private var entries: [IPAddress: Entry] = [:]
    package private(set) var activities: [UInt32: Activity] = [:]
    private static let addressLimit = 16_384
    /// A pause that ends a burst.
    private static let burstGap = 20 * Span.millisecond

    package init() {}

    /// The node that sends from `address`.
    package subscript(address: IPAddress?) -> UInt32? { address.flatMap { entries[$0]?.node } }

    /// The addresses that are known, by node.
    package var addresses: [UInt32: [IPAddress]] {
        Dictionary(grouping: entries.keys) { entries[$0]?.node ?? 0 }.mapValues { $0.sorted() }
    }

    /// Learns the sender's node id from a packet, and returns it.
    package mutating func process(_ packet: Dissection, _ kind: PacketKind) -> UInt32? {
        guard let source = packet.content.source, packet.dialect != nil else { return nil }
        let isOwn = kind.namesSender
        let isMcast = kind == .mcast
        var entry = entries[source]
        // A leave message of corosync 2 may name its sender only in the failed list.
        let leaver =
            packet.facts.isLeave && kind == .join && packet.facts.failed.count == 1 ? packet.facts.failed.first : nil
        if let node = packet.node == 0 ? leaver : packet.node ?? leaver, node != 0, !isMcast,
            entry == nil || (entry?.isCertain == false && isOwn)
        {
            entry = Entry(node: node, isCertain: isOwn)
            if entries.count < Self.addressLimit || entries[source] != nil { entries[source] = entry }
        }
        guard let node = entry?.node ?? packet.node, node != 0 else { return nil }
        note(packet, of: node)
        return node
    }

    private mutating func note(_ packet: Dissection, of node: UInt32) {
        let now = Moment(packet)
        guard activities[node] != nil || activities.count < Self.addressLimit else { return }
        var activity = activities[node] ?? Activity(first: now, last: now, burst: now)
        if now.time - activity.last.time > Self.burstGap {
            activity.beforeBurst = activity.last
            activity.burst = now
        }
        activity.last = now
        activity.packets += 1
        activity.bytes += packet.frameLength.original
        activities[node] = activity
    }
}

extension StaticString {
    /// Whether it is one of `names`. Equal literals in one program usually share their storage.
    package func isOne(of names: StaticString...) -> Bool {
        names.contains { $0.isEqual(to: self) }
    }
}
