import CmanTools
import DaemonQueries
import EngineKit
import FoundationEssentials
import LinuxRuntime
import Reporting
import UpgradeDriver

/// Runs a test start with the files in Scripts, which isolate it by means of the system's tools.
package enum Sandbox {
    package static let portProbe = EmbeddedFiles.probe_py

    private static let moduleDirectory = "test_start"
    private static let modules = [
        "causes": EmbeddedFiles.causes_py, "data": EmbeddedFiles.data_py, "launch": EmbeddedFiles.launch_py,
        "network": EmbeddedFiles.network_py, "probe": portProbe, "runtime": EmbeddedFiles.runtime_py,
        "sandbox": EmbeddedFiles.sandbox_py, "system": EmbeddedFiles.system_py, "trial": EmbeddedFiles.trial_py,
    ]
    /// RHEL 8 may have no other.
    private static let platformPython = "/usr/libexec/platform-python"
    /// The scripts enforce the time limit themselves, so that it also holds without this process.
    private static let grace = 30

    /// For `plan`: why no node will be able to give `group` a test start; nil if any can.
    package static func obstruction(to group: TestStart.Group, in cib: CIBElement) -> String? {
        try? SandboxJob(TestStart([group], in: .live), cib: cib, on: "", isPlanned: true).obstruction
    }

    static func run(_ request: TestStart, cib: String, on node: String) throws -> TestStart.Result {
        let job = try SandboxJob(request, cib: CIBElement(cib), on: node)
        if let reason = job.obstruction { return TestStart.Result(.unsuited, reason) }
        guard let python = ClusterTool.path(of: "python3") ?? [platformPython].first(where: FilePaths.isExecutable)
        else { return TestStart.Result(.unknown, MissingProgram.cause("python3")) }
        // The sandbox moves this directory into its own memory.
        let directory = try NodeFiles.privateDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        for (name, source) in modules {
            try NodeFiles.write(Array(source.utf8), to: "\(directory)/\(moduleDirectory)/\(name).py", mode: 0o600)
        }
        try SmallFile.replace("\(directory)/request.json", with: Array(JSON.line(job).utf8))
        let command = ["--chdir=\(directory)", python, "-B", "-E", "-S", "-m", "\(moduleDirectory).launch", directory]
        let deadline = MonotonicClock.now() + .seconds(Int64(request.timeLimit + grace))
        let answer = try Keepalive.running("the test start of \(request.groups.last?.id ?? "")") {
            try ClusterTool.run("env", command, withErrors: true, until: deadline)
        }
        var result = TestStart.Result(output: answer.output)
        if result.verdict == .passed { result.details += job.omissions }
        return result
    }
}
