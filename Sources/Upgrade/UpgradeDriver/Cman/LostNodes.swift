import CmanTools
import Reporting
import UpgradeModel

/// `--fence` and `--confirm-fenced` while the cluster has two sides.
extension CmanMethod {
    static func instructions(forFenced nodes: [String]) -> String {
        "Boot \(Phrase.list(nodes)) without cman and rgmanager, and repeat the command, which updates cluster.conf there."
    }

    func proceed(without lost: String) throws -> DriverOutcome? {
        let hold = state.journal.fencedNodes.contains(lost) ? nil : try giveUp(lost)
        updateBootChecks()
        if let visit = progress.visit, state.oldServices.contains(where: state.isOrphaned) {
            // The services now need the visited node on the side that it can still return to.
            if visit.purpose == .rollback { driver.options.cancelsRollback = true }
            if visit.purpose == .upgrade, !visit.hasStarted(.stop), visit.node != lost {
                let entry = JournalEntry(time: site.now, step: .abandon, state: .done, node: visit.node)
                try driver.record(entry, entry.step.title)
            }
        }
        // Without a bridge, the other old nodes may have no quorum left.
        let mayVisitedRunCman = progress.visit.map { $0.purpose != .upgrade || !$0.hasDone(.stop) } == true
        if plan.method == .cutover, !progress.upgraded.contains(lost), !mayVisitedRunCman, !state.oldNodes.isEmpty {
            try driver.run([state.loweringQuorum])
            return hold
        }
        // The return of the votes gives fenced its quorum, too.
        guard let hold, state.awaitsVoteShift else { return nil }
        try shiftVotes()
        let sides = sides(of: driver.surveyCluster())
        return sides.survey.cman.values.contains { $0.membership?.isQuorate == true } ? hold : nil
    }

    /// Returns a hold if the return of the quorum may switch the node on.
    private func giveUp(_ lost: String) throws -> DriverOutcome? {
        let isUpgraded = progress.upgraded.contains(lost)
        guard let node = plan[lost], isUpgraded || !progress.changedSystems.contains(lost) else {
            throw DriverOutcome(.unusable, "--fence and --confirm-fenced need a node of the old or the new side.")
        }
        let sides = sides(of: driver.surveyCluster())
        let answers = sides.survey.failures[lost]?.isOf(.unreachable) != true
        guard !answers, options.fences || !sides.isMember(node) else {
            let remedy = "Switch it off, wait until the other nodes have noticed that, and repeat the command."
            throw DriverOutcome(.failed, "\(lost) still answers, or is still a member.", node: lost, remedy: remedy)
        }
        if options.fences { try fence(node, in: sides) }
        let members = sides.survey.cman.compactMapValues(\.membership)
        let warning = isUpgraded ? nil : tellFenced(on: members.keys.sorted(), about: node)
        var entry = JournalEntry(time: site.now, step: .confirmFencing, state: .done, node: lost)
        let rule =
            isUpgraded
            ? "must not start Pacemaker once a rollback has begun."
            : "its old system must not start cman before a run of the driver has updated its cluster.conf."
        entry.warnings = ["\(lost) was fenced, and \(rule)"] + [warning].compactMap(\.self)
        try driver.record(entry, "is confirmed as fenced")
        // A fenced with quorum has made its attempt. That is not known if it still had the node as a member.
        guard let warning, sides.isMember(node) || members.values.contains(where: { !$0.isQuorate }) else { return nil }
        let remedy =
            "If \(lost) boots, let it rejoin. Otherwise keep it from booting. Then run `ringbridge upgrade apply`."
        return .held(.alone, "The old side has quorum again. \(warning)", node: lost, remedy: remedy)
    }

    /// fenced reboots a lost node as soon as it has quorum and reaches the device. Returns a warning if it still may.
    private func tellFenced(on members: [String], about node: UpgradePlan.Node) -> String? {
        guard !members.isEmpty else { return nil }
        let warning = "cman's fenced may switch \(node.name) on, unless it has fenced that node already"
        // It spares only a node that has rejoined (fence/fenced/recover.c:307@ccs4).
        guard cman.generation != .kernel else { return "\(warning): that of RHEL 4 takes no confirmation." }
        let change = ShellChange.acknowledgeFencing(node: node.name, id: node.id, cman.generation)
        return site.make(.shell(change), on: members).first.map { "\(warning). \($0.sentence)." }
    }

    /// Takes a fenced node in again if it answers. An old one gets the cluster.conf that it has missed.
    func updateFencedNodes() throws {
        let names = state.journal.fencedNodes.filter { $0 != options.fencedNode }
        for answer in site.ask(.observeCman, on: names.sorted(), for: \.asCman) {
            guard let report = try? answer.result.get(), let node = plan[answer.node] else { continue }
            let isOld = !progress.changedSystems.contains(node.name)
            guard report.hasCmanTool || !isOld else { continue }
            guard isOld || !state.hasMissedReturn(node) else {
                // Its check keeps Pacemaker from starting, so a failure of this must not delay the services' return.
                if report.hasSystemd { _ = site.make(.stop, on: [node.name]) }
                continue
            }
            // With the others' expected votes, it could have quorum alone.
            var revision = state.revision
            revision.joiningNode = state.journal.joiningNode
            // A running rgmanager learns of the services that its boot has barred only from a new version.
            let awaitsRepublication = report.file.map(state.lacksServices) == true
            let writing = Action.shell(.write(revision, path: NodePaths.clusterConf), on: [node])
            let actions =
                state.installingBootCheck(.old, on: [node]) + (awaitsRepublication ? [] : writing)
                + state.rejoiningStorage(node).before
            var step = Step(.updateFenced, actions: isOld ? actions : [], completedBy: [])
            step.node = node
            try driver.run([step])
            updateBootChecks()
        }
    }

    /// The node must stay off, and only Pacemaker can be told so: cman's `fence_node` reboots it.
    private func fence(_ node: UpgradePlan.Node, in sides: CmanSnapshot) throws {
        let fencer = state.newNodes.first { sides.survey[$0.name]?.observed.pacemaker.value != nil }
        guard let fencer else {
            let command = Shell.line(["ringbridge", "upgrade", "apply", "--confirm-fenced", node.name])
            let summary = "--fence needs another node that runs Pacemaker."
            throw DriverOutcome(.unusable, summary, remedy: "Switch \(node.name) off, and run `\(command)`.")
        }
        let off = Action.send(.fence(node: node.name), to: .node(fencer))
        // The node's own side may fence it too, which switches it on again.
        let actions = [
            off, .wait(GateDefinition(.release, [.departed], subject: .members([node]), duration: .settle)), off,
        ]
        try driver.run([Step(.fence, "switch \(node.name) off", actions: actions, completedBy: [])])
    }
}
