import CmanConversion
import Reporting

/// A question to a node's shell, which has a `ProbeAnswer`.
package struct ShellProbe: RawRepresentable, Codable, Sendable, Hashable {
    package static let runsRgmanager = ShellProbe(["runs_rgmanager"])
    package static let processFunction = "processes_live"
    static let agentFunction = "agent_runs"
    static let scriptFunction = "script_runs"
    static let daemonFunction = "daemon_runs"
    /// These get their answer from the kernel or the hypervisor.
    private static let directFunctions = [
        "has_address", "is_mounted", "is_volume_active", "is_primary", "guest_runs", "process_runs",
    ]

    /// The call of a function in resource_probes.sh or storage_probes.sh.
    package let rawValue: String

    package init(rawValue: String) { self.rawValue = rawValue }

    init(_ words: [String]) { rawValue = Shell.line(words) }

    /// Whether `query` finds any process.
    package init(processesOf query: ProcessQuery) { self.init([Self.processFunction] + query.arguments) }

    /// Whether cman runs over udpu, and was started at most `oldest` and at least `latest` seconds ago.
    package static func startedUnicast(between oldest: Double, and latest: Double) -> ShellProbe {
        ShellProbe(["started_unicast"] + [oldest, latest].map { "\(Int(min(max($0, 0), 1e9)))" })
    }

    /// Only that of a `<script>` takes the exit status that means stopped.
    package func taking(_ status: Int32?) -> ShellProbe {
        guard let status, isOfScript else { return self }
        return ShellProbe(rawValue: "\(rawValue) \(status)")
    }

    package var isOfScript: Bool { rawValue.hasPrefix("\(Self.scriptFunction) ") }
    package var isOfProcesses: Bool { rawValue.hasPrefix("\(Self.processFunction) ") }

    /// Whether its answer is only that of a script, an agent or a pid file.
    var trustsAgent: Bool { !Self.directFunctions.contains { rawValue.hasPrefix("\($0) ") } }

    /// The reverse of `Shell.line`, whose only escape is a quote between two quoted parts.
    package var words: [String] {
        var words = [""]
        var (isQuoted, isEscaped) = (false, false)
        for scalar in rawValue.unicodeScalars {
            switch scalar {
            case "'" where !isEscaped: isQuoted.toggle()
            case "\\" where !isQuoted: isEscaped = true
            case " " where !isQuoted: words.append("")
            default:
                words[words.count - 1].unicodeScalars.append(scalar)
                isEscaped = false
            }
        }
        return words
    }

    package func command(text: String) -> ShellCommand {
        var command = ShellCommand(rawValue, text: text)
        command.libraries = [.resourceProbes]
        if rawValue.hasPrefix(Self.agentFunction) {
            let wrapper = String(decoding: AgentInstaller.wrapper.bytes, as: UTF8.self)
            command.script = "ringbridge_wrapper=\(Shell.quoted(wrapper))\n\(rawValue)"
        }
        return command
    }
}

/// The questions about the storage that both sides can reach.
package enum StorageProbe {
    /// By a description of the condition.
    package static let lockUse = [
        "would mount GFS2 from /etc/fstab": ShellProbe(["fstab_has_gfs2"]),
        "runs clvmd": ShellProbe(["runs", "clvmd"]),
    ]

    package static func isPrimary(_ replica: String) -> ShellProbe { ShellProbe(["is_primary", replica]) }
    /// LVM would then write to one copy only.
    package static func exposesDisk(_ replica: String) -> ShellProbe { ShellProbe(["exposes_disk", replica]) }
    package static func isInSync(_ replica: String) -> ShellProbe { ShellProbe(["is_in_sync", replica]) }
    package static func hasLatestCopy(_ replica: String) -> ShellProbe { ShellProbe(["has_latest_copy", replica]) }
    package static func isResynchronising(_ replica: String) -> ShellProbe {
        ShellProbe(["is_resynchronising", replica])
    }
}
