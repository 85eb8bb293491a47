import Reporting
import UpgradeModel

/// While clients can write to a database, every node that may get it sorts text like the node that has it.
///
/// A node with another order passes only once the administrator has closed the database. When all of its nodes agree
/// again, the driver holds until the indexes are rebuilt.
struct CollationChecks {
    let evaluation: GateEvaluation
    let service: PostgresService

    private var snapshot: ClusterSnapshot { evaluation.snapshot }
    private var site: any UpgradeSite { evaluation.site }
    private var known: CollationRecord.Service? { (site.load() as CollationRecord).services[service.name] }

    /// The node that runs the primary.
    private var holder: String? {
        if let sides = snapshot.cman { return sides.owners[service.name] }
        return snapshot.instances?.first { $0.resource == service.name && $0.isRunning && $0.isService }?.node
    }

    /// Before `nodes` can get the service.
    func admitting(_ nodes: [String]) throws -> [DriverFinding] {
        try findings(on: nodes.filter(service.hosts.contains), demandsRebuild: false)
    }

    /// Before `node` leaves standby. One that has never stopped, or has nothing new, is as fit as it was.
    func readmitting(_ node: String) throws -> [DriverFinding] {
        let progress = snapshot.progress
        if let visit = progress.visit, visit.node == node, visit.purpose == .upgrade, !visit.hasStarted(.stop) {
            return []
        }
        return progress.updated.contains(node) || known?.wasClosed == true ? try admitting([node]) : []
    }

    /// Asks nothing unless a database has been closed. `absent` has stopped, and is checked when it returns.
    func awaitingRebuild(without absent: String?) throws -> [DriverFinding] {
        guard known?.closures.isEmpty == false else { return [] }
        var hosts = service.hosts.filter { $0 != absent && !snapshot.progress.withdrawn.contains($0) }
        if let state = snapshot.cman?.state {
            let isReleased = state.services(of: state.journal.released).contains { $0.name == service.name }
            hosts = (isReleased ? state.newNodes : state.oldNodes).map(\.name).filter(hosts.contains)
        }
        return try findings(on: hosts, demandsRebuild: true)
    }

    private func findings(on nodes: [String], demandsRebuild: Bool) throws -> [DriverFinding] {
        guard !nodes.isEmpty else { return [] }
        var record: CollationRecord = site.load()
        let answer = askHolder()
        if case .success(let report) = answer { record.note(report, of: service.name) }
        let holder = (try? answer.get()) == nil ? nil : holder
        // Since the last report, a closed database may have been rebuilt in another order, and opened.
        guard var state = record.services[service.name], holder != nil || state.closures.isEmpty else {
            guard case .failure(let cause) = answer else { return [] }
            return nodes.map { service.unknown("which order the indexes of \(service.name) have", on: $0, cause) }
        }
        guard !state.report.databases.isEmpty else {
            try site.store(record)
            return []
        }
        var findings: [DriverFinding] = []
        var reports: [(node: String, report: CollationReport)] = []
        let query = NodeQuery.readCollations(CollationQuery(comparing: state.report))
        for answer in site.ask(query, on: nodes.filter { $0 != holder }, for: \.asCollations) {
            switch answer.result {
            case .failure(let cause): findings.append(service.unknown("how it sorts text", on: answer.node, cause))
            case .success(let report) where report.missingCollations.isEmpty: reports.append((answer.node, report))
            case .success(let report):
                let text = "lacks \(Phrase.list(report.missingCollations)), which \(service.name) needs: install that"
                findings.append(refusal(text, on: answer.node, ", or if it never runs there, pass"))
            }
        }
        let areAllKnown = findings.allSatisfy(evaluation.options.accepted.covers)
        for database in state.report.databases {
            let others = reports.filter { !state.report.differences(from: $0.report, in: database).isEmpty }
            let closure = DatabaseClosure(database, of: service)
            let isWaived = others.allSatisfy { evaluation.options.accepted.covers(service.waiver(on: $0.node)) }
            let changed: [String] = others.flatMap { state.report.differences(from: $0.report, in: database) }
            if let holder, !isWaived, let harm = closure.unrepairable(under: changed) {
                let doubt = DriverFinding(.resource, node: holder, "\(harm.summary): \(harm.remedy)").final
                findings.append(doubt.offering(closure.rowsWaiver, ", and pass"))
                guard evaluation.options.accepted.covers(closure.rowsWaiver) else { continue }
            }
            if let holder, !isWaived, let loophole = closure.loophole {
                let doubt = DriverFinding(.resource, node: holder, "\(loophole.summary): \(loophole.remedy)").final
                findings.append(doubt.offering(closure.waiver, ", and pass"))
                // Nobody is to close a database for a move that is refused.
                guard evaluation.options.accepted.covers(closure.waiver) else { continue }
            }
            if let holder, others.isEmpty {
                guard demandsRebuild, areAllKnown, let files = state.closures[database.id] else { continue }
                let isRebuilt = !database.isShut && files.isDisjoint(with: database.files)
                state.closures[database.id] = isRebuilt ? nil : database.isShut ? database.files : files
                if !isRebuilt { findings.append(rebuilding(closure, on: holder, limit: state.limits[database.id])) }
            } else if holder != nil, closure.isInForce, !others.isEmpty {
                if state.closures.updateValue(database.files, forKey: database.id) == nil { announce(database) }
                state.wasClosed = true
            } else {
                findings += others.map { other in
                    let collations = state.report.differences(from: other.report, in: database)
                    return danger(to: closure, under: collations, from: other.node, holder: holder)
                }
            }
        }
        record.services[service.name] = state
        try site.store(record)
        let sessions = ReplicaSessions(service: service, snapshot: snapshot, site: site)
        return findings + sessions.findings(in: Set(state.closures.keys), on: nodes.filter { $0 != holder })
    }

    private func askHolder() -> Result<CollationReport, DriverFinding> {
        guard let holder else { return .failure(DriverFinding(.resource, "\(service.name) does not run")) }
        return site.ask(.readCollations(CollationQuery(about: service)), on: [holder], for: \.asCollations)[0].result
            .flatMap { $0.hasServer ? .success($0) : .failure(DriverFinding(.resource, node: holder, "has no server")) }
    }

    // MARK: Findings

    private func danger(to closure: DatabaseClosure, under collations: [String], from node: String, holder: String?)
        -> DriverFinding
    {
        let cause =
            "has another sort order for \(Phrase.list(collations)), which would corrupt the indexes of the database "
            + "\(closure.database.name) of \(service.name)"
        guard let holder, let command = closure.closingCommand else {
            let remedy = "keep its clients out yourself until you have run REINDEX or restored a dump"
            return refusal("\(cause): \(remedy)", on: node, ", and pass")
        }
        let text =
            "\(node) \(cause). To go on, close that database. Its clients then stay out until the service runs only "
            + "on nodes with one order, and you have rebuilt the indexes there. To avoid that, roll back"
        var finding = DriverFinding(.manualStep, node: holder, text).final
        finding.command = command
        finding.waiver = service.waiver(on: node)
        return finding
    }

    private func rebuilding(_ closure: DatabaseClosure, on holder: String, limit: Int?) -> DriverFinding {
        let state = closure.database.isShut ? "is closed until you rebuild" : "has been opened too early, so rebuild"
        let text =
            "\(closure.database.name) of \(service.name) \(state) its indexes. If that finds duplicates, log in "
            + "\(closure.wayIn), remove them, and run the command again"
        var finding = DriverFinding(.manualStep, node: holder, text)
        finding.command = closure.rebuildingCommand(reopeningWith: limit ?? -1)
        finding.waiver = service.waiver(on: holder)
        return finding.final
    }

    private func announce(_ database: IndexedDatabase) {
        let text = "keep \(database.name) of \(service.name) closed until the driver asks you to rebuild its indexes"
        site.report(DriverEvent(event: .notice, time: site.now, node: holder, text: text))
    }

    private func refusal(_ text: String, on node: String, _ lead: String) -> DriverFinding {
        DriverFinding(.resource, node: node, text).final.offering(service.waiver(on: node), lead)
    }
}

extension PostgresService {
    func waiver(on node: String) -> Waiver { Waiver(.collation, of: "\(name)@\(node)") }

    func unknown(_ subject: String, on node: String, _ cause: DriverFinding) -> DriverFinding {
        let text = "not checked: \(subject) (\(cause.node == node ? cause.text : cause.sentence))"
        return DriverFinding(Problem(.unknown, text), node: node).lasting(HandoverChecks.lag)
            .offering(waiver(on: node), "; fix that, or keep the clients out until you have run REINDEX, and pass")
    }
}

extension Check {
    package static let collation = Check(
        "collation",
        requires: "no client can write to an index of PostgreSQL under another sort order",
        remedy: "Close the database, and rebuild its indexes when the driver asks",
        risk: "Can corrupt data: queries miss rows, and unique indexes admit duplicates.",
        phase: .probe
    ) { evaluation in
        let node = try evaluation.node.name
        return try evaluation.collationChecks.flatMap { try $0.readmitting(node) }
    }

    /// For a handover, or for a node that joins Pacemaker's side.
    static func collation(on side: ClusterSide) -> Check {
        collation.variant { evaluation in
            let state = try evaluation.sides.state
            let joining = evaluation.gate.node
            let names = state.services(of: try joining == nil ? [evaluation.stageIndex] : state.journal.released)
            let nodes = joining.map { [$0] } ?? (side == .new ? state.newNodes : state.oldNodes)
            return try evaluation.collationChecks.filter { names.map(\.name).contains($0.service.name) }
                .flatMap { try $0.admitting(nodes.map(\.name)) }
        }
    }

    /// A survivor that starts alone has no server to ask.
    static let rebuilt = collation.variant { evaluation in
        guard evaluation.options.fencedNode == nil else { return [] }
        return try evaluation.collationChecks.flatMap { try $0.awaitingRebuild(without: evaluation.gate.node?.name) }
    }
}

extension GateEvaluation {
    fileprivate var collationChecks: [CollationChecks] {
        (snapshot.plan.postgres ?? []).map { CollationChecks(evaluation: self, service: $0) }
    }
}

extension UpgradePlan {
    /// `check`, if the cluster has PostgreSQL.
    func forPostgres(_ check: Check) -> [Check] { postgres == nil ? [] : [check] }
}

extension Driver {
    /// Between two visits or handovers, holds for the rebuild of a closed database.
    func awaitRebuild() throws {
        guard progress.visit == nil, progress.cman.handover == nil, (site.load() as CollationRecord).hasClosures
        else { return }
        try waitForGate(GateDefinition(.recover, [.rebuilt]))
    }
}
