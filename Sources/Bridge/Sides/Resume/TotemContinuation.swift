import Bridging
import ClusterServices
import EngineKit
import TotemNode

/// Continues the proxies' processes in their groups, so that CPG clients notice nothing
/// (docs/internals/bridge-design.md#continuing-the-messages).
extension TotemSide {
    private static let queryPort: UInt8 = 0

    private func group(of port: UInt8) -> String? {
        port == Self.queryPort ? ListenerQuery.group : ports.entry(for: port)?.group
    }

    var restingPosition: UInt32? {
        furthestProxy { $0.standing?.isResting == true && !$0.isLeaving }.flatMap { ring.all[$0].standing?.position }
    }

    /// The proxy that has delivered the most, if the ring is whole and all proxies are in this `condition`.
    private func furthestProxy(if condition: (borrowing RingProxy) -> Bool) -> Int? {
        guard ring.wasOperational, ring.parted.isEmpty else { return nil }
        var furthest: (index: Int, position: UInt32)?
        for index in ring.all.indices {
            guard condition(ring.all[index]), let position = ring.all[index].standing?.position else { return nil }
            if furthest.map({ Int32(bitPattern: position &- $0.position) > 0 }) ?? true { furthest = (index, position) }
        }
        return furthest?.index
    }

    func record(in journal: inout JournalWriter, noting custody: (UInt32, Custody) -> Void) {
        guard let leader = furthestProxy(if: { $0.isContinuable }), let position = ring.all[leader].standing?.position
        else { return journal.forgetReading() }
        let sequence = ring.all[leader].stream.ring.sequence
        journal.record(ring.all[leader].processor.totem[0].reading, at: position, of: sequence)
        for index in ring.all.indices {
            let (proxy, packed) = (ring.all[index].id, ring.all[index].packed)
            journal.record(ring.all[index].processor.totem[0].ownPackets, of: proxy, sending: packed.sending)
            if let last = packed.last { custody(proxy, .packed(upTo: last)) }
        }
    }

    /// Where the ring and its groups stand; nil while no proxy knows that.
    private var checkpoint: Checkpoint? {
        guard let authority else { return nil }
        let processor = ring.all[leader(beside: authority)].processor
        let processes = ([Self.queryPort] + usedPorts.sorted()).flatMap { port in
            (group(of: port).map(processor.processes(in:)) ?? []).map { Checkpoint.Member(port: port, process: $0) }
        }
        return Checkpoint(
            ring: processor.ring,
            members: processor.members,
            expectedVotes: processor.quorum.map { $0.isQuorate ? $0.expectedVotes : 0 } ?? 0,
            processes: processes
        )
    }

    var exceedsCheckpoint: Bool { checkpoint?.isTooLarge == true }

    func record(in state: inout ResumeState) {
        state.ringSequences = ring.ringSequences
        if let checkpoint, !checkpoint.isTooLarge { state.checkpoint = checkpoint }
    }

    mutating func start(_ index: Int, at now: Instant, into effects: inout BridgeEffects) {
        if !resume(index, at: now, into: &effects) {
            if ring.checkpoint != nil { ring.parted.formUnion(ring.natives.keys) }
            run(index, at: now, into: &effects) { $0.start(at: now, into: &$1) }
        }
        run(index, at: now, into: &effects) {
            $0.join(group: ListenerQuery.group, pid: ListenerQuery.proxyProcessID, at: now, into: &$1)
        }
    }

    private mutating func resume(_ index: Int, at now: Instant, into effects: inout BridgeEffects) -> Bool {
        guard let checkpoint = ring.checkpoint, let progress = checkpoint.progress else { return false }
        var groups: [String: [CPGProcess]] = [:]
        for member in checkpoint.processes {
            if let name = group(of: member.port) { groups[name, default: []].append(member.process) }
        }
        let reading = ring.journal?.reading ?? TotemReading(position: progress.position)
        let own = ring.journal?.packets[ring.all[index].id] ?? OwnPackets()
        var hasResumed = false
        run(index, at: now, into: &effects) {
            hasResumed = $0.resume(
                checkpoint.ring,
                members: checkpoint.members,
                reading: reading,
                own: own,
                groups: groups,
                expectedVotes: checkpoint.expectedVotes == 0 ? nil : checkpoint.expectedVotes,
                at: now,
                into: &$1
            )
        }
        guard hasResumed else { return false }
        ring.all[index].isContinuing = true
        ring.all[index].awaitsInheritedPackets = !own.waiting.isEmpty
        ring.all[index].stream = OrderedStream(continuing: checkpoint.ring)
        let lostPorts = progress.unfinishedOnRing.ports
        for member in checkpoint.processes where member.port != Self.queryPort {
            usedPorts.insert(member.port)
            guard member.process.node == ring.all[index].id else { continue }
            if !lostPorts.contains(member.port) { ring.all[index].openPorts.insert(member.port) }
            updateGroup(of: member.port, index, at: now, into: &effects)
        }
        return true
    }
}
