import Bridging
import CmanNode
import EngineKit
import TotemNode
import TotemWire

/// Asks the legacy members for HELLOs when the ring breaks, and when they all fall silent. A member that does not
/// answer loses its proxy (docs/internals/bridge-design.md#when-the-bridge-is-cut-off).
///
/// The proxies notice a partition only after 26 s. A node that is cut off together with the bridge would have quorum
/// meanwhile, on the votes of nodes that it cannot reach, and would fence the healthy ones.
struct RollCall: Sendable {
    fileprivate struct Answers {
        var count = 0
        /// The first and the last of an unbroken series.
        var first = Instant.zero
        var last = Instant.zero
        var unansweredRounds = 0

        var isOverdue: Bool { unansweredRounds > RollCall.rounds }
    }

    /// A ring without a failed node takes the whole consensus timeout, so the verdict comes first.
    fileprivate static let rounds = 6
    fileprivate static let roundsPerConsensus: Int64 = 10
    /// Periodic HELLOs also arrive through a one-way cut, but not so many in quick succession.
    fileprivate static let proof = 3

    /// The members that have not answered yet. One that is overdue stays so even while it is no member.
    fileprivate var pending: [UInt32: Answers] = [:]
    fileprivate var nextRound = Instant.zero
    fileprivate var interval = Interval.zero
    /// Whether the ring is intact, so that any packet ends the roll call.
    fileprivate var isAboutSilence = false
    /// When any member was last heard; nil once its silence has begun a roll call.
    fileprivate var lastPacket: Instant?
    fileprivate var lastMessage: Instant?
    /// The silence of a single member is more likely its own failure, and harmless unless it has quorum alone.
    var heedsSilence = false
    /// Whether the ring has nodes that are not bridged.
    var hasFurtherNodes = false

    mutating func forget(_ node: UInt32) {
        if pending[node]?.isOverdue == false { pending[node] = nil }
    }

    /// A member has sent a packet to the group.
    mutating func hear(isMessage: Bool, at now: Instant) {
        lastPacket = now
        if isMessage { lastMessage = now }
        guard isAboutSilence else { return }
        isAboutSilence = false
        pending = pending.filter(\.value.isOverdue)
    }
}

extension LegacySide {
    /// The rings of cman have short timeouts, and do not all readmit a proxy that has vanished.
    private var callsRoll: Bool { configuration.mayShareHostWithNode || configuration.totem.generation >= .corosync2 }

    /// Kernels drop a member within 4 s of a message that it does not acknowledge, and otherwise after 16 s.
    private var carriesMessages: Bool {
        guard wasOperational, let packet = rollCall.lastPacket, let message = rollCall.lastMessage else { return false }
        return packet - message <= configuration.legacy.timers.hello
    }

    private var silenceLimit: Instant? {
        guard rollCall.heedsSilence, callsRoll, let last = rollCall.lastPacket else { return nil }
        return last + (carriesMessages ? configuration.legacy.timers.retransmit : observer.longestSilence)
    }

    private var nextRound: Instant? {
        rollCall.pending.keys.contains { natives[$0] != nil } ? rollCall.nextRound : nil
    }

    var rollCallDeadline: Instant? {
        guard !rollCall.pending.isEmpty, let nextRound else { return silenceLimit }
        return min(nextRound, silenceLimit ?? nextRound)
    }

    /// Whether no member has a proxy, and none is heard.
    func isCutOff(at now: Instant) -> Bool {
        natives.keys.allSatisfy {
            rollCall.pending[$0]?.isOverdue == true && !observer.hasHeard($0, since: now - observer.longestSilence)
        }
    }

    func isInDoubt(at now: Instant) -> Bool {
        natives.isEmpty || natives.keys.contains { !observer.hasHeard($0, since: now - observer.longestSilence) }
            || linkVerdict.failingSince != nil && proxies.contains { !$0.isMember }
    }

    /// Most changes of the ring are over before the first round.
    mutating func followOtherSide(isOperational: Bool, at now: Instant) {
        guard callsRoll else { return }
        guard !isOperational else {
            if !rollCall.isAboutSilence { rollCall.pending = rollCall.pending.filter(\.value.isOverdue) }
            return
        }
        for node in natives.keys where rollCall.pending[node] == nil { rollCall.pending[node] = RollCall.Answers() }
        // If the cut that has cost the token is over, cman answers seconds before knet's links are up.
        let sinceToken = (now - configuration.totem.timers.token)...now
        for node in natives.keys where observer.hasMissedHello(node, in: sinceToken) {
            if rollCall.pending[node]?.isOverdue == false { rollCall.pending[node]?.unansweredRounds = RollCall.rounds }
        }
        let share = configuration.totem.timers.consensus / RollCall.roundsPerConsensus
        rollCall.isAboutSilence = false
        rollCall.interval = min(share, configuration.legacy.timers.hello / 4)
        rollCall.nextRound = now + rollCall.interval
    }

    mutating func callRoll(at now: Instant, into effects: inout BridgeEffects) {
        if let silenceLimit, silenceLimit <= now { questionSilence(at: now) }
        guard !rollCall.pending.isEmpty, let nextRound, nextRound <= now else { return }
        rollCall.nextRound = now + rollCall.interval
        for (node, answers) in rollCall.pending.sorted(by: { $0.key < $1.key }) where natives[node] != nil {
            if answers.unansweredRounds == RollCall.rounds { reports.append(.reachable(node, false)) }
            rollCall.pending[node]?.unansweredRounds += 1
            transmitFromHost(CmanNode.helloRequest, to: node, into: &effects)
        }
    }

    private mutating func questionSilence(at now: Instant) {
        let timers = configuration.legacy.timers
        // The first outlasts a cut that the kernels survive. The second outlasts a lost HELLO in a transition.
        let interval = carriesMessages ? timers.retransmit * 3 / 5 : timers.hello / 4
        rollCall.lastPacket = nil
        guard !natives.keys.contains(where: { rollCall.pending[$0]?.isOverdue == false }) else { return }
        for node in natives.keys where rollCall.pending[node] == nil { rollCall.pending[node] = RollCall.Answers() }
        rollCall.isAboutSilence = true
        rollCall.interval = interval
        rollCall.nextRound = now
    }

    mutating func reconfigure(
        _ settings: BridgeEngineConfiguration.Totem,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        rollCall.hasFurtherNodes = !settings.furtherNodes.isEmpty
    }

    /// Whether two nodes could be on the ring, and so in different parts of it. A node that is down might have
    /// started there unseen.
    private func mayRingBeSplit(at now: Instant) -> Bool {
        guard !rollCall.hasFurtherNodes else { return true }
        let since = now - observer.longestSilence
        return observer.addresses.keys.count { natives[$0] == nil || !observer.hasHeard($0, since: since) } > 1
    }

    /// An overdue member must answer for the consensus timeout, in which a ring that the same cut has split merges.
    mutating func noteRollCallAnswer(from node: UInt32, at now: Instant) {
        // The HELLOs that a standby asks for come all at once, and say nothing about this bridge.
        guard var answers = rollCall.pending[node], now - answers.last >= rollCall.interval / 2 else { return }
        rollCall.pending[node] = nil
        if now - answers.last > configuration.legacy.timers.hello / 2 {
            answers.count = 0
            answers.first = now
        }
        answers.count += 1
        answers.last = now
        let mustWait =
            answers.isOverdue && now - answers.first < configuration.totem.timers.consensus && mayRingBeSplit(at: now)
        if answers.count < RollCall.proof || mustWait {
            rollCall.pending[node] = answers
        } else if answers.isOverdue {
            reports.append(.reachable(node, true))
        }
    }
}
