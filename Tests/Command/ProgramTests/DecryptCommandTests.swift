import Foundation
import TestSupport
import Testing

/// `ringbridge decode --decrypt -w`.
@Suite(.slow) struct DecryptCommandTests {
    private static let capture = "bridge/own-group-host.pcap.gz"
    private static let keyed = [capture, "--key", "bridge/own-group-host.key"]
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func decode(_ arguments: [String]) throws -> (status: Int32, output: String, errors: String) {
        try DecodeArgumentTests.run(["decode"] + arguments)
    }

    @Test(arguments: ["plain.pcap", "plain.pcapng"]) func onlyTheOwnerCanReadTheResult(_ name: String) throws {
        let path = try folder.write(name, "public")
        try FileManager.default.setAttributes([.posixPermissions: 0o666], ofItemAtPath: path)
        let earlierReader = try #require(FileHandle(forReadingAtPath: path))
        let result = try decode(Self.keyed + ["--decrypt", "-w", path])
        #expect(result.status == 0, "\(result.errors)")
        #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
        #expect(earlierReader.readDataToEndOfFile() == Data("public".utf8))
        #expect(try decode([path, "-z", "crossing,all"]) == decode(Self.keyed + ["-z", "crossing,all"]))
    }

    @Test func theKeyAloneOrTheOptionAloneLeavesThePacketsAsTheyAre() throws {
        let (first, second) = ("\(folder.path)/first.pcap", "\(folder.path)/second.pcap")
        #expect(try decode(Self.keyed + ["-w", first]) == (0, "", ""))
        let result = try decode([Self.capture, "--decrypt", "-w", second])
        #expect(result.status == 2 && result.errors.contains("packets stayed encrypted"))
        #expect(FileManager.default.contents(atPath: first) == FileManager.default.contents(atPath: second))
    }

    @Test func neitherAnInputNorALinkIsReplaced() throws {
        let (path, link) = ("\(folder.path)/token.pcap", "\(folder.path)/link")
        try FileManager.default.copyItem(atPath: "\(DecodeArgumentTests.folder)/token.pcap", toPath: path)
        try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: path)
        #expect(try decode([path, "--decrypt", "-w", path]).errors.contains("is the same file"))
        #expect(try decode(Self.keyed + ["--decrypt", "-w", link]).errors.contains("is not a regular file"))
        #expect(try decode([link]) == decode(["token.pcap"]))
    }

    @Test func aFilterThatMatchesNothingLeavesAnEmptyCapture() throws {
        let path = try folder.write("plain.pcap", "earlier")
        #expect(try decode(["token.pcap", "-Y", "cpg.procjoin", "--decrypt", "-w", path]).status == 0)
        #expect(try decode([path]) == (0, "", ""))
    }
}
