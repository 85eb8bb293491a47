import ClusterLogs
import UpgradeModel

/// Works out how membership changes affected quorum.
///
/// The quorate flag in votequorum's messages is no help: a node sends it before it counts the votes of the new ring. So
/// the votes are counted here, unless a log reports that quorum was lost.
struct QuorumEvaluator {
    private let analysis: CaptureAnalysis
    private let roster: Roster
    private let wording: Wording
    private let deviceOutages: [Episode]
    private let views: [View]
    /// The hosts that announce a ring at the end of the recording.
    private let announcers: Set<Host>
    private let hasDevice: Bool
    private let expected: UInt64
    private var votes: [Host: UInt64] = [:]
    private var hasLostQuorum = false
    /// The members of each host's latest view.
    private var companions: [Host: [Host]] = [:]
    /// Whether each host has quorum after the latest view; missing if that is not known.
    private(set) var verdicts: [Host: Bool] = [:]

    init(
        _ analysis: CaptureAnalysis,
        _ roster: Roster,
        _ wording: Wording,
        _ timeouts: Timeouts,
        _ episodes: [Episode],
        _ evidence: Evidence
    ) {
        views = evidence.views
        let end = analysis.recording.last ?? evidence.end
        announcers = Set(
            analysis.traffic.senders.filter {
                !$0.announcements(until: end).isEmpty || $0.lastOwnToken ?? 0 > end.time - timeouts.idleRotation
            }
            .map { roster[$0.address] }
        )
        self.analysis = analysis
        self.roster = roster
        self.wording = wording
        deviceOutages = episodes.filter { ($0.observations + $0.explained).contains { $0.sign == .quorumServerSilent } }
        let states = analysis.quorum.states
        hasDevice =
            analysis.cluster?.hasQuorumDevice == true || !analysis.network.quorumClients.isEmpty
            || states.values.contains { $0.hasDeviceVote != nil }
            || analysis.log.events.contains { $0.kind == .quorumDeviceAwaited }
        var votes: [Host: UInt64] = [:]
        for node in analysis.cluster?.nodes ?? [] { votes[.node(node.id)] = UInt64(node.votes) }
        for (node, state) in states where state.expected > 0 { votes[.node(node)] = state.votes }
        self.votes = votes
        let votesOfDevice = hasDevice ? analysis.quorum.deviceVotes ?? 1 : 0
        let counted = roster.members.reduce(votesOfDevice) { $0 + (votes[$1] ?? 1) }
        expected =
            states.values.map(\.expected).filter { $0 > 0 }.max() ?? analysis.cluster?.expectedVotes.map { UInt64($0) }
            ?? counted
    }

    /// Nil if that depends on something that the evidence does not show.
    private func isQuorate(_ members: [Host], at time: Int64) -> Bool? {
        let own = members.reduce(0) { $0 + (votes[$1] ?? 1) }
        let margin = QuorumMargin(total: own, expected: expected)
        if margin.isQuorate { return true }
        if hasDevice {
            let device = analysis.quorum.deviceVotes ?? 1
            if !QuorumMargin(total: own + device, expected: expected).isQuorate { return false }
            let isCutOff = deviceOutages.contains {
                $0.from <= time + Episode.slack && time <= $0.until + Episode.slack
            }
            return isCutOff && members.contains(where: roster.recorders.contains) ? false : nil
        }
        guard let cluster = analysis.cluster else { return expected == 2 ? nil : false }
        if QuorumMargin(total: own, expected: expected, twoNode: cluster.isTwoNode && expected == 2).isQuorate {
            return true
        }
        return cluster.survivesWithoutMajority ? nil : false
    }

    /// Whether a side is seen in a ring of its own, between the last ring that it shared with the other side and the
    /// next.
    private func isSeenApart(_ side: [Host], from other: [Host], around index: Int, isOpen: Bool) -> Bool {
        if isOpen, !announcers.isDisjoint(with: side) { return true }
        func isApart(_ view: View) -> Bool {
            !view.members.contains(where: side.contains) || !view.members.contains(where: other.contains)
        }
        let nearby =
            Array(views[index...].prefix(64).prefix(while: isApart))
            + views[..<index].suffix(64).reversed().prefix(while: isApart)
        return nearby.contains { $0.ring != nil && !$0.isBrief && $0.members.contains(where: side.contains) }
    }

    /// Whether the sides may still hear something of each other. They can then go on gathering, and never get to count
    /// their votes.
    private func isRestless(_ episode: Episode) -> Bool {
        // knet takes a link down at both ends if either direction fails.
        let halfOpen: Set<Cause> = analysis.usesKnet ? [] : [.oneWay, .firewallReject]
        return !episode.candidates.isDisjoint(
            with: halfOpen.union([.pairBlocked, .packetLoss, .slowLink, .duplicateAddress])
        )
    }

    /// Returns the consequences of a view that `episode` caused. Views must be processed in order.
    mutating func process(viewAt index: Int, in episode: Episode?) -> [Consequence] {
        let view = views[index]
        let isFault = episode.map { !$0.isPlanned && !$0.isOrderly } ?? false
        let othersRun =
            episode.map { $0.candidates.isSubset(of: Cause.network) && $0.candidates != [.configMismatch] } ?? false
        func hasCounted(_ side: [Host], without other: [Host]) -> Bool {
            // Duplicate node ids make rings and votes unreliable.
            if episode?.candidates.isDisjoint(with: [.duplicateNodeID, .foreignCluster]) == false { return false }
            guard let episode, othersRun, isRestless(episode) else { return true }
            return isSeenApart(side, from: other, around: index, isOpen: episode.isOpen)
        }
        var result: [Consequence] = []
        func note(_ kind: Consequence.Kind, _ hosts: [Host], _ text: String) {
            result.append(Consequence(kind: kind, moment: view.moment, hosts: hosts, text: text, line: view.line))
        }
        let time = view.moment.time
        // The nodes that have left may be in a ring with nodes that this side never saw.
        let otherSide = Set(view.left + (view.left.first.flatMap { companions[$0] } ?? [])).subtracting(view.members)
            .sorted()
        for host in view.members { companions[host] = view.members }
        let ours = view.lacksQuorum ? false : isQuorate(view.members, at: time)
        let theirs = isQuorate(otherSide, at: time)
        let members = wording.hosts(view.members)
        let left = wording.hosts(view.left)
        let hadQuorum = !view.left.isEmpty && isQuorate(view.members + view.left, at: time) != false
        if !view.isLogged, ours == false, hadQuorum, view.members.contains(where: { verdicts[$0] != false }) {
            let isLost = hasCounted(view.members, without: view.left)
            let text =
                "\(members) \(isLost ? "lost" : "had too few votes for") quorum, "
                + "which needs \(QuorumMargin(total: 0, expected: expected).needed) of \(expected) votes"
            note(isLost ? .quorumLost : .quorumAtRisk, view.members, text)
            hasLostQuorum = hasLostQuorum || isLost
        } else if !view.isLogged, hasLostQuorum, ours == true, view.members.contains(where: { verdicts[$0] == false }),
            view.members.allSatisfy({ verdicts[$0] != true })
        {
            note(.quorumRegained, view.members, "\(members) have quorum")
        }
        if isFault, !view.left.isEmpty {
            // The logs would show the ring of a node that runs on. Without one, there is nothing to warn of.
            let isHypothetical = view.isLogged && !othersRun
            if ours == true, theirs == true, !isHypothetical {
                let isSplit =
                    othersRun && hasCounted(view.members, without: view.left)
                    && hasCounted(view.left, without: view.members)
                let text =
                    isSplit
                    ? "\(members) and \(left) each went on with quorum"
                    : "if \(othersRun ? "each has formed a ring of its own" : "\(left) still runs"), "
                        + "both sides have quorum"
                note(
                    isSplit ? .splitBrain : .quorumAtRisk,
                    view.members + view.left,
                    "split brain: \(text), and only fencing protects the data"
                )
            } else if ours == nil, !hasDevice, expected == 2, !isHypothetical {
                let text =
                    "\(members) is alone: unless two_node is set, it has lost quorum; if it is set, "
                    + "there is a split brain"
                note(.quorumAtRisk, view.members, text + (othersRun ? "" : " if \(left) still runs"))
            } else if othersRun, theirs == false, !view.isLogged, view.left.contains(where: { verdicts[$0] != false }) {
                let isLost = hasCounted(view.left, without: view.members)
                note(
                    isLost ? .quorumLost : .quorumAtRisk,
                    view.left,
                    "\(left) \(isLost ? "lost" : "had too few votes for") quorum"
                )
            }
            if othersRun { for host in view.left { verdicts[host] = theirs } }
        }
        if !othersRun { for host in view.left { verdicts[host] = nil } }
        for host in view.members { verdicts[host] = ours }
        return result
    }
}
