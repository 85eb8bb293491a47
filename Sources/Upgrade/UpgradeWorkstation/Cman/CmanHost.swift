import UpgradeAgent
import UpgradeDriver

/// What `plan` must know about an old node.
struct CmanHost {
    var report: CmanReport
    var status: CmanStatus
    var clusterConf: String
    var addresses: [Migration.Address]
    /// The address that ssh has reached, and the one from which the node's route leads back.
    var connectionAddresses: [String]
    var scripts: [Migration.InitScript]
    var enabledAtBoot: [Migration.InitScript]
    private let hasCCSD: Bool

    /// sudo removes the variable, so this looks among the shell's ancestors too.
    private static let connection = """
        c=$SSH_CONNECTION; p=$$
        while [ -z "$c" ] && [ "$p" -gt 1 ]; do
            c=$(tr '\\0' '\\n' </proc/$p/environ | sed -n 's/^SSH_CONNECTION=//p')
            p=$(sed -n 's/^PPid:[^0-9]*//p' /proc/$p/status)
        done
        set -- $c; echo ${3#::ffff:}; ip route get ${1#::ffff:} | sed -n 's/.* src \\([^ ]*\\).*/\\1/p'
        """

    init(_ tools: CmanTools) throws(Obstacle) {
        report = try tools.observe()
        let answers = try tools.shell.run([
            "cman_tool status", "cat \(NodePaths.clusterConf)", "ip -o addr", Self.connection,
        ])
        status = CmanStatus(answers[0].output)
        clusterConf = answers[1].output + "\n"
        addresses = CmanOutput.addresses(answers[2].output)
        connectionAddresses = Array(CmanOutput.rows(answers[3].output).joined())
        func scripts(where test: (Migration.InitScript) -> String) throws(Obstacle) -> [Migration.InitScript] {
            let all = Migration.InitScript.allCases
            return zip(all, try tools.shell.run(all.map(test))).filter { $1.status == 0 }.map(\.0)
        }
        self.scripts = try scripts { "[ -x \($0.path) ]" }
        enabledAtBoot = try scripts { "[ -x \($0.path) ] && chkconfig \($0.rawValue)" }
        hasCCSD = try tools.shell.run(["command -v ccsd"])[0].status == 0
    }

    var generation: Migration.Generation { status.isKernel ? .kernel : hasCCSD ? .openais : .corosync }

    /// The one that cman uses.
    var clusterAddress: Migration.Address? { addresses.first { $0.host == status.addresses.first } }
}
