import CmanConversion
import Reporting

/// A question to a node's shell, which has a `ProbeAnswer`.
package struct ShellProbe: RawRepresentable, Codable, Sendable, Hashable {
    package static let runsRgmanager = ShellProbe(["runs_rgmanager"])
    static let agentFunction = "agent_runs"

    /// The call of a function in resource_probes.sh or storage_probes.sh.
    package let rawValue: String

    package init(rawValue: String) { self.rawValue = rawValue }

    init(_ words: [String]) { rawValue = Shell.line(words) }

    /// Only that of a `<script>` takes the exit status that means stopped.
    package func taking(_ status: Int32?) -> ShellProbe {
        guard let status, isOfScript else { return self }
        return ShellProbe(rawValue: "\(rawValue) \(status)")
    }

    package var isOfScript: Bool { rawValue.hasPrefix("script_runs ") }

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
