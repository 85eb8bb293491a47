import DaemonQueries
import Foundation
import LinuxRuntime
import RelayStatusAPI
import RelayTestSupport
import Reporting
import StatusAPI
import TestSupport
import Testing

@testable import RelayProgram

@Suite struct CIBDirectoryTests {
    /// What `corosync-cpgtool -d '|'` prints when Pacemaker runs on `nodes`.
    private static func listing(_ nodes: [Int], groups: [String] = ["attrd", "cib", "crmd"]) -> PacemakerGroups {
        PacemakerGroups(
            "GRP_NAME|PID|NODEID\n" + groups.flatMap { group in nodes.map { "\(group)\\x00|2|\($0)\n" } }.joined()
        )
    }

    @Test func theCIBStaysUnlessPacemakerIsKnownToRunOnAnOldNode() throws {
        let temporary = try TemporaryFolder()
        try FileManager.default.createDirectory(atPath: temporary.path + "/cib", withIntermediateDirectories: false)
        let file = try temporary.write("cib/cib.xml", "<cib/>")
        let (socket, folder) = (temporary.path + "/relay.sock", CIBDirectory(path: temporary.path + "/cib"))
        let endpoint = try StatusEndpoint(path: socket, of: "relay")
        defer { withExtendedLifetime(endpoint) {} }
        endpoint.publish { try? Array(JSON.line(RelayStatus.sample("uo")).utf8) }
        let unknown = try folder.setAside(socket: socket, timeout: 0) { () throws(ClusterTool.Failure) in
            throw ClusterTool.Failure("it hangs")
        }
        #expect("\(unknown)".contains("it is unknown whether"))
        for groups in [
            Self.listing([]), Self.listing([1]), Self.listing([22]), Self.listing([2], groups: ["cib", "dlm"]),
        ] {
            #expect(
                "\(try folder.setAside(socket: socket, timeout: 0) { groups })".contains("does not run on any old node")
            )
        }
        #expect(FileManager.default.fileExists(atPath: file))
        _ = try folder.setAside(socket: socket, timeout: 0) { Self.listing([2]) }
        #expect(!FileManager.default.fileExists(atPath: file))
    }

    @Test(.enabled(if: geteuid() == 0), arguments: ["link", "link/inner", "roots"])
    func noLinkOfAnotherUserIsFollowed(_ path: String) throws {
        let temporary = try TemporaryFolder()
        try FileManager.default.createDirectory(
            atPath: temporary.path + "/victim/inner",
            withIntermediateDirectories: true
        )
        let file = try temporary.write("victim/inner/shadow", "secret")
        try FileManager.default.createSymbolicLink(atPath: temporary.path + "/link", withDestinationPath: "victim")
        try FileManager.default.createSymbolicLink(
            atPath: temporary.path + "/roots",
            withDestinationPath: temporary.path + "/link"
        )
        try #require(lchown(temporary.path + "/link", 65_534, 65_534) == 0)
        #expect(throws: SystemCallError.self) { try CIBDirectory(path: "\(temporary.path)/\(path)").moveAway() }
        #expect(FileManager.default.fileExists(atPath: file))
    }

    @Test func filesAreCopiedFromAnotherFileSystem() throws {
        let (temporary, volume) = (try TemporaryFolder(), "/dev/shm/ringbridge-\(UUID())")
        try FileManager.default.createDirectory(atPath: volume, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(atPath: volume) }
        let content = Data(repeating: 7, count: 200_000)
        _ = FileManager.default.createFile(
            atPath: volume + "/cib.xml",
            contents: content,
            attributes: [.posixPermissions: 0o640]
        )
        try FileManager.default.createSymbolicLink(atPath: temporary.path + "/cib", withDestinationPath: volume)
        let copy = try #require(try CIBDirectory(path: temporary.path + "/cib").moveAway()) + "/cib.xml"
        #expect(FileManager.default.contents(atPath: copy) == content)
        #expect(try FileManager.default.attributesOfItem(atPath: copy)[.posixPermissions] as? Int == 0o640)
        #expect(try FileManager.default.contentsOfDirectory(atPath: volume).isEmpty)
    }

    @Test func filesAreMovedAndNotLost() throws {
        let temporary = try TemporaryFolder()
        let folder = CIBDirectory(path: temporary.path + "/cib")
        #expect(try folder.moveAway() == nil)
        try FileManager.default.createDirectory(
            atPath: folder.path,
            withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o750]
        )
        #expect(try folder.moveAway() == nil)
        try temporary.write("cib/cib.xml", "<cib/>")
        let target = try #require(try folder.moveAway())
        #expect(try String(contentsOfFile: target + "/cib.xml", encoding: .utf8) == "<cib/>")
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path).isEmpty)
        let mode = try FileManager.default.attributesOfItem(atPath: folder.path)[.posixPermissions] as? Int
        #expect(mode == 0o750)
    }

    /// The directory may be a mount point or a link, and Pacemaker may be started twice in a second.
    @Test func theFolderStaysWhereItIs() throws {
        let temporary = try TemporaryFolder()
        try FileManager.default.createDirectory(atPath: temporary.path + "/volume", withIntermediateDirectories: false)
        try FileManager.default.createSymbolicLink(atPath: temporary.path + "/cib", withDestinationPath: "volume")
        let folder = CIBDirectory(path: temporary.path + "/cib/")
        let targets = try ["first", "second"].map { text in
            for file in ["cib.xml", "cib-1.raw"] { try temporary.write("cib/\(file)", text) }
            return try #require(try folder.moveAway())
        }
        #expect(try FileManager.default.contentsOfDirectory(atPath: temporary.path + "/volume").isEmpty)
        #expect(try FileManager.default.destinationOfSymbolicLink(atPath: temporary.path + "/cib") == "volume")
        #expect(
            try targets.map { try String(contentsOfFile: $0 + "/cib-1.raw", encoding: .utf8) } == ["first", "second"]
        )
    }

    @Test func withoutARelayNothingHappens() throws {
        let temporary = try TemporaryFolder()
        try temporary.write("cib.xml", "<cib/>")
        #expect(
            try CIBDirectory(path: temporary.path).setAside(socket: temporary.path + "/nobody.sock", timeout: 0)
                == .kept
        )
    }
}
