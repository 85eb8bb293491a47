import Glibc

/// Anonymous network, PID, mount, IPC and UTS namespaces, held by an init process.
///
/// The init process reads from a socket whose other end only this process has. However this process ends, the socket
/// closes, init exits, and the kernel kills everything in the PID namespace. The owner must call `end` exactly once.
struct Namespaces {
    /// The init process, as this machine numbers it.
    let initPID: pid_t

    private let holder: Subprocess
    /// A directory with links to the namespaces. Unlike /proc/PID/ns, it does not lead to another process's namespaces
    /// once the PID is reused.
    private let links: String

    /// Creates the namespaces and runs the bash script `setup` in them. The script must mount a file system of its own
    /// on `dev` below its working directory, which becomes the root directory of init.
    init(setup: String, arguments: [String] = []) throws(LaboratoryError) {
        let token = ".namespaces-" + String(UInt64.random(in: 0...UInt64.max), radix: 16)
        // bash reaps orphans while it waits in `read`.
        let script = """
            read -r pid _ < /proc/self/stat
            \(setup)
            ln -s "/proc/$pid/ns" dev/\(token)
            exec chroot . /bin/bash --norc -c 'echo "ready $0"; while read -r; do :; done' "$pid"
            """
        // A descriptor that another thread has opened without O_CLOEXEC would stay open for as long as the namespaces
        // exist.
        let closeInherited =
            #"for fd in /proc/self/fd/*; do fd=${fd##*/}; ((fd <= 2)) || exec {fd}>&-; done; exec "$@""#
        holder = try Subprocess(
            ["bash", "--norc", "-c", closeInherited, "laboratory"]
                + [
                    "unshare", "--net", "--pid", "--mount", "--ipc", "--uts", "--propagation", "private", "--fork",
                    "--kill-child",
                ]
                + ["bash", "--norc", "-euc", script, "setup"] + arguments
        )
        var output: [String] = []
        while let line = holder.readLine() {
            if line.hasPrefix("ready "), let pid = pid_t(line.dropFirst("ready ".count)) {
                initPID = pid
                links = "/proc/\(pid)/root/dev/\(token)"
                return
            }
            output.append(line)
        }
        holder.finish()
        let silence =
            "init has exited without a message; check that /bin/bash runs in the root with its layers and binds"
        throw LaboratoryError(output.isEmpty ? silence : output.joined(separator: "; "))
    }

    /// False once init has exited, for example because a process in the namespaces has called reboot(2).
    var exist: Bool { access(links, F_OK) == 0 }

    /// The path of the network namespace.
    var network: String { links + "/net" }

    /// The live processes other than init.
    var processes: [ProcessStatus] { ProcessStatus.all(in: links + "/pid").filter { $0.pid != initPID } }

    /// The command prefix that replaces itself with a program in the network namespace.
    var enterNetwork: [String] { ["nsenter", "--net=\(network)"] }

    /// The command prefix that runs a program in the network and PID namespaces.
    var enterNetworkAndPID: [String] {
        enterNetwork + ["--pid=\(links)/pid", "--no-fork", "env", "--default-signal"] + Self.supervisor
    }

    /// The command prefix that runs a program in all namespaces, with no other variables than `environment`.
    func enter(environment: [String]) -> [String] {
        enterNetwork + [
            "--pid=\(links)/pid", "--mount=\(links)/mnt", "--ipc=\(links)/ipc", "--uts=\(links)/uts", "--no-fork",
        ]
            + ["/usr/bin/env", "--ignore-environment", "--default-signal"] + environment + Self.supervisor
    }

    /// Only a child can enter a PID namespace, so a parent stays outside. nsenter is unfit for that: it stops when its
    /// child is stopped, and then never reaps it, which keeps the namespace from ending. `timeout 0` just waits,
    /// forwards SIGTERM, SIGINT, SIGHUP and SIGQUIT, and passes on the exit status. setpriv forwards SIGKILL.
    private static let supervisor = ["timeout", "--foreground", "0", "setpriv", "--pdeathsig", "KILL", "--"]

    /// Runs ip(8) commands in the network namespace, all in one process.
    func ip(_ commands: [String], continuingAfterErrors: Bool = false) throws(LaboratoryError) {
        let options = continuingAfterErrors ? ["-force"] : []
        try Subprocess.run(
            enterNetwork + ["ip"] + options + ["-batch", "-"],
            input: commands.map { $0 + "\n" }.joined()
        )
    }

    /// Kills every process, and returns when all are gone.
    func end() {
        if exist { kill(initPID, SIGKILL) }
        holder.finish()
    }
}
