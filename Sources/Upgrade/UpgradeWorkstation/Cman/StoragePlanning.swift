import CmanConversion
import CmanTools
import Configuration
import DaemonQueries
import Reporting
import UpgradeAgent
import UpgradeDriver

/// Plans the move of GFS2 and clvmd, and the removal of a quorum disk.
extension CmanPlanner {
    private static let useCutover = "pass --method cutover"

    /// Finds what cluster.conf does not show.
    func inspectStorage() {
        for name in plan.order {
            do {
                let shell = planner.site.shellAgent(on: name).shell
                let survey = try shell.read("GFS2 and clvmd", StorageSurvey.queries) { try StorageSurvey(answers: $0) }
                surveys[name] = survey
                add(survey, of: name)
            } catch {
                planner.findings.append(Finding(.critical, about: "storage", "\(name): \(error.text)"))
            }
        }
        guard !planner.hasFailed else { return }
        hostStorage.isMeasured = true
        for refusal in fileSystems.refusals { planner.fail("storage", refusal.summary, remedy: refusal.remedy) }
        for table in fileSystems.lockTables(in: conf.name) { hostStorage.uuids[table.old] = table.uuid }
        planLocks()
        planReplicas()
        planQuorumDisk()
    }

    private func add(_ survey: StorageSurvey, of name: String) {
        hostStorage.clusteredGroups.formUnion(survey.clusteredGroups)
        for group in survey.mirroredGroups.sorted() {
            let summary = "the clustered group \(group) on \(name) has a mirror, which lvmlockd cannot share"
            planner.fail("storage", summary, remedy: "remove the mirror with `lvconvert -m0`")
        }
        for var mount in survey.configured {
            if let index = hostStorage.mounts.firstIndex(where: {
                $0.directory == mount.directory && $0.device == mount.device
            }) {
                hostStorage.mounts[index].nodes?.append(name)
            } else {
                mount.nodes = [name]
                hostStorage.mounts.append(mount)
            }
        }
    }

    private var fileSystems: SharedFileSystems {
        SharedFileSystems(of: conf.name, surveys: surveys, resources: document.services.flatMap(\.resources))
    }

    private var configuredMounts: [String] { fileSystems.configuredMounts }

    private func planLocks() {
        let runsDaemon = surveys.values.contains { !$0.locking.daemons.isEmpty }
        guard runsDaemon || hostStorage.isInUse || document.services.contains(where: \.needsLocks) else { return }
        if plan.method == .bridge {
            planner.fail("method", "the DLM does not work beside the bridge", remedy: Self.useCutover)
        }
        if plan.nodes.count == 1, let group = hostStorage.clusteredGroups.min() {
            let summary = "only an old node can take \(group) from clvmd, and none is left at the handover"
            planner.fail("storage", summary, remedy: "run `\(Shell.line(["vgchange", "-cn", group]))` first")
        }
        for (name, survey) in surveys { cman.nodes[name]?.locking = survey.locking }
        let directories = Set(hostStorage.mounts.map(\.directory) + configuredMounts)
        cman.lockUsers = directories.sorted().map(CmanReport.lockUser(at:)) + [CmanReport.volumeDaemon]
    }

    private func planQuorumDisk() {
        guard document.hasQuorumDisk else { return }
        if plan.method == .bridge {
            planner.fail("method", "the bridge cannot remove a quorum disk", remedy: Self.useCutover)
        }
        let memberships = hosts.values.compactMap(\.report.membership)
        let own = conf.nodes.map { Int($0.votes) }.reduce(0, +)
        let total = memberships.map(\.votes).max() ?? own
        // A rollback publishes expected_votes again before qdiskd runs.
        let needed = max(memberships.map(\.quorum).max() ?? 0, conf.twoNode ? 0 : Int(conf.expectedVotes) / 2 + 1)
        guard needed <= own else {
            return planner.fail(
                "quorum",
                "cman needs \(needed) votes and the nodes have \(own), "
                    + "so the removal of the quorum disk would stop all services",
                remedy: "give the disk at most \(Phrase.count(own - 1, "vote")), and set expected_votes to the new sum"
            )
        }
        cman.quorumDiskVotes = max(total - own, 0)
        for (name, survey) in surveys { cman.nodes[name]?.quorumDaemon = survey.quorumDisk }
    }

    /// The name and the mounts may be those of the administrator's own conversion.
    func planLockTables(of cluster: String, mountedBy resources: [ConfiguredResource]) {
        lockTables = fileSystems.lockTables(in: cluster)
        guard !lockTables.isEmpty else { return }
        let renaming = ClusterRenaming(of: conf.name, to: cluster)
        let remedy = "convert again with this release, and with --fstab if that has GFS2"
        if let problem = renaming.problem {
            return planner.fail("storage", "in \(path(of: .corosyncConf)), \(problem)", remedy: remedy)
        }
        for resource in resources where resource.needsLocks {
            if let label = resource["device"].flatMap(renaming.oldLabel) {
                planner.fail(
                    "storage",
                    "\(resource.id) needs the label \(label), which the handover changes",
                    remedy: remedy
                )
            }
            let options = resource["options"] ?? ""
            guard ClusterRenaming.overridesTable(options) || UnlockedGFS2.option(among: options) != nil else {
                continue
            }
            let summary = "the options of \(resource.id) override the locking of GFS2"
            planner.fail("storage", summary, remedy: "remove locktable= and lockproto= from \(path(of: .cib))")
        }
    }

    // MARK: The CIB

    /// The clones that must move with `handover`; nil if there are none.
    func storage(of handover: HandoverSchedule.Handover, in configuration: CIBElement) -> CmanPlan.Storage? {
        let clones = configuration.elements("resources", "clone")
        var storage = CmanPlan.Storage()
        storage.replicas = replicas(of: handover, among: clones)
        guard handover.hasLocks else { return storage.replicas.isEmpty ? nil : storage }
        storage.hasLocks = true
        storage.lockTables = lockTables
        storage.volumeGroups = hostStorage.clusteredGroups.sorted()
        let locked = clones.filter {
            ConfiguredResource.all(in: $0, on: "").contains(where: \.needsLocks)
                || $0.value(of: ClusterConversion.storageMark, in: "meta_attributes") != nil
        }
        storage.clones = locked.compactMap { clone($0, in: configuration) }
        let mounted = Set(locked.flatMap { ConfiguredResource.all(in: $0, on: "") }.compactMap(\.mount))
        for directory in Set(hostStorage.mounts.map(\.directory) + configuredMounts).subtracting(mounted).sorted() {
            planner.fail(
                "storage",
                "\(path(of: .cib)) has no clone that mounts \(directory)",
                remedy: "convert again with --fstab"
            )
        }
        let activated = Set(
            ConfiguredResource.all(in: configuration, on: "").filter(\.needsLocks).compactMap { $0["vgname"] }
        )
        for group in hostStorage.clusteredGroups.subtracting(activated).sorted() {
            let remedy = "convert again with \(Shell.line(["--shared-vg", group]))"
            planner.fail("storage", "\(path(of: .cib)) does not activate \(group) with lvmlockd", remedy: remedy)
        }
        return storage
    }

    private func clone(_ element: CIBElement, in configuration: CIBElement) -> CmanPlan.Service? {
        let id = element["id"] ?? ""
        let roles = element.descendants("nvpair").filter { $0["name"] == "target-role" }
        guard let group = element.elements("group").first?["id"], roles.isEmpty else {
            let remedy = "put its primitives into a group, and give none of them a target-role"
            planner.fail("storage", "the driver cannot hold and check the clone \(id)", remedy: remedy)
            return nil
        }
        let members = ConfiguredResource.all(in: element, on: "")
        var clone = CmanPlan.Service(name: id, group: group)
        clone.resources = members.map(\.id)
        clone.nodes = nodes(of: id, in: configuration)
        clone.hiddenVolumes = members.filter { $0.type == "LVM-activate" }.map(\.id)
        clone.needingStorage = clone.resources
        clone.startLimits = Self.startLimits(of: members)
        // The new nodes must find the same file system under the name of the device.
        var storage = ServiceStorage()
        storage.mounts = members.compactMap(\.mount)
        let owner = plan.order.last { name in
            surveys[name]?.mounted.contains { storage.mounts.contains($0.directory) } == true
        }
        do throws(DriverFinding) {
            if let owner { clone.facts = try planner.site.ask(.readFacts(storage), on: owner, for: \.asFacts) }
        } catch {
            planner.fail("storage", "\(id) cannot be measured (\(error.sentence))", remedy: "fix that")
        }
        // No later gate measures a clone.
        for gap in clone.facts?.gaps ?? [] { planner.fail("storage", "not measured: \(gap)", remedy: "fix that") }
        if clone.facts?.fileSystems.first?.uuid == nil, let mount = storage.mounts.first {
            planner.note(
                "storage",
                "not measured: the UUID of \(mount)",
                remedy: "check its device on the new systems yourself"
            )
        }
        return clone
    }

    private func nodes(of clone: String, in configuration: CIBElement) -> [String] {
        let bans = configuration.elements("constraints", "rsc_location").filter {
            $0["rsc"] == clone && $0["score"] == "-INFINITY"
        }
        return plan.order.filter { name in !bans.contains { $0["node"] == name } }
    }

    /// Sentences without their full stop.
    var storageOutlook: [String] {
        var lines = cman.handovers.flatMap { handover -> [String] in
            guard let storage = handover.storage else { return [] }
            let users = handover.services.isEmpty ? "" : ", with \(Phrase.shortList(handover.services.map(\.name)))"
            let stop =
                "GFS2 and the clustered volumes stop on all nodes at once\(users), and start under Pacemaker, "
                + "once \(plan.order[handover.position - 1]) is upgraded; stop any other user of them before that"
            return (storage.hasLocks ? [stop] : [])
                + storage.replicas.map {
                    "DRBD's \($0.resource) has only one copy during the upgrade of \(Phrase.list($0.nodes))"
                }
        }
        if let name = lockTables.first?.new.prefix(while: { $0 != ":" }) {
            lines.append(
                "The cluster gets the name \(name) (--cluster-name), so that only one side can mount GFS2. "
                    + "The handover changes the lock table and label of \(Phrase.shortList(lockTables.map(\.old))), "
                    + "and of no GFS2 that is unmounted now"
            )
        }
        if cman.quorumDiskVotes != nil {
            lines.append(
                "The quorum disk and its heuristics stop before the first node leaves, and a rollback restores them"
            )
        }
        return lines
    }
}
