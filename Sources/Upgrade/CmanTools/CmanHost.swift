import Configuration

/// What `plan` must know about an old node, besides its report.
package struct CmanHost {
    /// `init` takes their answers.
    package static let queries: [ShellCommand] =
        [
            CmanReport.statusQuery, CmanReport.fileQuery,
            ShellCommand(.inventory, ["list_addresses"], text: "ip -o addr"),
            ShellCommand(.inventory, ["connection_addresses"], text: "ip route get"), ShellCommand.has("ccsd"),
        ] + InitScript.allCases.flatMap(queries(about:))

    /// RHEL 6 boots with a file that fails its schema, but does not reload one (cman/cman_tool/main.c:788@cluster3).
    package static let validation = ShellCommand(.inventory, ["is_reloadable"], text: "ccs_config_validate")

    /// For RHEL 5, with the meaning and the remedy of a yes.
    package static let earlyFencing = (
        query: ShellCommand(.survey, ["always_joins_fence_domain"], text: "read \(InitScript.cman.path)"),
        risk: "\(InitScript.cman.path) ignores FENCE_JOIN=no, so a restored node could fence the others",
        remedy: "update the package cman, or let the script skip `fence_tool join` if FENCE_JOIN is no"
    )

    /// Only kernel cman has it.
    package static let timerDirectory = "/proc/cluster/config/cman"
    package static let timerQuery = ShellCommand(
        .inventory,
        ["list_settings", timerDirectory],
        text: "read \(timerDirectory)"
    )

    /// Takes the answer to `timerQuery`, and returns the settings that no timer can have.
    package static func read(timers listing: String, into timers: inout CmanTimerSettings) -> [String] {
        CmanOutput.rows(listing).compactMap { words in
            guard let name = words.first.flatMap(CmanTimerSettings.Name.init) else { return nil }
            let text = words.dropFirst().joined(separator: " ")
            return timers.set(name, to: text) ? nil : "the \(name.rawValue) \"\(text)\""
        }
    }

    package var report = CmanReport()
    package var status: CmanStatus
    package var clusterConf: [UInt8]
    package var addresses: [InterfaceAddress]
    /// The address that ssh has reached, and the one from which the node's route leads back.
    package var connectionAddresses: [String]
    package var generation: CmanGeneration
    package var scripts: [InitScript] = []
    package var enabledAtBoot: [InitScript] = []

    package init(answers: [ShellAnswer]) throws(UnknownAnswer) {
        var rest = answers[...]
        status = CmanStatus(try rest.removeFirst().listing())
        clusterConf = CmanReport.content(of: rest.removeFirst()) + "\n".utf8
        addresses = CmanOutput.addresses(try rest.removeFirst().listing())
        connectionAddresses = Array(CmanOutput.rows(try rest.removeFirst().listing()).joined())
        let hasCCSD = try rest.removeFirst().holds()
        generation = status.isKernel ? .kernel : hasCCSD ? .openais : .corosync
        for script in InitScript.allCases {
            if try rest.removeFirst().holds() { scripts.append(script) }
            if try rest.removeFirst().holds() { enabledAtBoot.append(script) }
        }
    }

    private static func queries(about script: InitScript) -> [ShellCommand] {
        [
            ShellCommand(.inventory, ["has_init_script", script.rawValue], text: "test -x \(script.path)"),
            .startsAtBoot(script.rawValue),
        ]
    }

    /// The one that cman uses.
    package var clusterAddress: InterfaceAddress? { addresses.first { $0.host == status.addresses.first } }
}
