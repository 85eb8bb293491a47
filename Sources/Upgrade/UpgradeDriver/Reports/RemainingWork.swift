import CmanTools
import Reporting
import UpgradeModel

/// What the new systems leave to the administrator, in sentences. It is stored, because the nodes cannot be asked once
/// Ringbridge is removed from them.
struct RemainingWork: PlanRecord {
    static let fileName = "remaining-work.json"

    var tasks: [String] = []
}

extension PacemakerMethod {
    func recordRemainingWork() throws {
        guard plan.system != nil, !progress.upgraded.isEmpty, !progress.hasStarted(.release) else { return }
        let history: PackageHistory = site.load()
        try site.store(RemainingWork(tasks: reindexing(history) + oldPackages(history) + filesSetAside()))
    }

    private func reindexing(_ history: PackageHistory) -> [String] {
        let hasNewGlibc = progress.upgraded.contains { node in
            guard let before = history.before[node]?.glibc, let now = history.latest[node]?.glibc else {
                return progress.mayHaveChanged(\.release)
            }
            return before != now
        }
        guard hasNewGlibc, plan.hasPacemaker else { return [] }
        let doubt = "Check whether PostgreSQL reports a collation version mismatch"
        guard let instances = driver.surveyCluster().instances else { return ["\(doubt). Pacemaker has not answered."] }
        let byNode = Dictionary(grouping: instances.filter(\.isService), by: \.node)
        return progress.upgraded.sorted().flatMap { node -> [String] in
            guard let resources = byNode[node]?.resources else { return [] }
            do throws(DriverFinding) {
                let stale = try site.ask(.readStaleDatabases(resources: resources), on: node, for: \.asLists)
                return stale.filter { !$0.value.isEmpty }.sorted { $0.key < $1.key }.map { resource, databases in
                    let refresh = "from PostgreSQL 15 on, run `ALTER DATABASE name REFRESH COLLATION VERSION` in each"
                    guard plan.postgres?.contains(where: { $0.name == resource }) == true else {
                        return "Reindex these databases of \(resource) on \(node) now, because the new glibc may sort "
                            + "text differently: \(Phrase.list(databases)). Then, \(refresh)."
                    }
                    return "These databases of \(resource) on \(node) were created under another glibc: "
                        + "\(Phrase.list(databases)). To end the warning about that, \(refresh)."
                }
            } catch { return ["\(doubt). The query has failed (\(error.sentence))."] }
        }
    }

    private func oldPackages(_ history: PackageHistory) -> [String] {
        func major(_ system: NodeReport.System) -> Substring { system.release.prefix { $0 != "." } }
        guard !plan.isPatchRun, progress.mayHaveChanged(major) else { return [] }
        return (plan.neededPackages ?? [:]).sorted { $0.key < $1.key }.compactMap { package, resources in
            let isUnchanged = progress.upgraded.contains { node in
                let version = history.latest[node]?.version(of: package)
                return version != nil && version == history.before[node]?.version(of: package)
            }
            guard isUnchanged else { return nil }
            return "Check that \(package) (for \(Phrase.shortList(resources))) still gets updates, "
                + "because it has kept its version from the old release."
        }
    }

    private func filesSetAside() -> [String] {
        let query = NodeQuery.readFilesSetAside(seconds: site.now - (progress.history.first?.time ?? 0))
        var nodes: [[String]: [String]] = [:]
        var doubts: [String] = []
        for answer in site.ask(query, on: progress.upgraded.sorted(), for: \.asPaths) {
            switch answer.result {
            case .success(let paths): if !paths.isEmpty { nodes[paths, default: []].append(answer.node) }
            case .failure(let finding):
                doubts.append(
                    "Look for *.dpkg-dist and *.rpmnew in /etc. The search has failed (\(finding.sentence))."
                )
            }
        }
        let tasks = nodes.map { paths, names in
            "On \(Phrase.list(names)), merge the configuration files that the package manager has set aside: "
                + "\(Phrase.list(paths))."
        }
        return tasks.sorted() + doubts
    }
}

extension CmanPlan.Service {
    /// What its databases need on the new systems.
    func databaseTasks(in plan: UpgradePlan) -> [String] {
        let isCompared = plan.postgres?.contains { $0.name == name } == true
        let directories = (facts?.databases ?? []).filter { $0.kind == .postgresql && !isCompared }.map(
            \.directory.path
        )
        var tasks = directories.map {
            "Reindex the PostgreSQL databases of \(name) in \($0) now, because the new glibc sorts text differently. "
                + "Skip those that have the collation C, or were rebuilt during or after the handover."
        }
        if hasMySQL {
            tasks.append("If \(name) now has a newer MariaDB or MySQL 5, run `mariadb-upgrade` or `mysql_upgrade`.")
        }
        return tasks
    }
}

extension PackageInventory {
    /// dpkg adds the architecture to some names.
    fileprivate func version(of package: String) -> String? {
        versions[package] ?? versions.filter { $0.key.hasPrefix("\(package):") }.values.min()
    }

    /// Without the distribution's revision.
    fileprivate var glibc: Substring? { (version(of: "libc6") ?? version(of: "glibc"))?.prefix { $0 != "-" } }
}
