import Reporting
import UpgradeDriver

extension CmanPlanner {
    /// Takes the first records, so that the scripts can be read before any node leaves. The gates insist on them.
    func recordSystems() throws {
        planner.progress("saving what the services need")
        let store = RecordStore(in: planner.directory.path)
        try store.removeAll()
        planner.site.learn(plan)
        guard let records = try planner.site.systemRecords() else { return }
        var owners: [String: String] = [:]
        for service in cman.services { owners[service.name] = owner(of: service.name) }
        let failures = try records.take(of: plan.order, owners: owners)
        func warn(_ summary: String, remedy: String) {
            planner.findings.append(.warn(summary, remedy: remedy, about: "systems"))
        }
        for node in plan.order {
            if let cause = failures[node] {
                let summary = "the record of \(node) cannot be taken (\(cause))"
                let waiver = Waiver(.recorded, of: node)
                let remedy = "copy its accounts and local files yourself"
                if planner.request.accepted.covers(waiver) {
                    warn(summary, remedy: remedy)
                } else {
                    let waiving = "pass \(waiver.option), which then applies to the whole move"
                    planner.fail("systems", summary, remedy: "fix that, or \(remedy) and \(waiving)")
                }
            } else if let paths = try records.omissions(of: node), !paths.isEmpty {
                let remedy = "read its left-out.txt, and copy what you need yourself"
                warn("the record of \(node) leaves out \(Phrase.shortList(paths))", remedy: remedy)
            }
        }
        let cuts = try store.records(of: plan.order).flatMap { node, record in
            record.survey.cuts.map { "the survey of \(node) \($0)".visible }
        }
        for cut in cuts.sorted() { warn(cut, remedy: "look for these yourself, and add them to the new systems") }
        planner.findings += try records.filesLeftBehind().map {
            .warn($0, remedy: "copy to the new systems what they need", about: "systems")
        }
        planner.findings += try cman.services.flatMap { try unmovableFiles(of: $0.name, in: records) }
        planner.findings += try records.firewallFindings(accepting: planner.request.accepted)
        let stopped = cman.services.map(\.name).filter { owners[$0] == nil }
        if !stopped.isEmpty {
            let summary = "only a running service shows its open files and its data's owners"
            planner.note("systems", summary, remedy: "start \(Phrase.shortList(stopped)) before `apply`")
        }
        guard failures.isEmpty else { return }
        planner.note("systems", "\(store.path)/NODE/prepare.sh prepares each new system", remedy: "read it")
    }

    /// What will stop a move of the service. A waiver that is given now applies to all of them.
    private func unmovableFiles(of service: String, in records: any SystemRecords) throws -> [Finding] {
        guard let files = try records.localFiles(of: service) else { return [] }
        let accepted = planner.request.accepted
        let open = files.commonTrees.filter {
            $0.hasData && $0.owner(accordingTo: accepted) == nil && !$0.staysBehind(accordingTo: accepted)
        }
        let shared = open.map { tree -> Finding in
            let remedy = "\(tree.remedy(after: accepted)) \(Waiver.leaving(tree.path, by: service).option)"
            return .warn("\(tree.fact), so a move stops if files there differ", remedy: remedy, about: "systems")
        }
        guard let temporary = files.temporaryData(of: service), !accepted.covers(temporary) else { return shared }
        return shared + [.fail(temporary.text, remedy: "then repeat `plan`", about: "systems")]
    }
}
