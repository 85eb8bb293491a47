import Bridging
import CmanNode
import CmanWire
import EngineKit

/// Barriers of programs. A proxy waits on behalf of its node, without knowing the node count. It continues when a
/// member, or the other side, has seen all nodes.
extension LegacySide {
    /// Whether a barrier belongs to membership or to the service manager. A service group's barriers count only its
    /// members, never a proxy (docs/protocol/cman-services.md#joining-a-group).
    private static func isInternal(_ name: [UInt8]) -> Bool {
        name.starts(with: "TRANSITION.".utf8) || name.starts(with: "sm.".utf8)
    }

    /// Handles a barrier message from a native member.
    mutating func noteBarrier(
        _ message: CmanBarrierMessage,
        _ header: CmanHeader,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        guard let sender = UInt32(exactly: header.sourceID), natives[sender] != nil, !Self.isInternal(message.name),
            barrierSequences.updateValue(header.sequence, forKey: sender) != header.sequence
        else { return }
        let name = String(decoding: message.name, as: UTF8.self)
        switch CmanBarrierPhase(rawValue: message.phase) {
        case .wait: reports.append(.barrier(.waiting, name, node: sender))
        case .complete:
            reports.append(.barrier(.complete, name, node: sender))
            passBarrier(name, at: now, into: &effects)
        case nil: break
        }
    }

    /// The node of a proxy waits at barrier `name`.
    mutating func enterBarrier(_ name: String, _ index: Int, at now: Instant, into effects: inout BridgeEffects) {
        run(index, at: now, into: &effects) {
            $0.enterBarrier(name: name, count: .max, timeout: nil, at: now, into: &$1)
        }
    }

    /// Completes barrier `name` for every proxy that waits at it.
    mutating func passBarrier(_ name: String, at now: Instant, into effects: inout BridgeEffects) {
        for index in proxies.indices {
            run(index, at: now, into: &effects) { $0.passBarrier(name: name, at: now, into: &$1) }
        }
    }
}
