import EngineKit
import TotemWire

/// Barriers of the first cman (docs/protocol/cman-on-totem.md#the-first-cman). A daemon counts its own messages twice,
/// when it sends them and when they come back, and so completes a barrier too early. This implementation counts each
/// once, but follows a daemon that sends COMPLETE.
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
            sightings.add(
                .barrier(String(decoding: name, as: UTF8.self), operation, node: source),
                from: source,
                into: &effects
            )
        }
        guard us.state == .member, index(ofID: source) != nil, var barrier = barriers[name] else { return }
        switch operation {
        case .wait:
            guard !barrier.isFull else { return }
            barrier.waiting += 1
            if barrier.waiting >= (barrier.expected == 0 ? members.count : barrier.expected) {
                barrier.isFull = true
                sendBarrier(.complete, name, into: &outbox)
            }
            barriers[name] = barrier
        case .complete where barrier.isWaiting:
            // The daemons count COMPLETE messages, and wait for this node's.
            if !barrier.isFull { sendBarrier(.complete, name, into: &outbox) }
            barriers[name] = nil
            effects.report(.cman(.barrier(String(decoding: name, as: UTF8.self))))
        case .complete, .register, .change, nil:
            break
        }
    }

    /// Registers barrier `name` for `count` nodes, or for all members if that is 0. Returns false if the name is
    /// registered with a different count, is empty or longer than 32 bytes, if this node is not a member, or if there
    /// are too many barriers.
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
        sendBarrier(.wait, name, into: &outbox)
        return true
    }

    /// Sends WAIT or COMPLETE for barrier `name`, regardless of this node's own count.
    func sendBarrier(_ operation: CmanOnTotemBarrier.Operation, barrier name: String, into outbox: inout Outbox) {
        sendBarrier(operation, Array(name.utf8), into: &outbox)
    }

    private func sendBarrier(_ operation: CmanOnTotemBarrier.Operation, _ name: [UInt8], into outbox: inout Outbox) {
        guard let barrier = CmanOnTotemBarrier(operation, name: name, of: .totem2005) else { return }
        sendCommand(.barrier(barrier), into: &outbox)
    }
}
