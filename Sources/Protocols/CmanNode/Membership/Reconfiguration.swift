import CmanWire
import EngineKit
import WireFormat

/// An administrator's changes that wait for a canvass: every member with a link of its own must answer several
/// requests in a row with a HELLO that counts this node.
///
/// A RECONFIG must reach all members or none. A kernel that misses a change of votes disagrees in the next view vote,
/// which costs a healthy node, and one that has dropped the sender meanwhile cannot be told any more.
struct PendingChanges: Sendable {
    enum Canvass: Sendable, Equatable {
        /// It begins as soon as no transition is under way.
        case due
        /// The members owe the HELLOs of this round, counted from 1.
        case round(Int)
        case passed(at: Instant)
    }

    /// At most one for each parameter, oldest first.
    var waiting: [(parameter: CmanParameter, value: UInt32)] = []
    var canvass = Canvass.due
    /// Whether the last canvass has failed. The link then has to work for as long as a kernel waits after its last
    /// retransmission, so the next canvass does not count either.
    var followsFailure = false

    /// A periodic HELLO can pass for an answer, but not for several.
    static let rounds = 3
}

/// Changes of votes, expected votes and the version (docs/protocol/cman-membership.md#reconfiguration).
extension CmanNode {
    /// Changes expected votes, this node's votes or the config version on all members. Returns false if this node is
    /// not a member, or if quorum would exceed the total votes or fall below half of them.
    ///
    /// The profile `ringbridge` makes the change only once all members have shown that they count this node. That takes
    /// a few round trips, and lasts until the end of a transition or a fault.
    @discardableResult
    public mutating func reconfigure(
        _ parameter: CmanParameter,
        value: UInt32,
        at now: Instant,
        into effects: inout CmanEffects
    ) -> Bool {
        self.now = now
        guard role.takesPart, id != 0, allows(parameter, value) else { return false }
        changes.waiting.removeAll { $0.parameter == parameter }
        changes.waiting.append((parameter, value))
        advanceChanges(into: &effects)
        return true
    }

    /// Whether a change of this node waits, or a member has yet to acknowledge it.
    package var isReconfiguring: Bool { !changes.waiting.isEmpty || outstanding?.message.isReconfig == true }

    /// Judges a change as if those that wait had been made.
    private func allows(_ parameter: CmanParameter, _ value: UInt32) -> Bool {
        var trial = self
        var unused = CmanEffects()
        for change in changes.waiting where change.parameter != parameter {
            trial.apply(change.parameter, change.value, of: id, into: &unused)
        }
        switch parameter {
        case .expectedVotes: return isAcceptable(trial.calculateQuorum(allowDecrease: true, maximumExpected: value))
        case .nodeVotes:
            guard let votes = UInt8(exactly: value) else { return false }
            trial.table[0].votes = votes
            return isAcceptable(trial.calculateQuorum(allowDecrease: true))
        case .configVersion: return true
        }
    }

    // MARK: The canvass

    /// Continues the canvass, and makes the changes that it allows.
    mutating func advanceChanges(into effects: inout CmanEffects) {
        if rules.provesMembership { advanceCanvass(into: &effects) }
        while !changes.waiting.isEmpty, mayChange {
            let (parameter, value) = changes.waiting.removeFirst()
            var message = CmanReconfig()
            message.parameter = parameter.rawValue
            message.value = value
            noteCounted()
            send(.reconfig(message), to: .everyone, into: &effects)
            apply(parameter, value, of: id, into: &effects)
        }
        guard changes.waiting.isEmpty else { return }
        changes = PendingChanges()
        timers[.canvass] = nil
    }

    private var mayChange: Bool {
        guard rules.provesMembership else { return true }
        guard case .passed(let time) = changes.canvass else { return false }
        return role.isMember && outstanding == nil && now - time <= MembershipProof.freshness && !changes.followsFailure
    }

    private mutating func advanceCanvass(into effects: inout CmanEffects) {
        guard role.isMember else { return changes.canvass = .due }
        if changes.canvass == .due {
            // A kernel looks for silent nodes right after its own HELLO, so it has to hear this node's first.
            sendHello(into: &effects)
            timers[.canvass] = now + configuration.timers.retransmit
            beginRound(1, into: &effects)
        }
        while case .round(let round) = changes.canvass,
            !table.records.contains(where: { $0.state == .member && $0.owesCanvass })
        {
            guard round < PendingChanges.rounds else { return changes.canvass = .passed(at: now) }
            beginRound(round + 1, into: &effects)
        }
    }

    private mutating func beginRound(_ round: Int, into effects: inout CmanEffects) {
        changes.canvass = .round(round)
        for index in table.records.indices {
            table[index].owesCanvass =
                table[index].state == .member && !table[index].isSelf && hasOwnLink(table[index].id)
            if table[index].owesCanvass { askForHello(from: table[index].id, into: &effects) }
        }
    }

    mutating func canvassTimeout() {
        switch changes.canvass {
        case .round: changes.followsFailure = true
        case .passed: changes.followsFailure = false
        case .due: break
        }
        changes.canvass = .due
    }

    // MARK: Applying a change

    /// Whether a reconfiguration is allowed: it must neither lose quorum nor allow a split brain
    /// (cnxman.c:1412-1415, 1622-1625@cman-kernel).
    private func isAcceptable(_ trial: CmanQuorum) -> Bool {
        trial.quorum >= trial.totalVotes / 2 && trial.quorum <= trial.totalVotes
    }

    mutating func receiveReconfig(_ message: CmanReconfig, from sender: Sender, into effects: inout CmanEffects) {
        guard role.takesPart, accepts("reconfig", from: sender, isOpen: true, into: &effects) else { return }
        guard let parameter = CmanParameter(rawValue: message.parameter),
            parameter != .nodeVotes || message.value <= UInt8.max && sender.id != 0
        else {
            effects.report(
                .refused(
                    .unexpected(message: "reconfig", detail: "parameter \(message.parameter)", from: sender.endpoint)
                )
            )
            return
        }
        apply(parameter, message.value, of: sender.id, into: &effects)
        effects.report(.reconfigured(node: sender.id, parameter: message.parameter, value: message.value))
    }

    private mutating func apply(
        _ parameter: CmanParameter,
        _ value: UInt32,
        of node: UInt32,
        into effects: inout CmanEffects
    ) {
        switch parameter {
        case .expectedVotes:
            if value > 0 {
                table.forEach { record in
                    if record.state == .member || record.isSelf {
                        record.expectedVotes = min(record.expectedVotes, value)
                    }
                }
            }
            recalculateQuorum(allowDecrease: true, into: &effects)
        case .nodeVotes:
            guard let index = table.index(ofID: node) else { return }
            table[index].votes = UInt8(truncatingIfNeeded: value)
            recalculateQuorum(allowDecrease: true, into: &effects)
        case .configVersion:
            configVersion = value
        }
    }
}
