import CmanConversion
import CmanTools
import EngineKit
import FoundationEssentials
import Glibc
import LinuxRuntime
import TestSupport
import Testing
import UpgradeAgent
import UpgradeDriver

@testable import UpgradeWorkstation

/// lab/tests/test_node_archives.py has the law about the files that the node selects.
@Suite struct NodeArchiverTests {
    private static let subject = NodeArchive.Subject(node: "oak", system: .old, visit: 1)
    private static let storage = ExcludedStorage(mounts: ["/usr/bin", "/usr/lib", "/usr/lib64", "/srv/shared"])

    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func archiver(for system: MockSystem, plan: String = "test") -> NodeArchiver {
        var archiver = NodeArchiver(plan: plan, in: folder.path, shared: Self.storage) { _ in system.access }
        archiver.reserve = 0
        return archiver
    }

    /// Its node runs `script` instead of the program.
    private func archiver(running script: String) -> NodeArchiver {
        let whole = "cat > /dev/null; printf '\\nringbridge-stream\\n'; \(script)"
        let stream = NodeStream { try AgentConnection("/bin/sh", ["-c", whole]) }
        return NodeArchiver(plan: "test", in: folder.path, shared: Self.storage) { _ in
            SystemRecorder.Access(shell: NodeShell { _, _, _ in .done }, stream: stream)
        }
    }

    private func failure(of archiver: NodeArchiver) throws -> String {
        let error = #expect(throws: DriverFinding.self) { try archiver.take(Self.subject, after: nil) { _ in } }
        #expect(try FileManager.default.contentsOfDirectory(atPath: "\(archiver.path)/oak") == [])
        return error?.text ?? ""
    }

    private func content(of path: String, in archive: NodeArchive) -> String? {
        try? ClusterTool.output(of: "tar", ["-xOf", archive.path, ".\(path)"], timeout: .seconds(120))
    }

    @Test func onlyThePackagesOwnHookIsKnownToSpareOtherDisks() throws {
        try folder.write("lvm.sh", EmbeddedFiles.lvm_sh)
        try folder.write("restore-system", EmbeddedFiles.restore_system_sh)
        #expect(ShippedHooks.restoresOnlySystem(in: folder.path))
        try folder.write("restore-system", EmbeddedFiles.restore_system_sh + "restore_data\n")
        #expect(!ShippedHooks.restoresOnlySystem(in: folder.path))
    }

    @Test func anArchiveIsPrivateAndNoLaterOneReplacesIt() throws {
        let system = try MockSystem("put /opt/ledger first; put /srv/shared/table x; put /boot.sh 'echo Welcome'")
        let archiver = archiver(for: system)
        let first = try archiver.take(Self.subject, after: nil) { _ in }
        #expect(first.summary.unreadable == [:])
        #expect(first.summary.unsettled == [:])
        try system.must("put /opt/ledger second")
        let second = try archiver.take(Self.subject, after: first) { _ in }
        #expect(content(of: "/opt/ledger", in: first) == "first\n")
        #expect(content(of: "/opt/ledger", in: second) == "second\n")
        let directory = "\(archiver.path)/oak"
        #expect(
            try archiver.all(of: "oak").map(\.path) == ["\(directory)/1-old.tar", "\(directory)/2-old-changes.tar"]
        )
        #expect(try ClusterTool.output(of: "find", [archiver.path, "-perm", "/077"], timeout: .seconds(120)) == "")
        #expect(try self.archiver(for: system, plan: "another").all(of: "oak").isEmpty)
        truncate(first.path, 512)
        #expect(try archiver.all(of: "oak").map(\.path) == [second.path])
    }

    @Test func aFullWorkstationIsForeseenAndEndsTheTransfer() throws {
        var archiver = archiver(for: try MockSystem("put /opt/ledger first"))
        archiver.reserve = 1 << 60
        #expect(try ArchiveForecast(of: ["oak"], by: archiver).problem?.hasSuffix("has room for 0 MiB") == true)
        #expect(try failure(of: archiver).contains("this host is full"))
        archiver.reserve = -(1 << 60)
        #expect(try ArchiveForecast(of: ["oak"], by: archiver).problem == nil)
    }

    @Test func aSizeThatIsUnknownIsAReasonToAsk() throws {
        #expect(try ArchiveForecast(of: ["oak"], by: archiver(running: "")).problem?.contains("unknown (oak") == true)
    }

    @Test func silenceEndsTheTransfer() throws {
        var archiver = archiver(running: "exec sleep 600")
        archiver.silenceLimit = .seconds(1)
        #expect(try failure(of: archiver).contains("no progress"))
    }

    /// The node sends 10,240 bytes of `source`, and claims `bytes` and `entries`.
    @Test(arguments: [
        ("/dev/zero", 20480, 0, "only a part"), ("/dev/zero", 10240, 1, "lacks files"),
        ("/bin/sh", 10240, 0, "cannot list"),
    ])
    func aStreamThatDiffersFromItsSummaryLeavesNoArchive(source: String, bytes: Int, entries: Int, cause: String) throws
    {
        let summary =
            #"{"mark":"","isSupplement":false,"bytes":\#(bytes),"entries":\#(entries),"unreadable":{},"unsettled":{}}"#
        let script = #"printf '\0\0\50\0'; head -c 10240 \#(source); printf '\1\0\1\0%-256s' '\#(summary)'"#
        #expect(try failure(of: archiver(running: script)).contains(cause))
    }

    @Test func framesReadAlikeHoweverTheyArriveAndACutStreamHasNoSummary() throws {
        var random = RandomSource(seed: 133)
        for _ in 0..<300 {
            func noise() -> [UInt8] {
                (0..<Int.random(in: 0...300, using: &random)).map { _ in .random(in: 0...255, using: &random) }
            }
            func frame(_ kind: UInt8, _ content: [UInt8]) -> [UInt8] {
                [kind, 0, UInt8(content.count >> 8), UInt8(content.count & 255)] + content
            }
            let pieces = [noise(), [], noise()]
            let summary = noise()
            let stream = pieces.flatMap { frame(0, $0) } + frame(1, summary)
            let cut = Int.random(in: 0..<stream.count, using: &random)
            var frames = ArchiveFrames()
            var data: [UInt8] = []
            try frames.read(Array(stream[..<cut])) { data += $0 }
            #expect(frames.summary == nil)
            try frames.read(Array(stream[cut...]) + noise()) { data += $0 }
            #expect(data == Array(pieces.joined()))
            #expect(frames.summary == summary)
            var garbled = ArchiveFrames()
            let garbage = noise().map { $0 % 3 }
            var count = 0
            try? garbled.read(garbage) { count += $0.count }
            #expect(count <= garbage.count)
        }
    }

    @Test func clusterConfAloneNamesTheSharedStorage() throws {
        let text = """
            <cluster name="shop" config_version="1"><clusternodes><clusternode name="oak" nodeid="1"/></clusternodes>
            <rm><service name="till"><lvm name="v" vg_name="shop" lv_name="data"/>
            <fs name="data" device="/dev/sdb1" mountpoint="/srv/shared/" fstype="ext4"/></service></rm></cluster>
            """
        let cman = CmanPlan(.corosync, clusterConf: .init(name: "", path: "", digest: ""), version: 1)
        let storage = try ExcludedStorage(
            of: cman,
            document: ClusterConfDocument(bytes: Array(text.utf8), file: "file")
        )
        #expect(storage.arguments(for: .old) == ["device=/dev/sdb1", "mount=/srv/shared", "volume=shop/data"])
        #expect(storage.arguments(for: .new) == ["mount=/srv/shared", "volume=shop/data"])
    }
}
