import DaemonReplay
import Fixtures
import Foundation
import TestSupport
import Testing

/// Runs all checks on every fixture of the library. The replay check uses the results that `ReplayTests` compares.
@Suite struct FixtureVerificationTests {
    private static let verifier: FixtureVerifier = {
        var verifier = FixtureVerifier(requirements: (try? LibraryUnderTest.catalogue.requirements()) ?? nil)
        verifier.replay = ReplayTable.outcome
        return verifier
    }()

    @Test func thereAreFixtures() throws {
        #expect(try !LibraryUnderTest.catalogue.names().isEmpty)
        #expect(try LibraryUnderTest.catalogue.requirements() != nil)
    }

    @Test(.slow, arguments: LibraryUnderTest.names)
    func holds(_ name: String) throws {
        let result = Self.verifier.verify(try LibraryUnderTest.catalogue.fixture(name))
        #expect(result.failures.isEmpty, "\(result.line)")
        #expect(result.word == "PASS", "\(result.line)")
    }

    /// The expectations must match the daemons' reports, so that they cannot be edited freely.
    @Test(.slow, arguments: LibraryUnderTest.names.sampled)
    func expectsWhatTheDaemonsReported(_ name: String) throws {
        let fixture = try LibraryUnderTest.catalogue.fixture(name)
        let expected = try fixture.expectations()
        #expect(!expected.isDraft)
        // The bridge's fixtures expect only behaviour, which comes from the steps of their runs.
        guard fixture.settings.provenance.kind == .recorded, !name.hasPrefix("bridge/") else { return }
        // DLM fixtures have only packet counts.
        #expect(!fixture.settings.reports.isEmpty || fixture.settings.dialect == "dlm", "\(name) names no report")
        let reading = try FixtureDraft.read(fixture)
        var reported = try FixtureDraft(LibraryUnderTest.catalogue).expectations(
            fixture.settings,
            reading.timeline,
            directory: fixture.directory
        )
        reported?.behaviour = expected.behaviour
        // Times are kept in milliseconds.
        #expect(reported?.yaml == expected.yaml, "\(name)")
    }

    /// A requirement whose evidence is a replay is exercised if the stored results have a complete replay.
    @Test(arguments: [("cman-5/03-leave-k", "CMAN-3.1-3"), ("corosync-3/3.1.7-udpu-form", "SRP-5.1-1")])
    func aReplayIsEvidence(_ name: String, _ requirement: String) throws {
        let fixture = try LibraryUnderTest.catalogue.fixture(name)
        #expect(Self.verifier.verify(fixture).requirements.contains(requirement))
        var withoutReplay = Self.verifier
        withoutReplay.replay = nil
        #expect(!withoutReplay.verify(fixture).requirements.contains(requirement))
    }

    @Test func everyCaptureHasAFixture() throws {
        var captures: Set<String> = []
        for name in LibraryUnderTest.names {
            captures.formUnion(try LibraryUnderTest.catalogue.fixture(name).settings.captures)
        }
        let folder = LibraryUnderTest.catalogue.capturesDirectory
        for family in ["bridge", "cman", "constructed", "corosync", "dlm", "kernel", "openais"] {
            for file in try FileManager.default.contentsOfDirectory(atPath: "\(folder)/\(family)")
            where file.hasSuffix(".pcap.gz") {
                #expect(captures.contains("\(family)/\(file)"), "\(family)/\(file) has no fixture")
            }
        }
    }
}
