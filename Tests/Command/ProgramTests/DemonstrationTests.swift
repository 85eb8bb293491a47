import DemoCluster
import Foundation
import LinuxRuntime
import TestSupport
import Testing

/// The whole of it: seven processes, real sockets, an upgrade.
@Suite(.slow, Lanes(2)) struct DemonstrationTests {
    private static let timeout: TimeInterval = 150
    private static let twoScreens = 90
    private static let columns = 120

    private let folder: TemporaryFolder
    private var path: String { "\(folder.path)/demo" }

    init() throws { folder = try TemporaryFolder() }

    /// Returns the output, with the folder's path shortened.
    private func demo(_ options: String..., exitingWith status: Int32 = 0) throws -> String {
        let output = "\(folder.path)/output"
        let arguments = ["demo", "--folder", path] + options
        let child = try ChildProcess(BuiltProgram.path, arguments, output: .file(output), error: .file(output))
        let end = Date().addingTimeInterval(Self.timeout)
        while child.exitStatus() == nil, Date() < end { usleep(50_000) }
        let text = try String(contentsOfFile: output, encoding: .utf8)
        #expect(child.exitStatus() == status, "\(text)")
        return text.replacing(path, with: "demo")
    }

    private func expect(_ phrases: [String], inOrderIn text: String) throws {
        var rest = text[...]
        for phrase in phrases {
            let found = try #require(rest.firstRange(of: phrase), "\(phrase) is missing or early in:\n\(text)")
            rest = rest[found.upperBound...]
        }
    }

    /// From a legacy cluster to each of the other rings, those with cman above them among them.
    @Test(arguments: DemoRing.allCases.filter { $0 != .corosync3 }) func everyRingCanBeJoined(_ ring: DemoRing) throws {
        let text = try demo("--pair", ring.rawValue)
        #expect(text.contains("[ \(ring.rawValue): node3 node4 node5 node6 ]"))
        #expect(!text.contains("The relay") && !text.contains("The driver"))
    }

    @Test func fitsTwoScreensAndTheFolderHasItAll() throws {
        let text = try demo()
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
        #expect(lines.count <= Self.twoScreens, "\(text)")
        #expect(lines.filter { $0.count > Self.columns } == [])
        try expect(["The nodes are emulated", "start the bridge", "The relay", "The driver", "PASS"], inOrderIn: text)
        try expectTheMoveFromCman(in: text)
        let files = Set(try FileManager.default.contentsOfDirectory(atPath: path))
        for name in [
            "cluster.conf", "corosync.conf", "bridge.yaml", "bridge.log", "node3-legacy.events",
            "node3-corosync.events", "demo.pcap",
        ] {
            #expect(files.contains(name), "\(name) is missing")
        }
        // What it says is worth nothing unless it can also fail: a folder in use is refused.
        _ = try demo(exitingWith: 2)
    }

    private func expectTheMoveFromCman(in text: String) throws {
        let story = [
            "simulated in memory", "one stop and start for the move to Pacemaker", "rgmanager runs 3 services",
            "1 of 3 nodes are upgraded", "service:db: stop in rgmanager", "service:db: start in Pacemaker",
            "you cannot roll back", "Pacemaker runs 3 services", "All 3 nodes are upgraded",
            "The upgrade is finished", "each service stopped once",
        ]
        try expect(story, inOrderIn: text)
    }

    @Test func verboseAddsTheDetails() throws {
        let details = [
            "node1 (legacy): node1 node2 node3", "longest delay", "remove from cluster.conf",
            "The driver upgrades a Pacemaker cluster", "The upgrade is finished", "PASS",
        ]
        try expect(details, inOrderIn: demo("--verbose"))
    }
}
