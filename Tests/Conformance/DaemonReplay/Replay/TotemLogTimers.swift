import EngineKit
import TotemNode
import TotemWire

/// The timers that daemons wrote into their logs when they started: `Token Timeout (1000 ms) retransmit timeout (238
/// ms)`, `token hold (180 ms) ...`, `join (50 ms) ... consensus (800 ms) merge (200 ms)`.
enum TotemLogTimers {
    /// The timers of the daemons of `generation`, from their logs in `truth`, or else the values used in that
    /// generation's captures.
    static func timers(of generation: TotemGeneration, in truth: String) -> TotemTimers {
        // Test programs that take part in the ring log their timers too.
        let logs = truth.place(of: "log of node").map { String(truth[$0...]) } ?? truth
        var timers = nominalTimers(of: generation, in: logs)
        guard generation == .openais080 || generation == .corosync1 else { return timers }
        timers.token = timers.token + lateness
        timers.tokenRetransmit = timers.tokenRetransmit + lateness
        timers.hold = timers.hold + lateness
        timers.join = timers.join + lateness
        timers.consensus = timers.consensus + lateness
        timers.merge = timers.merge + lateness
        return timers
    }

    /// openais 0.80 and corosync 1 sleep 10 ms longer than to the next timer (docs/protocol/totem-ring.md#timers).
    private static var lateness: Interval { .milliseconds(9) }

    private static func nominalTimers(of generation: TotemGeneration, in truth: String) -> TotemTimers {
        guard let (token, retransmit) = numbers(behind: "Token Timeout (", " retransmit timeout (", in: truth) else {
            return unlogged(generation, underCman: truth.holds("cman"))
        }
        var timers = TotemTimers(token: token)
        timers.tokenRetransmit = retransmit
        if let (hold, _) = numbers(behind: "token hold (", nil, in: truth) { timers.hold = hold }
        if let (join, consensus) = numbers(behind: "] join (", "consensus (", in: truth) {
            timers.join = join
            timers.consensus = consensus
        }
        return timers
    }

    /// corosync 3 was captured with `token: 1000` and three nodes, cman 3 with token 3000 and the interval that its
    /// JOINs show, and the first cman with its library's fixed timers.
    private static func unlogged(_ generation: TotemGeneration, underCman: Bool) -> TotemTimers {
        switch generation {
        case .totem2005, .openais080, .corosync2: return TotemTimers(generation, nodes: 3)
        case .corosync1 where !underCman: return TotemTimers(generation, nodes: 3)
        case .corosync1:
            var timers = TotemTimers(token: .milliseconds(3000))
            timers.join = TotemTimers.cman.join
            timers.consensus = .milliseconds(5000)
            return timers
        case .corosync3: return TotemTimers(token: .milliseconds(1650))
        }
    }

    /// The milliseconds after the first `word`, and after `other` on the same line.
    private static func numbers(behind word: String, _ other: String?, in text: String) -> (Interval, Interval)? {
        guard let start = text.place(of: word) else { return nil }
        let line = text[start...].prefix { $0 != "\n" }
        guard let first = number(behind: word, in: line) else { return nil }
        return (first, other.flatMap { number(behind: $0, in: line) } ?? .zero)
    }

    private static func number(behind word: String, in line: Substring) -> Interval? {
        guard let start = line.place(of: word) else { return nil }
        return Int64(line[start...].dropFirst(word.count).prefix { $0.isNumber }).map { .milliseconds($0) }
    }
}
