/// Works out what membership changes meant for quorum.
///
/// The flag in votequorum's messages cannot tell: a node sends it before it counts the votes of the new ring. So the votes are counted
/// here, as `are_we_quorate` in votequorum.c does.
struct QuorumReckoning {
    private let analysis: CaptureAnalysis
    private let roster: Roster
    private let wording: Wording
    private let deviceOutages: [Episode]
    private let hasDevice: Bool
    private let expected: UInt64
    private var votes: [Host: UInt64] = [:]
    private var hasLostQuorum = false
    /// Whether each host has quorum after the latest view; missing if that is not known.
    private(set) var verdicts: [Host: Bool] = [:]

    init(_ analysis: CaptureAnalysis, _ roster: Roster, _ wording: Wording, _ episodes: [Episode]) {
        (self.analysis, self.roster, self.wording) = (analysis, roster, wording)
        deviceOutages = episodes.filter { ($0.observations + $0.explained).contains { $0.sign == .quorumServerSilent } }
        let states = analysis.quorum.states
        hasDevice =
            analysis.cluster?.hasQuorumDevice == true || !analysis.network.quorumClients.isEmpty
            || states.values.contains { $0.hasDeviceVote != nil }
        var votes: [Host: UInt64] = [:]
        for node in analysis.cluster?.nodes ?? [] { votes[.node(node.id)] = UInt64(node.votes) }
        for (node, state) in states where state.expected > 0 { votes[.node(node)] = state.votes }
        self.votes = votes
        let counted = roster.members.reduce(hasDevice ? analysis.quorum.deviceVotes ?? 1 : 0) { $0 + (votes[$1] ?? 1) }
        expected = states.values.map(\.expected).filter { $0 > 0 }.max() ?? analysis.cluster?.expectedVotes.map { UInt64($0) } ?? counted
    }

    /// Nil if that depends on something that the evidence does not show.
    private func isQuorate(_ members: [Host], at time: Int64) -> Bool? {
        let own = members.reduce(0) { $0 + (votes[$1] ?? 1) }
        if own * 2 > expected { return true }
        if hasDevice {
            if (own + (analysis.quorum.deviceVotes ?? 1)) * 2 <= expected { return false }
            let isCutOff = deviceOutages.contains { $0.from <= time + Episode.slack && time <= $0.until + Episode.slack }
            return isCutOff && members.contains(where: roster.recorders.contains) ? false : nil
        }
        guard let cluster = analysis.cluster else { return expected == 2 ? nil : false }
        if cluster.isTwoNode, expected == 2 { return true }
        return cluster.survivesWithoutMajority ? nil : false
    }

    /// The consequences of the next view. `isFault` says that those who left did not do so in order, `othersRun` that they still run, and
    /// `isRestless` that they may still hear some nodes. Their ring may then never last until the votes are counted.
    mutating func take(_ view: View, isFault: Bool, othersRun: Bool, isRestless: Bool) -> [Consequence] {
        var result: [Consequence] = []
        func note(_ kind: Consequence.Kind, _ hosts: [Host], _ text: String) {
            result.append(Consequence(kind: kind, moment: view.moment, hosts: hosts, text: text))
        }
        let time = view.moment.time
        let (ours, theirs) = (isQuorate(view.members, at: time), isQuorate(view.left, at: time))
        let (members, left) = (wording.hosts(view.members), wording.hosts(view.left))
        let hadQuorum = !view.left.isEmpty && isQuorate(view.members + view.left, at: time) != false
        if !view.isLogged, ours == false, hadQuorum, view.members.contains(where: { verdicts[$0] != false }) {
            note(.quorumLost, view.members, "\(members) lost quorum, which needs \(expected / 2 + 1) of \(expected) votes")
            hasLostQuorum = true
        } else if !view.isLogged, hasLostQuorum, ours == true, view.members.contains(where: { verdicts[$0] == false }),
            view.members.allSatisfy({ verdicts[$0] != true })
        {
            note(.quorumRegained, view.members, "\(members) have quorum")
        }
        if isFault, !view.left.isEmpty {
            if ours == true, theirs == true {
                let text = othersRun ? "\(members) and \(left) each went on with quorum" : "if \(left) still runs, both sides have quorum"
                note(
                    othersRun ? .splitBrain : .quorumAtRisk,
                    view.members + view.left,
                    "split brain: \(text), and only fencing protects the data"
                )
            } else if ours == nil, !hasDevice, expected == 2 {
                let text = "\(members) is alone: without two_node it has lost quorum, and with it there is a split brain"
                note(.quorumAtRisk, view.members, text + (othersRun ? "" : " if \(left) still runs"))
            } else if othersRun, theirs == false, !view.isLogged, view.left.contains(where: { verdicts[$0] != false }) {
                let text = isRestless ? "has too few votes for quorum on the other side" : "lost quorum on the other side"
                note(isRestless ? .quorumAtRisk : .quorumLost, view.left, "\(left) \(text)")
            }
            if othersRun { for host in view.left { verdicts[host] = theirs } }
        }
        if !othersRun { for host in view.left { verdicts[host] = nil } }
        for host in view.members { verdicts[host] = ours }
        return result
    }
}
