import Bridging
import EngineKit
import Sides

/// What the applications of a bridged cluster saw of each other, for the invariant that no message is lost in silence
/// (docs/upgrade/bridge-messages.md#gaps).
struct ClientViews {
    /// An event at a receiver that concerns one sending node.
    enum Sight: Equatable {
        /// The node joined the cluster or the group, or opened the port.
        case appeared
        /// The node left the cluster or the group, or closed the port.
        case left
        case received(MessageLabel)
    }

    /// A message for a receiver.
    struct Sending {
        var label: MessageLabel
        var time: Instant
    }

    /// The messages that a receiver missed.
    struct Verdict: Equatable {
        /// It saw their sender, and did not see it leave before its next message.
        var silent: [MessageLabel] = []
        /// Whether it missed any between two that it received.
        var hasHole = false
    }

    private var sights: [ProcessID: [UInt32: [(time: Instant, sight: Sight)]]] = [:]
    private var expelled: Set<ProcessID> = []

    mutating func note(_ sight: Sight, of node: UInt32, by receiver: ProcessID, at time: Instant) {
        guard !expelled.contains(receiver) else { return }
        sights[receiver, default: [:]][node, default: []].append((time, sight))
    }

    /// A native member has declared `receiver` dead. From now on, cman itself promises it nothing.
    mutating func expel(_ receiver: ProcessID) { expelled.insert(receiver) }

    /// Judges `sendings`, which one process of `node` sent in this order.
    /// - Parameter isFinal: whether the receiver has had the time to see everything. Otherwise the messages after the
    ///   last one that it received are not judged.
    func judge(_ sendings: [Sending], of node: UInt32, at receiver: ProcessID, isFinal: Bool) -> Verdict {
        let seen = sights[receiver]?[node] ?? []
        var positions: [MessageLabel: Int] = [:]
        for (position, entry) in seen.enumerated().reversed() {
            if case .received(let label) = entry.sight { positions[label] = position }
        }
        var verdict = Verdict()
        var previous: Int?
        var missed: [Sending] = []
        func judgeMissed(before next: Int) {
            for sending in missed {
                // The receiver's last sight of the sender before the message was due.
                let last = max(previous ?? -1, seen[..<next].lastIndex { $0.time <= sending.time } ?? -1)
                guard (0..<next).contains(last), !seen[last..<next].contains(where: { $0.sight == .left }) else {
                    continue
                }
                verdict.silent.append(sending.label)
            }
            missed.removeAll()
        }
        for sending in sendings {
            guard let position = positions[sending.label] else {
                missed.append(sending)
                continue
            }
            if previous != nil, !missed.isEmpty { verdict.hasHole = true }
            judgeMissed(before: position)
            previous = position
        }
        if isFinal, !expelled.contains(receiver) { judgeMissed(before: seen.count) }
        return verdict
    }
}

extension BridgedCluster {
    func note(_ sight: ClientViews.Sight, of node: UInt32, by receiver: ProcessID) {
        clientViews.note(sight, of: node, by: receiver, at: network.now)
        if sight == .left || sight == .appeared { note(.state("sender \(node) \(sight)"), of: receiver) }
    }

    /// Messages that were lost on their way across the bridge without a sign, in either direction.
    /// - Parameter isWhole: whether the run has ended as one cluster.
    func gapViolations(isWhole: Bool) -> [Violation] {
        let processes = history.processes.filter { $0.host < 2 * count }
        var violations: [Violation] = []
        var hasHole = false
        for sender in processes {
            for receiver in processes where (sender.host < count) != (receiver.host < count) {
                guard nodeIDs[sender.host] != nodeIDs[receiver.host] else { continue }
                let verdict = clientViews.judge(
                    sendings(of: sender, to: nodeIDs[receiver.host], beside: processes),
                    of: nodeIDs[sender.host],
                    at: receiver,
                    isFinal: isWhole && history.ends[receiver] == nil
                )
                hasHole = hasHole || verdict.hasHole
                if let first = verdict.silent.first {
                    let detail = "\(receiver) missed \(verdict.silent.count) messages, the first being \(first)"
                    violations.append(Violation("no message is lost in silence", detail))
                }
            }
        }
        if hasHole, !hasBridgeCrashed, bridge?.status(at: network.now).counters.gaps == PerSide(both: 0) {
            violations.append(Violation("a gap is counted", "a client missed messages, but the bridge counts no gap"))
        }
        return violations
    }

    private func sendings(of sender: ProcessID, to node: UInt32, beside processes: [ProcessID])
        -> [ClientViews.Sending]
    {
        // A unicast that has reached the node on the sender's own side is not due again after the node has moved.
        var arrived: Set<MessageLabel> = []
        for process in processes where nodeIDs[process.host] == node && (process.host < count) == (sender.host < count)
        {
            for record in history.records[process] ?? [] {
                if case .delivered(let label, _, isUnicast: true) = record.fact { arrived.insert(label) }
            }
        }
        return (history.records[sender] ?? []).compactMap { record in
            // A sender can see that a unicast to a non-member has no receiver.
            guard case .sent(let label, _, let target, let members) = record.fact,
                target == 0 || target == node && members.contains(node) && !arrived.contains(label)
            else { return nil }
            return ClientViews.Sending(label: label, time: record.time)
        }
    }
}
