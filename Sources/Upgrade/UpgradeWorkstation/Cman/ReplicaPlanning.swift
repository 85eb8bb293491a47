import CmanConversion
import CmanTools
import Configuration
import DaemonQueries
import Reporting
import UpgradeAgent
import UpgradeDriver

/// Plans the move of DRBD, which replicates across the sides.
extension CmanPlanner {
    /// After `planLocks`.
    func planReplicas() {
        var primaries: [String: [String]] = [:]
        for name in plan.order {
            for resource in surveys[name]?.primaries ?? [] { primaries[resource, default: []].append(name) }
        }
        if !cman.lockUsers.isEmpty {
            hostStorage.dualPrimaries = primaries.filter { $0.value.count > 1 }.sorted { $0.key < $1.key }
                .map { .init($0.key, nodes: $0.value) }
        }
        // Any other resource has to go on replicating after a reboot.
        for name in plan.order where !hostStorage.dualPrimaries.contains(where: { $0.nodes?.contains(name) == true }) {
            cman.nodes[name]?.locking?.enabledAtBoot.removeAll { $0 == .drbd }
        }
        let readable = surveys.values.flatMap(\.replicatedGroups)
        if let group = readable.sorted().first(where: { group in readable.count { $0 == group } == 1 }) {
            return refuseSinglePrimary("the clustered group \(group) is on DRBD, but only one node can read it")
        } else if !hostStorage.dualPrimaries.isEmpty {
            checkDualPrimaries()
        } else if hasLocksOnReplica {
            return refuseSinglePrimary("the clustered storage is on DRBD, but no resource of DRBD has two primaries")
        } else {
            refuseReplicaScripts()
        }
        let named = Set(configuredReplicas.compactMap { $0["resource"] })
        for resource in Set(primaries.keys).subtracting(named).sorted() where !hostStorage.isDualPrimary(resource) {
            let summary = "DRBD's \(resource) is in no <drbd>, so the driver does not promote it"
            let remedy = "give its service a <drbd>, or set it up on the new systems yourself"
            planner.findings.append(.warn(summary, remedy: remedy, about: "storage"))
        }
    }

    private func refuseSinglePrimary(_ summary: String) {
        let remedy = "start the storage on both nodes, or promote the second one with `drbdadm primary`"
        planner.fail("storage", summary, remedy: remedy)
    }

    private var configuredReplicas: [LegacyService.Resource] {
        document.services.flatMap(\.resources).filter { $0.storageRole == .replica }
    }

    private var hasLocksOnReplica: Bool {
        guard !cman.lockUsers.isEmpty else { return false }
        let devices = surveys.values.flatMap(\.mounted).map(\.device) + hostStorage.mounts.map(\.device)
        let neighbours = document.services.filter(\.needsLocks).flatMap(\.resources)
        return neighbours.contains { [.replica, .replicaScript].contains($0.storageRole) }
            || devices.contains { $0.hasPrefix("/dev/drbd") }
            || surveys.values.contains { !$0.replicatedGroups.isEmpty }
    }

    private func checkDualPrimaries() {
        let mounting = plan.order.filter { surveys[$0]?.mounted.isEmpty == false }
        for primary in hostStorage.dualPrimaries {
            guard let other = mounting.first(where: { primary.nodes?.contains($0) == false }) else { continue }
            planner.fail(
                "storage",
                "\(other) has GFS2 mounted without DRBD's \(primary.resource), which all mounts would have to follow",
                remedy: "unmount it there, and take it out of that node's /etc/fstab"
            )
        }
        let summary =
            "DRBD's fence-peer handler cannot reach the other side, so a primary may freeze if its peer crashes"
        let remedy = "once you know that the peer is off, run `drbdadm resume-io all`"
        planner.note("storage", summary, remedy: remedy)
    }

    /// DRBD's init script may stop only when its node leaves, and only `<drbd>` tells which resources to watch.
    private func refuseReplicaScripts() {
        let hasReplicas = !configuredReplicas.isEmpty
        for handover in schedule.handovers {
            for service in handover.services
            where service.resources.contains(where: { $0.storageRole == .replicaScript }) {
                let leavesFirst = plan.order.prefix(handover.position).count(where: service.nodes.contains) == 1
                guard !hasReplicas || service.nodes.count > 1 || !leavesFirst else { continue }
                planner.fail(
                    "storage",
                    "\(service.name) runs DRBD's init script, so its stop would end the replication to the other side",
                    remedy: "start DRBD at boot instead, and give the services a <drbd> for each resource"
                )
            }
        }
    }

    // MARK: The CIB

    /// The resources of DRBD that move with `handover`.
    func replicas(of handover: HandoverSchedule.Handover, among clones: [CIBElement]) -> [CmanPlan.Replica] {
        var nodes: [String: [String]] = [:]
        for service in handover.services {
            for resource in service.resources where resource.storageRole == .replica {
                nodes[resource["resource"] ?? "", default: []] += service.nodes
            }
        }
        // All services move with these.
        for primary in hostStorage.dualPrimaries { nodes[primary.resource] = primary.nodes }
        return nodes.sorted { $0.key < $1.key }.compactMap { resource, nodes in
            guard let id = secondary(of: resource, among: clones) else { return nil }
            let isDualPrimary = hostStorage.isDualPrimary(resource)
            let users = handover.services.count { service in
                service.resources.contains { $0.storageRole == .replica && $0["resource"] == resource }
            }
            let upgraded = plan.order.prefix(handover.position).count(where: nodes.contains)
            guard isDualPrimary || users == 1, nodes.count == 2, upgraded == 1 else {
                let remedy =
                    isDualPrimary
                    ? "change --order, so that one of \(Phrase.list(nodes)) is upgraded before that and one after it"
                    : "use it in one service, restrict that to the two nodes with its disks, or change --order"
                let summary = "DRBD's \(resource) would not have one copy on each side in the move of \(handover.names)"
                planner.fail("storage", summary, remedy: remedy)
                return nil
            }
            var replica = CmanPlan.Replica(resource, clone: id, nodes: nodes)
            if isDualPrimary { replica.isDualPrimary = true }
            return replica
        }
    }

    /// The id of the clone that runs `resource` without promoting it.
    private func secondary(of resource: String, among clones: [CIBElement]) -> String? {
        let clone = clones.first { ConfiguredResource.all(in: $0, on: "").contains { $0["drbd_resource"] == resource } }
        if clone?.value(of: "target-role", in: "meta_attributes") == "Unpromoted" { return clone?["id"] }
        let remedy =
            hostStorage.isDualPrimary(resource)
            ? "convert again with \(Shell.line(["--dual-primary", resource]))"
            : "add a promotable clone of ocf:linbit:drbd with target-role=Unpromoted"
        planner.fail("storage", "\(path(of: .cib)) has no secondary for DRBD's \(resource)", remedy: remedy)
        return nil
    }
}
