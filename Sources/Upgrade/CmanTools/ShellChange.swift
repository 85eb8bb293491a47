import Reporting

/// A change that needs only a shell and stock tools, because the agent does not run on the old kernels.
package enum ShellChange: Codable, Sendable {
    case claim(takesOver: Bool)
    case relocate(service: String, to: String)
    case disable(service: String)
    case enable(service: String)
    /// `lowersQuorum` is cman's `leave remove`.
    case stop([InitScript], CmanGeneration, lowersQuorum: Bool)
    case start([InitScript])
    /// Starts cman without the fence domain. A node that is quorate alone would fence each peer that it cannot see.
    case join(CmanGeneration)
    case enableAtBoot([InitScript])
    case expectVotes(Int)
    case write(ClusterConfRevision, path: String)
    case activate(Activation)
    case addAddress(InterfaceAddress)
    case removeAddress(InterfaceAddress)
    case release(directories: [String])
    case storage(StorageChange)
    case stopQuorumDisk
    case startQuorumDisk(QuorumDaemon)

    /// For how many seconds a kernel may refuse to leave, because `fence_tool leave` returns before it is done.
    private static let leaveAttempts = 60
    /// For how many seconds rgmanager may take to begin a start of its own.
    private static let startAttempts = 10

    /// The cluster.conf that it writes.
    package var revision: ClusterConfRevision? {
        switch self {
        case .write(let revision, _), .activate(.suspend(let revision, _)), .activate(.conclude(let revision)),
            .activate(.restartAlone(let revision)):
            revision
        default: nil
        }
    }

    /// Each can be repeated. `content` is the file of `revision`.
    package func commands(content: [UInt8]) -> [ShellCommand] {
        switch self {
        case .write(let revision, let path): [ShellCommand(writing: content, of: revision, to: path)]
        case .activate(let activation): [activation.command(content: content)]
        case .storage(let change): change.commands
        case .enable(let service): [Self.enabling(service)]
        default: scripts.map { ShellCommand($0) }
        }
    }

    /// rgmanager starts a new service automatically, and aborts a request that arrives while it initialises it.
    /// RHEL 4's `clustat -x` ignores -s, and lists all services.
    private static func enabling(_ service: String) -> ShellCommand {
        let request = Shell.line(["clusvcadm", "-e", service])
        let entry = Shell.line(["grep", "-F", "<group name=\"\(service)\""])
        let starts = "\(Shell.line(["clustat", "-x", "-s", service])) | \(entry) | grep -q 'state_str=\"start'"
        let wait = "n=0; until \(starts); do n=$((n+1)); [ $n -lt \(startAttempts) ] || exit $status; sleep 1; done"
        return ShellCommand("\(request) || { status=$?; \(wait); }", text: request)
    }

    private var scripts: [String] {
        switch self {
        case .claim, .write, .activate, .storage, .enable: return []
        case .stopQuorumDisk: return QuorumDaemon.stop
        case .startQuorumDisk(let daemon): return daemon.start
        case .relocate(let service, let node): return [Shell.line(["clusvcadm", "-r", service, "-m", node])]
        case .disable(let service): return [Shell.line(["clusvcadm", "-d", service])]
        case .stop(let scripts, let generation, let lowersQuorum):
            let stops = scripts.reversed().flatMap { Self.stopping($0, generation, lowersQuorum: lowersQuorum) }
            return scripts.map { "chkconfig \($0.rawValue) off && ! ls /etc/rc[2-5].d/S??\($0.rawValue)" } + stops
        case .start(let scripts):
            return scripts.map { "\($0.path) start" + ($0.failsIfRepeated ? " || pidof \($0.rawValue)" : "") }
        case .join(.kernel): return Self.start([.ccsd, .cman]).scripts
        // Early updates of RHEL 5 ignore the variable.
        case .join(.openais): return ["FENCE_JOIN=no \(InitScript.cman.path) start"]
        // cman/init.d/cman.in:887@rhel6
        case .join(.corosync): return ["\(InitScript.cman.path) start daemons"]
        case .enableAtBoot(let scripts):
            return scripts.map { "chkconfig \($0.rawValue) on && chkconfig \($0.rawValue)" }
        case .expectVotes(let votes): return ["cman_tool expected -e \(votes)"]
        case .addAddress(let address):
            let announcement = Shell.line(["arping", "-U", "-c", "1", "-I", address.interface, address.host])
            return ["\(Self.has(address)) || \(address.command("add"))", "\(announcement) || true"]
        case .removeAddress(let address):
            // Otherwise the kernel also removes the later addresses of the subnet, which may be those of services.
            let setting = Shell.word("/proc/sys/net/ipv4/conf/\(address.interface)/promote_secondaries")
            let removal = Shell.line(["ip", "addr", "del", address.text, "dev", address.interface])
            return ["if \(Self.has(address)); then echo 1 >\(setting); \(removal); fi"]
        case .release(let directories): return [Shell.line(["rm", "-rf"] + directories)]
        }
    }

    private static func has(_ address: InterfaceAddress) -> String {
        "ip -o addr | grep -qF \(Shell.quoted(" \(address.host)/"))"
    }

    private static func stopping(_ script: InitScript, _ generation: CmanGeneration, lowersQuorum: Bool) -> [String] {
        let stop = "\(script.path) stop" + (script.failsIfRepeated ? " || ! pidof \(script.rawValue)" : "")
        guard script == .cman else { return [stop] }
        let option = lowersQuorum ? " remove" : ""
        switch generation {
        case .kernel:
            let hasLeft = "cman_tool leave\(option) || ! cman_tool status | grep -qE 'Cluster-Member|Transition'"
            return ["n=0; until \(hasLeft); do n=$((n+1)); [ $n -lt \(leaveAttempts) ] || exit 1; sleep 1; done", stop]
        // RHEL 5 lowers the quorum unless its script gets a second argument (cman/init.d/cman:475@cluster2).
        case .openais: return [stop]
        case .corosync: return [stop + option]
        }
    }
}
