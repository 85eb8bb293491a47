import CmanNode
import EngineKit
import Simulation
import TestSupport
import Testing

@Suite(.slow) struct LegacyTransitionTests {
    /// A transition among 32 members has no delay beyond what the protocol requires. The originals stall for a second.
    @Test(arguments: LegacyTransition.Kind.allCases) func aTransitionTakesWhatTheProtocolNeeds(
        _ kind: LegacyTransition.Kind
    ) throws {
        let ours = try #require(LegacyTransition(kind, members: 32, profile: .ringbridge))
        #expect(ours.span == ours.delay * Int64(kind.chain.count))
        let kernels = try #require(LegacyTransition(kind, members: 32, profile: .kernel))
        #expect(kernels.span - ours.span == .seconds(1))
    }
}
