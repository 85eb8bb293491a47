import TestSupport
import Testing

@testable import Compat

/// The known.yaml that a released `compat` wrote still serves for `--expect`, and a scenario for `fixtures record`.
@Suite(.slow) struct KnownResultsCompatibilityTests {
    private static let scenario = "library/fixtures/corosync-3/3.1.7-udp-recovery/scenario.txt"

    @Test(arguments: Release.having("outputs/known.yaml")) func theCellsAreRead(_ release: Release) throws {
        let entries = try KnownResults(contentsOf: "\(release.folder)/outputs/known.yaml").entries
        #expect(!entries.isEmpty)
    }

    @Test(arguments: Release.having(scenario)) func theScenarioIsRead(_ release: Release) throws {
        let text = try release.text(of: Self.scenario)
        let addresses = [["10.77.2.1"], ["10.77.2.2"], ["10.77.2.3"]]
        let events = try Scenario(text: text, file: Self.scenario, addresses: addresses).events
        #expect(!events.isEmpty)
    }
}
