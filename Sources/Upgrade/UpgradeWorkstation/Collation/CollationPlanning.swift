import Applications
import CmanTools
import DaemonQueries
import PacemakerPreflight
import Reporting
import UpgradeAgent
import UpgradeDriver
import UpgradeModel

/// Finds out which databases of PostgreSQL depend on the nodes' sort order, and what the upgrade means for them.
struct CollationSurvey {
    /// Where a server may be.
    struct Candidate {
        var service: PostgresService
        /// Nil if it is stopped.
        var holder: String?
        /// False for a file system, which may have any data.
        var isCertain = true
    }

    private static let subject = "collation"
    private static let manual = Documentation.path("docs/upgrade/applications.md#the-sort-order")

    let site: any UpgradeSite
    let accepted: Waivers
    /// Whether the new systems are known to sort differently from one with that version of glibc.
    let changesOrder: ([Int]) -> Bool
    /// What happens if the node with the database dies while the driver keeps a new one from it.
    let failover: String

    private(set) var services: [PostgresService] = []
    private(set) var record = CollationRecord()
    private(set) var findings: [Finding] = []
    /// The databases whose indexes will have to be rebuilt.
    private var doomed: [String] = []

    init(site: any UpgradeSite, accepted: Waivers, failover: String, changesOrder: @escaping ([Int]) -> Bool) {
        (self.site, self.accepted, self.failover, self.changesOrder) = (site, accepted, failover, changesOrder)
    }

    var question: OpenQuestion? {
        guard !doomed.isEmpty else { return nil }
        return OpenQuestion(
            .reindex,
            "The new systems' glibc sorts text differently, which invalidates the indexes of \(Phrase.list(doomed)). "
                + "The driver will hold until you close each such database, and its clients then stay out until it has "
                + "moved and you have rebuilt the indexes (\(Self.manual)). Do you accept that downtime?"
        )
    }

    mutating func examine(_ candidate: Candidate) {
        var service = candidate.service
        guard !accepted.contains(.collation) else { return unknown(candidate, "the check is waived") }
        guard let holder = candidate.holder else {
            return candidate.isCertain ? unknown(candidate, "it does not run") : ()
        }
        let report: CollationReport
        do {
            report = try site.ask(.readCollations(CollationQuery(about: service)), on: holder, for: \.asCollations)
        } catch { return unknown(candidate, error.sentence) }
        guard report.hasServer else {
            return candidate.isCertain ? unknown(candidate, "\(holder) has no server for its data") : ()
        }
        if report.databases.isEmpty {
            findings.append(.ok("no index of \(service.name) depends on a locale", about: Self.subject))
        } else {
            let strangers = comparePeers(of: service, with: report, of: holder)
            service.hosts.removeAll(where: strangers.contains)
            describe(report, of: service)
        }
        record.note(report, of: service.name)
        services.append(service)
    }

    /// Returns the nodes that lack a collation, and so cannot run the service.
    private mutating func comparePeers(of service: PostgresService, with own: CollationReport, of holder: String)
        -> [String]
    {
        var strangers: [String] = []
        let query = NodeQuery.readCollations(CollationQuery(comparing: own))
        for answer in site.ask(query, on: service.hosts.filter { $0 != holder }, for: \.asCollations) {
            let waiver = Waiver(.collation, of: "\(service.name)@\(answer.node)")
            switch answer.result {
            case .failure(let cause): refuse("not checked: the sort order (\(cause.sentence))", "fix that", waiver)
            case .success(let report) where !report.missingCollations.isEmpty:
                let missing = Phrase.list(report.missingCollations)
                let summary = "\(answer.node) lacks \(missing), so it cannot serve \(service.name), and is not compared"
                findings.append(.warn(summary, remedy: "if it is meant to, install that", about: Self.subject))
                strangers.append(answer.node)
            case .success(let report):
                guard own.databases.contains(where: { !own.differences(from: report, in: $0).isEmpty }) else {
                    continue
                }
                let summary =
                    "\(answer.node) already sorts text differently from \(holder), so any failover corrupts the "
                    + "indexes of \(service.name)"
                refuse(summary, "give both the same locales", waiver)
            }
        }
        return strangers
    }

    private mutating func describe(_ report: CollationReport, of service: PostgresService) {
        let name = service.name
        for database in report.databases {
            let collations = Phrase.list(database.collations)
            let summary = "the database \(database.name) of \(name) has objects that depend on \(collations)"
            findings.append(Finding(.notice, about: Self.subject, summary))
            if changesOrder(report.glibc), database.collations.contains(where: { $0.hasPrefix("libc:") }) {
                doomed.append("\(database.name) (\(name))")
                let closure = DatabaseClosure(database, of: service)
                refuseIfLeaky(closure, database.name, of: name)
                let changed: [String] = database.collations.filter { $0.hasPrefix("libc:") }
                if let harm = closure.unrepairable(under: changed) {
                    refuse(harm.summary, harm.remedy, closure.rowsWaiver, joinedBy: "and")
                }
            }
        }
        let summary = "a new system gets \(name) only if it sorts text alike, or you have closed those databases. "
        findings.append(Finding(.notice, about: Self.subject, summary + failover))
    }

    private mutating func refuseIfLeaky(_ closure: DatabaseClosure, _ database: String, of name: String) {
        if closure.breaksMonitor {
            let summary = "closing the database \(database) would make the monitor of \(name) fail"
            refuse(summary, "set the resource's pgdb to template1", Waiver(.collation, of: name))
        } else if let loophole = closure.loophole {
            refuse(loophole.summary, loophole.remedy, closure.waiver, joinedBy: "and")
        }
    }

    mutating func examine(_ container: PostgresContainer, keepsImages: Bool) {
        let summary = "not checked: whether the indexes of \(container.id) depend on a locale"
        guard let doubt = container.doubt(keepsImages: keepsImages) else {
            let reason = ". Its container sorts as its image does, which this upgrade does not change"
            return findings.append(Finding(.notice, about: Self.subject, summary + reason))
        }
        refuse("\(summary), although \(doubt.cause)", doubt.remedy, Waiver(.collation, of: container.id))
    }

    private mutating func unknown(_ candidate: Candidate, _ cause: String) {
        let name = candidate.service.name
        guard candidate.isCertain else {
            let summary = "not checked: whether PostgreSQL has indexes on \(name) that depend on a locale (\(cause))"
            return findings.append(.warn(summary, remedy: "if it has, fix that and plan again", about: Self.subject))
        }
        refuse(
            "not checked: whether the indexes of \(name) depend on a locale (\(cause))",
            "start it, and let the owner of its data log in through the Unix socket without a prompt",
            Waiver(.collation, of: name)
        )
    }

    private mutating func refuse(_ summary: String, _ remedy: String, _ waiver: Waiver, joinedBy word: String = "or") {
        let isWaived = accepted.covers(waiver)
        let remedy = isWaived ? remedy : "\(remedy), \(word) pass \(waiver.option)"
        findings.append(Finding(isWaived ? .warning : .critical, about: Self.subject, summary, remedy: remedy))
    }
}

extension ConfiguredResource {
    /// Where the data of its PostgreSQL is. A unit, a script or the wrapper does not say, so any server counts.
    var postgresDirectory: String? {
        if ["pgsql", "pgsqlms"].contains(type) { return self["datadir"] ?? postgresData }
        let native = unwrapped
        let isScript = native.standard != "ocf" && native.type.contains(/(^|\/)postgres(ql)?([-@.\d]|$)/)
        return isScript || native.type == "pgsql" ? "/" : nil
    }

    var postgresMonitor: PostgresService.Monitor? {
        type == "pgsql" ? .init(database: self["pgdb"] ?? "template1", user: self["monitor_user"]) : nil
    }
}

extension Planner {
    func checkCollations() throws {
        guard plan.system != nil, plan.hasPacemaker, let dc = plan.dc(in: survey) else { return }
        let cib = try CIBElement(ask(.readCIB, on: dc, for: \.asText))
        let all = ConfiguredResource.all(in: cib, on: dc)
        let bundled = cib.descendants("bundle").flatMap { $0.descendants("primitive") }.map { $0["id"] }
        let resources = all.filter { !bundled.contains($0.id) }
        let instances = survey[dc]?.instances ?? []
        let hosts = plan.nodes.filter { $0.onlyVotes != true }.map(\.name)
        let target = changesRelease ? targetRelease : nil
        var collations = CollationSurvey(
            site: site,
            accepted: request.accepted,
            failover: "Until then that node stays in standby, so an unplanned failover can only use the other nodes"
        ) { target?.sortsDifferently(fromGlibc: $0) == true }
        for container in PostgresContainer.all(in: cib, with: all) {
            collations.examine(container, keepsImages: plan.isPatchRun)
        }
        let named = resources.compactMap(\.postgresDirectory)
        // Any other agent may run a server on a file system of the cluster.
        func unclaimed(_ mount: String) -> String? {
            named.contains { $0 == "/" || ServiceFacts.isPath($0, below: mount) } ? nil : mount
        }
        for resource in resources {
            guard let directory = resource.postgresDirectory ?? resource.mount.flatMap(unclaimed) else { continue }
            let own = instances.filter { $0.resource == resource.id }
            // A node outside the plan keeps its libraries.
            guard own.allSatisfy({ hosts.contains($0.node) }) else { continue }
            let copies = plan.replicated.first { $0.resource == resource.id }?.nodes
            let service = PostgresService(
                resource.id,
                in: [directory],
                on: copies ?? hosts,
                monitor: resource.postgresMonitor
            )
            let holder = own.first { $0.isRunning && $0.isService }?.node
            collations.examine(.init(service: service, holder: holder, isCertain: resource.mount == nil))
        }
        if let question = try adopt(collations), !hasFailed { ask([question]) }
    }

    /// Returns the question that is still open.
    func adopt(_ collations: CollationSurvey) throws -> OpenQuestion? {
        findings += collations.findings
        guard !collations.services.isEmpty else { return nil }
        plan.postgres = collations.services
        try site.store(collations.record)
        guard plan.answers.allowsReindex == true else { return collations.question }
        if collations.question != nil {
            let summary = "the new systems sort text differently, so those databases will be closed and rebuilt"
            findings.append(.warn(summary, remedy: "schedule that downtime", about: "collation"))
        }
        return nil
    }
}

extension CmanPlanner {
    /// Returns the question that is still open.
    func checkCollations() throws -> OpenQuestion? {
        var collations = CollationSurvey(
            site: planner.site,
            accepted: request.accepted,
            failover: "Before its handover, an unplanned failover can only use the nodes with cman"
        ) { SystemRelease.hasOldCollation(glibc: $0) }
        let resources = try cman.cib.flatMap(planner.site.text).map {
            ConfiguredResource.all(in: try CIBElement($0), on: "")
        }
        let places = Dictionary((resources ?? []).map { ($0.id, $0.postgresDirectory) }) { first, _ in first }
        for service in cman.services {
            let named = service.resources.compactMap { places[$0] ?? nil }
            let found = (service.facts?.databases ?? []).filter { $0.kind == .postgresql }.map(\.directory.path)
            let directories = found.isEmpty ? named : found + named.filter { $0 != "/" && !found.contains($0) }
            guard !directories.isEmpty else { continue }
            let monitor = resources?.filter { service.resources.contains($0.id) }.compactMap(\.postgresMonitor).first
            let postgres = PostgresService(service.name, in: directories, on: service.nodes, monitor: monitor)
            collations.examine(.init(service: postgres, holder: owner(of: service.name)))
        }
        return try planner.adopt(collations)
    }
}
