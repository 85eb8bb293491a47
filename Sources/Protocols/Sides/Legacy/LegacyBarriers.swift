import Bridging
import CmanNode
import CmanWire
import EngineKit

/// Barriers of programs. A proxy waits there for its node, and does not know for how many: it goes on when a member has seen them all, or when
/// the other side has.
extension LegacySide {
    /// Whether a barrier belongs to membership or to the service manager. A service group's barriers count only its members, never a proxy
    /// (docs/protocol/cman-services.md#joining-a-group).
    private static func isInternal(_ name: [UInt8]) -> Bool { name.starts(with: "TRANSITION.".utf8) || name.starts(with: "sm.".utf8) }

    /// A native member says something at a barrier.
    mutating func noteBarrier(_ message: CmanBarrierMessage, _ header: CmanHeader, at now: Instant, into effects: inout BridgeEffects) {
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
        run(index, at: now, into: &effects) { $0.enterBarrier(name: name, count: .max, timeout: nil, at: now, into: &$1) }
    }

    /// All nodes wait at barrier `name`: every proxy that does says so.
    mutating func passBarrier(_ name: String, at now: Instant, into effects: inout BridgeEffects) {
        for index in proxies.indices {
            run(index, at: now, into: &effects) { $0.passBarrier(name: name, at: now, into: &$1) }
        }
    }
}
