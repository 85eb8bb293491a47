/// How a node is asked for its report.
extension CmanReport {
    package static let bootIDScript = "cat /proc/sys/kernel/random/boot_id"

    /// The entries of `lockUsers`.
    package static let volumeDaemon = "clvmd"
    package static func lockUser(at directory: String) -> String { "GFS at \(directory)" }

    /// `generation` is nil until `plan` has found it.
    package static func queries(for generation: CmanGeneration?) -> [ShellCommand] {
        let unasked = ShellCommand("exit \(ShellAnswer.notFound)")
        let plain = [
            "uname -n", bootIDScript, "command -v cman_tool", "command -v systemctl", "cman_tool status",
            "cman_tool nodes", "clustat -x", "cat \(ClusterConfRevision.path)",
            "grep -E '^[^ ]+ [^ ]+ gfs2? ' /proc/mounts", "pidof clvmd",
        ]
        // ccsd comes first, because its first client can make it rewrite the file.
        return [generation?.hasCCSD == false ? unasked : CCSD.query] + plain.map { ShellCommand($0) }
            + [generation.map { ShellCommand(fencingScript($0), text: "the state of fenced") } ?? unasked]
    }

    /// `answers` are those to `queries`. `describe` reads cluster.conf.
    package init(answers: some Collection<ShellAnswer>, describe: ([UInt8]) -> File?) {
        self.init()
        var rest = answers[...]
        func output() -> String { rest.removeFirst().output }
        func succeeds() -> Bool { rest.removeFirst().status == 0 }
        ccsd = CCSD.answer(rest.removeFirst())
        host = output()
        bootID = output()
        hasCmanTool = succeeds()
        hasSystemd = succeeds()
        membership = CmanStatus(output()).membership(nodes: output())
        let clustat = output()
        services = CmanOutput.services(clustat: clustat)
        hasClustatFailed = !clustat.contains("</clustat>")
        file = describe(rest.removeFirst().bytes)
        lockUsers = CmanOutput.rows(output()).compactMap { $0.dropFirst().first }.map {
            Self.lockUser(at: $0.replacing("\\040", with: " "))
        }
        if succeeds() { lockUsers.append(Self.volumeDaemon) }
        hasVictim = [0: true, 1: false][rest.removeFirst().status]
    }

    /// Exits as grep does: with 0 while the fence domain has a node to fence, and with 1 if it has none.
    private static func fencingScript(_ generation: CmanGeneration) -> String {
        let (listing, pattern) =
            switch generation {
            case .kernel: ("cat /proc/cluster/services", "^Fence Domain.* recover")
            case .openais: ("group_tool ls", "^fence .* FAIL_")
            case .corosync: ("fence_tool ls", "^victim count *[1-9]")
            }
        let failure = "{ pidof fenced >/dev/null && exit 2; exit 1; }"
        return "list=$(\(listing)) || \(failure); printf '%s\\n' \"$list\" | grep -q '\(pattern)'"
    }
}
