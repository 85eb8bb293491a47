import DemoProgram
import Foundation
import LinuxRuntime
import TestSupport
import Testing

/// The whole of it: seven processes, real sockets, an upgrade.
@Suite(Lanes(2)) struct DemonstrationTests {
    /// From a legacy cluster to each of the other rings, those with cman above them among them.
    @Test(arguments: DemoRing.allCases.filter { $0 != .corosync3 }) func everyRingCanBeJoined(_ ring: DemoRing) throws {
        let folder = try TemporaryFolder()
        let output = "\(folder.path)/output"
        let arguments = ["demo", "--pair", ring.rawValue, "--folder", "\(folder.path)/demo"]
        let child = try ChildProcess(BuiltProgram.path, arguments, output: .file(output), error: .file(output))
        let end = Date().addingTimeInterval(150)
        while child.exitStatus() == nil, Date() < end { usleep(50_000) }
        #expect(child.exitStatus() == 0, "\((try? String(contentsOfFile: output, encoding: .utf8)) ?? "")")
    }

    @Test func everythingHoldsAndTheFolderHasItAll() throws {
        let folder = try TemporaryFolder()
        let path = "\(folder.path)/demo"
        let output = "\(folder.path)/output"
        let child = try ChildProcess(
            BuiltProgram.path,
            ["demo", "--folder", path],
            output: .file(output),
            error: .file(output)
        )
        let end = Date().addingTimeInterval(150)
        while child.exitStatus() == nil, Date() < end { usleep(50_000) }
        let text = try String(contentsOfFile: output, encoding: .utf8)
        #expect(child.exitStatus() == 0, "\(text)")
        #expect(text.contains("The nodes are emulated"))
        #expect(text.contains("\n2  start the bridge"), "the bridge comes first")
        let files = Set(try FileManager.default.contentsOfDirectory(atPath: path))
        for name in [
            "cluster.conf", "corosync.conf", "bridge.yaml", "bridge.log", "node3-legacy.events",
            "node3-corosync.events", "demo.pcap",
        ] {
            #expect(files.contains(name), "\(name) is missing")
        }
        // What it says is worth nothing unless it can also fail: a folder in use is refused.
        let again = try ChildProcess(
            BuiltProgram.path,
            ["demo", "--folder", path],
            output: .null,
            error: .file(output)
        )
        while again.exitStatus() == nil, Date() < end { usleep(10_000) }
        #expect(again.exitStatus() == 2)
    }
}
