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
        for (cause, nodes) in Dictionary(grouping: plan.order, by: { failures[$0] }).sorted(by: {
            $0.value[0] < $1.value[0]
        }) {
            guard let cause else { continue }
            let summary = "the record of \(Phrase.shortList(nodes)) cannot be taken (\(cause))"
            let waivers = nodes.map { Waiver(.recorded, of: $0) }.filter { !planner.request.accepted.covers($0) }
            let remedy = "copy its accounts and local files yourself"
            if waivers.isEmpty {
                warn(summary, remedy: remedy)
            } else {
                let waiving = "pass \(waivers.options), which then applies to the whole move"
                planner.fail("systems", summary, remedy: "fix that, or \(remedy) and \(waiving)")
            }
        }
        let omissions = try Set(
            plan.order.filter { failures[$0] == nil }.flatMap { try records.omissions(of: $0) ?? [] }
        )
        if !omissions.isEmpty {
            let remedy = "\(store.path)/NODE/left-out.txt says why; copy what the services need yourself"
            warn("the records leave out \(Phrase.shortList(omissions.sorted()))", remedy: remedy)
        }
        for cut in SystemRecord.cuts(in: try store.records(of: plan.order)) {
            warn(cut, remedy: "look for these yourself, and add them to the new systems")
        }
        planner.findings += try records.filesLeftBehind().map {
            .warn($0, remedy: "let site.sh write those that the new systems need", about: "systems")
        }
        planner.findings += try cman.services.flatMap { try unmovableFiles(of: $0.name, in: records) }
        planner.findings += try records.firewallFindings(accepting: planner.request.accepted)
        let stopped = cman.services.map(\.name).filter { owners[$0] == nil }
        if !stopped.isEmpty {
            let summary = "only a running service shows its open files and its data's owners"
            planner.note("systems", summary, remedy: "start \(Phrase.shortList(stopped)) before `apply`")
        }
        guard failures.isEmpty else { return }
        let remedy = "put your own steps into \(store.siteScript.path), which it runs"
        planner.note("systems", "\(store.path)/NODE/prepare.sh prepares each new system", remedy: remedy)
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

extension [Waiver] {
    var options: String { map(\.option).joined(separator: " ") }
}
