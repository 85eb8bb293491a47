import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// A point at which a captured ring was idle: its representative held the token, and all members had all messages. A
/// replay can begin there.
struct TotemRest<Dialect: TotemDialect>: Sendable {
    /// When the held token arrived.
    var visit: Instant
    /// The token as it was released.
    var token: OrfToken<Dialect>
}

extension TotemRecording {
    /// All idle points of all rings, in order. `hold` is the daemons' token hold time.
    func rests(hold: Interval) -> [TotemRest<Dialect>] {
        var found: [TotemRest<Dialect>] = []
        var last: [Dialect.Ring: (time: Instant, token: OrfToken<Dialect>)] = [:]
        // A busy representative is slow only once, whereas an idle ring holds the token in every rotation.
        var isResting = false
        for packet in packets {
            switch packet.message {
            case .token(let token):
                let sender = identities[packet.source.address]
                if let (time, previous) = last[token.ring], previous.tokenSequence &+ 1 == token.tokenSequence,
                    sender == token.ring.representativeNodeID
                {
                    let rests =
                        packet.time - time > hold * 9 / 10 && previous.isIdle && token.isIdle
                        && previous.sequence == token.sequence
                    if rests, isResting { found.append(TotemRest(visit: time, token: token)) }
                    isResting = rests
                }
                if last[token.ring].map({ $0.token.tokenSequence < token.tokenSequence }) ?? true {
                    last[token.ring] = (packet.time, token)
                }
            case .holdCancel, .mcast, .join, .commitToken: (last, isResting) = ([:], false)
            case .mergeDetect: break
            }
        }
        return found
    }

    /// The periods in which the capture lacks packets, in order, detected by gaps in token and message sequence
    /// numbers.
    func losses() -> [TotemLife.Obscurity] {
        var losses: [TotemLife.Obscurity] = []
        var hops: [Dialect.Ring: Set<UInt32>] = [:]
        var messages: [Dialect.Ring: Set<UInt32>] = [:]
        for packet in packets {
            switch packet.message {
            case .token(let token): hops[token.ring, default: []].insert(token.tokenSequence)
            case .mcast(let mcast): messages[mcast.ring, default: []].insert(mcast.sequence)
            default: break
            }
        }
        var last: [Dialect.Ring: (time: Instant, token: OrfToken<Dialect>)] = [:]
        for packet in packets {
            guard case .token(let token) = packet.message else { continue }
            guard let (time, previous) = last[token.ring] else {
                last[token.ring] = (packet.time, token)
                continue
            }
            guard previous.tokenSequence < token.tokenSequence else { continue }
            let lacksHop = (previous.tokenSequence..<token.tokenSequence).contains {
                !(hops[token.ring]?.contains($0) ?? false)
            }
            let lacksMessage =
                previous.sequence < token.sequence
                && (previous.sequence..<token.sequence).contains { !(messages[token.ring]?.contains($0 + 1) ?? false) }
            if lacksHop || lacksMessage { losses.append(.init(begin: time, end: packet.time, reason: .capture)) }
            last[token.ring] = (packet.time, token)
        }
        return losses
    }

    /// `drop` with its actual times. Its start and end were logged before the commands ran, so some tokens still got
    /// through, as their successors show, or were still dropped. `patience` is the token retransmit interval: a token
    /// that is forwarded later than that had arrived again, over another network or after the drop ended.
    func corrected(_ drop: TotemDrop, patience: Interval) -> TotemDrop {
        var drop = drop
        for (time, isAnswered) in tokens(
            crossing: drop,
            from: drop.begin,
            to: drop.begin + .milliseconds(500),
            patience
        ) where isAnswered {
            drop.begin = time + Interval(nanoseconds: 1)
        }
        let latestEnd = drop.end + .milliseconds(50)
        for (time, isAnswered) in tokens(crossing: drop, from: drop.end, to: latestEnd, patience) {
            guard !isAnswered else { break }
            drop.end = time + Interval(nanoseconds: 1)
        }
        // The merge detect of another ring is answered at once.
        guard case .partition = drop.rule else { return drop }
        for packet in packets
        where packet.time >= drop.end && packet.time < latestEnd && packet.message.kind == .mergeDetect {
            let answers = packets.filter { $0.time > packet.time && $0.time - packet.time < .milliseconds(1) }
            guard !answers.contains(where: { $0.message.kind == .join }) else { break }
            drop.end = packet.time + Interval(nanoseconds: 1)
        }
        return drop
    }

    /// The tokens between `begin` and `end` that `drop` matches, and whether their receiver forwarded them.
    private func tokens(
        crossing drop: TotemDrop,
        from begin: Instant,
        to end: Instant,
        _ patience: Interval
    ) -> [(time: Instant, isAnswered: Bool)] {
        var found: [(time: Instant, isAnswered: Bool)] = []
        var highest: [Dialect.Ring: UInt32] = [:]
        var last: [Dialect.Ring: (index: Int, sequence: UInt32, target: UInt32)] = [:]
        for packet in packets where packet.time >= begin && packet.time < end + patience {
            guard case .token(let token) = packet.message, let sender = identities[packet.source.address],
                let target = packet.target,
                // A retransmitted token does not show that another one arrived.
                highest[token.ring].map({ $0 < token.tokenSequence }) ?? true
            else { continue }
            highest[token.ring] = token.tokenSequence
            if let (index, sequence, receiver) = last.removeValue(forKey: token.ring), sender == receiver,
                token.tokenSequence == sequence &+ 1, packet.time - found[index].time < patience
            {
                found[index].isAnswered = true
            }
            guard packet.time < end, drop.concerns(packet, from: sender, to: target) else { continue }
            last[token.ring] = (found.count, token.tokenSequence, target)
            found.append((packet.time, false))
        }
        return found
    }
}

extension OrfToken {
    /// Whether all members have all messages, and none has any to send.
    fileprivate var isIdle: Bool {
        allReceivedUpTo == sequence && backlog == 0 && retransmitList.isEmpty && retransmitFlag == 0
    }
}
