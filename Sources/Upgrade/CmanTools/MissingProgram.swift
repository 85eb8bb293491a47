/// Recognises "NAME is not installed", which both the scripts and the agent's tools report, and knows the package.
package enum MissingProgram {
    private static let phrase = " is not installed"
    private static let lead = ", and comes with the package "
    /// By package. Red Hat's name comes first.
    private static let programs: [String: Set<Substring>] = [
        "bash": ["bash"],
        "chkconfig": ["chkconfig"],
        "cman": ["cman_tool", "fence_tool", "group_tool"],
        "cman or ccs": ["ccs_test", "ccs_tool", "ccsd"],
        "coreutils": ["cat", "cp", "env", "mkdir", "mv", "od", "readlink", "rm", "sleep", "stat", "tr", "uname"],
        "corosync": ["corosync", "corosync-cfgtool", "corosync-cmapctl", "corosync-cpgtool", "corosync-quorumtool"],
        "corosync-qdevice": ["corosync-qdevice-tool"],
        "device-mapper or dmsetup": ["dmsetup"],
        "dlm or dlm-controld": ["dlm_tool"],
        "drbd-utils": ["drbdadm", "drbdsetup"],
        "findutils": ["find"],
        "firewalld": ["firewall-cmd"],
        "gfs2-utils": ["gfs2_tool", "tunegfs2"],
        "glibc-common or libc-bin": ["getent"],
        "grep": ["grep"],
        "iproute or iproute2": ["ip", "ss"],
        "libvirt-client or libvirt-clients": ["virsh"],
        "lvm2": ["lvchange", "lvm", "lvs", "pvs", "vgchange", "vgs"],
        "pacemaker": ["pacemakerd"],
        "pacemaker-cli or pacemaker-cli-utils": [
            "attrd_updater", "cibadmin", "crm_attribute", "crm_mon", "crm_node", "crm_resource", "crm_simulate",
            "crm_verify", "crmadmin", "stonith_admin",
        ],
        "procps": ["ps"],
        "python3 or python": ["python3"],
        "rgmanager": ["clustat", "clusvcadm"],
        "sed": ["sed"],
        "systemd": ["journalctl", "systemctl", "systemd-tmpfiles"],
        "SysVinit, sysvinit-tools, procps-ng or sysvinit-utils": ["pidof"],
        "util-linux": ["mount", "pivot_root", "setpriv", "umount", "unshare"],
        "util-linux or e2fsprogs": ["blkid"],
    ]

    package static func cause(_ program: some StringProtocol) -> String {
        let package = programs.first { $0.value.contains(Substring(program)) }?.key
        return "\(program)\(phrase)\(package.map { lead + $0 } ?? "")"
    }

    /// `text` with the package, if that is known; nil unless it reports a missing program.
    package static func explaining(_ text: String) -> String? {
        guard let range = text.firstRange(of: phrase) else { return nil }
        guard !text[range.upperBound...].hasPrefix(lead) else { return text }
        let before = text[..<range.lowerBound]
        let start = before.lastIndex { $0 == " " || $0 == "(" }.map(text.index(after:)) ?? text.startIndex
        return "\(text[..<start])\(cause(before[start...]))\(text[range.upperBound...])"
    }
}
