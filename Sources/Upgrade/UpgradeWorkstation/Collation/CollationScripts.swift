import CmanTools
import Reporting
import UpgradeDriver
import UpgradeModel

/// Asks a node about PostgreSQL's indexes, and about its own sort order.
extension NodeShell {
    /// For how many seconds more than another query it may run, because it logs in to each database.
    private static let loginTime = 60

    func collations(_ query: CollationQuery) throws(DriverFinding) -> CollationReport {
        let modules = [
            "node_text", EmbeddedFiles.node_text_py, "sort_orders", EmbeddedFiles.sort_orders_py,
            "postgres_indexes", EmbeddedFiles.postgres_indexes_py,
        ]
        let arguments = modules + ["--"] + query.arguments
        let command = ShellCommand(python: EmbeddedFiles.run_modules_py, arguments, text: "the test of the sort order")
        let answer = try ask([command], waiting: Self.loginTime)[0]
        guard answer.verdict == .yes, let line = answer.body.bytes.split(separator: UInt8(ascii: "\n")).last,
            let report = try? JSON.read(CollationReport.self, from: line)
        else { throw DriverFinding(Problem(.unknown, answer.status == 0 ? "Python prints no answer" : answer.reason)) }
        return report
    }
}
