import Foundation
import TestSupport
import Testing

@testable import FuzzSupport

/// Feeds every fuzz target the inputs that fuzzing starts from.
///
/// A target traps when an invariant is broken, which ends the test process. `scripts/fuzz all 60 -runs=0` then saves
/// the input.
@Suite(.slow) struct SeedCorpusTests {
    @Test func everyTargetHasSeedsAndSurvivesThem() async throws {
        let corpus = try TemporaryFolder()
        try Corpus(captures: TestSupport.folder, folder: corpus.path).write()
        #expect(try FileManager.default.contentsOfDirectory(atPath: corpus.path).sorted() == FuzzTargets.names.sorted())

        try await withThrowingDiscardingTaskGroup { group in
            for name in FuzzTargets.names {
                let directory = URL(fileURLWithPath: "\(corpus.path)/\(name)")
                group.addTask { try Self.feed(name, from: directory) }
            }
        }
        withExtendedLifetime(corpus) {}
    }

    private static func feed(_ name: String, from directory: URL) throws {
        let target = try #require(FuzzTargets.named(name))
        let seeds = try FileManager.default.contentsOfDirectory(at: directory, includingPropertiesForKeys: nil)
        #expect(!seeds.isEmpty, "\(name) has no seeds")
        for seed in seeds {
            try [UInt8](Data(contentsOf: seed)).withUnsafeBytes(target.run)
        }
    }
}
