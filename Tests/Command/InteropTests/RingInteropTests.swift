import Foundation
import TestSupport
import Testing

/// Rings of real corosync daemons and our own members. docs/internals/interop.md describes the scenarios and how to run
/// them all.
@Suite(
    .slow,
    Lanes(Requirements.ringsAtATime),
    .enabled(if: Requirements.missing == nil, Comment(rawValue: Requirements.missing ?? ""))
)
struct RingInteropTests {
    /// The scenarios of this run: a sample of the usual ones, or those that RINGBRIDGE_INTEROP selects with `all` or with words from
    /// their names.
    static let scenarios: [RingScenario] = {
        guard let wish = ProcessInfo.processInfo.environment["RINGBRIDGE_INTEROP"] else {
            return RingScenario.usual.sampled
        }
        let whole = RingScenario.whole(of: DaemonInstallation.ofRings ?? .system)
        guard wish != "all" else { return whole }
        return whole.filter { scenario in
            wish.split(separator: "+").allSatisfy { scenario.testDescription.contains($0) }
        }
    }()

    @Test(arguments: scenarios)
    func membersAgreeAndReceiveTheSame(_ scenario: RingScenario) throws {
        let ring = try RingUnderTest(scenario, with: DaemonInstallation.ofRings ?? .system)
        try ring.run()
        for failure in ring.failures { Issue.record(Comment(rawValue: "\(scenario.testDescription): \(failure)")) }
    }
}
