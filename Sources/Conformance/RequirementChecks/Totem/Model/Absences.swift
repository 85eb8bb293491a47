/// Packets that a node owes, and that no sequence number accounts for. The capture may have missed any one of them. So
/// they count only if the node has never sent such a packet, and if the capture's loss, as the tokens' hop counters
/// measure it, cannot explain so many absences.
struct Absences {
    enum Duty: Hashable {
        case join, markFailed, listProcessors, awaitConsensus, secondRotation, retransmit, cancelHold, announceRing
        case alternateNetworks, forwardActivation, answerPing, echoPing, answerProbe, echoProbe, numberFragments
        case sayLeave
        /// To send a kind of message to one member.
        case copy(kind: Int8, receiver: UInt32)
    }

    struct Debt {
        var node: UInt32
        var requirement: TotemRequirement
        var frame: Int
        var complaint: String
        var packets = 0
    }

    private struct Key: Hashable {
        var duty: Duty
        var node: UInt32
    }

    /// The capture has packets that cannot be read, and any of them could be the one that is owed.
    var isBlind = false
    /// Packets that the capture must have if it is complete, and how many of them it or the network has lost.
    var witnesses = 0
    var losses = 0
    private var debts: [Key: Debt] = [:]
    private var fulfilled: Set<Key> = []

    private static let limit = 16_384
    /// Absences that loss explains with a higher probability are no evidence.
    private static let greatestChance = 5e-5

    mutating func fulfil(_ duty: Duty, by node: UInt32) {
        if fulfilled.count < Self.limit { fulfilled.insert(Key(duty: duty, node: node)) } else { isBlind = true }
    }

    mutating func owe(_ duty: Duty, packets: Int, _ debt: Debt) {
        let key = Key(duty: duty, node: debt.node)
        guard debts.count < Self.limit || debts[key] != nil else { return }
        debts[key, default: debt].packets += packets
    }

    var proven: [Debt] {
        guard !isBlind else { return [] }
        // The rule of three gives an upper bound of the rate, even if nothing was lost.
        let rate = Double(2 * losses + 3) / Double(witnesses + 1)
        return debts.filter { key, debt in
            let chance = repeatElement(rate, count: min(debt.packets, 64)).reduce(1, *)
            return debt.packets > 1 && rate < 0.5 && chance < Self.greatestChance && !fulfilled.contains(key)
        }
        .values.sorted { ($0.frame, $0.complaint) < ($1.frame, $1.complaint) }
    }
}
