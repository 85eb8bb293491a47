import Bridging
import TestSupport
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// Each single fault in each state in which the driver can stop, beside the same state without a shift.
@Suite struct VoteFaultTests {
    /// Three to five nodes with one or two votes each, of which `plan` accepts those that can spare any node.
    private static let layouts: [[Int]] = (3...5).flatMap(choices).filter(canSpareAnyNode) + heavierLayouts
    private static let heavierLayouts = [[3, 3, 3], [3, 2, 2], [1, 2, 3, 3]]

    private static func choices(size: Int) -> [[Int]] {
        size == 0 ? [[]] : choices(size: size - 1).flatMap { [$0 + [1], $0 + [2]] }
    }

    private static func canSpareAnyNode(_ votes: [Int]) -> Bool {
        let total = votes.reduce(0, +)
        return votes.allSatisfy { 2 * $0 < total }
    }

    /// What the administrator is told in a state.
    private struct Account {
        var status: ShiftedVotes?
        var plan: String

        /// Whether a sentence of `plan` has `second` after `first`.
        func says(_ first: String, _ second: String) -> Bool {
            plan.split(separator: "\n").contains { line in
                line.firstRange(of: first).map { line[$0.upperBound...].contains(second) } == true
            }
        }
    }

    /// After each change of a move, of its rollback from the last hold, and of the move's end.
    private func states(of votes: [Int]) throws -> [VoteState: Account] {
        let cluster = TwoSidedCluster(.bridge, size: votes.count)
        cluster.planVotes(votes)
        let cman = try #require(cluster.plan.cman)
        let planned = try #require(cman.votes)
        let sentences =
            cman.handovers.compactMap { planned.dependence(of: $0, order: cluster.plan.order) }
            + planned.costs(for: cman.handovers, order: cluster.plan.order)
        var states: [VoteState: Account] = [:]
        cluster.onChange = { [unowned cluster] in
            guard case let state = cluster.voteState, states[state] == nil else { return }
            let driver = cluster.driver()
            let status = driver.method.shiftedVotes(in: driver.surveyCluster())
            states[state] = Account(status: status, plan: sentences.joined(separator: "\n"))
        }
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        for name in cluster.plan.order.dropLast().reversed() {
            let outcome = try cluster.driver().rollBack(name)
            try #require(outcome.exitStatus == 0, "\(outcome.text)")
        }
        for _ in 0..<2 { _ = try cluster.driver().apply() }
        try #require(try cluster.driver(passing: true).apply().outcome == .upgraded)
        return states
    }

    @Test(.slow, arguments: Array(layouts.sampled)) func aShiftCostsOnlyWhatIsAnnounced(votes: [Int]) throws {
        for (state, account) in try states(of: votes) {
            for fault in state.faults { judge(fault, in: state, account) }
            #expect(account.status == state.shift, "\(state)")
            guard state.bridges.count == 2, state.members.contains(where: { $0.side == .legacy }) else { continue }
            let standby = state.standby(in: Set(state.members.map(\.id)).subtracting([state.bridges[0]]))
            #expect(standby.isReady == standby.fences, "\(state)")
        }
    }

    private func judge(_ fault: VoteState.Fault, in state: VoteState, _ account: Account) {
        let story: Comment = "\(fault) in \(state)\n\(account)"
        let (result, control) = (state.result(of: fault), state.unshifted.result(of: fault))
        #expect(result.fencing.count <= 1, story)
        #expect(result.fencing.allSatisfy(state.hasMajority), story)
        let lost = control.quorate.subtracting(result.quorate)
        switch fault {
        case .bridgeLost:
            let stopped = state.members.filter { !result.quorate.contains($0.id) }.flatMap(\.services)
            for service in stopped { #expect(account.plan.contains("service:\(service)"), story) }
            // rgmanager stops its services without quorum.
            for service in state.members.filter({ $0.side == .legacy && !result.quorate.contains($0.id) }).flatMap(
                \.services
            ) {
                #expect(account.says("service:\(service)", "only through the bridge"), story)
            }
        case .death(let id), .reboot(let id):
            guard !lost.isEmpty || result.fencing.count < control.fencing.count else { return }
            #expect(account.status?.quorumDependsOn.contains("n\(id)") == true, story)
            #expect(account.says("depends on", "n\(id)"), story)
        case .split:
            guard !lost.isEmpty || result.fencing.count < control.fencing.count else { return }
            #expect(account.status != nil, story)
            #expect(account.plan.contains("a partition without it may have no quorum"), story)
        }
    }
}

extension TwoSidedCluster {
    fileprivate var voteState: VoteState {
        let members = (oldSide.members + ring).sorted { $0.id < $1.id }.map { node in
            VoteState.Member(
                id: node.id,
                side: node.hasCman ? .legacy : .totem,
                votes: UInt32(node.votes),
                storedVotes: UInt32(node.hasCman ? node.configuredVotes : node.storedVotes ?? node.configuredVotes),
                services: node.active
            )
        }
        let configured = Dictionary(uniqueKeysWithValues: nodes.map { ($0.id, UInt32($0.configuredVotes)) })
        let hosts = bridges.map { self[$0].id }.filter { id in members.contains { $0.id == id } }
        return VoteState(configured: configured, members: members, bridges: hosts)
    }
}
