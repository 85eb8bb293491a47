import CmanWire
import EngineKit
import WireFormat

/// HELLO, sent and examined (docs/protocol/cman-messages.md#hello, docs/protocol/cman-membership.md#hello-checks).
extension CmanNode {
    mutating func startHellos() {
        helloDue = now + configuration.timers.hello
        timers[.hello] = helloDue
    }

    mutating func helloIsDue(into effects: inout CmanEffects) {
        if rules.excusesOwnPauses { excuseSilence(during: now - helloDue) }
        startHellos()
        guard role.takesPart else {
            timers[.hello] = nil
            return
        }
        if !isSilent, id != 0 || rules.greetsWithoutID { sendHello(into: &effects) }
        checkQuorumDevice(into: &effects)
        guard role.isMember, sharedLink == nil else { return }
        findSilentNode(into: &effects)
        if rules.asksSilentNodes, role.isMember { probeSilentNodes(into: &effects) }
    }

    /// Silence counts only while this node runs. Otherwise a node that was stopped would kill all its peers when it
    /// resumes.
    private mutating func excuseSilence(during pause: Interval) {
        let now = now
        table.forEach { $0.lastHello = min(now, $0.lastHello + pause) }
    }

    /// HELLOs are suppressed during a join, because their member count would be wrong a moment later. This lasts at
    /// most the transition timeout, since a silent node is declared dead.
    private var isSilent: Bool {
        rules.isSilentWhileJoining && role.isInTransition && transition.reason == .newNode
            && now - transition.began < configuration.timers.transition
    }

    private func hello(flags: UInt8) -> CmanHello {
        var hello = CmanHello()
        hello.members = UInt16(truncatingIfNeeded: table.memberCount)
        hello.flags = flags | (quorumNow.isQuorate ? CmanHello.quorateFlag : 0)
        hello.generation = currentGeneration
        return hello
    }

    mutating func sendHello(into effects: inout CmanEffects) {
        guard !isOrphaned else { return }
        send(.hello(hello(flags: 0)), to: .everyone, flags: [.noAck, .allInterfaces], into: &effects)
    }

    /// Probes the master of a transition. Its acknowledgement shows that it is alive.
    mutating func sendMasterHello(to master: UInt32, into effects: inout CmanEffects) {
        guard !isOrphaned else { return }
        send(.hello(hello(flags: CmanHello.masterFlag)), to: .node(master), into: &effects)
    }

    /// Looks for a node that was silent for too long; one at a time, because its death begins a transition.
    private mutating func findSilentNode(into effects: inout CmanEffects) {
        guard let index = table.positions(newestFirst: rules.listsNewestFirst).first(where: hasTimedOut) else { return }
        let node = table[index].id
        table[index].leaveReason = CmanLeaveReason.dead.rawValue
        transition.allowsDecrease = false
        send(.kill, to: .node(node), flags: .noAck, into: &effects)
        nodeDied(node, into: &effects)
    }

    /// Probes nodes whose HELLOs may only have been lost, early enough for a reply. The probe is a HELLO that requires
    /// an acknowledgement.
    private mutating func probeSilentNodes(into effects: inout CmanEffects) {
        let timers = configuration.timers
        let probeThreshold = timers.deadNode - timers.retransmit * Int64(2 * (timers.maxRetries + 1))
        for index in table.records.indices {
            let record = table[index]
            guard record.state == .member, !record.isSelf, !record.awaitsProbeReply,
                hasPassed(probeThreshold, since: record.lastHello)
            else { continue }
            // If the queue is full, the probe is retried with this node's next HELLO.
            table[index].awaitsProbeReply = send(
                .hello(hello(flags: 0)),
                to: .node(record.id),
                isLivenessProbe: true,
                into: &effects
            )
        }
    }

    /// Ends a probe. If it was not acknowledged, the normal dead-node timeout applies.
    mutating func livenessProbeEnded(_ target: MessageTarget, isAnswered: Bool) {
        guard case .node(let id) = target, let index = table.index(ofID: id) else { return }
        table[index].awaitsProbeReply = false
        if isAnswered { table[index].lastHello = now }
    }

    private func hasTimedOut(_ index: Int) -> Bool {
        let record = table[index]
        return !record.isSelf && record.state != .dead
            && hasPassed(configuration.timers.deadNode, since: record.lastHello)
    }

    mutating func receiveHello(_ hello: CmanHello, from sender: Sender, into effects: inout CmanEffects) {
        switch role {
        case .starting, .newCluster, .joining, .joinWait:
            helloBeforeMembership(hello, from: sender, into: &effects)
        // On a shared link the other member starts the CHECK, since it sees the same difference.
        case .member where sharedLink == nil:
            examine(hello, from: sender, into: &effects)
        case .client where hello.flags & CmanHello.masterFlag != 0:
            receiveMasterHello(from: sender, into: &effects)
        default: break
        }
    }

    private mutating func examine(_ hello: CmanHello, from sender: Sender, into effects: inout CmanEffects) {
        guard let index = table.index(ofID: sender.id), sender.id != 0, table[index].state != .dead else {
            // A member without an id is the newly admitted joiner. A reply to id 0 would reach all nodes
            // (docs/protocol/cman-membership.md#b1 and #b8).
            if sender.node != nil, rules.answerToIDZero != .broadcast { return }
            if quorumNow.isQuorate, let target = answerTarget(sender) {
                send(.kill, to: target, flags: .noAck, into: &effects)
            }
            return
        }
        let isRecent = !hasPassed(configuration.timers.generationGrace, since: transitionEnded)
        let isStale = hello.generation != currentGeneration
        if isStale, !isRecent {
            startTransition(.check, subject: sender.id, into: &effects)
            return
        }
        if hello.members != UInt16(truncatingIfNeeded: table.memberCount),
            !(rules.excusesStaleHellos && isRecent && isStale)
        {
            startTransition(.check, subject: sender.id, into: &effects)
            return
        }
        table[index].lastHello = now
        table[index].awaitsProbeReply = false
    }
}
