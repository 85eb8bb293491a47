import Fixtures
import Testing

/// The expectations that fixtures extract from kernel nodes' logs. The values here were read from the logs
/// independently.
@Suite struct KernelReportTests {
    private static func expectations(_ name: String) throws -> Expectations {
        let fixture = try LibraryUnderTest.catalogue.fixture("cman-kernel/\(name)")
        let timeline = try FixtureDraft.read(fixture).timeline
        return try #require(
            try FixtureDraft(LibraryUnderTest.catalogue).expectations(
                fixture.settings,
                timeline,
                directory: fixture.directory
            )
        )
    }

    @Test func membersAndDepartures() throws {
        let expected = try Self.expectations("01-form-join-leave")
        #expect(expected.views.prefix(5).map(\.node) == [1, 2, 3, 1, 1])
        #expect(expected.views.prefix(5).map(\.members) == [[1, 2, 3], [1, 2, 3], [1, 2, 3], [1, 2], [1, 2]])
        #expect(
            expected.departures.map(\.manner) == [.left, .removed] && expected.departures.allSatisfy { $0.node == 3 }
        )
        // The node is switched off after it has left.
        #expect(try Self.expectations("11-bridge-groups-upgrade").departures.map(\.manner) == [.left])
    }

    @Test func statesBesideABridge() throws {
        let rollback = try Self.expectations("20-bridge-rollback")
        #expect(rollback.views.prefix(2).map(\.members) == [[1], [1, 2, 3]])
        #expect(rollback.views.prefix(2).map(\.isQuorate) == [false, true])
        // Node 1 had left the ring before the capture began.
        #expect(rollback.departures.map(\.node) == [2, 3] && rollback.departures.allSatisfy { $0.manner == .left })
        #expect(try Self.expectations("19-bridge-kernel-dies").departures.map(\.manner) == [.killed])
    }

    @Test func receivedMessages() throws {
        let receptions = try Self.expectations("12-payload-731").receptions
        #expect(receptions.map(\.node) == [2])
        #expect(receptions.first?.messages.map(\.length) == [729, 730, 1461, 1480, 731])
        #expect(receptions.first?.messages.last?.hash == 0xA289_DC16)
    }

    /// The check that this fixture skips would find the damaged message, and no other.
    @Test func theDamagedMessageIsFound() throws {
        let name = "cman-kernel/12-payload-731"
        let copy = try LibraryUnderTest.Copy(of: name)
        try copy.replace("  deliveries:", with: "  formations:", in: "fixtures/\(name)/fixture.yaml")
        let result = FixtureVerifier().verify(try copy.catalogue.fixture(name))
        #expect(result.failures.count == 1 && result.line.contains("message 5: received"), "\(result.line)")
    }
}
