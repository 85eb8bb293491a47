import CmanTools
import Reporting
import UpgradeModel

/// The checks around the hook `convert-data`, which runs while Pacemaker has started only a handover's storage.
extension HandoverChecks {
    func unmounted() throws(DriverFinding) -> [DriverFinding] {
        try unstarted { service in Array(service.resources.prefix { $0 != service.firstUser }) }
    }

    /// The node that has the storage of the first service with a database.
    func storageNode() throws(DriverFinding) -> UpgradePlan.Node {
        let resource = enabled.first { $0.facts?.databases.isEmpty == false }?.resources.first
        let instance = snapshot.cluster.instances?.first { $0.resource == resource && $0.isRunning }
        guard let node = instance.flatMap({ state.plan[$0.node] }) else {
            throw DriverFinding(.notMoved, "no upgraded node has the storage: see `crm_mon -1rf`")
        }
        return node
    }

    /// Whether the hook has done its work.
    func unusableData() throws(DriverFinding) -> [DriverFinding] {
        let checks = SystemChecks(snapshot: snapshot, site: site, accepted: accepted)
        var findings: [DriverFinding] = []
        for service in enabled {
            guard let node = snapshot.cluster.instances?.first(where: { $0.resource == service.resources.first })?.node
            else { continue }
            let facts = try checks.facts(of: service, on: node)
            let group = checks.group(of: service, with: facts)
            let results = try site.ask(.probeGroups(GroupProbe([group], .fitness)), on: node, for: \.asProbes)
            let faults = service.faults(in: results) { ($1.mismatches ?? []).filter { $0.kind == .data }.map(\.text) }
            findings += faults.map {
                DriverFinding(.resource, node: node, "after the hook convert-data, \($0)").final.offering(.data)
            }
            findings += service.uncheckedParts(in: results, on: node, of: .data) + service.gaps(in: facts)
        }
        return findings
    }

    /// The old system would start from the data as it was before the conversion, if at all.
    func writesToConvertedData(in index: Int, isRollback: Bool) throws -> [DriverFinding] {
        guard state.journal.converted.contains(index) else {
            let known = upgradedByMySQL(in: index)
            let hasFailedStart = state.journal.handover?.started.contains(.validate) == true && !isRollback
            let records = hasFailedStart ? nil : try site.systemRecords()
            return known.isEmpty ? state.objectionsToUsedData(in: index, records: records) : known
        }
        let text =
            "\(Phrase.shortList(services.map(\.name))) has been started with converted data, and rgmanager would lack "
            + "what was written since: repair it under Pacemaker and run `crm_resource --cleanup`, or make the data "
            + "fit the old system"
        return [DriverFinding(.resource, text).final.offering(.convertedData, " and roll back with")]
            + upgradedByMySQL(in: index)
    }

    /// A server upgrades the files as soon as it opens them, even if its start then fails.
    var changesMySQL: Bool {
        guard (storage.clones + services).contains(where: \.hasMySQL) else { return false }
        let hosts = (state.oldNodes + state.upgradedNodes).map(\.name).filter { name in
            (storage.clones + services).contains { $0.hasMySQL && $0.nodes.contains(name) }
        }
        let formats = site.ask(.readMySQLServers, on: hosts, for: \.asText).map {
            (try? $0.result.get()).flatMap(MySQLServers.format)
        }
        return Set(formats).count != 1 || formats[0] == nil
    }

    private func upgradedByMySQL(in index: Int) -> [DriverFinding] {
        guard state.journal.changingMySQL.contains(index) || changesMySQL else { return [] }
        let names = Phrase.shortList((storage.clones + services).filter(\.hasMySQL).map(\.name))
        let text =
            "`mysqld --version` is not known to agree on both sides, so the old server could damage the data of "
            + "\(names): stay with Pacemaker, and after a failure repair the service and run `crm_resource --cleanup`; "
            + "or stop the new server, restore that database from a backup"
        return [DriverFinding(.resource, text).final.offering(.convertedData, ", and roll back with")]
    }
}
