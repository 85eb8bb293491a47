import UpgradeModel

/// The method `reload`: all nodes take one configuration after the other, and stay in the ring.
extension Driver {
    /// Goes from the present stage to the one at `target`, forward or back.
    func reload(to target: Int) throws -> DriverOutcome {
        // A stage that was written but not verified is completed, or undone by the one before it.
        while !progress.isStageSettled || progress.verifiedStage != target {
            let (written, verified) = (progress.writtenStage, progress.verifiedStage)
            let isSettled = progress.isStageSettled
            let heading = target > verified ? 1 : target < verified ? -1 : 0
            let index = isSettled ? verified + heading : (written - verified).signum() == heading ? written : verified
            if isSettled, progress.hasDone(.verify), site.isPauseRequested {
                var outcome = DriverOutcome(.held, "The reload is paused.", remedy: "Repeat the command to continue.")
                outcome.reason = .paused
                return outcome
            }
            try enter(index, isSettled: isSettled)
        }
        if target == 0, progress.hasStarted(.write) {
            // The key of a ring that had none.
            let added = Set(plan.files.map(\.path)).subtracting(plan.stages[0].files.map(\.path))
            try send(requests(.delete(paths: added.sorted()), to: plan.clusterNodes))
        }
        return try conclude(target == 0 ? .rollback : .upgrade)
    }

    private func enter(_ index: Int, isSettled: Bool) throws {
        let (stage, nodes) = (plan.stages[index], plan.clusterNodes)
        let gates = try pass(.leave) { gates in
            // Half-way, a node that has restarted with the other key is missing, and only this step brings it back.
            guard isSettled else { return nodes.filter { gates.survey[$0.name] == nil }.map(gates.silence) }
            let present = plan.stages[progress.verifiedStage]
            let faults = gates.health() + gates.changedFiles(from: progress.hasDone(.verify) ? present.files : nil)
            // The links that remain must carry the ring alone.
            return faults.isEmpty ? gates.connections(on: stage.links.filter(present.links.contains)) : faults
        }
        if !progress.hasDone(.prepare) { try prepare(gates) }
        let text = index < progress.verifiedStage || index == 0 ? "undo: \(plan.stages[index + 1].text)" : stage.text
        try take(.write, nil, text, with: { $0.stage = index }) { try send(requests(.write(stage.files), to: nodes)) }
        try take(.reload, nil, "reload corosync.conf") {
            // A reload reaches one ring, and a node that has restarted with the other key has its own.
            var rings: Set<[UInt32]> = []
            let survey = look().survey
            let firsts = nodes.filter { node in
                survey[node.name]?.observed.corosync.value.map { rings.insert($0.members.map(\.id)).inserted } ?? false
            }
            try send(requests(.reload, to: firsts.isEmpty ? [nodes[0]] : firsts))
        }
        var after = gates
        try take(.verify, nil, "verify it on the wire", with: { $0.stage = index }) {
            try pass(.links) { $0.health() + $0.connections(on: stage.links) }
            after = try pass(.wire, quiet: options.settle, probe: { _ in try self.wire(in: stage) }) { $0.health() }
        }
        let (old, new) = (gates.survey[nodes[0].name]?.ringID, after.survey[nodes[0].name]?.ringID)
        guard isSettled, old != new else { return }
        let change = "the ring \(old ?? "?") was replaced by \(new ?? "?") during the reload: read corosync's log before you continue"
        throw failure(at: .wire, nil, [Obstacle(.ringChanged, change)])
    }

    /// What the packets that arrive at each node have against `stage`.
    private func wire(in stage: Rollout.Stage) throws -> [Obstacle] {
        let nodes = plan.clusterNodes
        let (count, wanted): (Int, AgentReply.Protection) = (nodes.count - 1, stage.isEncrypted ? .currentKey : .plain)
        let replies = try send(requests(.listen(sources: count, addresses: stage.addresses), to: nodes))
        return nodes.compactMap { node in
            let heard = replies[node.name]?.heard ?? [:]
            let wrong = heard.filter { $0.value != wanted }.map { "\($0.key) (\($0.value.rawValue))" }.sorted()
            let remedy = "read corosync's log on all nodes"
            if !wrong.isEmpty {
                return Obstacle(.wire, node: node.name, "packets from \(Problem.list(wrong)) are not \(wanted.rawValue): \(remedy)")
            }
            let found = stage.addresses.isEmpty ? heard.count : stage.addresses.count { heard[$0] != nil }
            return found >= count ? nil : Obstacle(.wire, node: node.name, "hears \(found) of the \(count) other nodes: \(remedy)")
        }
    }
}

extension Gates {
    /// Why not every pair of nodes is connected on each of `links`.
    fileprivate func connections(on links: [Int]) -> [Obstacle] {
        plan.clusterNodes.flatMap { node in
            links.compactMap { link -> Obstacle? in
                guard let connected = survey[node.name].map({ $0.links[link] ?? [] }) else { return nil }
                let missing = plan.clusterNodes.filter { $0.name != node.name && !connected.contains($0.id) }.map(\.name)
                let text = "link \(link) is not connected to \(Problem.list(missing)): check the addresses and open the link's UDP port"
                return missing.isEmpty ? nil : Obstacle(.link, node: node.name, text)
            }
        }
    }

    /// As `changedFiles`, once all nodes should have `files`.
    fileprivate func changedFiles(from files: [Rollout.File]?) -> [Obstacle] {
        guard let files else { return changedFiles() }
        var reloaded = plan
        for index in plan.nodes.indices { reloaded.nodes[index].files = files }
        return Gates(plan: reloaded, progress: progress, survey: survey).changedFiles()
    }
}
