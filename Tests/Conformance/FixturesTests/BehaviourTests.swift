import EngineKit
import Fixtures
import Foundation
import TestSupport
import Testing

/// Fixtures that hold for any recording of a scenario, and fixtures that check nothing.
@Suite struct BehaviourTests {
    private static let kill = "corosync-3/3.1.7-udp-kill"

    private func failures(_ fixture: Fixture) -> [String] { FixtureVerifier().verify(fixture).failures.map(\.check) }

    private func replace(expectations text: String, in copy: LibraryUnderTest.Copy) throws -> Fixture {
        let fixture = try copy.catalogue.fixture(Self.kill)
        try text.write(toFile: fixture.directory + "/expected.yaml", atomically: true, encoding: .utf8)
        return fixture
    }

    @Test(.slow) func aDraftHoldsForAnotherRecordingOfTheScenarioOnly() throws {
        let copy = try LibraryUnderTest.Copy(of: Self.kill)
        let original = try copy.catalogue.fixture(Self.kill)
        var proposal = try FixtureProposal(
            captures: original.settings.captures.map(original.path),
            keys: [],
            clusters: [],
            catalogue: copy.catalogue
        )
        proposal.settings.shows = "a node is killed"
        _ = try proposal.write(as: "mine", behaviourOnly: true)
        let mine = try copy.catalogue.fixture("corosync-3/mine")
        #expect(try mine.expectations().packets == 0)
        #expect(failures(mine).isEmpty)
        func against(_ name: String) throws -> [String] {
            let other = try LibraryUnderTest.catalogue.fixture(name)
            return failures(
                mine.with(
                    captures: other.settings.captures.map(other.path),
                    keys: other.settings.keys.map(other.path)
                )
            )
        }
        #expect(try against("corosync-3/3.1.7-udpu-kill").isEmpty)
        #expect(try against("corosync-3/3.1.7-udp-form").contains("behaviour"))
    }

    @Test(
        .slow,
        arguments: [
            "rings: [{members: [1, 3]}]", "rings: [{members: [1, 2]}, {members: [1, 2, 3]}, {members: [1, 2]}]",
            "absent_rings: [{members: [1, 2]}]",
            "leaves: [3]", "messages: [cfg.killnode]", "absent_messages: [token]",
        ]
    )
    func eachExpectationCanFail(_ line: String) throws {
        let copy = try LibraryUnderTest.Copy(of: Self.kill)
        #expect(failures(try replace(expectations: "source: test\nbehaviour:\n  \(line)\n", in: copy)) == ["behaviour"])
    }

    @Test func aFixtureThatChecksNothingFails() throws {
        let copy = try LibraryUnderTest.Copy(of: Self.kill)
        let fixture = try replace(expectations: "source: test\n", in: copy)
        try? FileManager.default.removeItem(atPath: fixture.directory + "/summary.txt")
        #expect(failures(fixture) == ["expectations"])
    }

    @Test func aReportThatYieldsNothingIsRefused() throws {
        let copy = try LibraryUnderTest.Copy(of: Self.kill)
        let original = try copy.catalogue.fixture(Self.kill)
        try "Quorum information\nNodes: 3\n".write(
            toFile: copy.catalogue.capturesDirectory + "/quorum.txt",
            atomically: true,
            encoding: .utf8
        )
        var proposal = try FixtureProposal(
            captures: original.settings.captures.map(original.path),
            keys: [],
            clusters: [],
            catalogue: copy.catalogue
        )
        proposal.settings.reports = ["quorum.txt"]
        #expect(throws: FixtureError.self) { try proposal.write(as: "mine") }
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func behaviourIsReadAsItWasWritten(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        func nodes() -> [UInt32] {
            Set(
                (0...Int.random(in: 0...4, using: &random)).map { _ in UInt32.random(in: 0...UInt32.max, using: &random)
                }
            ).sorted()
        }
        func several<Value>(_ make: () -> Value) -> [Value] { (0..<Int(seed % 3)).map { _ in make() } }
        var expected = Expectations()
        expected.source = "test"
        (expected.behaviour.rings, expected.behaviour.absentRings, expected.behaviour.leaves) = (
            several(nodes), several(nodes), nodes()
        )
        (expected.behaviour.messages, expected.behaviour.absentMessages) = (
            several { "cpg.mcast" }, several { "a: [b], #c" }
        )
        #expect(try Expectations(yaml: expected.yaml, file: "expected.yaml") == expected)
    }
}
