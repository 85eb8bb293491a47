import Foundation
import LinuxRuntime
import TestSupport
import Testing

/// State files of earlier versions are taken up whole: a bridge that is replaced by a later one delivers nothing twice.
@Suite(.slow) struct StateCompatibilityTests {
    @Test(arguments: Release.having("state")) func everyNumberIsTakenUp(_ release: Release) throws {
        let folder = try TemporaryFolder()
        var expected: [String: [StateFile.Kind: [UInt32: UInt64]]] = [:]
        for line in try release.lines(of: "state/numbers.txt") {
            let words = line.split(separator: " ")
            let kind = try #require(UInt32(words[1]).flatMap(StateFile.Kind.init(rawValue:)))
            expected[String(words[0]), default: [:]][kind, default: [:]][try #require(UInt32(words[2]))] = UInt64(
                words[3]
            )
        }
        try #require(!expected.isEmpty)
        for (name, numbers) in expected {
            let path = "\(folder.path)/\(name)"
            try Data(try release.bytes(of: "state/\(name)")).write(to: URL(fileURLWithPath: path))
            let file = try StateFile(path: path)
            for kind in [StateFile.Kind.reliableSequence, .ringSequence, .expectedVotes, .partInJoin] {
                #expect(file.all(kind) == numbers[kind] ?? [:], "\(name), \(kind)")
            }
        }
    }
}
