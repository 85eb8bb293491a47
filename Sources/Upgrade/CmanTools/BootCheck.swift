import CmanConversion
import Reporting

/// The settings of boot_check.py, which keeps a node that has missed a handover or a return from starting a service of
/// the other side (docs/internals/migration-design.md).
package struct BootCheck: Codable, Sendable, Equatable {
    package enum Side: String, Codable, Sendable { case old, new }

    package struct Service: Codable, Sendable, Equatable {
        package var name: String
        package var group: String
        /// Whether an old node with a cluster.conf before `version` must not start it.
        package var isGiven: Bool

        package init(name: String, group: String, isGiven: Bool) {
            self.name = name
            self.group = group
            self.isGiven = isGiven
        }
    }

    /// The scripts have this path too.
    private static let directory = "/var/lib/ringbridge-upgrade"

    package var plan: String
    package var side: Side
    package var nodes: Int
    /// Where a node of either side may be.
    package var addresses: [String] = []
    package var services: [Service] = []

    // An old node takes the rest from its own cluster.conf.

    package var version = 0
    /// Whether rgmanager can still get a service back.
    package var canReturn = true

    package init(plan: String, side: Side, nodes: Int) {
        self.plan = plan
        self.side = side
        self.nodes = nodes
    }

    /// Python 2.3 has no reader of JSON.
    package var text: String {
        func digits(_ text: String) -> String {
            text.utf8.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        }
        var lines = ["plan \(digits(plan))", "side \(side.rawValue)", "nodes \(nodes)", "version \(version)"]
        lines.append("can-return \(canReturn ? 1 : 0)")
        lines += addresses.map { "address \($0)" }
        lines += services.map { "service \(digits($0.name)) \(digits($0.group)) \($0.isGiven ? 1 : 0)" }
        return lines.joined(separator: "\n") + "\n"
    }

    private static let writingPrograms: [ShellCommand] = {
        let program = "exec(open('\(directory)/boot_check.py').read())"
        let launcher =
            "#!/bin/sh\n" + NodeScript.library(of: []) + EmbeddedFiles.boot_launcher_sh
            + "exec_python \(Shell.quoted(program)) \"$1\"\n"
        return [writing(EmbeddedFiles.boot_check_py, to: "boot_check.py"), writing(launcher, to: "boot-check")]
    }()

    var installation: ShellCommand {
        let activation = ShellCommand(.cmanChanges, ["check_boots_of_\(side.rawValue)_system"], text: "")
        let parts = Self.writingPrograms + [update, activation]
        let text =
            switch side {
            case .old: "install /etc/rc?.d/S19ringbridge-boot, which bars the services that Pacemaker has"
            case .new: "install ringbridge-boot.service, and a check before pacemaker.service"
            }
        return ShellCommand(all: parts, text: text)
    }

    var update: ShellCommand {
        var command = Self.writing(text, to: "boot-check.conf")
        let given = services.filter(\.isGiven).map(\.name)
        command.text = "tell old nodes that boot to leave \(given.isEmpty ? "nothing" : Phrase.shortList(given)) out"
        if !canReturn { command.text += ", and let Pacemaker start without their answer" }
        return command
    }

    static let test = ShellCommand("sh \(directory)/boot-check hear", text: "listen for the other side")
    static let removal = ShellCommand(.cmanChanges, ["remove_boot_check"], text: "remove the check at boot")

    private static func writing(_ text: String, to name: String) -> ShellCommand {
        let call = ["write_file", "\(directory)/\(name)", AgentInstaller.format(printing: Array(text.utf8))]
        return ShellCommand(.steps, call, text: "")
    }
}
