import CmanTools
import Reporting
import UpgradeDriver

/// The Python programs in Scripts. They reach a node as arguments, and so leave no file there.
enum RecordProgram {
    case oldSurvey, oldFiles, newSurvey, newFiles, fileCopy, archive, leftovers

    /// In the order of their imports. The last one has `main`.
    private var modules: [String] {
        let common = ["node_text", EmbeddedFiles.node_text_py, "path_kinds", EmbeddedFiles.path_kinds_py]
        return switch self {
        case .oldFiles: common + ["old_files", EmbeddedFiles.old_files_py]
        case .oldSurvey:
            Self.oldFiles.modules + [
                "old_packages", EmbeddedFiles.old_packages_py, "old_processes", EmbeddedFiles.old_processes_py,
                "old_accounts", EmbeddedFiles.old_accounts_py, "old_logs", EmbeddedFiles.old_logs_py,
                "old_needs", EmbeddedFiles.old_needs_py,
                "old_related", EmbeddedFiles.old_related_py, "old_unsaved", EmbeddedFiles.old_unsaved_py,
                "old_firewall", EmbeddedFiles.old_firewall_py, "old_survey", EmbeddedFiles.old_survey_py,
            ]
        case .fileCopy:
            Self.oldFiles.modules + [
                "file_rules", EmbeddedFiles.file_rules_py, "file_acls", EmbeddedFiles.file_acls_py,
                "file_index", EmbeddedFiles.file_index_py, "file_delivery", EmbeddedFiles.file_delivery_py,
                "file_record", EmbeddedFiles.file_record_py, "file_copy", EmbeddedFiles.file_copy_py,
            ]
        case .archive:
            common + [
                "old_packages", EmbeddedFiles.old_packages_py, "local_disks", EmbeddedFiles.local_disks_py,
                "old_archive", EmbeddedFiles.old_archive_py,
            ]
        case .leftovers: Self.oldFiles.modules + ["new_leftovers", EmbeddedFiles.new_leftovers_py]
        case .newFiles: common + ["new_files", EmbeddedFiles.new_files_py]
        case .newSurvey:
            Self.newFiles.modules + [
                "new_copies", EmbeddedFiles.new_copies_py, "new_logins", EmbeddedFiles.new_logins_py,
                "new_firewall", EmbeddedFiles.new_firewall_py, "new_survey", EmbeddedFiles.new_survey_py,
            ]
        }
    }

    func command(_ arguments: [String], text: String = "python") -> ShellCommand {
        ShellCommand(python: EmbeddedFiles.run_modules_py, modules + ["--"] + arguments, text: text)
    }

    /// For `NodeStream`, whose output must not have the errors.
    func script(_ arguments: [String]) -> String {
        let call = Shell.line(["exec_python", EmbeddedFiles.run_modules_py] + modules + ["--"] + arguments)
        return NodeScript.library(of: []) + call
    }

    /// Its answer is one line of JSON.
    func ask<Answer: Decodable>(_ arguments: [String], over shell: NodeShell, waiting: Int, text: String)
        throws(DriverFinding) -> Answer
    {
        let answer = try shell.ask([command(arguments, text: text)], waiting: waiting)[0]
        guard answer.verdict == .yes, let line = answer.body.bytes.split(separator: UInt8(ascii: "\n")).last,
            let value = try? JSON.read(Answer.self, from: line)
        else { throw DriverFinding(.stepFailed, answer.status == 0 ? "Python prints no answer" : answer.reason) }
        return value
    }
}
