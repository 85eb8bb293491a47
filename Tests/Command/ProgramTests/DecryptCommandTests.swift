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

    private func earlierCapture(_ name: String) throws -> String {
        let path = "\(folder.path)/\(name)"
        try FileManager.default.copyItem(atPath: "\(DecodeArgumentTests.folder)/token.pcap", toPath: path)
        return path
    }

    @Test(arguments: [[], ["--decrypt"]] as [[String]]) func onlyACaptureIsOverwrittenAndNeverTheInput(
        _ option: [String]
    ) throws {
        for (name, text) in [("authkey", String(repeating: "k", count: 128)), ("notes.pcap", "x")] {
            let path = try folder.write(name, text)
            let result = try decode(["token.pcap", "-w", path] + option)
            #expect(result.status == 2 && result.errors.contains("is not a capture"))
            #expect(FileManager.default.contents(atPath: path) == Data(text.utf8))
        }
        let input = try earlierCapture("input.pcap")
        #expect(try decode([input, "-w", input] + option).errors.contains("is the same file"))
        #expect(try decode([input]) == decode(["token.pcap"]))
        for path in [try folder.write("empty.pcap", ""), try folder.write("empty.pcapng", "")] {
            for _ in 1...2 { #expect(try decode(["token.pcap", "-w", path] + option).status == 0) }
        }
    }

    @Test(arguments: ["plain.pcap", "plain.pcapng"]) func onlyTheOwnerCanReadTheResult(_ name: String) throws {
        let path = try earlierCapture(name)
        let earlier = FileManager.default.contents(atPath: path)
        try FileManager.default.setAttributes([.posixPermissions: 0o666], ofItemAtPath: path)
        let earlierReader = try #require(FileHandle(forReadingAtPath: path))
        let result = try decode(Self.keyed + ["--decrypt", "-w", path])
        #expect(result.status == 0, "\(result.errors)")
        #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
        #expect(earlierReader.readDataToEndOfFile() == earlier)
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
        let path = try earlierCapture("plain.pcap")
        #expect(try decode(["token.pcap", "-Y", "cpg.procjoin", "--decrypt", "-w", path]).status == 0)
        #expect(try decode([path]) == (0, "", ""))
    }
}
