import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import UpgradeDriver

/// Runs a tool of the node, whose failure is that of the step.
enum Tool {
    struct Failure: Error, CustomStringConvertible {
        var command: String
        var status: Int32
        /// Its last lines.
        var output: String

        var description: String {
            "`\(command)` failed with exit status \(status)\(output.isEmpty ? "" : ": \(output)")"
        }
    }

    static func unreadable(_ command: String) -> DriverFinding {
        DriverFinding(.stepFailed, "the output of `\(command)` cannot be read")
    }

    /// corosync refuses requests while a ring forms, as it does just after a node has left. This waits for about a
    /// minute.
    static func repeatWhileRingChanges(pause: UInt32 = 500_000, _ request: () throws -> Void) throws {
        for _ in 0..<120 {
            do {
                return try request()
            } catch let refusal as Failure where refusal.output.contains("CS_ERR_TRY_AGAIN") {
                usleep(pause)
            }
        }
        try request()
    }

    /// Returns its output. With `isParsed`, that lacks its errors.
    @discardableResult
    static func run(
        _ name: String,
        _ arguments: [String] = [],
        accepting accepted: some Sequence<Int32> = [0],
        isParsed: Bool = false,
        seconds: Int64 = 120
    ) throws -> String {
        let deadline = QueryDeadline.after(.seconds(seconds))
        let limit = AgentProtocol.lineLimit / 2
        let command = Shell.line([name] + arguments.filter { !$0.hasPrefix("--xml-text") })
        let answer = try Keepalive.running(command) {
            try ClusterTool.run(name, arguments, withErrors: !isParsed, limit: limit, until: deadline)
        }
        guard !accepted.contains(answer.status) else { return answer.output }
        let lastLines = isParsed ? [] : answer.output.split(whereSeparator: \.isNewline).suffix(3)
        throw Failure(
            command: command,
            status: answer.status,
            output: String(lastLines.joined(separator: " ").prefix(400))
        )
    }
}
