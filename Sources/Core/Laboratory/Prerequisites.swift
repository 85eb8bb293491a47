import Glibc

/// What a laboratory needs from this machine.
public enum Prerequisites {
    /// What is missing and how to get it, or nil if a laboratory can run here. The kernel's support is tried out once,
    /// in throwaway namespaces.
    public static let missing: String? = {
        guard geteuid() == 0 else { return "the laboratory needs root to create namespaces; run it with sudo" }
        for (program, package) in programs
        where !Subprocess.searchPath.contains(where: { access("\($0)/\(program)", X_OK) == 0 }) {
            return "the laboratory needs the program \(program); install the package \(package)"
        }
        for probe in probes {
            do {
                try Subprocess.run([
                    "unshare", "--net", "--pid", "--mount", "--ipc", "--uts", "--fork", "sh", "-ec", probe.script,
                ])
            } catch {
                return "the laboratory needs \(probe.need) (\(error))"
            }
        }
        return nil
    }()

    private static let programs = [
        ("bash", "bash"), ("chroot", "coreutils"), ("timeout", "coreutils"), ("ip", "iproute2"), ("mount", "mount"),
        ("nsenter", "util-linux"), ("setpriv", "util-linux"), ("unshare", "util-linux"),
    ]

    private static let probes = [
        (
            need: "namespaces and mounts; in a container, run it with --privileged",
            script: "mount -n -t proc proc /proc"
        ),
        (
            need: "veth pairs and bridges; load the kernel modules veth and bridge",
            script: "ip link add type veth; ip link add type bridge"
        ),
        (
            need: "overlayfs; load the kernel module overlay",
            script:
                """
            mount -n -t tmpfs probe /sys; cd /sys; mkdir u w r; \
            mount -n -t overlay -o lowerdir=/,upperdir=u,workdir=w probe r
            """
        ),
    ]
}
