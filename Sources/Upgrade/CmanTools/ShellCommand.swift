import CmanConversion
import Reporting

/// One plain command for a node's `sh`, or the call of a function of a `NodeScript`.
package struct ShellCommand: Sendable {
    package var script: String
    /// As the dry run, the logs and the messages show it.
    package var text: String
    package var libraries: [NodeScript] = []

    package init(_ script: String, text: String? = nil) {
        self.script = script
        self.text = text ?? script
    }

    /// `text` is the command that does the function's work.
    package init(_ library: NodeScript, _ call: [String], text: String) {
        self.init(Shell.line(call), text: text)
        libraries = [library]
    }

    /// The agent does not run on the old systems, but all systems have a Python. Its errors are part of the output.
    package init(python source: String, _ arguments: [String], text: String = "python") {
        self.init("run_python \(Shell.quoted(source)) \(Shell.line(arguments))", text: text)
    }

    /// Each runs if those before it have succeeded. Together they are one command, which outlives the driver.
    init(all commands: [ShellCommand], text: String? = nil) {
        let text = text ?? commands.map(\.text).joined(separator: " && ")
        self.init(.steps, ["in_order"] + commands.map(\.script), text: text)
        libraries += commands.flatMap(\.libraries)
    }

    /// Replaces the file with `content`, atomically and durably.
    init(writing content: [UInt8], of revision: ClusterConfRevision, to path: String = ClusterConfRevision.path) {
        let removed = revision.removedServices.sorted() + revision.removedNodes.sorted()
        let difference = removed.isEmpty ? "" : ", without \(Phrase.shortList(removed))"
        let text = "write \(path), version \(revision.version)\(difference)"
        self.init(.steps, ["write_file", path, AgentInstaller.format(printing: content)], text: text)
    }

    static func settingBoot(of script: String, to isEnabled: Bool) -> ShellCommand {
        let call = [isEnabled ? "enable_at_boot" : "disable_at_boot", script]
        return ShellCommand(.steps, call, text: "chkconfig \(script) \(isEnabled ? "on" : "off")")
    }

    static func startsAtBoot(_ script: String) -> ShellCommand {
        ShellCommand(.inventory, ["starts_at_boot", script], text: "chkconfig \(script)")
    }

    static func runs(_ daemon: String) -> ShellCommand {
        ShellCommand(.common, ["runs", daemon], text: "pidof \(daemon)")
    }

    static func has(_ program: String) -> ShellCommand {
        ShellCommand(.common, ["has_program", program], text: "command -v \(program)")
    }

    static let mounts = ShellCommand(.common, ["list_mounts"], text: "cat /proc/mounts")
}

/// The result of a command, without its errors.
package struct ShellAnswer: Equatable, Sendable {
    /// The shell's status for a command that does not exist.
    private static let notFound: Int32 = 127

    package var status: Int32
    package var bytes: [UInt8]

    package init(status: Int32, output: some Sequence<UInt8>) {
        self.status = status
        bytes = Array(output)
    }

    package init(status: Int32, output: String) { self.init(status: status, output: output.utf8) }

    /// Nil unless `text` is whole bytes in hexadecimal.
    package static func bytes(hexadecimal text: some Collection<UInt8>) -> [UInt8]? {
        let digits = text.compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
        guard digits.count == text.count, digits.count.isMultiple(of: 2) else { return nil }
        return stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
    }

    package var output: String { String(decoding: bytes, as: UTF8.self) }

    /// Why the command has failed.
    package var reason: String {
        if verdict != .absent, let cause = verdict.cause { return cause }
        // Only a script of ours reaches Python as an argument.
        if output.contains(#"File "<string>""#), let cause = PythonFailure.explaining(output) { return cause }
        // As in `sh: line 1: clusvcadm: command not found`.
        let fields = lastLines.split(separator: ": ")
        guard status == Self.notFound, fields.count > 1, lastLines.hasSuffix("not found") else { return lastLines }
        return MissingProgram.cause(fields[fields.count - 2])
    }

    /// The end of the output. The validation of cluster.conf quotes the file, so lines with a password are left out.
    package var lastLines: String {
        let lines = output.split(whereSeparator: \.isNewline).filter { !$0.contains("passw") }
        // After a failed start, cman's init script stops everything again, and reports each of those steps as OK.
        let end = lines.lastIndex { $0.contains("FAILED") }.map { $0 + 1 } ?? lines.count
        let rest = lines[end...].filter { !$0.contains("[  OK  ]") && !$0.hasPrefix("Stopping cluster") }
        return String((lines[..<end] + rest).suffix(3).joined(separator: " ").suffix(400))
    }
}
