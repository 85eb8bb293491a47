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
        guard ring.wasOperational, ring.parted.isEmpty else { return nil }
        var furthest: UInt32?
        for index in ring.all.indices {
            guard let position = ring.all[index].restingPosition, !ring.all[index].isLeaving else { return nil }
            if furthest.map({ Int32(bitPattern: position &- $0) > 0 }) ?? true { furthest = position }
        }
        return furthest
    }

    /// Where the ring and its groups stand; nil while no proxy knows that.
    private var checkpoint: Checkpoint? {
        guard let authority else { return nil }
        let processor = ring.all[leader(beside: authority)].processor
        let processes = ([Self.queryPort] + usedPorts.sorted()).flatMap { port in
            (group(of: port).map(processor.processes(in:)) ?? []).map { Checkpoint.Member(port: port, process: $0) }
        }
        return Checkpoint(ring: processor.ring, members: processor.members, processes: processes)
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
        var hasResumed = false
        run(index, at: now, into: &effects) {
            hasResumed = $0.resume(
                checkpoint.ring,
                members: checkpoint.members,
                position: progress.position,
                groups: groups,
                at: now,
                into: &$1
            )
        }
        guard hasResumed else { return false }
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
