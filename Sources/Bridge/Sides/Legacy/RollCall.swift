import Bridging
import CmanNode
import EngineKit
import TotemNode

/// Asks the legacy members for HELLOs while the ring is broken.
///
/// The ring notices a partition within seconds, but cman only after 26 s. A node that is cut off together with the
/// bridge would have quorum meanwhile, on the votes of nodes that it cannot reach, and would fence the healthy ones.
struct RollCall: Sendable {
    fileprivate struct Answers {
        var count = 0
        var last = Instant.zero
        var unansweredRounds = 0

        var isOverdue: Bool { unansweredRounds > RollCall.rounds }
    }

    /// A ring without a failed node takes the whole consensus timeout, so the verdict comes first.
    fileprivate static let rounds = 6
    fileprivate static let roundsPerConsensus: Int64 = 10
    /// Periodic HELLOs also arrive through a one-way cut, but not so many in quick succession.
    fileprivate static let proof = 3

    /// The members that have not answered yet.
    fileprivate var pending: [UInt32: Answers] = [:]
    fileprivate var nextRound = Instant.zero

    var deadline: Instant? { pending.isEmpty ? nil : nextRound }

    mutating func forget(_ node: UInt32) { pending[node] = nil }
}

extension LegacySide {
    private var rollCallInterval: Interval {
        min(configuration.totem.timers.consensus / RollCall.roundsPerConsensus, configuration.legacy.timers.hello / 4)
    }

    /// Most changes of the ring are over before the first round.
    mutating func followOtherSide(isOperational: Bool, at now: Instant) {
        guard configuration.mayShareHostWithNode else { return }
        rollCall.pending = rollCall.pending.filter(\.value.isOverdue)
        guard !isOperational else { return }
        for node in natives.keys where rollCall.pending[node] == nil { rollCall.pending[node] = RollCall.Answers() }
        rollCall.nextRound = now + rollCallInterval
    }

    mutating func callRoll(at now: Instant, into effects: inout BridgeEffects) {
        guard let deadline = rollCall.deadline, deadline <= now else { return }
        rollCall.nextRound = now + rollCallInterval
        for (node, answers) in rollCall.pending.sorted(by: { $0.key < $1.key }) {
            if answers.unansweredRounds == RollCall.rounds { reports.append(.reachable(node, false)) }
            rollCall.pending[node]?.unansweredRounds += 1
            transmitFromHost(CmanNode.helloRequest, to: node, into: &effects)
        }
    }

    mutating func noteRollCallAnswer(from node: UInt32, at now: Instant) {
        guard var answers = rollCall.pending.removeValue(forKey: node) else { return }
        answers.count = now - answers.last <= configuration.legacy.timers.hello / 2 ? answers.count + 1 : 1
        answers.last = now
        if answers.count < RollCall.proof {
            rollCall.pending[node] = answers
        } else if answers.isOverdue {
            reports.append(.reachable(node, true))
        }
    }
}
