import Configuration
import Reporting

/// What the report says about GFS2, clvmd and DRBD.
struct StorageNotes {
    let host: HostStorage
    let log: ConversionLog

    /// For a resource that leaves its service.
    func retire(_ resource: ResourceTree, keepsDRBDScript: Bool) {
        let element = resource.definition
        element.acceptAllAttributes()
        guard !resource.source.isHypervisorScript else {
            let text =
                "libvirtd leaves its service, because every virtual machine needs it: enable it on upgraded nodes"
            return log.note(.task, element.line, text, covering: .allBut("that libvirtd is enabled at boot"))
        }
        let subject = resource.source.initScript.map { "the script \($0)" } ?? "the <lvm> of a GFS2 volume"
        let option: String? =
            switch resource.role {
            case .mountScript where host.mounts.isEmpty: "--fstab"
            case .volumeScript where host.clusteredGroups.isEmpty: "--shared-vg for each group that it manages"
            case .replicaScript where keepsDRBDScript: "--dual-primary for each resource"
            default: nil
            }
        guard let option, !host.isMeasured else { return log.note(.changed, element.line, "clones replace \(subject)") }
        log.note(.task, element.line, "the clones for \(subject) are incomplete: convert again with \(option)")
    }

    func unknownGroup(of resource: ResourceTree) {
        guard !host.isMeasured else { return }
        log.note(
            .manualStep,
            resource.definition.line,
            "if `vgs` on an old node shows the attribute c for this volume group, convert again with --shared-vg: "
                + "a current LVM cannot read a group that clvmd manages"
        )
    }

    func unsafeOptions(_ options: String, of device: String, at directory: String, line: Int?) {
        // An entry with noauto gets no clone of its own, but still shows how the file system is used.
        let entries = host.mounts.filter { $0.directory == directory || $0.device == device }
        let inTable = entries.flatMap(\.options).joined(separator: ",")
        let unlocking = UnlockedGFS2.option(among: inTable).map { "\($0) in /etc/fstab" }
        if let cause = unlocking ?? UnlockedGFS2.option(among: options) {
            log.refuse(line, "with \(cause), GFS2 at \(directory) \(UnlockedGFS2.problem)", remedy: UnlockedGFS2.remedy)
        } else if options.split(separator: ",").contains(where: { $0 == "bind" || $0 == "rbind" }) {
            let refusal = StorageRefusal.bindMount(of: device, at: directory)
            log.refuse(line, refusal.summary, remedy: refusal.remedy)
        } else if [inTable, options].contains(where: ClusterRenaming.overridesTable) {
            let problem = "with the option locktable=, the disk of \(directory) cannot keep the other side out"
            log.refuse(line, problem, remedy: ClusterRenaming.remedyForOption)
        }
    }

    func otherMounts(beside resources: [ResourceTree]) {
        let own = resources.filter { $0.role == .mount || $0.type == .fs }.compactMap { $0.source["mountpoint"] }
        let moving = Set(own.map(HostStorage.normal) + host.mounts.map(\.directory))
        for refusal in HostStorage.refusals(of: host.otherMounts, beside: moving) {
            log.refuse(nil, refusal.summary, remedy: refusal.remedy)
        }
        for mount in host.otherMounts where mount.type == "auto" && mount.isAutomatic && !mount.isBind {
            let text =
                "\(mount.directory) has the type auto in /etc/fstab; if it is GFS2, say so there, and convert again"
            log.note(.task, nil, text)
        }
    }

    /// After `locking`, whose tasks come first.
    func renaming(_ names: ClusterRenaming) {
        if let problem = names.problem { return log.refuse(nil, problem, remedy: "pass another --cluster-name") }
        let change =
            "the cluster is now called \(names.new), so that each GFS2 admits only the side that its lock table names; "
            + "that table is also its label"
        log.note(.changed, nil, change)
        let task =
            "while no node has it mounted, run `tunegfs2 -o locktable=\(names.new):NAME DEVICE` for each GFS2, "
            + "with the NAME that `tunegfs2 -l` shows, and check that /sys/fs/gfs2 is still empty on every old node; "
            + "a rollback needs \(names.old):NAME again"
        log.note(.manualStep, nil, task)
    }

    func unknownLockProtocol() {
        guard !host.isMeasured else { return }
        let text =
            "check that `tunegfs2 -l` shows \(UnlockedGFS2.sharedProtocol) for each GFS2: "
            + "its clone insists on that, and cannot mount a file system without a lock table"
        log.note(.manualStep, nil, text)
    }

    func replica(on nodes: [String], line: Int?) {
        log.note(
            .task,
            line,
            "install drbd-utils and DRBD's configuration on upgraded nodes, and do not start DRBD at boot; replace the "
                + "handler rhcs_fence or obliterate-peer.sh with crm-fence-peer.sh and crm-unfence-peer.sh",
            covering: .allBut("that DRBD's fence-peer handler on upgraded nodes is crm-fence-peer.sh")
        )
        if nodes.count > 2 {
            log.note(.task, line, "ban the clone of DRBD from each node that does not have its disk")
        }
    }

    func locking(groups: [String], isOnDRBD: Bool) {
        log.note(.changed, nil, "no-quorum-policy is freeze, because GFS2 and lvmlockd cannot stop without quorum")
        let stop = "a clone of the storage kills its remaining users when it stops, and a failed stop fences the node"
        log.note(.downtime, nil, stop)
        let packages = Phrase.list(["the DLM", "gfs2-utils"] + (groups.isEmpty ? [] : ["lvmlockd"]))
        log.note(
            .task,
            nil,
            "install \(packages) on upgraded nodes, and open TCP port 21064 between them",
            covering: .allBut("that TCP port 21064 is open between the upgraded nodes, for the DLM")
        )
        if !isOnDRBD, !host.isMeasured {
            log.note(.task, nil, "if the nodes start DRBD below GFS2 or clvmd, convert again with --dual-primary")
        }
        log.note(
            .manualStep,
            nil,
            "the two sides share no locks: unmount GFS2 on every old node, and remove it from their /etc/fstab, "
                + "before you start any clone of the storage"
        )
        for group in groups {
            let unlocked = ["--config", "global{locking_type=0}", group]
            let old = [["vgchange", "-an"] + unlocked, ["vgchange", "-cn"] + unlocked].map(Shell.line)
            let role = isOnDRBD ? " while it is DRBD's only primary" : ""
            let text =
                "then stop clvmd on every old node, run `\(old.joined(separator: "; "))` on one of them\(role), and "
                + "`\(Shell.line(["vgchange", "--lock-type", "dlm", group]))` on an upgraded node\(role)"
            log.note(.manualStep, nil, text)
        }
    }
}
