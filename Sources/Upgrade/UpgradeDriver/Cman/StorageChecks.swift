import CmanTools
import Reporting
import UpgradeModel

/// The checks of GFS2, clvmd and DRBD. A node whose tool fails has not said no.
struct StorageChecks {
    let snapshot: CmanSnapshot
    let site: any UpgradeSite

    private var state: CmanState { snapshot.state }

    /// Why an old node may use the storage, now or after a reboot.
    func locksOnOldNodes() -> [DriverFinding] {
        let silence = snapshot.findings(on: state.oldNodes)
        guard silence.isEmpty else { return silence }
        return ask(StorageProbe.lockUse, on: state.oldNodes.map(\.name)) { condition, holds in
            holds ? [DriverFinding(.resource, "\(condition): end whatever uses it").lasting(HandoverChecks.lag)] : []
        }
    }

    func missingTableTools() -> [DriverFinding] {
        ask(["can change a lock table": LockTable.hasTool], on: (state.oldNodes + state.newNodes).map(\.name)) {
            _,
            holds in
            holds ? [] : [DriverFinding(.wrongSystem, "has neither tunegfs2 nor gfs2_tool: install gfs2-utils").final]
        }.map { $0.found(by: .lockTables) }
    }

    /// Its /etc/fstab cannot be changed while it is off.
    func fencedOldNodes() -> [DriverFinding] {
        state.journal.fencedNodes.subtracting(state.progress.changedSystems).sorted().map { node in
            let text =
                "is fenced, and could mount GFS2 if it ever boots its old system: boot it without cman"
            return DriverFinding(.twoOwners, node: node, text).final.offering(
                .oldNodesPresent,
                of: node,
                ", or disconnect its disks and pass"
            )
        }
    }

    /// Why the two copies of one of `replicas` may differ. One of its nodes must be among `nodes`.
    func lag(of replicas: [CmanPlan.Replica], on nodes: [UpgradePlan.Node]) -> [DriverFinding] {
        replicas.flatMap { replica -> [DriverFinding] in
            let name = "DRBD's \(replica.resource)"
            let present = nodes.map(\.name).filter(replica.nodes.contains)
            guard !present.isEmpty else { return [DriverFinding(Problem(.unknown, "no node of \(name) can be asked"))] }
            let inSync = "has \(name) up to date"
            let found = ask([inSync: StorageProbe.isInSync(replica.resource)], on: present) { _, holds in
                let remedy = "see `\(Shell.line(["drbdadm", "dstate", replica.resource]))`, and connect them"
                return holds
                    ? [] : [DriverFinding(Problem(.replica, "the copies of \(name) are not both UpToDate: \(remedy)"))]
            }
            guard !found.isEmpty else { return [] }
            let resynchronising = ask([inSync: StorageProbe.isResynchronising(replica.resource)], on: present) {
                _,
                holds in
                var finding = DriverFinding(Problem(.replica, "\(name) is resynchronising: wait for it"))
                finding.progress = "resynchronising"
                return holds ? [finding] : []
            }
            return resynchronising.isEmpty ? found : resynchronising
        }
    }

    /// Why `nodes` may lack writes to one of `replicas`. The state of the other copy does not matter.
    func staleCopies(of replicas: [CmanPlan.Replica], on nodes: [UpgradePlan.Node]) -> [DriverFinding] {
        replicas.flatMap { replica -> [DriverFinding] in
            let name = "DRBD's \(replica.resource)"
            let holders = nodes.map(\.name).filter(replica.nodes.contains)
            guard !holders.isEmpty else {
                return [DriverFinding(Problem(.replica, "no other node has a copy of \(name)"))]
            }
            let remedy = "see `\(Shell.line(["drbdadm", "dstate", replica.resource]))`, and attach and connect it"
            let probe = ["has all writes to \(name)": StorageProbe.hasLatestCopy(replica.resource)]
            return ask(probe, on: holders) { _, holds in
                holds ? [] : [DriverFinding(Problem(.replica, "its copy of \(name) may lack writes: \(remedy)"))]
            }
        }
    }

    func primaries(of replicas: [CmanPlan.Replica], on nodes: [UpgradePlan.Node]) -> [DriverFinding] {
        wrongRoles(of: replicas, on: nodes, ifPrimary: true)
    }

    func secondaries(of replicas: [CmanPlan.Replica], on nodes: [UpgradePlan.Node]) -> [DriverFinding] {
        wrongRoles(of: replicas, on: nodes, ifPrimary: false)
    }

    /// The primaries among `nodes`, whose side must have none. With `peers`, only beside a primary among those.
    func secondPrimaries(of replicas: [CmanPlan.Replica], on nodes: [String], onlyBeside peers: [String]?)
        -> [DriverFinding]
    {
        replicas.flatMap { replica -> [DriverFinding] in
            let probe = ["is a primary of DRBD's \(replica.resource)": StorageProbe.isPrimary(replica.resource)]
            let command = Shell.line(["drbdadm", "secondary", replica.resource])
            func primaries(among nodes: [String]) -> [DriverFinding] {
                ask(probe, on: nodes.filter(replica.nodes.contains)) { condition, holds in
                    holds
                        ? [
                            DriverFinding(.twoOwners, "\(condition), although the other side has it: run `\(command)`")
                                .final
                        ]
                        : []
                }
            }
            return peers.map(primaries)?.isEmpty == true ? [] : primaries(among: nodes)
        }
    }

    func exposedDisks(on node: UpgradePlan.Node) -> [DriverFinding] {
        state.cman.replicas.filter { $0.nodes.contains(node.name) }.flatMap { replica in
            let probe = [
                "lets LVM use the disk below DRBD's \(replica.resource)": StorageProbe.exposesDisk(replica.resource)
            ]
            return ask(probe, on: [node.name]) { condition, holds in
                let text =
                    "\(condition), which bypasses the replication: reject it in `global_filter` of lvm.conf, "
                    + "or run `lvmdevices --deldev` if LVM has a devices file"
                return holds ? [DriverFinding(.wrongSystem, text).final] : []
            }
        }
    }

    private func wrongRoles(of replicas: [CmanPlan.Replica], on nodes: [UpgradePlan.Node], ifPrimary: Bool)
        -> [DriverFinding]
    {
        replicas.flatMap { replica in
            let role = "a primary of DRBD's \(replica.resource)"
            let text = "is \(ifPrimary ? "still" : "not yet") \(role): read its kernel's log, and see `crm_mon -1rf`"
            let probe = ["is \(role)": StorageProbe.isPrimary(replica.resource)]
            return ask(probe, on: nodes.map(\.name).filter(replica.nodes.contains)) { _, holds in
                holds == ifPrimary ? [DriverFinding(.notMoved, text)] : []
            }
        }
    }

    /// `probes` are by the description of their condition.
    private func ask(
        _ probes: [String: ShellProbe],
        on nodes: [String],
        examine: (String, _ holds: Bool) -> [DriverFinding]
    )
        -> [DriverFinding]
    {
        site.ask(.probeByShell(probes), on: nodes, for: \.asAnswers).findings { results in
            probes.keys.sorted().flatMap { condition -> [DriverFinding] in
                switch results[condition] ?? .absent {
                case .yes: examine(condition, true)
                case .no: examine(condition, false)
                case .unknown(let cause):
                    [DriverFinding(Problem(.unknown, "not checked: whether it \(condition) (\(cause)): fix that"))]
                }
            }
        }
    }
}
