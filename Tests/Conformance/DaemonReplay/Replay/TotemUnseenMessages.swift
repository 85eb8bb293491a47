import TotemNode
import TotemWire

/// The number of messages that a daemon up to corosync 2 sent in a singleton ring. They never reach the wire, but the
/// next ring's commit token reveals their number.
struct TotemUnseenMessages<Dialect: TotemDialect> {
    private var counts: [TotemRingID: Int] = [:]
    private var announced: [TotemRingID: Int] = [:]

    /// The number sent before the first captured message.
    private(set) var countBeforeFirst = 0

    /// Those of daemon `node`, which sent and received `events`.
    init(of node: UInt32, in events: ArraySlice<TotemRecording<Dialect>.Event>) {
        guard Dialect.generation <= .corosync2, !Dialect.hasLayoutOf2005 else { return }
        var seen: Set<TotemRingID> = []
        var cancels: [TotemRingID: Int] = [:]
        var hasSpoken = false
        for case .sent(let packet) in events {
            switch packet.message {
            case .mcast(let mcast): hasSpoken = hasSpoken || mcast.systemFrom.nodeID == node
            case .token(let token): seen.insert(TotemRingID(token.ring))
            case .holdCancel(let cancel): cancels[TotemRingID(cancel.ring), default: 0] += 1
            case .commitToken(let commit):
                for (address, entry) in zip(commit.addresses, commit.entries) where address.nodeID == node {
                    let ring = TotemRingID(entry.ring)
                    guard !seen.contains(ring), counts[ring] == nil, entry.allReceivedUpTo > 0 else { continue }
                    counts[ring] = Int(entry.allReceivedUpTo)
                    if !hasSpoken { countBeforeFirst += Int(entry.allReceivedUpTo) }
                }
            default: break
            }
        }
        // Each hold cancel follows the submission of one such message.
        for (ring, count) in cancels {
            guard let all = counts[ring] else { continue }
            announced[ring] = min(count, all)
            counts[ring] = all - min(count, all)
        }
    }

    /// The number of messages sent in `ring` while its token circulated. Each is returned only once.
    mutating func take(in ring: TotemRingID) -> Int { counts.removeValue(forKey: ring) ?? 0 }

    /// Whether a message was submitted in `ring` while its token was held.
    mutating func isAnnounced(in ring: TotemRingID) -> Bool {
        guard let count = announced[ring], count > 0 else { return false }
        announced[ring] = count - 1
        return true
    }
}
