import Bridging
import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// Evidence that proxies are in the wrong cluster.
///
/// After a partition, a native member that the others declared dead keeps its own view and admits joiners until it is
/// restarted (docs/protocol/cman-membership.md#partition). All proxies belong in one cluster: the one that is quorate,
/// or will be.
struct DeadEnds: Sendable {
    /// Since when proxies have been members of different clusters.
    var contradictedSince: Instant?
    /// The authoritative proxy during that time.
    var leader: UInt32?
    /// When a native member of another, quorate cluster was first and last heard, while the proxies' cluster was
    /// inquorate.
    var outsider: (first: Instant, last: Instant)?
    /// The time of each native member's last HELLO, if that was quorate.
    var quorateHellos: [UInt32: Instant] = [:]
    /// The current input, if that is a HELLO.
    var hello: (sender: UInt32, body: CmanHello)?
    /// The members that claim quorum without the proxies, while the proxies still take themselves for members.
    var dissenters: Set<UInt32> = []
    /// Until then, a claim of quorum rests on proxies that the members are about to drop.
    var dependenceEnd = Instant.zero
    /// How often each member that is quorate alone was asked to count its votes.
    var recounts: [UInt32: Int] = [:]
    /// The time of each native member's last HELLO, if it cannot have restarted since it last counted other members.
    var veterans: [UInt32: Instant] = [:]
    /// Since when the proxies have listed native members of which none is heard.
    var unheardSince: Instant?

    mutating func note(_ hello: CmanHello, from sender: UInt32, at now: Instant, _ timers: CmanTimers) {
        self.hello = (sender, hello)
        // A node that forms a cluster has sent no HELLO for this long.
        let isContinued = veterans[sender].map { now - $0 < timers.joinWait + timers.newCluster } ?? false
        veterans[sender] = hello.members > 1 || isContinued ? now : nil
        quorateHellos[sender] = hello.isQuorate ? now : nil
        if !hello.isQuorateAlone { recounts[sender] = nil }
    }
}

extension CmanHello {
    fileprivate var isQuorate: Bool { flags & Self.quorateFlag != 0 }
    fileprivate var isQuorateAlone: Bool { isQuorate && members == 1 }
}

extension LegacySide {
    /// The longest time for which members of one cluster disagree: a transition, plus the HELLO that announces its end.
    var longestDisagreement: Interval { configuration.legacy.timers.transition + configuration.legacy.timers.hello * 2 }

    /// When `leaveDeadEnds` has something to do.
    var deadEndDeadline: Instant? { deadEnds.contradictedSince.map { $0 + longestDisagreement } }

    /// Whether any native member of the proxies' own cluster still sends HELLO. Hosts outside it do not count.
    var hearsNatives: Bool { observer.members.contains { natives[$0] != nil } }

    /// When the proxies give up a cluster whose native members have all left. Members that drop the proxies do not
    /// notify them.
    var silenceDeadline: Instant? { deadEnds.unheardSince.map { $0 + configuration.legacy.timers.deadNode } }

    mutating func noteSilence(at now: Instant) {
        if natives.isEmpty || hearsNatives {
            deadEnds.unheardSince = nil
        } else if deadEnds.unheardSince == nil {
            deadEnds.unheardSince = now
        }
    }

    private var settledProxies: [Int] {
        proxies.indices.filter { proxies[$0].isMember && !proxies[$0].isLeaving && proxies[$0].end == nil }
    }

    func view(_ index: Int) -> Set<UInt32> {
        Set(proxies[index].node.members.lazy.filter { $0.state == .member }.map(\.id))
    }

    /// Prefers the quorate cluster, then the largest, then the one with the lowest proxy.
    private func leading(of candidates: [Int]) -> Int? {
        func rank(_ index: Int) -> (Int, Int) { (proxies[index].node.quorum.isQuorate ? 1 : 0, view(index).count) }
        return candidates.max { rank($0) != rank($1) ? rank($0) < rank($1) : $0 > $1 }
    }

    /// Checks that all member proxies are in the same cluster. Call it when the membership may have changed.
    mutating func compareProxies(at now: Instant) {
        let settled = settledProxies
        guard let first = settled.first, settled.dropFirst().contains(where: { view($0) != view(first) }) else {
            deadEnds.contradictedSince = nil
            deadEnds.leader = nil
            return
        }
        guard deadEnds.contradictedSince == nil else { return }
        deadEnds.contradictedSince = now
        let present = authority
        deadEnds.leader = (present.map { proxies[$0].node.quorum.isQuorate } == true ? present : leading(of: settled))
            .map {
                proxies[$0].id
            }
    }

    /// Withdraws proxies that have been outside the leading cluster for too long. The bridge then readmits them.
    mutating func leaveDeadEnds(at now: Instant, into effects: inout BridgeEffects) {
        guard let deadline = deadEndDeadline, deadline <= now else { return }
        deadEnds.contradictedSince = now
        let settled = settledProxies
        guard let leading = leading(of: settled) else { return }
        deadEnds.leader = proxies[leading].id
        let members = view(leading)
        abandon(settled.filter { view($0) != members }, at: now, into: &effects)
    }

    /// Withdraws proxies from the wrong cluster, so that they can be readmitted.
    mutating func abandon(_ indices: [Int], at now: Instant, into effects: inout BridgeEffects) {
        for index in indices where proxies[index].isMember {
            run(index, at: now, into: &effects) { $0.leave(reason: .down, at: now, into: &$1) }
            if !proxies[index].isLeaving { proxies[index].end = .inconsistent }
        }
    }

    /// Handles a HELLO from a native host outside the proxies' cluster. If its cluster is quorate and the proxies' is
    /// not, the proxies are in a dead end.
    mutating func handleOutsider(_ hello: CmanHello, at now: Instant, into effects: inout BridgeEffects) {
        guard let authority, hello.isQuorate, !proxies[authority].node.quorum.isQuorate else { return }
        let isContinued = deadEnds.outsider.map { now - $0.last <= configuration.legacy.timers.hello * 2 } ?? false
        let first = isContinued ? deadEnds.outsider?.first ?? now : now
        deadEnds.outsider = (first, now)
        guard now - first > longestDisagreement else { return }
        deadEnds.outsider = nil
        abandon(settledProxies, at: now, into: &effects)
    }

    /// Whether a datagram is a HELLO that a joining proxy must ignore.
    func leadsIntoDeadEnd(_ datagram: UnsafeRawBufferPointer, at now: Instant) -> Bool {
        guard proxies.contains(where: { !$0.isMember }),
            let packet = try? CmanPacket(reading: datagram), packet.header.cluster == clusterNumber,
            case .hello(let hello) = packet.body,
            let sender = UInt32(exactly: packet.header.sourceID)
        else { return false }
        if let authority {
            return !view(authority).contains(sender) && (!hello.isQuorate || proxies[authority].node.quorum.isQuorate)
        }
        return !hello.isQuorate && hearsQuorateMember(at: now)
    }

    private func hearsQuorateMember(at now: Instant) -> Bool {
        deadEnds.quorateHellos.contains { member, heard in
            now - heard <= configuration.legacy.timers.hello * 2 && observer.members.contains(member)
        }
    }

    /// Tells the bridge what a HELLO has shown about the quorum of members that have no proxy among them.
    mutating func reportOwnQuorum(at now: Instant) {
        guard let (sender, hello) = deadEnds.hello.take(), pendingMembership == nil else { return }
        if let authority {
            noteDependence(in: proxies[authority].node.settledView, at: now)
            return reportDissent(hello, from: sender, authority: authority)
        }
        deadEnds.dissenters = []
        if hello.isQuorate {
            if now >= deadEnds.dependenceEnd { reports.append(.hasOwnQuorum(members: Int(hello.members))) }
        } else if !hearsQuorateMember(at: now) {
            reports.append(.needsVotes)
        }
    }

    /// A proxy that was dropped leaves only after several HELLOs, but the ring must lose the votes at the first.
    private mutating func reportDissent(_ hello: CmanHello, from sender: UInt32, authority: Int) {
        let members = Int(hello.members)
        if hello.isQuorate, natives[sender] != nil, proxies[authority].node.hasMissedRemoval(before: hello),
            canHaveOwnQuorum(members: members)
        {
            deadEnds.dissenters.insert(sender)
            reports.append(.hasOwnQuorum(members: members))
        } else if !deadEnds.dissenters.isEmpty {
            if proxies[authority].node.sharesView(of: hello) { deadEnds.dissenters.remove(sender) }
            deadEnds.dissenters.formIntersection(natives.keys)
            if deadEnds.dissenters.isEmpty { reports.append(.countsProxies) }
        }
    }

    /// Whether so many native members can have enough votes. In a transition, a HELLO still claims the old quorum.
    func canHaveOwnQuorum(members: Int) -> Bool {
        authority.map { canHaveOwnQuorum(members: members, in: proxies[$0].node.settledView) } ?? false
    }

    mutating func noteDependence(in view: SettledView, at now: Instant) {
        deadEnds.dependenceEnd = canHaveOwnQuorum(members: natives.count, in: view) ? .zero : now + longestDisagreement
    }

    private func canHaveOwnQuorum(members: Int, in view: SettledView) -> Bool {
        guard members <= natives.count else { return false }
        let votes = natives.values.compactMap(\.votes).sorted().suffix(members)
        return votes.reduce(view.deviceVotes, +) >= view.quorum.quorum
    }

    /// A quorum disk can make the claim true, so the bridge does not ask forever.
    private static let mostRecounts = 3

    /// Asks an outsider that claims quorum alone for a transition, in which it sends nothing and counts its votes
    /// (membership.c:1291-1295, 1855-1858@cman-kernel). A kernel keeps its old quorum when it drops members on a
    /// NODEDOWN that no transition follows, such as one from another partition.
    ///
    /// A kernel that may have formed its cluster is not asked, because it would free its own record
    /// (membership.c:350, 1805, 2007-2020@cman-kernel).
    mutating func challengeQuorum(
        of node: UInt32,
        _ hello: CmanHello,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        guard hello.isQuorateAlone, let authority, proxies[authority].node.quorum.isQuorate,
            deadEnds.veterans[node] != nil, deadEnds.recounts[node, default: 0] < Self.mostRecounts
        else { return }
        if requestCheck(from: node, at: now, into: &effects) { deadEnds.recounts[node, default: 0] += 1 }
    }
}
