import Foundation
import LinuxRuntime
import TestSupport
import Testing

/// The command that was built with these tests.
enum Program {
    /// What a finished command left.
    struct Result {
        /// Its exit status.
        var status: Int32
        /// Its standard output.
        var output: String
        /// Its standard error.
        var errors: String
    }

    /// Starts the command in `folder`, which also is its runtime directory and gets its log as `log`. It is killed with
    /// the result.
    static func start(_ arguments: [String], in folder: String) throws -> ChildProcess {
        let command =
            ["-C", folder, "RUNTIME_DIRECTORY=\(folder)", "PATH=\(folder):/usr/bin:/bin", BuiltProgram.path] + arguments
        return try ChildProcess("/usr/bin/env", command, error: .file("\(folder)/log"))
    }

    /// Puts tools into `folder` that answer as the healthy corosync did beside which the released relay ran, as node 3.
    static func installCorosyncTools(in folder: TemporaryFolder) throws {
        let script = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent("recorded-tool")
            .path
        for name in ["corosync-cmapctl", "corosync-cpgtool", "corosync-quorumtool"] {
            try FileManager.default.createSymbolicLink(atPath: "\(folder.path)/\(name)", withDestinationPath: script)
        }
    }

    /// Waits until `condition` holds for a command that was started in `folder`.
    static func wait(for what: String, in folder: String, until condition: () throws -> Bool) throws {
        // The limit only turns a hang into a failure.
        let end = Date().addingTimeInterval(40)
        while try !condition() {
            try #require(
                Date() < end,
                "timeout waiting for \(what): \((try? String(contentsOfFile: "\(folder)/log", encoding: .utf8)) ?? "")"
            )
            usleep(20_000)
        }
    }

    /// Runs the command with `arguments` in `folder` to its end.
    static func run(_ arguments: [String], in folder: String, executable: String = BuiltProgram.path) throws -> Result {
        let files = try TemporaryFolder()
        let process = Process()
        process.executableURL = URL(fileURLWithPath: executable)
        process.arguments = arguments
        process.environment = ProcessInfo.processInfo.environment.merging(["PATH": "\(folder):/usr/bin:/bin"]) { $1 }
        process.currentDirectoryURL = URL(fileURLWithPath: folder)
        process.standardInput = FileHandle.nullDevice
        process.standardOutput = try FileHandle(forWritingTo: URL(fileURLWithPath: try files.write("output", "")))
        process.standardError = try FileHandle(forWritingTo: URL(fileURLWithPath: try files.write("errors", "")))
        try process.run()
        process.waitUntilExit()
        func text(_ name: String) throws -> String {
            String(decoding: try Data(contentsOf: URL(fileURLWithPath: "\(files.path)/\(name)")), as: UTF8.self)
        }
        return Result(status: process.terminationStatus, output: try text("output"), errors: try text("errors"))
    }
}
