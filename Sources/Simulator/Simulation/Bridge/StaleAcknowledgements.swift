import CmanNode
import CmanWire
import EngineKit

/// Finds, in the datagrams of native members, the evidence for the kernel's bug with stale acknowledgements
/// (docs/protocol/cman.md#retransmission): a node acknowledges a sender's last message for it, then sends an older
/// acknowledgement, and then a message of that sender times out.
struct StaleAcknowledgements {
    private struct Exchange {
        /// The sender's last reliable message for this node.
        var sequence: UInt16
        /// When the node last acknowledged that message, and when it last acknowledged another one.
        var acknowledged: Instant?
        var stale: Instant?

        var isOverwritten: Bool {
            guard let acknowledged, let stale else { return false }
            return stale + StaleAcknowledgements.reordering > acknowledged
        }
    }

    private struct Sender {
        var sequence: UInt16 = 0
        var copies = 0
        var exchanges: [UInt32: Exchange] = [:]
        /// Nodes whose acknowledgement was overwritten when an earlier message timed out. A blocked thread reports
        /// their deaths later.
        var earlierVictims: Set<UInt32> = []

        var victims: Set<UInt32> {
            copies > CmanTimers().maxRetries
                ? earlierVictims.union(exchanges.filter(\.value.isOverwritten).keys) : earlierVictims
        }
    }

    /// Datagrams that are sent within this time can overtake each other on a healthy link.
    private static let reordering = Interval.microseconds(100)

    private let nodes: [UInt32]
    private var senders: [UInt32: Sender] = [:]

    init(nodes: [UInt32]) { self.nodes = nodes }

    /// Forgets `node`, which has restarted.
    mutating func forget(_ node: UInt32) { senders[node] = nil }

    /// `source` sends a datagram with `header` to `target`, or to all if that is 0.
    mutating func note(_ header: CmanHeader, from source: UInt32, to target: UInt32, at now: Instant) {
        if header.acknowledgement != 0, let sequence = senders[target]?.exchanges[source]?.sequence {
            if header.acknowledgement == sequence {
                senders[target]?.exchanges[source]?.acknowledged = now
            } else {
                senders[target]?.exchanges[source]?.stale = now
            }
        }
        guard !header.flags.contains(.noAck) else { return }
        var sender = senders[source] ?? Sender()
        if sender.sequence != header.sequence {
            sender.earlierVictims = sender.victims
            sender.sequence = header.sequence
            sender.copies = 0
            for node in nodes where target == 0 || target == node {
                sender.exchanges[node] = Exchange(sequence: header.sequence)
            }
        }
        sender.copies += 1
        senders[source] = sender
    }

    /// Whether a message of `sender` has timed out while a stale acknowledgement of `node` hid its current one.
    func explainsLoss(of node: UInt32, by sender: UInt32) -> Bool { senders[sender]?.victims.contains(node) ?? false }
}
