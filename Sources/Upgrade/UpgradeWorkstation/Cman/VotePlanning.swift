import ClusterServices
import CmanTools
import Configuration
import Preflight
import Reporting
import UpgradeDriver

/// Plans the votes that make the services independent of the bridge, and names the services that stay dependent.
extension CmanPlanner {
    func planVotes(_ text: String, _ ring: CorosyncConf) throws {
        let configured = plan.order.map { cman.nodes[$0]?.votes ?? 1 }
        guard var votes = VotePlan(votes: configured, positions: cman.handovers.map(\.position)) else { return }
        let byID = Dictionary(zip(plan.nodes.map(\.id), configured)) { first, _ in first }
        let quorums = [Int(conf.expectedVotes) / 2 + 1] + hosts.values.compactMap(\.report.membership?.quorum)
        let isInEffect = first.report.membership?.votesByID == byID && quorums.allSatisfy { $0 == votes.quorum }
        guard isInEffect, ring.permitsShifting(byID, quorum: votes.quorum) else {
            let summary = "the votes cannot be shifted safely, so services can stop if the bridge fails"
            let remedy =
                "give each node the same positive votes in cluster.conf, in cman and in corosync.conf, "
                + "and remove expected_votes and corosync's quorum options"
            return planner.findings.append(.warn(summary, remedy: remedy, about: "quorum"))
        }
        try votes.addRings { position, count in
            let id = plan.nodes[position].id
            let bytes = Array(ConfigurationEdit.settingVotes(count, of: id, in: text, ring).utf8)
            let name = "corosync-node-\(id)-votes-\(count).conf"
            return try planner.directory.store(bytes, as: name, for: UpgradePlan.configurationPath)
        }
        cman.votes = votes
        planner.note("quorum", "votes are shifted, so that the side with the services has quorum without the bridge")
        for cost in votes.costs(for: cman.handovers, order: plan.order) { planner.note("quorum", cost) }
        planner.findings += votes.findings(for: cman.handovers, order: plan.order)
    }
}

extension CorosyncConf {
    /// Whether its quorum is a plain majority of `votes`.
    func permitsShifting(_ votes: [UInt32: Int], quorum: Int) -> Bool {
        var options = quorumOptions
        options.waitForAll = nil
        return options == VoteQuorumOptions() && quorum == Int(expectedVotes) / 2 + 1
            && nodes.allSatisfy { $0.votes > 0 && votes[$0.id] == Int($0.votes) }
    }
}

extension VotePlan {
    func findings(for handovers: [CmanPlan.Handover], order: [String]) -> [Finding] {
        handovers.compactMap { handover in
            guard let summary = dependence(of: handover, order: order) else { return nil }
            let remedy = "choose an --order in which all services can move when half of the votes have been upgraded"
            return .warn(summary, remedy: remedy, about: "quorum")
        }
    }
}
