import CmanConversion
import LinuxRuntime
import Reporting

/// A command for a node's `sh`. The oldest is bash 3.0, with coreutils 5.2.
package struct ShellCommand: Sendable {
    /// RHEL 8 may have only the last one.
    private static let interpreters = ["python3", "python2", "python", "/usr/libexec/platform-python"]

    package var script: String
    /// As the dry run, the logs and the messages show it.
    package var text: String

    /// `text` stands for a script that is too long to read, or has passwords.
    package init(_ script: String, text: String? = nil) {
        self.script = script
        self.text = text ?? script
    }

    /// The agent does not run on the old systems, but all systems have a Python. Its errors are part of the output.
    package init(python source: String, _ arguments: [String], text: String = "python") {
        // In /, because Python imports from the current directory.
        script = """
            cd / && for p in \(Shell.line(Self.interpreters)); do
                command -v $p >/dev/null && exec $p -E -S -c \(Shell.quoted(source)) \(Shell.line(arguments)) 2>&1
            done; echo it has no Python: install python3; exit 1
            """
        self.text = text
    }

    /// Each runs if those before it have succeeded. Together they are one command, which outlives the driver.
    init(all commands: [ShellCommand], text: String? = nil) {
        script = commands.map { "{ \($0.script); }" }.joined(separator: " && ")
        self.text = text ?? commands.map(\.text).joined(separator: " && ")
    }

    /// Replaces the file with `content`, atomically and durably.
    init(writing content: [UInt8], of revision: ClusterConfRevision, to path: String = ClusterConfRevision.path) {
        let removed = revision.removedServices.sorted() + revision.removedNodes.sorted()
        let difference = removed.isEmpty ? "" : ", without \(Phrase.shortList(removed))"
        script = Self.writing(content, to: path)
        text = "write \(path), version \(revision.version)\(difference)"
    }

    /// The copy keeps the owner and the mode. printf is built in, so no process has the passwords as arguments.
    private static func writing(_ content: [UInt8], to path: String) -> String {
        let directory = Shell.word(FilePaths.directory(of: path))
        let target = Shell.word(path)
        let temporary = Shell.word("\(path).ringbridge-new")
        let steps = [
            "umask 077", "{ [ ! -e \(target) ] || cp -p \(target) \(temporary); }",
            "printf \(Shell.quoted(AgentInstaller.format(printing: content))) >\(temporary)", flushing(temporary),
            "mv -f \(temporary) \(target)",
            flushing(directory),
        ]
        return "mkdir -p \(directory) && (\(steps.joined(separator: " && ")))"
    }

    /// The `sync` of RHEL 4 to 6 ignores its argument and flushes every file system, which can take long beside a busy
    /// service. Those systems have `python`, and the later ones a `sync` that flushes only the file.
    static func flushing(_ word: String) -> String {
        let program = "import os, sys; os.fsync(os.open(sys.argv[1], os.O_RDONLY))"
        return "{ python -c \(Shell.quoted(program)) \(word) 2>/dev/null || sync \(word); }"
    }
}

/// The result of a command, without its errors.
package struct ShellAnswer: Equatable, Sendable {
    /// The shell's status for a command that does not exist.
    static let notFound: Int32 = 127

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

    /// The end of the output. The validation of cluster.conf quotes the file, so lines with a password are left out.
    package var lastLines: String {
        let lines = output.split(whereSeparator: \.isNewline).filter { !$0.contains("passw") }
        // After a failed start, cman's init script stops everything again, and reports each of those steps as OK.
        let end = lines.lastIndex { $0.contains("FAILED") }.map { $0 + 1 } ?? lines.count
        let rest = lines[end...].filter { !$0.contains("[  OK  ]") && !$0.hasPrefix("Stopping cluster") }
        return String((lines[..<end] + rest).suffix(3).joined(separator: " ").suffix(400))
    }
}
