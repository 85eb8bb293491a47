import CmanTools
import DaemonQueries
import EngineKit
import LinuxRuntime
import Testing

/// The habits of RHEL 4's shell.
@Suite struct OldShellTests {
    /// bash 3.0 reports a program that `command -v` does not find. This node has only `python`.
    private static let shell = """
        command() {
            [ "$2" != python ] || return 0
            echo "sh: line 1: command: $2: not found" >&2
            return 1
        }
        exec() { echo "$1"; exit; }
        """

    @Test func theSearchForPythonAddsNothingToItsOutput() throws {
        let query = ShellCommand(python: "pass", [])
        let script = [Self.shell, NodeScript.library(of: query.libraries), query.script].joined(separator: "\n")
        let answer = try ClusterTool.run("bash", ["-c", script], until: MonotonicClock.now() + .seconds(600))
        #expect(answer.output == "python\n")
    }
}
