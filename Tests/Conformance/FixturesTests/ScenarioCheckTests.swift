import Fixtures
import TestSupport
import Testing

/// `fixtures verify --capture` passes only a recording in which the fixture's scenario took place.
@Suite struct ScenarioCheckTests {
    private func verify(_ name: String, against other: String) throws -> FixtureResult {
        let recording = try LibraryUnderTest.catalogue.fixture(other)
        let fixture = try LibraryUnderTest.catalogue.fixture(name).with(
            captures: recording.settings.captures.map(recording.path),
            keys: recording.settings.keys.map(recording.path)
        )
        return FixtureVerifier().verify(fixture)
    }

    /// The wire diff does not cover the DLM, and these captures have nothing else.
    private static let onlyDLM = ["dlm/constructed-records", "dlm/join-sctp"]

    @Test(.slow, arguments: LibraryUnderTest.names.filter { !onlyDLM.contains($0) }.sampled)
    func aFixturePassesWithItsOwnCapture(_ name: String) throws {
        let result = try verify(name, against: name)
        #expect(result.failures.isEmpty, "\(result.line)")
    }

    @Test(
        .slow,
        arguments: [
            ("corosync-3/3.1.7-udpu-form", "3.1.7-udpu-foreign-none", "synchronisation", "service-build from node 3"),
            ("corosync-3/3.1.7-udpu-form", "3.1.7-udpu-idle", "memberships", "never in the membership [1, 2]"),
            ("corosync-3/3.1.7-udpu-stop", "3.1.7-udpu-kill", "departures", "node 3 leaves cleanly, but it drops out"),
            ("corosync-3/3.1.7-udpu-kill", "3.1.7-udpu-stop", "departures", "without a LEAVE, but it leaves cleanly"),
            ("corosync-3/3.1.7-udp-partition", "3.1.7-udp-form", "memberships", "[1, 2] after [1, 2, 3]"),
            ("cman-5/03-leave-k", "02-join3-k", "departures", "node 3 leaves cleanly, but the capture shows no"),
            ("cman-5/02-join3-k", "11c-two-node-k", "memberships", "never in the membership [1, 2, 3]"),
        ]
    )
    func anotherScenarioFails(name: String, other: String, check: String, text: String) throws {
        let result = try verify(name, against: name.prefix { $0 != "/" } + "/" + other)
        #expect(result.failures.first { $0.check == check }?.outcome.text.contains(text) == true, "\(result.line)")
    }

    @Test(.slow) func whatWasNotCheckedIsPrinted() throws {
        let line = try verify("corosync-3/3.1.7-udpu-cpg", against: "corosync-3/3.1.7-udpu-cpg").line
        #expect(line.contains("deliveries skipped: "))
        #expect(line.contains("synchronisation skipped: "))
    }

    @Test func aLibraryWithoutTheRequirementsSaysSo() throws {
        let copy = try LibraryUnderTest.Copy(of: "cman-5/02-join3-k")
        let verifier = FixtureVerifier(requirements: try copy.catalogue.requirements())
        let line = verifier.verify(try copy.catalogue.fixture("cman-5/02-join3-k")).line
        #expect(line.hasSuffix("requirements skipped: the library has no docs/protocol/requirements.md"))
    }
}
