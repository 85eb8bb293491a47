import CmanNode
import CmanWire
import EngineKit

/// Which nodes each kernel may still count (docs/internals/bridge-design.md#kernels-with-a-stale-view).
///
/// A kernel that has missed its own removal still follows the master's STARTTRANS, and crashes if that announces the
/// join of a node that it counts. A real node needs a reboot to come back, but a proxy could be back within seconds.
struct StaleViews: Sendable {
    fileprivate struct Kernel {
        /// Nil until a transition or the HELLOs have shown its members.
        var members: Set<UInt32>?
        /// Its last HELLO since any node joined.
        var hello: CmanHello?
    }

    fileprivate var kernels: [UInt32: Kernel] = [:]
    /// When each kernel was last heard, or each proxy last was a member.
    fileprivate var lastSeen: [UInt32: Instant] = [:]
    /// Any other node can have been a member until this process heard its first kernel.
    fileprivate var firstSight: Instant?
    fileprivate var nextEnquiry = Instant.zero

    mutating func hear(_ kernel: UInt32, at now: Instant) {
        firstSight = firstSight ?? now
        presume(kernel, at: now)
    }

    /// `kernel` may have been a member until now.
    mutating func presume(_ kernel: UInt32, at now: Instant) {
        lastSeen[kernel] = now
        if kernels[kernel] == nil { kernels[kernel] = Kernel() }
    }

    mutating func note(_ message: CmanBody, from kernel: UInt32, at now: Instant) {
        hear(kernel, at: now)
        switch message {
        case .hello(let hello): kernels[kernel]?.hello = hello
        case .leave: forget(kernel)
        case .nodeDown(let down) where [.down, .removed].contains(CmanLeaveReason(rawValue: down.reason & 0xF)):
            forget(down.nodeID)
        case .endTrans(let end):
            nextEnquiry = now
            if end.newNodeID != 0 { noteJoin(of: end.newNodeID) }
        default: break
        }
    }

    /// `node` no longer runs kernel cman.
    mutating func forget(_ node: UInt32) { kernels[node] = nil }

    mutating func noteEnd(ofProxy node: UInt32, at now: Instant) { lastSeen[node] = now }

    /// A kernel that was dropped may have followed that transition too.
    mutating func noteJoin(of node: UInt32) {
        for kernel in kernels.keys {
            kernels[kernel]?.members?.insert(node)
            kernels[kernel]?.hello = nil
        }
    }

    /// These nodes have agreed that they are the members.
    mutating func noteView(_ members: Set<UInt32>) {
        for kernel in members { kernels[kernel]?.members = members }
    }

    /// A HELLO has only the number of members. If just as many kernels send the same one, they are the members.
    fileprivate mutating func compareHellos() {
        for (kernel, hello) in kernels.compactMapValues(\.hello) {
            let alike = kernels.filter {
                $0.value.hello?.members == hello.members && $0.value.hello?.generation == hello.generation
            }
            let members = hello.members == 1 ? [kernel] : Set(alike.keys)
            guard members.count == hello.members else { continue }
            // A later transition may have shown that it counts even fewer.
            let known = kernels[kernel]?.members ?? members
            kernels[kernel]?.members = members.intersection(known)
        }
    }
}

extension CmanTimers {
    /// After this time, a kernel has dropped a silent node or, if it is cut off itself, all others. In a transition it
    /// looks for no silent nodes. It waits at the barrier and then for its master, before it probes that.
    package var longestStaleView: Interval {
        max(deadNode + hello, transition * 2 + acknowledgementTimeout) + acknowledgementTimeout
    }
}

extension LegacySide {
    /// Those of the proxies at `indices` whose join cannot crash a kernel. If there is none, asks the kernels for the
    /// HELLOs that may show otherwise.
    mutating func forgottenProxies(among indices: [Int], at now: Instant, into effects: inout BridgeEffects) -> [Int] {
        staleViews.compareHellos()
        let forgotten = indices.filter { !mayBeCounted(proxies[$0].id, at: now) }
        guard forgotten.isEmpty, staleViews.nextEnquiry <= now else { return forgotten }
        staleViews.nextEnquiry = now + configuration.legacy.timers.hello
        for kernel in staleViews.kernels.keys.sorted()
        where now - staleViews.lastSeen[kernel, default: .zero] <= observer.longestSilence {
            transmitFromHost(CmanNode.helloRequest, to: kernel, into: &effects)
        }
        return []
    }

    private func mayBeCounted(_ node: UInt32, at now: Instant) -> Bool {
        let horizon = now - configuration.legacy.timers.longestStaleView
        guard let seen = staleViews.lastSeen[node] ?? staleViews.firstSight, seen > horizon else { return false }
        return staleViews.kernels.contains { id, kernel in
            kernel.members?.contains(node) != false && staleViews.lastSeen[id, default: .zero] > horizon
        }
    }
}
