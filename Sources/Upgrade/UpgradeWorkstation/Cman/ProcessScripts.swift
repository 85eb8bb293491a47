import CmanTools
import Reporting
import UpgradeDriver
import UpgradeModel

/// Asks a node's kernel about the processes of a service.
extension NodeShell {
    func processes(_ query: ProcessQuery) throws(DriverFinding) -> ProcessList {
        let answer = try ask([query.command])[0]
        guard answer.verdict.cause == nil, let line = answer.body.bytes.split(separator: UInt8(ascii: "\n")).last,
            let list = try? JSON.read(ProcessList.self, from: line)
        else {
            let cause = answer.status == 0 ? "Python prints no answer" : answer.reason
            throw DriverFinding(
                Problem(.unknown, "not checked: the processes of \(query.service.name) (\(cause)): fix that")
            )
        }
        return list
    }
}

extension ProcessQuery {
    /// In the order of their imports. The last one has `main`.
    fileprivate static let modules = [
        "node_text", EmbeddedFiles.node_text_py, "living_processes", EmbeddedFiles.living_processes_py,
    ]
    private static let modulesForClues = [
        "path_kinds", EmbeddedFiles.path_kinds_py, "old_processes", EmbeddedFiles.old_processes_py,
        "process_clues", EmbeddedFiles.process_clues_py,
    ]

    var command: ShellCommand {
        let modules = Self.modules + (neighbours == nil ? [] : Self.modulesForClues)
        let text = "the listing of the processes of \(service.name)"
        return ShellCommand(python: EmbeddedFiles.run_modules_py, modules + ["--"] + arguments, text: text)
    }
}

extension ShellProbe {
    /// Like `command`, but also for the probe of the processes, whose program only the workstation has.
    func completeCommand(text: String) -> ShellCommand {
        guard isOfProcesses else { return command(text: text) }
        let program = ShellCommand(python: EmbeddedFiles.run_modules_py, ProcessQuery.modules + ["--"])
        return ShellCommand("\(Self.processFunction)() { \(program.script) \"$@\"; }\n\(rawValue)", text: text)
    }
}
