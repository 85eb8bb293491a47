import EngineKit
import TotemWire

/// Barriers of the first cman (docs/protocol/cman-on-totem.md#the-first-cman). A daemon counts its own messages twice, when it sends them and when
/// they come back, and so lets a barrier end too early. This counts each once; it goes on with everybody when a daemon says that it is complete.
extension FirstCmanService {
    mutating func receive(
        _ message: CmanOnTotemBarrier,
        from source: UInt32,
        into outbox: inout Outbox,
        _ effects: inout ProcessorEffects
    ) {
        let name = (0..<33).prefix { message.name.bytes[$0] != 0 }.map { message.name.bytes[$0] }
        let operation = CmanOnTotemBarrier.Operation(rawValue: message.subcmd)
        if let operation, source != us.id {
            sightings.add(.barrier(String(decoding: name, as: UTF8.self), operation, node: source), from: source, into: &effects)
        }
        guard us.state == .member, index(ofID: source) != nil, var barrier = barriers[name] else { return }
        switch operation {
        case .wait:
            guard !barrier.isFull else { return }
            barrier.waiting += 1
            if barrier.waiting >= (barrier.expected == 0 ? members.count : barrier.expected) {
                barrier.isFull = true
                say(.complete, name, into: &outbox)
            }
            barriers[name] = barrier
        case .complete where barrier.isWaiting:
            // Daemons count those who say so, and wait for this node's word.
            if !barrier.isFull { say(.complete, name, into: &outbox) }
            barriers[name] = nil
            effects.report(.cman(.barrier(String(decoding: name, as: UTF8.self))))
        case .complete, .register, .change, nil:
            break
        }
    }

    /// A program registers barrier `name` for `count` nodes, 0 for all members; false when there is one with another number, the name has no byte or
    /// more than 32, this node is no member, or there are too many.
    mutating func register(barrier name: String, nodes count: Int) -> Bool {
        let name = Array(name.utf8)
        guard us.state == .member, !name.isEmpty, name.count <= 32, count >= 0 else { return false }
        if let known = barriers[name] { return known.expected == count }
        guard barriers.count < CmanOnTotemService.barrierLimit else { return false }
        barriers[name] = CmanOnTotemBarrierState(expected: count)
        return true
    }

    /// The program waits at barrier `name`; false when it is not registered. Its completion comes as an event.
    mutating func wait(barrier name: String, into outbox: inout Outbox) -> Bool {
        let name = Array(name.utf8)
        guard let barrier = barriers[name] else { return false }
        guard !barrier.isWaiting else { return true }
        barriers[name]?.isWaiting = true
        say(.wait, name, into: &outbox)
        return true
    }

    /// Says in the name of this node that it waits at barrier `name`, or that everybody does, whatever it has counted itself.
    func say(_ operation: CmanOnTotemBarrier.Operation, barrier name: String, into outbox: inout Outbox) {
        say(operation, Array(name.utf8), into: &outbox)
    }

    private func say(_ operation: CmanOnTotemBarrier.Operation, _ name: [UInt8], into outbox: inout Outbox) {
        guard let barrier = CmanOnTotemBarrier(operation, name: name, of: .totem2005) else { return }
        say(.barrier(barrier), into: &outbox)
    }
}
