import Reporting
import UpgradeModel

extension CmanMethod: MethodAdvice {
    var nextTask: String {
        services(ofStage: state.nextHandover).map { "the handover of \($0)" } ?? state.nextNode?.name ?? "the end"
    }

    func services(ofStage stage: Int?) -> String? {
        guard let stage, cman.handovers.indices.contains(stage) else { return nil }
        return cman.handovers[stage].names
    }

    var warningOfNextRun: String? {
        let state = state
        guard !isRollingBack else { return rebootsOfRollback }
        // The first node is followed by a hold.
        guard !progress.upgraded.isEmpty else { return nil }
        let done = progress.upgraded.count + (state.visited == nil ? 0 : 1)
        // Without that hook, a run ends when the next node has left.
        let reach = site.hooks.contains(.upgradeSystem) ? max(done, plan.nodes.count - 1) : done
        let due = cman.handovers.indices.filter {
            !state.journal.released.contains($0) && cman.handovers[$0].position <= reach
        }
        let storage = due.contains { state.storage(of: $0).hasLocks } ? ["the clustered storage"] : []
        let handed = state.services(of: due).map(\.name)
        let leaving = plan.order.dropLast().prefix(reach + 1).dropFirst(done)
        let owners = driver.lastSnapshot?.cman?.owners ?? [:]
        let moved = state.oldServices.map(\.name).filter {
            !handed.contains($0) && owners[$0].map(leaving.contains) == true
        }
        let handovers = due.isEmpty ? nil : "stops and hands over \(Phrase.shortList(handed + storage))"
        let moves = moved.isEmpty ? nil : "stops \(Phrase.shortList(moved)) on \(Phrase.list(Array(leaving)))"
        let effects = [handovers, moves].compactMap(\.self)
        return effects.isEmpty ? nil : "That run \(effects.joined(separator: ", and "))."
    }

    func trial(of first: String, before next: UpgradePlan.Node) -> FirstTrial? {
        // What the first new system lacks, the others will lack too.
        let findings = lacksOfUpgradedNodes()
        var advice = "Do not start a service on \(first) yourself, and do not mount its storage.\n"
        if let service = cman.services.first(where: { each in findings.contains { $0.service == each.name } }) {
            let command = Shell.line(["ringbridge", "upgrade", "apply", "--dry-run", "--service", service.name])
            advice += "First repair what the findings below name, in site.sh, and repeat prepare.sh. "
            advice += "`\(command)` tries a repair.\n"
        }
        let tasks = cman.uncheckedTasks.map { "Not checked: \($0)." }
        return FirstTrial(advice: advice, notes: tasks, findings: findings)
    }

    // MARK: The point of no return

    func needsConsent(toStop node: UpgradePlan.Node, on snapshot: ClusterSnapshot?) -> Bool {
        state.isLastWithCman(node) && !state.isPastPointOfNoReturn
    }

    func pointOfNoReturn(at node: UpgradePlan.Node, on snapshot: ClusterSnapshot) -> DriverOutcome {
        let later = cman.handovers.filter { $0.position == plan.nodes.count }.map(\.names)
        let exception = later.isEmpty ? "" : " but \(Phrase.list(later))"
        guard !state.hasLostOldNode else {
            let summary = "An old node is lost, and no running cman is left once \(node.name) is upgraded."
            let remedy = "To give the rollback up, run \(DriverOutcome.commandOfConsent)."
            return .held(.pointOfNoReturn, summary, node: node.name, remedy: remedy)
        }
        guard plan.nodes.count > 1 else {
            let summary =
                "\(node.name) is the only node. Once it stops, every service is down, and you cannot roll back."
            let remedy = "Back it up, then run \(DriverOutcome.commandOfConsent)."
            return .held(.pointOfNoReturn, summary, node: node.name, remedy: remedy)
        }
        let summary =
            "Pacemaker has all services\(exception). "
            + "\(node.name) is the last cman node. Once it stops, you cannot roll back."
        let cost = later.isEmpty ? "" : " That stops \(Phrase.list(later)) until \(node.name) is upgraded."
        let remedy = "Test every service, then run \(DriverOutcome.commandOfConsent).\(cost)"
        return .held(.pointOfNoReturn, summary, node: node.name, remedy: remedy)
    }

    func circumstance(in snapshot: ClusterSnapshot?) -> String? { nil }

    // MARK: Failures

    func adviceForLostNode(among findings: [DriverFinding], on snapshot: ClusterSnapshot?) -> String? {
        let state = state
        let silent = (state.isPastPointOfNoReturn ? [] : state.oldNodes + state.newNodes).filter { node in
            findings.contains { $0.isOf(.unreachable) && $0.node == node.name }
        }
        let indispensable = shiftedVotes(in: snapshot)?.quorumDependsOn ?? []
        // Such a node may be lost to the cluster's network, and still answer ssh.
        let unfenced = snapshot.map(sides(of:))?.activeBridges.values.flatMap(\.unfenced) ?? []
        let cutOff = state.oldNodes.filter {
            indispensable.contains($0.name) && unfenced.contains($0.id) && !silent.contains($0)
        }
        let lines = (silent + cutOff).map { node in
            let name = Shell.word(node.name)
            guard !indispensable.contains(node.name) else {
                let command = "`ringbridge upgrade apply --confirm-fenced \(name)`, which restores quorum"
                return "The votes are shifted, so \(ShiftedVotes.silence(of: node.name, confirmation: command))."
            }
            let canFence = state.newNodes.contains { !silent.contains($0) }
            return "If \(node.name) is lost, \(canFence ? "run `ringbridge upgrade apply --fence \(name)`, or " : "")"
                + "switch it off and run `ringbridge upgrade apply --confirm-fenced \(name)`. Keep it off."
        }
        return lines.isEmpty ? nil : lines.joined(separator: "\n")
    }

    /// A rollback begins only if the old side is whole.
    func mayRollBack(_ node: UpgradePlan.Node, on snapshot: ClusterSnapshot?) -> Bool {
        !state.isPastPointOfNoReturn && !state.hasLostOldNode
            && snapshot.map { sides(of: $0).membership(of: state.oldNodes).isEmpty } != false
    }

    /// A handover fails with no node away.
    var undoesFailures: Bool { false }

    var oldStack: String { "cman or rgmanager, not even at boot" }

    func addressChange(of node: UpgradePlan.Node) -> String? { cman[node].swap }

    // MARK: The end of a run

    var noRequest: String {
        let reason = site.hooks.contains(.serving) ? "--accept serving skips the hook" : "there is no hook serving"
        return "No request was tried, because \(reason)."
    }

    func addNotes(to outcome: inout DriverOutcome) {
        if !outcome.interruptions.isEmpty { outcome.notes.append("\(Interruption.caveat).") }
        if !driver.untried.isEmpty {
            let names = Phrase.list(driver.untried)
            outcome.notes.append("Not checked: whether clients can use \(names). \(noRequest)")
        }
        if sendsRequests { outcome.notes += (site.load() as RequestHistory).notes }
        if let shift = shiftedVotes(in: nil), !shift.quorumDependsOn.isEmpty {
            outcome.notes.append("The votes stay shifted until the next command: \(shift.summary).")
        }
        if outcome.outcome == .upgraded { outcome.notes += failoverResults + unprovenPlacements }
        if [.upgraded, .held].contains(outcome.outcome), let sides = driver.lastSnapshot?.cman {
            outcome.notes += state.problemsOfBans(owners: sides.owners).map { "\($0.sentence)." }
        }
    }

    var requestToFinish: String? {
        let offer = offerOfFailoverTest
        let lead = offer.isEmpty ? "Run" : "After that test, or without it, run"
        let request = "\(lead) `ringbridge upgrade finish` to remove what the upgrade has installed."
        return (offer + [request]).joined(separator: "\n")
    }

    var remainingTasks: [String] {
        cman.services.flatMap { $0.databaseTasks(in: plan) } + unprovenPlacements.map { "\($0) Test a move there." }
            + state.tasksAfterWaivedDisks + tasksAfterBridge + tasksAfterRecords + tasksAfterArchives
    }

    private var tasksAfterRecords: [String] {
        guard plan.hasRecords else { return [] }
        let files = (try? site.systemRecords()?.filesLeftBehind()) ?? ["The records cannot be read"]
        return files.map { "\($0)." } + [
            "Review the files that the move has set aside, which are in systems/NODE/preparation.tar in the plan's "
                + "directory.",
            "Once you no longer need the old systems' files, delete the records in the plan's directory, and any copy "
                + "that you have made on a node. They contain secrets.",
        ]
    }

    private var tasksAfterBridge: [String] {
        guard plan.method == .bridge else { return [] }
        let names = "Point the node names at the new addresses in DNS or /etc/hosts."
        guard cman.finalRing == nil else { return [names] }
        return [names, "Only the bridge needed `knet_mtu: 1280`: remove it from corosync.conf on each node."]
    }
}
