import Foundation
import HostRuntime
import TestSupport
import Testing

@testable import RelayProgram

@Suite struct CIBFolderTests {
    @Test func theCIBGoesOnlyWhereAnOldNodeHasIt() {
        typealias Tests = RelayAdviceTests
        #expect(CIBFolder.decide(Tests.status("uoo")) == .moveAway)
        #expect(CIBFolder.decide(Tests.status("uoo", missing: [3])) == .moveAway)
        // It may be the only one.
        #expect(CIBFolder.decide(Tests.status("uoo", missing: [2, 3])) == .wait)
        #expect(CIBFolder.decide(Tests.status("uoo", knowsRing: false)) == .moveAway)
        #expect(CIBFolder.decide(Tests.status("u--", knowsRing: false)) == .wait)
        #expect(CIBFolder.decide(Tests.status("uuu", progress: "aside")) == .keep)
    }

    @Test func filesAreMovedAndNotLost() throws {
        let temporary = try TemporaryFolder()
        let folder = CIBFolder(path: temporary.path + "/cib")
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

    /// The folder may be a mount point or a link, and Pacemaker may be started twice in a second.
    @Test func theFolderStaysWhereItIs() throws {
        let temporary = try TemporaryFolder()
        try FileManager.default.createDirectory(atPath: temporary.path + "/volume", withIntermediateDirectories: false)
        try FileManager.default.createSymbolicLink(atPath: temporary.path + "/cib", withDestinationPath: "volume")
        let folder = CIBFolder(path: temporary.path + "/cib/")
        let targets = try ["first", "second"].map { text in
            for file in ["cib.xml", "cib-1.raw"] { try temporary.write("cib/\(file)", text) }
            return try #require(try folder.moveAway())
        }
        #expect(try FileManager.default.contentsOfDirectory(atPath: temporary.path + "/volume").isEmpty)
        #expect(try FileManager.default.destinationOfSymbolicLink(atPath: temporary.path + "/cib") == "volume")
        #expect(try targets.map { try String(contentsOfFile: $0 + "/cib-1.raw", encoding: .utf8) } == ["first", "second"])
    }

    @Test func withoutARelayNothingHappens() throws {
        let temporary = try TemporaryFolder()
        try temporary.write("cib.xml", "<cib/>")
        #expect(try CIBFolder(path: temporary.path).setAside(socket: temporary.path + "/nobody.sock", patience: 0) == .kept)
    }
}
