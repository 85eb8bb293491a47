import EngineKit

/// Finds out whether what this host sends to the ring's port gets through the network
/// (docs/internals/standby-design.md#the-ring).
///
/// A legacy node has that port closed, so it answers with an ICMP error. Its firewall may prevent that, so only the
/// silence of nodes that used to answer is evidence.
struct EchoTest {
    private var lastAnswers: [UInt32: Instant] = [:]
    private var nextRoutine = Instant.zero
    /// While the ring is in doubt: the nodes that should answer, and how often they were asked. None is left once one
    /// has answered.
    private var doubt: (nodes: Set<UInt32>, rounds: Int)?

    private static let routinePause = Interval.seconds(30)
    /// A routine test can fall between the fault and the doubt.
    private static let memory = routinePause * 3
    private static let mostUnansweredRounds = 3

    var hasFailed: Bool { doubt.map { !$0.nodes.isEmpty && $0.rounds > Self.mostUnansweredRounds } ?? false }

    mutating func noteAnswer(from node: UInt32, at now: Instant) {
        lastAnswers[node] = now
        doubt?.nodes = []
    }

    /// Those of the legacy `members` that are to be asked now.
    mutating func takeTargets(among members: Set<UInt32>, isRingInDoubt: Bool, at now: Instant) -> Set<UInt32> {
        guard isRingInDoubt else {
            doubt = nil
            guard nextRoutine <= now, !members.isEmpty else { return [] }
            nextRoutine = now + Self.routinePause
            return members
        }
        let expected = doubt?.nodes ?? Set(lastAnswers.filter { now - $0.value <= Self.memory }.keys)
        let nodes = expected.intersection(members)
        doubt = (nodes, (doubt?.rounds ?? 0) + 1)
        return nodes
    }
}
