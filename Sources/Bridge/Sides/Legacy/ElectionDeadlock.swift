import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// Detects members that wait for each other as master.
///
/// Two kernel masters can each give way to the other, and the transition then never ends
/// (docs/protocol/cman-membership.md#election). Several nodes dying at once bring this about, as when the bridge is
/// killed. A waiting client sends its master a HELLO with the MASTER flag once per transition timeout, over the group
/// address, so the cycle is visible from outside the cluster.
struct ElectionDeadlock: Sendable {
    private struct Client {
        var master: UInt32
        var generation: UInt32
        var heard: Instant
    }

    /// By id. Only configured nodes are passed in.
    private var clients: [UInt32: Client] = [:]

    /// A transition began or ended, so earlier HELLOs say nothing about the present.
    mutating func reset() { clients.removeAll(keepingCapacity: true) }

    /// Notes that `client` waits for `master`. If that closes a cycle within `memory`, returns the node that should
    /// become master: the others ignore a transition of an older generation than their own, and elect the lowest id.
    mutating func note(_ client: UInt32, waitsFor master: UInt32, generation: UInt32, at now: Instant, memory: Interval)
        -> UInt32?
    {
        clients[client] = Client(master: master, generation: generation, heard: now)
        var best = (node: client, generation: generation)
        var node = master
        for _ in 0..<clients.count {
            guard node != client else { return best.node }
            guard let next = clients[node], now - next.heard <= memory else { return nil }
            if next.generation > best.generation || next.generation == best.generation && node < best.node {
                best = (node, next.generation)
            }
            node = next.master
        }
        return nil
    }
}

extension LegacySide {
    /// Handles a native member's query whether its master is alive. Member proxies resolve a deadlock by taking over.
    /// Otherwise the bridge's host nominates a master, since there may be no proxy at all. The original implementations
    /// obey a non-member (docs/protocol/cman-membership.md#election).
    mutating func handleWaitingClient(
        _ hello: CmanHello,
        _ header: CmanHeader,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        let memory = configuration.legacy.timers.transition * 2
        guard let client = UInt32(exactly: header.sourceID), let master = UInt32(exactly: header.targetID),
            master != client,
            let nominee = deadlock.note(
                client,
                waitsFor: master,
                generation: hello.generation,
                at: now,
                memory: memory
            )
        else { return }
        rivalry.noteDeadlock(of: [client, master], at: now)
        if authority == nil, requestCheck(from: nominee, at: now, into: &effects) { deadlock.reset() }
    }

    /// Nominates `node` as the master of a CHECK transition. Returns false if it has been silent.
    func requestCheck(from node: UInt32, at now: Instant, into effects: inout BridgeEffects) -> Bool {
        sendFromHost(Self.checkRequest, to: node, at: now, into: &effects)
    }

    static var checkRequest: CmanBody {
        var check = CmanTransitionStart()
        check.reason = CmanTransitionReason.check.rawValue
        return .nominate(check)
    }
}
