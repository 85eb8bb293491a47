import UpgradeModel

/// A replica admits clients until it has replayed the closure of a database, and their sessions outlive its promotion.
struct ReplicaSessions {
    let service: PostgresService
    let snapshot: ClusterSnapshot
    let site: any UpgradeSite

    /// `closed` has the ids of databases. Without any, it asks nothing.
    func findings(in closed: Set<String>, on nodes: [String]) -> [DriverFinding] {
        let running = (snapshot.instances ?? []).filter { $0.resource == service.name && $0.isRunning }.map(\.node)
        let replicas = nodes.filter(running.contains)
        guard !closed.isEmpty, !replicas.isEmpty else { return [] }
        let answers = site.ask(.readCollations(CollationQuery(about: service)), on: replicas, for: \.asCollations)
        return answers.flatMap { answer -> [DriverFinding] in
            switch answer.result {
            case .failure(let cause):
                return [service.unknown("whether its replica has sessions", on: answer.node, cause)]
            case .success(let report):
                return report.databases.filter { closed.contains($0.id) && $0.sessions > 0 }.map { database in
                    let text = "its replica of \(database.name) has sessions, which could write after a promotion"
                    var finding = DriverFinding(.manualStep, node: answer.node, text).final
                    finding.command = DatabaseClosure(database, of: service).evictingCommand
                    finding.waiver = service.waiver(on: answer.node)
                    return finding
                }
            }
        }
    }
}

extension CopyProof {
    /// They keep the ban of the copy in place.
    var openSessions: [DriverFinding] {
        guard let service = snapshot.plan.postgres?.first(where: { $0.name == copy.resource }),
            !options.accepted.skips(.collation), !options.accepted.covers(service.waiver(on: copy.node)),
            !snapshot.answeringPrimaries(of: copy.resource).contains(copy.node),
            let closures = (site.load() as CollationRecord).services[service.name]?.closures
        else { return [] }
        return ReplicaSessions(service: service, snapshot: snapshot, site: site)
            .findings(in: Set(closures.keys), on: [copy.node])
    }
}
