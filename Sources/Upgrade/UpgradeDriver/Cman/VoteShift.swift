import CmanTools
import UpgradeModel

/// Gives the nodes their due votes. None gets a vote before all have seen the others give theirs up.
extension CmanState {
    /// `finish` has a corosync.conf of its own.
    var hasShiftedVotes: Bool { journal.votes != nil && !progress.hasStarted(.retire) }
    var awaitsVoteShift: Bool { journal.pendingVotes != nil || dueVotes() != settledVotes }

    /// Nil if nothing is to be done, now or for `next`. The journal speaks for the nodes of which `sides` knows nothing.
    func shiftingVotes(seen sides: CmanSnapshot? = nil, for next: Step? = nil) -> Step? {
        guard let due = dueVotes(seen: sides, for: next), let settled = settledVotes else { return nil }
        var lowering: [Action] = []
        var raising: [Action] = []
        for (position, node) in plan.nodes.enumerated() where (oldNodes + votersOfRing).contains(node) {
            let seen = sides?.ownVotes(at: position)
            let present = seen ?? [settled[position]]
            let change =
                oldNodes.contains(node)
                ? Action.shell(.setVotes(due[position]), on: [node])
                : Action.each(.write(Array(ringFiles(at: position, votes: due).prefix(1))), on: [node])
                    + Action.each(.reload, on: Array(newNodes.prefix(1)))
            if present.contains(where: { $0 > due[position] }) {
                lowering += change
            } else if present != [due[position]] || sides?.hasRaisedQuorum(node) == true, seen != nil || node != visited
            {
                raising += change
            }
        }
        guard journal.pendingVotes != nil || due != settled || !lowering.isEmpty || !raising.isEmpty else { return nil }
        // With its votes back, the ring would let the bridge reboot a node that must stay off.
        if let lost = heavyOldNode, journal.fencedNodes.contains(lost.name) {
            for host in cman.bridgeHosts {
                let confirmation = Action.send(.cman(.confirmToBridge(node: lost.name)), to: .nodes([host.name]))
                raising.insert(.when(.cman(.awaitsFence(lost, by: host.name)), confirmation), at: 0)
            }
        }
        let list = zip(plan.order, due).map { "\($0) \($1)" }.joined(separator: ", ")
        var step = Step(.shiftVotes, "\(UpgradeStep.shiftVotes.title): \(list)", completedBy: [])
        step.gates = [GateDefinition(.votes, [.votesKnown, .clusterConf])]
        if var gate = next?.gates.last, next?.id == .stop {
            // The shift must not be in force while that gate waits. The margin depends on it, and the record takes time.
            gate.checks.removeAll { $0 == .quorumMargin || $0 == .recorded }
            step.gates.insert(gate, at: 0)
        }
        step.actions = lowering + [.wait(GateDefinition(.votes, [.votes(atMost: due)]))]
        step.actions += raising + [.wait(GateDefinition(.votes, [.votes(exactly: due)]))]
        step.votes = due
        return step
    }

    /// The nodes that have a corosync.conf of the plan.
    fileprivate var votersOfRing: [UpgradePlan.Node] {
        guard let visited, let visit = progress.visit, journal.stagedNodes.contains(visited.name),
            visit.purpose == .upgrade ? visit.hasDone(.stage) : !visit.hasStarted(.restoreSystem)
        else { return newNodes }
        return newNodes + [visited]
    }
}

extension CmanSnapshot {
    /// Whether `name` runs cman, and all old nodes count it.
    func isInCman(_ name: String) -> Bool {
        (state.oldNodes.map(\.name) + [name]).allSatisfy { survey.cman[$0]?.membership?.members[name] != nil }
    }

    /// The votes that a node counts or has in its file, and that `isWrong` rejects beside the `due` ones.
    func wrongVotes(beside due: [Int]?, _ isWrong: (_ found: Int, _ due: Int) -> Bool) -> [DriverFinding] {
        guard let due else { return [] }
        // The kernels expel a member whose votes change in a transition (membership.c:2615@cman-kernel).
        var found = findings(on: state.oldNodes) {
            $0.membership?.isSettled == false ? [DriverFinding(.cman, "cman is in a transition: wait for it")] : []
        }
        found += cluster.findings(on: state.newNodes) { _, report in
            report.observed.corosync.reason.map { [.unknown("corosync", because: $0)] } ?? []
        }
        for observer in state.oldNodes + state.votersOfRing {
            let counted = count(of: observer)?.votes
            if counted != nil, counted?[observer.id] == nil {
                found.append(
                    DriverFinding.unknown("its votes", because: "its list of members lacks them").on(observer.name)
                )
            }
            for (position, node) in state.plan.nodes.enumerated() {
                let seen = node == observer ? ownVotes(at: position) : counted?[node.id].map { [$0] }
                // The bridge keeps a proxy without votes for a node that has failed.
                let isWitness = seen == [0] && state.journal.fencedNodes.contains(node.name)
                guard !isWitness, let wrong = seen?.sorted().first(where: { isWrong($0, due[position]) }) else {
                    continue
                }
                let text = "counts \(wrong) instead of \(due[position]) as the votes of \(node.name)"
                found.append(Self.miscount(text).on(observer.name))
            }
        }
        return found
    }

    /// Neither stack lowers its quorum after it has counted too many votes, until they are set again.
    func raisedQuorums() -> [DriverFinding] {
        (state.oldNodes + state.newNodes).filter(hasRaisedQuorum).map {
            Self.miscount("needs more votes for quorum than at `plan`").on($0.name)
        }
    }

    fileprivate func hasRaisedQuorum(_ node: UpgradePlan.Node) -> Bool {
        count(of: node)?.quorum ?? 0 > state.cman.votes?.quorum ?? .max
    }

    /// Those in effect on the node, and those of its corosync.conf; nil if neither is known.
    fileprivate func ownVotes(at position: Int) -> Set<Int>? {
        let node = state.plan.nodes[position]
        let stored = survey[node.name].map { report in
            let digest = report.digests[UpgradePlan.configurationPath]
            let ring = state.cman.votes?.rings.first { $0.position == position && $0.file.digest == digest }
            return ring?.votes ?? state.cman[node].votes
        }
        let known = [count(of: node)?.votes[node.id], stored].compactMap(\.self)
        return known.isEmpty ? nil : Set(known)
    }

    func count(of node: UpgradePlan.Node) -> (votes: [UInt32: Int], quorum: Int)? {
        if let cman = survey.cman[node.name]?.membership { return (cman.votesByID, cman.quorum) }
        guard let ring = survey[node.name]?.observed.corosync.value else { return nil }
        let votes = Dictionary(ring.members.map { ($0.id, Int($0.votes)) }, uniquingKeysWith: max)
        return (votes, Int(clamping: ring.quorum?.needed ?? 0))
    }

    private static func miscount(_ text: String) -> DriverFinding {
        DriverFinding(Problem(.noMargin, "\(text): check the bridge, and repeat the command")).lasting(quorumLag)
    }
}
