import Reporting

/// What an old node does with cman's locks outside rgmanager, as `plan` found it.
package struct NodeLocking: Codable, Sendable, Equatable {
    /// In the order of their start.
    package enum Script: String, Codable, Sendable, CaseIterable {
        case drbd, cmirrord, clvmd, gfs2

        var path: String { "/etc/init.d/\(rawValue)" }
    }

    package var daemons: [Script] = []
    package var enabledAtBoot: [Script] = []
    /// The entries of /etc/fstab that were mounted.
    package var mounts: [String] = []

    package init() {}
}

/// A change to the storage that both sides can reach. Each can be repeated.
package enum StorageChange: Codable, Sendable {
    /// Ends an old node's use of GFS2 and clvmd, also after a reboot.
    case release(NodeLocking)
    case resume(NodeLocking)
    /// On an old node, because a current LVM cannot read a group that has clvmd's flag.
    case setClustered(Bool, groups: [String])
    /// On an upgraded node: whether lvmlockd manages the groups.
    case setShared(Bool, groups: [String])
    case changeLockTables([LockTable], isReturning: Bool)
    /// Unmounts what rc.local has mounted since the release.
    case unmount
    /// Removes the volumes that a boot has activated. LVM cannot, once the other side has their group.
    case removeMappings(groups: [String])
    /// Leaving in good order keeps the primary from fencing the node.
    case disconnect(replicas: [String])
    case reconnect
    /// Unlike DRBD's init script, this promotes nothing.
    case connect(replicas: [String])
    case setPrimary(Bool, replicas: [String])
    /// Puts a small file with the token on each of the mounted file systems, for a `DeviceQuery.Search`.
    case writeProof(String, mounts: [String])
    case removeProof(mounts: [String])

    var commands: [ShellCommand] {
        switch self {
        case .release(let node):
            // The boot comes first, so that a node that is reset half way mounts nothing.
            var commands = [Self.call("disable_gfs2", text: "disable GFS2 in /etc/fstab")]
            commands += node.enabledAtBoot.map { ShellCommand.settingBoot(of: $0.rawValue, to: false) }
            commands += Self.unmount.commands
            return commands
                + node.daemons.reversed().map { Self.call("stop_if_running", $0.rawValue, text: "\($0.path) stop") }
        case .resume(let node):
            var commands = node.daemons.map { ShellCommand("\($0.path) start") }
            commands.append(Self.call("enable_gfs2", text: "enable GFS2 in /etc/fstab"))
            commands += node.mounts.map { Self.call("mount_once", $0, text: "mount \(Shell.word($0))") }
            return commands + node.enabledAtBoot.map { ShellCommand.settingBoot(of: $0.rawValue, to: true) }
        case .setClustered(let isClustered, let groups):
            let flag = isClustered ? "y" : "n"
            let change = "vgchange -c\(flag) --config 'global{locking_type=0}'"
            return groups.map { Self.call("set_clustered", $0, flag, text: "\(change) \(Shell.word($0))") }
        case .setShared(let isShared, let groups):
            let change = "vgchange --yes --lock-type \(isShared ? "dlm" : "none --lockopt force")"
            let function = isShared ? "share_group" : "unshare_group"
            return groups.map { Self.call(function, $0, text: "\(change) \(Shell.word($0))") }
        case .changeLockTables(let tables, let isReturning): return tables.map { $0.change(isReturning: isReturning) }
        case .unmount: return [ShellCommand("umount -a -t gfs2")]
        case .removeMappings(let groups):
            return groups.map { group in
                let text = "dmsetup remove # each idle volume of \(group)"
                return Self.call("remove_mappings", group.replacing("-", with: "--"), text: text)
            }
        case .disconnect(let replicas):
            return replicas.map { Self.call("disconnect_replica", $0, text: "drbdadm down \(Shell.word($0))") }
        case .reconnect: return [ShellCommand("/etc/init.d/drbd start")]
        case .connect(let replicas):
            return replicas.map { Self.call("connect_replica", $0, text: "drbdadm up \(Shell.word($0))") }
        case .setPrimary(let isPrimary, let replicas):
            return replicas.map { ShellCommand(Shell.line(["drbdadm", isPrimary ? "primary" : "secondary", $0])) }
        case .writeProof(let token, let mounts): return [Self.proof("write", [token], in: mounts)]
        case .removeProof(let mounts): return [Self.proof("remove", [], in: mounts)]
        }
    }

    private static func proof(_ verb: String, _ arguments: [String], in mounts: [String]) -> ShellCommand {
        let files = Shell.line(mounts.map { "\($0)/.ringbridge-proof" })
        return ShellCommand(python: EmbeddedFiles.devices_py, [verb] + arguments + mounts, text: "\(verb) \(files)")
    }

    private static func call(_ words: String..., text: String) -> ShellCommand {
        ShellCommand(.storageChanges, words, text: text)
    }
}
