import EngineKit
import TotemWire

/// A barrier that a program of this node has registered.
struct CmanOnTotemBarrierState: Sendable {
    /// How many nodes must wait at it; 0 for as many as there are members.
    var expected: Int
    /// How many WAITs were seen.
    var waiting = 0
    /// Whether this node has sent WAIT.
    var isWaiting = false
    /// Whether enough nodes wait and COMPLETE was sent.
    var isFull = false
}

/// Barriers (docs/protocol/cman-on-totem.md#barriers). Every node that has registered a barrier counts its WAITs, and
/// sends COMPLETE when there are enough. The first COMPLETE ends the barrier everywhere.
extension CmanOnTotemService {
    /// The maximum number of barriers that local programs may register.
    static let barrierLimit = 1024
    /// MSG_TOTEM_SAFE, which no Totem acts on (docs/protocol/cman-on-totem.md#header).
    private static let safeFlag: UInt32 = 0x0200_0000

    /// Members, those that are about to leave included.
    private var memberCount: Int {
        nodes.values.reduce(0) { $1.state == .member || $1.state == .leaving ? $0 + 1 : $0 }
    }

    mutating func receive(
        _ message: CmanOnTotemBarrier,
        from sender: UInt32,
        into outbox: inout Outbox,
        _ effects: inout ProcessorEffects
    ) {
        let name = (0..<33).prefix { message.name.bytes[$0] != 0 }.map { message.name.bytes[$0] }
        let operation = CmanOnTotemBarrier.Operation(rawValue: message.subcmd)
        if let operation, sender != id {
            sightings.add(
                .barrier(String(decoding: name, as: UTF8.self), operation, node: sender),
                from: sender,
                into: &effects
            )
        }
        guard nodes[sender] != nil, var barrier = barriers[name] else { return }
        switch operation {
        case .wait:
            guard !barrier.isFull else { return }
            barrier.waiting += 1
            if barrier.waiting == (barrier.expected == 0 ? memberCount : barrier.expected) {
                barrier.isFull = true
                sendBarrier(.complete, name, into: &outbox)
            }
            barriers[name] = barrier
        case .complete:
            barriers[name] = nil
            if barrier.isWaiting { effects.report(.cman(.barrier(String(decoding: name, as: UTF8.self)))) }
        case .register, .change, nil:
            break
        }
    }

    /// Registers barrier `name` for `nodes` nodes, or for all members if that is 0. Returns false if the name is
    /// registered with a different count, is empty or longer than 32 bytes, or if there are too many barriers.
    package mutating func register(barrier name: String, nodes count: Int) -> Bool {
        let name = Array(name.utf8)
        guard !name.isEmpty, name.count <= 32, count >= 0 else { return false }
        if let known = barriers[name] { return known.expected == count }
        guard barriers.count < Self.barrierLimit else { return false }
        barriers[name] = CmanOnTotemBarrierState(expected: count)
        return true
    }

    /// The program waits at barrier `name`; false when it is not registered. Its completion comes as an event.
    package mutating func wait(barrier name: String, into outbox: inout Outbox) -> Bool {
        let name = Array(name.utf8)
        guard let barrier = barriers[name] else { return false }
        guard !barrier.isWaiting else { return true }
        barriers[name]?.isWaiting = true
        sendBarrier(.wait, name, into: &outbox)
        return true
    }

    /// Sends WAIT or COMPLETE for barrier `name`, regardless of this node's own count.
    package func sendBarrier(_ operation: CmanOnTotemBarrier.Operation, barrier name: String, into outbox: inout Outbox)
    {
        sendBarrier(operation, Array(name.utf8), into: &outbox)
    }

    private func sendBarrier(_ operation: CmanOnTotemBarrier.Operation, _ name: [UInt8], into outbox: inout Outbox) {
        guard let barrier = CmanOnTotemBarrier(operation, name: name, of: generation) else { return }
        sendCommand(.barrier(barrier), flags: Self.safeFlag, into: &outbox)
    }
}
