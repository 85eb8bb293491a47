import Reporting

/// Shell commands that exit with 0 if their condition holds, with 7 if it does not, and otherwise cannot tell.
package enum StorageProbe {
    /// By a description of the condition.
    package static let lockUse = [
        "would mount GFS2 from /etc/fstab": grep("\(Shell.quoted("^" + StorageChange.entry)) \(StorageChange.fstab)"),
        "runs clvmd": "pidof clvmd; s=$?; [ $s = 1 ] && exit 7; exit $s",
    ]

    /// Without its module, DRBD has no role. drbdadm also fails for a resource that is down, and so has no devices.
    package static func isPrimary(_ replica: String) -> String {
        """
        [ -e /proc/drbd ] || exit 7
        case $(drbdadm role \(Shell.word(replica))) in Primary*) exit 0 ;; Secondary* | Unconfigured*) exit 7 ;; esac
        minors=$(drbdadm sh-minor \(Shell.word(replica))) && [ -n "$minors" ] && [ -d /sys/block ] || exit 1
        for m in $minors; do [ ! -e /sys/block/drbd$m ] || exit 1; done; exit 7
        """
    }

    /// LVM would then write to one copy only.
    package static func exposesDisk(_ replica: String) -> String {
        """
        disks=$(\(Shell.line(["drbdadm", "sh-ll-dev", replica]))) || exit 1
        command -v lvm || exit 7
        volumes=$(lvm lvmdiskscan -l) || exit 1
        for v in $volumes; do for d in $disks; do [ ! "$v" -ef "$d" ] || exit 0; done; done; exit 7
        """
    }

    /// Without a connection, the peer's disk is DUnknown or Outdated.
    package static func isInSync(_ replica: String) -> String {
        diskStates(replica) + "for volume in $s; do [ $volume = UpToDate/UpToDate ] || exit 7; done"
    }

    package static func isResynchronising(_ replica: String) -> String {
        diskStates(replica) + "case $s in *Inconsistent*) exit 0 ;; esac; exit 7"
    }

    /// DRBD prints a line for each volume.
    private static func diskStates(_ replica: String) -> String {
        "s=$(\(Shell.line(["drbdadm", "dstate", replica]))) && [ -n \"$s\" ] || exit 1; "
    }

    private static func grep(_ arguments: String) -> String {
        "grep -qE \(arguments); s=$?; [ $s = 1 ] || exit $s; exit 7"
    }
}
