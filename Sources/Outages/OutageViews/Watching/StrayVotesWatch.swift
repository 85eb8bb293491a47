import CmanWire
import OutageLedger

/// Notices a RECONFIG of votes that reaches members which have dropped its sender. Kernel cman then follows a null
/// pointer (docs/protocol/cman-membership.md#unsafe-input).
package struct StrayVotesWatch {
    package struct Crash {
        package var sender: UInt32
        /// The first copy of the RECONFIG.
        package var sent: Moment
        /// The acknowledgement of the copy that arrived.
        package var received: Moment
        /// Whether the node has joined again, which takes a reboot.
        package var hasRejoined = false
    }

    private struct Change {
        var sequence: UInt16
        var sent: Moment
        var receivers: Set<UInt32> = []
    }

    /// By the node that received it.
    package private(set) var crashes: [UInt32: Crash] = [:]
    private var changes: [UInt32: Change] = [:]
    /// The members that have dropped each node since it last took part in a transition.
    private var droppers: [UInt32: Set<UInt32>] = [:]
    private var hellos: [UInt32: CmanHello] = [:]
    /// Acknowledgements so late that the receiver may have dropped the sender meanwhile. Its next HELLO tells.
    private var suspicions: [UInt32: Crash] = [:]

    /// Kernel cman has no more nodes than this.
    private static let limit = 1024
    /// The members drop a node that has not acknowledged a message for this long.
    private static let shortestDrop = 3 * Span.second

    package mutating func note(that holder: UInt32, hasDropped node: UInt32) {
        guard holder != node, droppers.count < Self.limit, droppers[node]?.count ?? 0 < Self.limit else { return }
        droppers[node, default: []].insert(holder)
    }

    package mutating func process(_ cman: CmanPacket, from node: UInt32, to receiver: UInt32?, at now: Moment) {
        guard max(changes.count, hellos.count, suspicions.count, crashes.count) < Self.limit else { return }
        switch cman.body {
        case .reconfig(let change) where change.parameter == CmanParameter.nodeVotes.rawValue:
            guard changes[node]?.sequence != cman.header.sequence else { return }
            changes[node] = Change(sequence: cman.header.sequence, sent: now)
        case .ack:
            guard let sender = receiver, let change = changes[sender], change.sequence == cman.header.acknowledgement,
                change.receivers.count < Self.limit, changes[sender]?.receivers.insert(node).inserted == true
            else { return }
            let crash = Crash(sender: sender, sent: change.sent, received: now)
            if droppers[sender]?.contains(node) == true {
                crashes[node] = crash
            } else if now.time - change.sent.time >= Self.shortestDrop {
                suspicions[node] = crash
            }
        case .hello(let hello):
            hellos[node] = hello
            guard let crash = suspicions.removeValue(forKey: node), let known = hellos[crash.sender] else { return }
            if hello.generation > known.generation, hello.members < known.members { crashes[node] = crash }
        // A transition explains a new generation, and a kernel that has crashed takes part in none.
        case .startTrans, .startAck, .barrier:
            suspicions = [:]
            droppers[node] = nil
            // A node that has joined again counts its packets from the beginning.
            if case .barrier = cman.body { changes[node] = nil }
        case .endTrans(let end):
            droppers[end.newNodeID] = nil
            crashes[end.newNodeID]?.hasRejoined = true
        default: break
        }
    }
}
