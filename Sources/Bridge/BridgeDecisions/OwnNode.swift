import BridgeStandby
import Bridging
import EngineKit
import Sides

/// What the active bridge does about a fault of its own node (docs/internals/standby-design.md#who-fences). It acts
/// while the ring is broken, because the votes of its proxies decide which part of the next ring may fence.
extension BridgeMachine {
    /// Returns the legacy nodes to whose port of the ring the caller is to send a datagram.
    /// - Parameters:
    ///   - echoes: the nodes that have answered such a datagram since the last call.
    ///   - isRefused: whether the firewall of this host drops what its corosync sends to the other bridge's node.
    package mutating func checkSending(echoes: Set<UInt32>, at now: Instant, isRefused: () -> Bool) -> Set<UInt32> {
        for node in echoes { standby?.noteEcho(from: node, at: now) }
        let targets = standby?.takeEchoTargets(at: now) ?? []
        let isMuted = standby.map { $0.isRingInDoubt(at: now) && ($0.missesEchoes || isRefused()) } ?? false
        standby?.isMuted = isMuted
        return targets
    }

    mutating func reviewOwnNode(
        _ status: BridgeStatus,
        _ surroundings: Surroundings,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        guard standby != nil else { return }
        if let host = rules.hostNode, let peer = standby?.rules.peerNode {
            reviewRing(of: host, with: peer, status, surroundings, at: now)
            if let lastReview, now - lastReview > rules.token {
                // The others have given this node up. It must merge with their ring before it can have quorum.
                awakeningEnd = now + rules.consensus
                engine.abandonRing(at: now, into: &effects)
            }
            engine.setYielding(isYielding || now < awakeningEnd, at: now, into: &effects)
        }
        let isCutOff = isYielding || engine.hasLostLegacySide(at: now)
        standby?.isCutOff = isCutOff
        let doubtsLegacySide = engine.doubtsLegacySide(at: now)
        standby?.doubts.legacy = doubtsLegacySide
    }

    private mutating func reviewRing(
        of host: UInt32,
        with peer: UInt32,
        _ status: BridgeStatus,
        _ surroundings: Surroundings,
        at now: Instant
    ) {
        let peerRing = standby?.peerRing(at: now)
        let broken = ringBrokenSince.map { now - $0 } ?? .zero
        let natives = status.sides.totem.natives.map(\.id)
        let doubtsRing = peerRing != nil && natives.contains(peer) && broken >= rules.consensus / 10
        standby?.doubts.totem = doubtsRing
        if isYielding {
            // A ring that still lists a proxy is the former one.
            let proxies = Set(status.sides.legacy.natives.map(\.id))
            // If the standby is lost because this host is now cut off altogether, it must not have the votes back.
            let hearsLegacySide = proxies.contains {
                surroundings.lastHeard[$0].map { now - $0 < StandbyMachine.lifetime / 2 } ?? false
            }
            isYielding =
                peerRing.map { !$0.members.contains(host) || !proxies.isDisjoint(with: $0.members) }
                ?? !(hearsLegacySide || proxies.isEmpty)
            if isYielding, standby?.peer(at: now)?.canFence == false { standDown(losing: .totem, at: now) }
        } else if let peerRing, natives.contains(host), natives.contains(peer), !isStopping {
            if hasSeenCorosync, surroundings.ring == nil {
                // On a busy host, the query fails although corosync sends.
                let isSilent = surroundings.lastHeard[host].map { now - $0 >= broken } ?? true
                // Pacemaker is about to fence this node, which would break the ring a second time.
                if isSilent, broken >= rules.consensus / 10, handOverDeadline == nil { requestHandOver(at: now) }
            } else if broken >= rules.consensus / 2, now - peerRing.since >= rules.token + broken {
                let lastOther = natives.filter { $0 != host }.compactMap { surroundings.lastHeard[$0] }.max()
                let isDeaf = lastOther.map { now - $0 >= broken } ?? true
                // To each of two nodes, its own deafness looks the same as the other's silence.
                guard isDeaf || standby?.isMuted == true, standby?.peer(at: now)?.isMuted != true else { return }
                // A swap keeps the legacy side's quorum, but must not abandon the proxies in a transition.
                isYielding = !(engine.isResumable && canStandDown(at: now))
                if !isYielding { standDown(losing: .totem, at: now) }
            }
        }
    }
}
