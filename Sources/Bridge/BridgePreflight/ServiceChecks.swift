import BridgeConfiguration
import Configuration
import DaemonQueries
import PacemakerConfiguration
import Reporting

/// Checks that Pacemaker can run services beside proxies, and that the loss of the bridge neither starts a service
/// twice nor gets a healthy node fenced (docs/upgrade/cman-to-corosync.md).
package struct ServiceChecks {
    private let cib: BridgedCIB
    private let services: ClusterConfServices
    private let legacy: [PacemakerExclusion]
    private let upgraded: [PacemakerExclusion]

    /// A node that is between the sides belongs in neither list.
    package init(
        _ cib: BridgedCIB,
        services: ClusterConfServices,
        legacy: [PacemakerExclusion],
        upgraded: [PacemakerExclusion]
    ) {
        // Without a name in corosync.conf, only the CIB has the name that Pacemaker uses.
        func named(_ node: PacemakerExclusion) -> PacemakerExclusion {
            PacemakerExclusion(id: node.id, name: cib.name(of: node.id) ?? node.name)
        }
        self.cib = cib
        self.services = services
        self.legacy = legacy.map(named)
        self.upgraded = upgraded.map(named)
    }

    /// The most dangerous come first.
    package var findings: [Finding] {
        func group(_ subject: String, _ failures: [Finding], otherwise passed: String) -> [Finding] {
            (failures.isEmpty ? [.ok(passed)] : failures).map { $0.about(subject) }
        }
        let count = Phrase.count(services.all.count, "service")
        let separation = "the CIB enables no resource that is also in cluster.conf's \(count)"
        let excluded = legacy.isEmpty ? "no node" : Phrase.list(legacy.map(\.name))
        let nodes = legacy.flatMap(missingEntries) + upgraded.flatMap(leftoverEntries)
        return group("services", sharedServices, otherwise: separation)
            + group("legacy nodes", nodes, otherwise: "the CIB excludes \(excluded)")
            + group("properties", unsafeProperties, otherwise: "no resource can start without quorum and fencing")
    }

    private var sharedServices: [Finding] {
        var owners: [ServiceClaim: String] = [:]
        for primitive in cib.primitives where !primitive.isAlwaysStopped {
            let outermost = cib.lineage(of: primitive).last?.id
            for claim in ServiceClaim.all(of: primitive, in: cib) { owners[claim] = outermost }
        }
        return services.all.compactMap { service in
            guard let claim = ServiceClaim.all(of: service).first(where: { owners[$0] != nil }),
                let resource = owners[claim]
            else { return nil }
            return .fail(
                service.place,
                "both rgmanager and Pacemaker can start \(service.name): the enabled resource \(resource) has \(claim)",
                remedy: """
                    disable the resource with target-role=Stopped, or stop the service and remove it from \
                    cluster.conf on every legacy node and on the bridge's host
                    """
            )
        }
    }

    private func missingEntries(of node: PacemakerExclusion) -> [Finding] {
        var findings: [Finding] = []
        if cib.bans(of: node.name).isEmpty {
            let summary = "no constraint keeps Pacemaker's resources and probes off the legacy node \(node.name)"
            findings.append(.fail(nil, summary, remedy: "run `\(node.addBan)`"))
        }
        if !cib.isRemote(node.id) {
            let summary = "Pacemaker fences the legacy node \(node.name) if it starts while the bridge is down"
            findings.append(.fail(nil, summary, remedy: "run `\(node.markRemote)`"))
        }
        return findings
    }

    private func leftoverEntries(of node: PacemakerExclusion) -> [Finding] {
        var findings: [Finding] = []
        if cib.isRemote(node.id) {
            let summary = "\(node.name) is upgraded, but Pacemaker neither uses nor fences it while its type is remote"
            findings.append(.fail(nil, summary, remedy: "run `\(node.markMember)`"))
        }
        for ban in cib.bans(of: node.name) {
            let summary = "\(node.name) is upgraded, but the constraint \(ban) keeps all resources off it"
            findings.append(.fail(nil, summary, remedy: "run `\(PacemakerExclusion.removeBan(ban))`"))
        }
        if cib.hasStatus, !cib.isOnline(node.id) {
            let summary = "\(node.name) runs corosync without Pacemaker, which keeps resources from starting"
            findings.append(.fail(nil, summary, remedy: "start Pacemaker on \(node.name)"))
        }
        return findings
    }

    private var unsafeProperties: [Finding] {
        guard !cib.primitives.isEmpty else { return [] }
        func isOff(_ value: String) -> Bool { CIBValue.boolean(value) == false }
        let properties: [BridgedCIB.Name] = [.stonithEnabled, .fencingEnabled, .startupFencing, .noQuorumPolicy]
        var findings = properties.compactMap { property -> Finding? in
            let found = cib.property(property).first { property == .noQuorumPolicy ? $0 == "ignore" : isOff($0) }
            guard let value = found else { return nil }
            let name = property.rawValue
            return .fail(
                nil,
                "with \(name)=\(value), Pacemaker can start a service that still runs on an unreachable upgraded node",
                remedy: "run `crm_attribute --name \(name) --delete`"
            )
        }
        if !cib.hasFenceDevice, !cib.property(.haveWatchdog).contains(where: { CIBValue.boolean($0) == true }) {
            let summary = "Pacemaker has no enabled fence device, so it cannot recover any service"
            findings.append(.fail(nil, summary, remedy: "add a fence device for each upgraded node"))
        }
        return findings
    }
}
