import Bridging
import EngineKit

/// What a bridge's host observes besides the engine's input.
package struct Surroundings {
    /// The members that the corosync of this host reports, including proxies; nil unless it answers.
    package var ring: Set<UInt32>?
    package var isRingQuorate = false
    /// The votes of those members.
    package var ringVotes: [UInt32: UInt32] = [:]
    /// When the last datagram of each node arrived, on either side.
    package var lastHeard: [UInt32: Instant]
    /// Whether the interface of each side has a carrier.
    package var hasLink: PerSide<Bool>

    package init(ring: Set<UInt32>?, lastHeard: [UInt32: Instant], hasLink: PerSide<Bool>) {
        self.ring = ring
        self.lastHeard = lastHeard
        self.hasLink = hasLink
    }
}

extension FencingMachine.Evidence {
    package init(_ status: BridgeStatus, _ surroundings: Surroundings, helloPeriod: Interval, at now: Instant) {
        self.init()
        lastHeard = surroundings.lastHeard
        ringVotes = surroundings.ringVotes
        hostRunsCorosync = surroundings.ring != nil
        guard !status.isStopping else { return }
        for id in SideID.allCases {
            let side = status.sides[id]
            let hasProxy = side.proxies.contains { $0.phase == .member }
            // HELLOs are broadcast, but a ring's packets reach only its members.
            isListening[id] = (id == .legacy || hasProxy) && surroundings.hasLink[id]
            guard hasProxy, side.isOperational, let needed = side.quorum?.quorum else { continue }
            quorum[id] = needed
            answering[id] = Set(side.natives.map(\.id))
            for member in side.natives { votes[member.id] = member.votes }
        }
        // The token vouches for a ring's members, but cman keeps a silent member for longer than the delay.
        answering.legacy = answering.legacy.filter { node in
            surroundings.lastHeard[node].map { now - $0 <= helloPeriod * 3 / 2 } ?? false
        }
    }
}
