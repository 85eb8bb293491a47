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

    static let fstab = "/etc/fstab"
    /// A line that mounts GFS2, as an extended regular expression.
    static let entry = "[[:space:]]*[^#[:space:]]+[[:space:]]+[^[:space:]]+[[:space:]]+gfs2([[:space:]]|$)"
    private static let disabled = "#ringbridge#"
    /// clvmd has stopped everywhere by then.
    private static let unlocked = "--config 'global{locking_type=0}'"

    var commands: [ShellCommand] {
        switch self {
        case .release(let node):
            // The boot comes first, so that a node that is reset half way mounts nothing.
            return [Self.editing("s/^\(Self.entry)/\(Self.disabled)&/", text: "disable GFS2 in \(Self.fstab)")]
                + node.enabledAtBoot.map { ShellCommand("chkconfig \($0.rawValue) off") }
                + Self.unmount.commands
                + node.daemons.reversed().map { ShellCommand("! pidof \($0.rawValue) || \($0.path) stop") }
        case .resume(let node):
            return node.daemons.map { ShellCommand("\($0.path) start") }
                + [Self.editing("s/^\(Self.disabled)//", text: "enable GFS2 in \(Self.fstab)")]
                + node.mounts.map(Shell.word).map { ShellCommand("mountpoint -q \($0) || mount \($0)") }
                + node.enabledAtBoot.map { ShellCommand("chkconfig \($0.rawValue) on") }
        case .setClustered(let isClustered, let groups):
            return groups.map(Shell.word).map { group in
                let change = "vgchange -c\(isClustered ? "y" : "n") \(Self.unlocked) \(group)"
                let script = """
                    a=$(vgs --noheadings -o vg_attr \(Self.unlocked) \(group)) || exit
                    case $a in *c) is=true ;; *) is=false ;; esac
                    [ $is = \(isClustered) ] && exit
                    umount -a -t gfs2; vgchange -an \(Self.unlocked) \(group) && echo y | \(change)
                    """
                return ShellCommand(script, text: change)
            }
        case .setShared(true, let groups):
            return groups.map(Shell.word).map { group in
                let change = "vgchange --yes --lock-type dlm \(group)"
                let script =
                    "\(Self.isShared(group)); shared || { vgchange -an \(group) && \(change) && shared; }"
                return ShellCommand(script, text: change)
            }
        case .setShared(false, let groups):
            // Without use_lvmlockd, vgchange succeeds and changes nothing.
            return groups.map(Shell.word).map { group in
                let change = "vgchange --yes --lock-type none --lockopt force \(group)"
                let script =
                    "\(Self.isShared(group)); ! shared || { vgchange --lock-stop \(group); \(change) && ! shared; }"
                return ShellCommand(script, text: change)
            }
        case .changeLockTables(let tables, let isReturning): return tables.map { $0.change(isReturning: isReturning) }
        case .unmount: return [ShellCommand("umount -a -t gfs2")]
        case .removeMappings(let groups):
            // A volume that is in use stays, and the next gate names it. Each pass frees the layer below.
            return groups.map { group in
                let prefix = Shell.quoted(group.replacing("-", with: "--"))
                let script = """
                    again=true; while $again; do again=false; for name in $(dmsetup ls); do
                        case $name in \(prefix)-[!-]*) dmsetup remove "$name" && again=true ;; esac
                    done; done; true
                    """
                return ShellCommand(script, text: "dmsetup remove # each idle volume of \(group)")
            }
        case .disconnect(let replicas):
            return replicas.map { ShellCommand("[ ! -e /proc/drbd ] || \(Shell.line(["drbdadm", "down", $0]))") }
        case .reconnect: return [ShellCommand("/etc/init.d/drbd start")]
        case .connect(let replicas):
            return replicas.map(Shell.word).map { replica in
                let change = "drbdadm up \(replica)"
                let script = """
                    [ -e /proc/drbd ] || modprobe drbd || exit
                    case $(drbdadm role \(replica)) in Primary* | Secondary*) ;; *) \(change) ;; esac
                    """
                return ShellCommand(script, text: change)
            }
        case .setPrimary(let isPrimary, let replicas):
            return replicas.map { ShellCommand(Shell.line(["drbdadm", isPrimary ? "primary" : "secondary", $0])) }
        }
    }

    /// Defines the function `shared`, which ends the step unless LVM has answered. It refuses a group of clvmd.
    private static func isShared(_ group: String) -> String {
        """
        shared() {
            type=$(vgs --shared --noheadings -o lock_type \(group) 2>&1) ||
                case $type in *lustered* | *clvm*) return 1 ;; *) echo "$type"; exit 1 ;; esac
            for word in $type; do [ "$word" != dlm ] || return 0; done; return 1
        }
        """
    }

    private static func editing(_ expression: String, text: String) -> ShellCommand {
        let edit = "sed -r -i \(Shell.quoted(expression)) \(fstab)"
        return ShellCommand(
            "\(edit) && \(ShellCommand.flushing(fstab)) && \(ShellCommand.flushing("/etc"))",
            text: text
        )
    }
}
