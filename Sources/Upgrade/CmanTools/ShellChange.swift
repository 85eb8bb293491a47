import Reporting

/// A change that needs only a shell and stock tools, because the agent does not run on the old kernels.
package enum ShellChange: Codable, Sendable {
    case claim(takesOver: Bool)
    case relocate(service: String, to: String)
    case disable(service: String)
    /// Without a node, rgmanager tries the local one first. With central processing, it then chooses at random.
    case enable(service: String, on: String? = nil)
    /// `lowersQuorum` is cman's `leave remove`.
    case stop([InitScript], CmanGeneration, lowersQuorum: Bool)
    case start([InitScript])
    /// Starts cman without the fence domain. A node that is quorate alone would fence each peer that it cannot see.
    case join(CmanGeneration)
    case enableAtBoot([InitScript])
    case expectVotes(Int)
    /// The node's own votes, until its cman stops.
    case setVotes(Int)
    /// Withdraws fenced's pending reboot of a node that is off. That of RHEL 4 cannot be told.
    case acknowledgeFencing(node: String, id: UInt32, CmanGeneration)
    case write(ClusterConfRevision, path: String)
    case activate(Activation)
    case addAddress(InterfaceAddress)
    case removeAddress(InterfaceAddress)
    case release(directories: [String])
    case storage(StorageChange)
    case stopQuorumDisk
    case startQuorumDisk(QuorumDaemon)
    case installBootCheck(BootCheck)
    /// Only its settings.
    case updateBootCheck(BootCheck)
    /// Fails unless the node hears the other side.
    case testBootCheck
    case removeBootCheck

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
        case .claim: []
        case .write(let revision, let path): [ShellCommand(writing: content, of: revision, to: path)]
        case .activate(let activation): [activation.command(content: content)]
        case .storage(let change): change.commands
        case .stopQuorumDisk: QuorumDaemon.stop
        case .startQuorumDisk(let daemon): daemon.start
        case .installBootCheck(let check): [check.installation]
        case .updateBootCheck(let check): [check.update]
        case .testBootCheck: [BootCheck.test]
        case .removeBootCheck: [BootCheck.removal]
        case .relocate(let service, let node): [ShellCommand(Shell.line(["clusvcadm", "-r", service, "-m", node]))]
        case .disable(let service): [ShellCommand(Shell.line(["clusvcadm", "-d", service]))]
        case .enable(let service, let node): [Self.enabling([service] + (node.map { ["-m", $0] } ?? []))]
        case .stop(let scripts, let generation, let lowersQuorum):
            scripts.map { ShellCommand.settingBoot(of: $0.rawValue, to: false) }
                + scripts.reversed().flatMap { Self.stopping($0, generation, lowersQuorum: lowersQuorum) }
        case .start(let scripts): scripts.map { Self.running($0, "start") }
        case .join(let generation): Self.joining(generation)
        case .enableAtBoot(let scripts): scripts.map { .settingBoot(of: $0.rawValue, to: true) }
        case .expectVotes(let votes): [ShellCommand("cman_tool expected -e \(votes)")]
        case .setVotes(let votes): [ShellCommand("cman_tool votes -v \(votes)")]
        case .acknowledgeFencing(let node, let id, let generation):
            [
                ShellCommand(
                    python: EmbeddedFiles.acknowledge_fencing_py,
                    [generation.rawValue, "\(id)", node],
                    text: "tell fenced that \(node) is off"
                )
            ]
        case .addAddress(let address): Self.adding(address)
        case .removeAddress(let address): [Self.removing(address)]
        case .release(let directories): [ShellCommand(Shell.line(["rm", "-rf"] + directories))]
        }
    }

    private static func enabling(_ words: [String]) -> ShellCommand {
        ShellCommand(.cmanChanges, ["enable_service"] + words, text: Shell.line(["clusvcadm", "-e"] + words))
    }

    private static func running(_ script: InitScript, _ action: String) -> ShellCommand {
        let text = "\(script.path) \(action)"
        guard script.failsIfRepeated else { return ShellCommand(text) }
        return ShellCommand(.cmanChanges, ["\(action)_daemon", script.rawValue], text: text)
    }

    private static func joining(_ generation: CmanGeneration) -> [ShellCommand] {
        switch generation {
        case .kernel: return [running(.ccsd, "start"), running(.cman, "start")]
        case .openais:
            let call = ["join_without_fencing", "\(CmanHost.earlyFencing.risk): \(CmanHost.earlyFencing.remedy)"]
            return [ShellCommand(.cmanChanges, call, text: "FENCE_JOIN=no \(InitScript.cman.path) start")]
        // cman/init.d/cman.in:887@rhel6
        case .corosync: return [running(.cman, "start daemons")]
        }
    }

    private static func stopping(_ script: InitScript, _ generation: CmanGeneration, lowersQuorum: Bool)
        -> [ShellCommand]
    {
        let stop = running(script, "stop")
        guard script == .cman else { return [stop] }
        let option = lowersQuorum ? ["remove"] : []
        switch generation {
        case .kernel:
            let text = Shell.line(["cman_tool", "leave"] + option)
            return [ShellCommand(.cmanChanges, ["leave_cluster"] + option, text: text), stop]
        // RHEL 5 lowers the quorum unless its script gets a second argument (cman/init.d/cman:475@cluster2).
        case .openais: return [stop]
        case .corosync: return [ShellCommand(Shell.line([script.path, "stop"] + option))]
        }
    }

    private static func adding(_ address: InterfaceAddress) -> [ShellCommand] {
        let addition = address.command("add")
        let announcement = ["arping", "-U", "-c", "1", "-I", address.interface, address.host]
        return [
            ShellCommand(.cmanChanges, ["add_address", address.host, addition], text: addition),
            ShellCommand(.cmanChanges, ["announce_address"] + announcement, text: Shell.line(announcement)),
        ]
    }

    private static func removing(_ address: InterfaceAddress) -> ShellCommand {
        let removal = Shell.line(["ip", "addr", "del", address.text, "dev", address.interface])
        let text = "\(removal) # with promote_secondaries=1"
        return ShellCommand(.cmanChanges, ["remove_address", address.text, address.interface], text: text)
    }
}
