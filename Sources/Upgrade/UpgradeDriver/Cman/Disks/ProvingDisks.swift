import CmanTools
import UpgradeModel

/// Which disks a step proves.
struct DiskTest: Sendable {
    var handovers: [Int]
    /// The node that has just got another system. Without a proof, no service may run there.
    var newcomer: UpgradePlan.Node?
}

extension CmanState {
    /// Nothing if there is no storage. It is repeated until the step `end` has started.
    func provingDisks(
        of handovers: [Int]? = nil,
        as id: UpgradeStep = .proveDisks,
        for newcomer: UpgradePlan.Node? = nil,
        until end: UpgradeStep? = nil
    ) -> [Step] {
        let test = DiskTest(handovers: handovers?.filter(hasStorage) ?? handoversWithStorage, newcomer: newcomer)
        guard !test.handovers.isEmpty else { return [] }
        return [Step(id, actions: [.proveDisks(test)], completedBy: end.map { [.started($0)] } ?? [])]
    }

    /// No other node will write to the disks of a service that has only one, so their last content is a proof.
    func notingRestingDisks(of node: UpgradePlan.Node) -> [Action] {
        let isTied = services(of: handoversWithStorage).contains { $0.nodes == [node.name] }
        return isTied ? [.noteRestingDisks] : []
    }
}

/// Proves the nodes' disks while their services run: the owner writes a file, and the others look for its content.
extension CmanMethod {
    /// A node or a tool that fails only leaves a disk without a proof. The gates and the constraints deal with that.
    func proveDisks(_ test: DiskTest, on snapshot: ClusterSnapshot) throws {
        let sides = sides(of: snapshot)
        let state = sides.state
        let visited = test.newcomer ?? (progress.visit?.hasStarted(.stop) == true ? nil : state.visited)
        let nodes = (state.oldNodes + state.newNodes + [visited].compactMap(\.self)).map(\.name).filter {
            snapshot.survey.failures[$0] == nil
        }
        let writers = writers(of: test.handovers, among: nodes, on: sides)
        var query = state.diskQuery(for: test.handovers)
        let token = site.newToken()
        if !writers.isEmpty { try remember { $0.hasOpenProof = true } }
        var locations: [String: DeviceReport] = [:]
        for (node, mounts) in writers {
            let faults = site.make(.shell(.storage(.writeProof(token, mounts: mounts))), on: [node])
            for fault in faults { notice("could not write the proof of its disks (\(fault.text))", on: node) }
            query.search = .init(token, place: .mounts(mounts))
            locations[node] = try? site.ask(.readDevices(query), on: node, for: \.asDevices)
            guard faults.isEmpty, locations[node]?.tokens.isEmpty != false else { continue }
            notice("cannot find the file of its proof on its own disks", on: node)
        }
        let offsets = Set(locations.values.flatMap(\.tokens.values).joined()).sorted()
        query.search = offsets.isEmpty ? nil : .init(token, place: .offsets(offsets))
        let reports = site.ask(.readDevices(query), on: nodes, for: \.asDevices).byNode
        let leftovers = writers.flatMap { site.make(.shell(.storage(.removeProof(mounts: $1))), on: [$0]) }

        let evidence = DiskEvidence(sides: sides, reports: reports, locations: locations, newcomer: test.newcomer?.name)
        let proofs = try waiving(evidence.proofs(of: test.handovers))
        for proof in proofs where proof.verdict == .proved && proof.node == test.newcomer?.name {
            let text = "has the same disk for \(proof.subject) as the other nodes"
            site.report(.detail(text, on: proof.node, at: site.now))
        }
        try remember { entry in
            entry.proofs = proofs
            if !writers.isEmpty, leftovers.isEmpty { entry.hasOpenProof = false }
        }
        try enforceBans(on: snapshot)
    }

    /// Lets a waiver or a repair take effect before any gate, which the death of the owner would close.
    func resumeProofs() throws {
        let disks = state.journal.disks
        // In a handover, the file or the probe could keep a file system busy.
        guard disks.hasOpenProof || !disks.bans.isEmpty || !state.dueBans.isEmpty, state.journal.handover == nil
        else { return }
        let joining = state.visited.flatMap { state.nodesOfRing.contains($0.name) ? $0 : nil }
        try driver.run(state.provingDisks(for: joining))
    }

    /// Journals what the comparison after a stop has shown, and prints it.
    func reportDisks(on observed: () -> ClusterSnapshot) throws {
        let verdicts = driver.diskVerdicts
        for text in verdicts.confirmed { site.report(.detail(text, on: nil, at: site.now)) }
        for text in verdicts.notCompared { notice(text, on: nil) }
        let proofs = verdicts.proofs
        (verdicts.confirmed, verdicts.notCompared, verdicts.proofs) = ([], [], [])
        guard !proofs.isEmpty else { return }
        try remember { $0.proofs = proofs }
        if state.journal.handover == nil { try enforceBans(on: observed()) }
    }

    func noteRestingDisks(of node: UpgradePlan.Node) throws {
        let handovers = state.handoversWithStorage
        let reports = site.ask(.readDevices(state.diskQuery(for: handovers)), on: [node.name], for: \.asDevices).byNode
        var marks: [String: DiskMark] = [:]
        for index in handovers {
            for (subject, byNode) in DiskChecks(state: state, index: index, reports: reports).views {
                guard let disk = byNode[node.name], Set(disk.users) == [node.name],
                    let content = reports[node.name]?.contents[disk.paths[0]]
                else { continue }
                marks[subject] = DiskMark(node: node.name, content: content)
            }
        }
        try remember { $0.restingDisks = marks }
    }

    /// By node, the mount points on which it writes.
    private func writers(of handovers: [Int], among nodes: [String], on sides: CmanSnapshot) -> [(String, [String])] {
        var mounts: [String: [String]] = [:]
        for index in handovers {
            for resource in state.resources(of: [index]) {
                guard let user = sides.user(of: resource, in: index), nodes.contains(user) else { continue }
                mounts[user, default: []] += state.fileSystems(of: resource).filter {
                    !$0.isShare && $0.isReadOnly != true && !$0.device.hasPrefix(DiskChecks.replica)
                }.map(\.mount)
            }
        }
        return mounts.filter { !$0.value.isEmpty }.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    private func waiving(_ proofs: [DiskProof]) throws -> [DiskProof] {
        try proofs.map { proof in
            guard let finding = proof.finding, options.accepted.covers(finding) else { return proof }
            try driver.recordWaivers(of: [finding])
            var waived = proof
            waived.verdict = .waived
            return waived
        }
    }

    /// Each is set again, because a killed driver may have journalled one that it did not set. A failure only stops a
    /// node from joining, because a broken Pacemaker may be the reason for a rollback.
    private func enforceBans(on snapshot: ClusterSnapshot) throws {
        let due = state.dueBans
        let lifted = state.journal.disks.bans.filter { !due.contains($0) }
        guard !due.isEmpty || !lifted.isEmpty && !state.newNodes.isEmpty else { return }
        try remember { $0.bans = due + lifted }
        let changes = due.map { CIBChange($0, "-INFINITY") } + lifted.map { CIBChange($0, nil) }
        let node = try? snapshot.cibNode(besides: nil)
        let faults = node.map { node in changes.flatMap { site.make(.set($0), on: [node]) } } ?? [snapshot.noDC]
        guard let fault = faults.first else { return try remember { $0.bans = due } }
        let isJoining = driver.currentStep?.step == .proveNode && progress.visit?.purpose == .upgrade
        if isJoining { throw driver.failure(at: nil, state.visited, faults.distinct) }
        notice("the constraints for unproved disks could not be changed (\(fault.sentence))", on: nil)
    }

    private func remember(_ fill: (inout JournalEntry) -> Void) throws {
        var entry = JournalEntry(time: site.now, step: .remember, state: .done)
        fill(&entry)
        try driver.remember(entry)
    }

    private func notice(_ text: String, on node: String?) {
        site.report(DriverEvent(event: .notice, time: site.now, node: node, text: text))
    }
}

extension CmanSnapshot {
    /// A node that has the storage of a service or of a clone mounted.
    func user(of resource: CmanPlan.Service, in handover: Int) -> String? {
        guard state.storage(of: handover).clones.contains(where: { $0.name == resource.name }) else {
            return owners[resource.name]
        }
        let users = resource.storage?.mounts.map(CmanReport.lockUser(at:)) ?? []
        return cluster.instances?.first { $0.isRunning && $0.resource == resource.resources.last }?.node
            ?? state.plan.order.last { survey.cman[$0]?.lockUsers.contains(where: users.contains) == true }
    }
}
