import CmanWire
import EngineKit
import WireFormat

/// A barrier at which this node waits (docs/protocol/cman-membership.md#barriers).
struct Barrier: Sendable {
    var name: [UInt8]
    /// The number of nodes to wait for; 0 means all members.
    var expected: Int
    /// True for the barrier that ends a transition. All others belong to applications.
    var isCompletion: Bool
    var deadline: Instant?
    /// This node waits too.
    var isEntered = false
    /// Nodes that wait, this one included.
    var waiting = 0
    /// Nodes that saw all others wait.
    var completed = 0
    /// This node has seen all others wait.
    var isComplete = false
}

extension CmanNode {
    /// Registers a barrier before this node enters it, so that the WAITs of other nodes are counted from now on.
    /// Otherwise the node may miss earlier WAITs, and completes only on another node's COMPLETE.
    public mutating func registerBarrier(name: String, count: Int) {
        let bytes = Array(name.utf8)
        guard !bytes.isEmpty, bytes.count <= CmanBarrierMessage.maximumNameLength,
            barriers.count < Self.maximumBarriers,
            !barriers.contains(where: { $0.name == bytes })
        else { return }
        barriers.append(Barrier(name: bytes, expected: count, isCompletion: false))
    }

    /// Waits at a barrier for `count` nodes, or for all members if it is 0. `CmanEvent.barrier` reports the result. A
    /// name has at most 32 bytes, and all nodes must pass the same count.
    public mutating func enterBarrier(
        name: String,
        count: Int,
        timeout: Interval?,
        at now: Instant,
        into effects: inout CmanEffects
    ) {
        self.now = now
        let bytes = Array(name.utf8)
        guard role.takesPart, !bytes.isEmpty, bytes.count <= CmanBarrierMessage.maximumNameLength,
            barriers.count < Self.maximumBarriers,
            !barriers.contains(where: { $0.name == bytes && $0.isEntered })
        else {
            effects.report(.barrier(name: name, .aborted))
            return
        }
        startBarrier(bytes, expected: count, timeout: timeout, isCompletion: false, into: &effects)
    }

    /// Passes barrier `name` regardless of the count, because the caller knows that the other nodes are waiting too.
    package mutating func passBarrier(name: String, at now: Instant, into effects: inout CmanEffects) {
        self.now = now
        let bytes = Array(name.utf8)
        guard let barrier = barriers.first(where: { $0.name == bytes && $0.isEntered && !$0.isCompletion }) else {
            return
        }
        if !barrier.isComplete { sendBarrier(.complete, bytes, into: &effects) }
        removeBarrier(bytes)
    }

    private static var maximumBarriers: Int { 256 }

    mutating func startBarrier(
        _ name: [UInt8],
        expected: Int,
        timeout: Interval?,
        isCompletion: Bool,
        into effects: inout CmanEffects
    ) {
        if isCompletion { removeBarrier(name) }
        let known = barriers.firstIndex { $0.name == name }
        let index = known ?? barriers.count
        if known == nil { barriers.append(Barrier(name: name, expected: expected, isCompletion: isCompletion)) }
        barriers[index].deadline = timeout.map { now + $0 }
        barriers[index].isEntered = true
        barriers[index].waiting += 1
        timeNextBarrier()
        sendBarrier(.wait, name, into: &effects)
        passBarrierIfPossible(index, into: &effects)
    }

    private mutating func sendBarrier(_ phase: CmanBarrierPhase, _ name: [UInt8], into effects: inout CmanEffects) {
        var message = CmanBarrierMessage()
        message.phase = phase.rawValue
        message.name = name
        send(.barrier(message), to: .everyone, into: &effects)
    }

    mutating func receiveBarrier(_ message: CmanBarrierMessage, from sender: Sender, into effects: inout CmanEffects) {
        guard role.takesPart, sender.node != nil else { return }
        let name = message.name
        guard let index = barriers.firstIndex(where: { $0.name == name }) else { return }
        switch CmanBarrierPhase(rawValue: message.phase) {
        case .wait:
            guard !barriers[index].isComplete else { return }
            barriers[index].waiting += 1
        case .complete:
            barriers[index].completed += 1
            // The sender of COMPLETE has seen all WAITs, so all nodes have arrived even if this node missed some.
            if !barriers[index].isComplete, barriers[index].waiting > 0 {
                barriers[index].waiting =
                    rules.resetsOpenBarrier ? barriers[index].expected : expectedNodes(barriers[index])
            }
        case nil:
            effects.report(
                .refused(.unexpected(message: "barrier", detail: "phase \(message.phase)", from: sender.endpoint))
            )
            return
        }
        passBarrierIfPossible(index, into: &effects)
    }

    private func expectedNodes(_ barrier: Barrier) -> Int {
        barrier.expected == 0 ? table.memberCount : barrier.expected
    }

    private mutating func passBarrierIfPossible(_ index: Int, into effects: inout CmanEffects) {
        let expected = expectedNodes(barriers[index])
        if !barriers[index].isComplete, barriers[index].waiting == expected {
            barriers[index].isComplete = true
            barriers[index].completed += 1
            sendBarrier(.complete, barriers[index].name, into: &effects)
        }
        if barriers[index].isComplete, barriers[index].completed >= expected {
            endBarrier(index, .completed, into: &effects)
        }
    }

    private mutating func endBarrier(_ index: Int, _ result: CmanBarrierResult, into effects: inout CmanEffects) {
        let barrier = barriers.remove(at: index)
        timeNextBarrier()
        if barrier.isCompletion {
            completionBarrierEnded(result, into: &effects)
        } else {
            effects.report(.barrier(name: String(decoding: barrier.name, as: UTF8.self), result))
        }
    }

    mutating func removeBarrier(_ name: [UInt8]) {
        barriers.removeAll { $0.name == name }
        timeNextBarrier()
    }

    private mutating func timeNextBarrier() {
        timers[.barrier] = barriers.lazy.compactMap(\.deadline).min()
    }

    mutating func barrierTimeout(into effects: inout CmanEffects) {
        guard let index = barriers.firstIndex(where: { $0.deadline.map { $0 <= now } ?? false }) else { return }
        endBarrier(index, .timedOut, into: &effects)
    }

    /// A transition aborts application barriers, unless they wait for all members and this node is the only member.
    mutating func abortBarriersAfterTransition(into effects: inout CmanEffects) {
        for index in barriers.indices.reversed() where !barriers[index].isCompletion {
            let isReached = barriers[index].expected == 0 && table.memberCount == 1
            endBarrier(index, isReached ? .completed : .aborted, into: &effects)
        }
    }
}
