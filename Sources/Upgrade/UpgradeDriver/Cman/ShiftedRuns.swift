import CmanTools
import Reporting
import UpgradeModel

/// When the driver shifts the votes, and what it says about a shift that is in force.
extension CmanMethod {
    /// Also returns the votes that an old node has lost in a reboot.
    func shiftVotes() throws {
        guard state.hasShiftedVotes || state.awaitsVoteShift else { return }
        if let step = state.shiftingVotes(seen: sides(of: driver.surveyCluster())) { try driver.run([step]) }
    }

    /// A node's stop needs its shift beforehand. So does a return of the services without a bridge, because rgmanager
    /// has no quorum until then. Such a shift is taken back if the step fails.
    func runWithTheirVotes(_ steps: [Step]) throws {
        guard let next = steps.first, !progress.isComplete(next), cman.votes?.shifts.isEmpty == false,
            next.id == .handBack && isRollingBack || next.id == .stop && progress.visit?.purpose == .upgrade
        else { return try driver.run(steps) }
        do {
            let sides = sides(of: driver.surveyCluster())
            if next.id == .stop || sides.isUnbridged, let shift = state.shiftingVotes(seen: sides, for: next) {
                try driver.run([shift])
            }
            try driver.run(steps)
        } catch var failure as DriverOutcome {
            let failedStep = driver.currentStep
            do { try takeShiftBack() } catch let second as DriverOutcome {
                failure.seen = (failure.seen + second.seen).distinct
            }
            driver.currentStep = failedStep
            throw failure
        }
    }

    /// While a node is silent, the shift's gate would only wait for it.
    private func takeShiftBack() throws {
        guard state.hasShiftedVotes || state.awaitsVoteShift else { return }
        let sides = sides(of: driver.surveyCluster())
        if sides.survey.failures.isEmpty, let step = state.shiftingVotes(seen: sides) { try driver.run([step]) }
    }

    /// Without a snapshot, the journal speaks for the nodes.
    func shiftedVotes(in snapshot: ClusterSnapshot?) -> ShiftedVotes? {
        let state = state
        guard let planned = cman.votes, let settled = state.settledVotes, !progress.hasStarted(.retire) else {
            return nil
        }
        func byID(_ votes: [Int]) -> [UInt32: UInt32] {
            Dictionary(zip(plan.nodes.map(\.id), votes.map(UInt32.init(clamping:)))) { first, _ in first }
        }
        var votes = PresentVotes(configured: byID(planned.configured))
        votes.seen = byID(zip(settled, state.journal.pendingVotes ?? settled).map(min))
        var members = Set((state.oldNodes + state.newNodes).map(\.id))
        let sides = snapshot.map(sides(of:))
        for node in plan.nodes {
            guard let own = sides?.count(of: node)?.votes[node.id] else { continue }
            votes.seen[node.id] = UInt32(clamping: own)
            members.insert(node.id)
        }
        if let visited = state.visited, !state.journal.stoppedNodes.contains(visited.name) {
            members.insert(visited.id)
        }
        for node in plan.nodes where !members.contains(node.id) { votes.seen[node.id] = 0 }
        return votes.shift(among: members) { id in plan.nodes.first { $0.id == id }?.name ?? "" }
    }
}
