import ClusterLogs
import OutageLedger
import OutageViews
import UpgradeModel

/// Works out how the rings of the ledger affected quorum.
///
/// The quorate flag in votequorum's messages is no help: a node sends it before it counts the votes of the new ring. So
/// the votes are counted here, unless a log reports that quorum was lost.
struct QuorumEvaluator {
    private let cluster: ClusterDescription?
    private let ledger: Ledger
    private let wording: Wording
    /// Nil without a quorum device.
    private let deviceVotes: UInt64?
    private let expected: UInt64
    private var votes: [Host: UInt64] = [:]
    private var hasLostQuorum = false
    /// Whether each host has quorum after the latest ring; missing if that is not known.
    private(set) var verdicts: [Host: Bool] = [:]

    init(_ analysis: CaptureAnalysis, _ ledger: Ledger, _ wording: Wording) {
        cluster = analysis.cluster
        self.ledger = ledger
        self.wording = wording
        let states = analysis.quorum.states
        let hasDevice =
            cluster?.hasQuorumDevice == true || !analysis.network.quorumClients.isEmpty
            || states.values.contains { $0.hasDeviceVote != nil }
            || analysis.log.events.contains { $0.kind == .quorumDeviceAwaited }
        deviceVotes = hasDevice ? analysis.quorum.deviceVotes ?? 1 : nil
        var votes: [Host: UInt64] = [:]
        for node in cluster?.nodes ?? [] { votes[.node(node.id)] = UInt64(node.votes) }
        for (node, state) in states where state.expected > 0 { votes[.node(node)] = state.votes }
        self.votes = votes
        let counted = ledger.members.reduce(deviceVotes ?? 0) { $0 + (votes[$1] ?? 1) }
        expected =
            states.values.map(\.expected).filter { $0 > 0 }.max() ?? cluster?.expectedVotes.map { UInt64($0) }
            ?? counted
    }

    private var needed: String {
        "which needs \(QuorumMargin(total: 0, expected: expected).needed) of \(expected) votes"
    }

    /// Nil if that depends on something that the ledger does not show.
    private func isQuorate(_ members: [Host], at time: Int64) -> Bool? {
        let own = members.reduce(0) { $0 + (votes[$1] ?? 1) }
        if QuorumMargin(total: own, expected: expected).isQuorate { return true }
        if let deviceVotes {
            if !QuorumMargin(total: own + deviceVotes, expected: expected).isQuorate { return false }
            let outages = ledger.facts(.quorumServerSilent, time - ClockTime.slack, time + ClockTime.slack)
            return outages.contains { $0.hosts.contains(where: members.contains) } ? false : nil
        }
        guard let cluster else { return expected == 2 ? nil : false }
        if QuorumMargin(total: own, expected: expected, twoNode: cluster.isTwoNode && expected == 2).isQuorate {
            return true
        }
        return cluster.survivesWithoutMajority ? nil : false
    }

    /// Returns the consequences of the next ring. `mayBeSplit` is whether the nodes that it has dropped may still run.
    mutating func process(_ ring: Ring, mayBeSplit: Bool) -> [Consequence] {
        // Kernel cman states its quorum, and duplicate node ids make votes unreliable.
        guard ring.isAgreed, ring.id != nil || ledger.transport != .cman, ledger.facts(.sharedNodeID).isEmpty,
            ledger.facts(.strangers).isEmpty
        else { return [] }
        var result: [Consequence] = []
        func note(_ kind: Consequence.Kind, _ hosts: [Host], _ text: String) {
            result.append(
                Consequence(kind: kind, moment: ring.moment, hosts: hosts, text: text, line: ring.sighting.line)
            )
        }
        let time = ring.moment.time
        let ours = ring.lacksQuorum ? false : isQuorate(ring.members, at: time)
        let (members, left) = (wording.hosts(ring.members), wording.hosts(ring.left))
        let hadQuorum = !ring.left.isEmpty && isQuorate(ring.members + ring.left, at: time) != false
        let isOnlyCaptured = !ring.isLogged && ledger.sight.writers.isDisjoint(with: ring.members)
        if isOnlyCaptured, ours == false, hadQuorum, ring.members.contains(where: { verdicts[$0] != false }) {
            note(
                ring.isBrief ? .quorumAtRisk : .quorumLost,
                ring.members,
                "\(members) \(ring.isBrief ? "had too few votes for" : "lost") quorum, \(needed)"
            )
            hasLostQuorum = hasLostQuorum || !ring.isBrief
        } else if isOnlyCaptured, hasLostQuorum, ours == true, ring.members.allSatisfy({ verdicts[$0] != true }) {
            note(.quorumRegained, ring.members, "\(members) have quorum")
        }
        if mayBeSplit, !ring.dropped.isEmpty, ours == true, isQuorate(ring.left, at: time) == true {
            let rival = ledger.rings(time - ledger.timeouts.detection, time + ledger.timeouts.detection).first {
                !$0.isBrief && !$0.lacksQuorum && !$0.dropped.isEmpty && Set($0.members).isSubset(of: ring.left)
            }
            let isSplit = rival != nil && !ring.isBrief
            let text =
                isSplit
                ? "\(members) and \(left) each went on with quorum" : "if \(left) still runs, both sides have quorum"
            note(
                isSplit ? .splitBrain : .quorumAtRisk,
                (ring.members + ring.left).sorted(),
                "split brain: \(text), and only fencing protects the data"
            )
        }
        for host in ring.left where verdicts[host] == true { verdicts[host] = nil }
        for host in ring.members { verdicts[host] = ours }
        return result
    }

    /// What follows for quorum if the members go on without these hosts, although no such ring was seen.
    mutating func risk(without hosts: [Host], at time: Int64) -> [Consequence] {
        let rest = ledger.members.subtracting(hosts).sorted()
        guard !rest.isEmpty, ledger.transport != .cman else { return [] }
        let (members, gone) = (wording.hosts(rest), wording.hosts(hosts))
        let text: String
        switch (isQuorate(rest, at: time), isQuorate(hosts, at: time)) {
        case (false, _):
            text = "without \(gone), \(members) had too few votes for quorum, \(needed)"
            for host in rest where ledger.rings(time, .max).isEmpty { verdicts[host] = false }
        case (true, true):
            text = "if both \(members) and \(gone) run, each has quorum, and only fencing protects the data"
        case (nil, _) where deviceVotes == nil && expected == 2:
            text = "a node that is alone has quorum only with two_node, which also allows a split brain"
        default: return []
        }
        return [Consequence(kind: .quorumAtRisk, moment: Moment(time: time), hosts: rest, text: text)]
    }
}
