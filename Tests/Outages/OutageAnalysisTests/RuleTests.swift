import Testing

@testable import OutageAnalysis

/// How rules combine. `RuleConditionTests` shows when each holds.
@Suite struct RuleTests {
    private let silence = OutageAnalysis.Observation(.silent, [.node(1)], from: Moment(time: 0), "")

    @Test(arguments: [true, false]) func aRuleChangesCausesOnlyIfItHolds(_ holds: Bool) {
        let effects: [Rule.Effect] = [
            .adds([.mtu]), .removes([.oneWay]), .leaves([.mtu]), .decides([.mtu]), .admits([.mtu]),
            .rulesOut([.partition]),
        ]
        for effect in effects {
            let ruled = silence.applying(Rule(.startedAlone, when: holds, effect, ""))
            #expect(ruled.suggests.isSubset(of: ruled.admits))
            #expect((ruled.suggests != silence.suggests || ruled.admits != silence.admits) == holds, "\(effect)")
        }
    }

    @Test func theOrderOfTheNamesDecidesAndNotThatOfTheEvidence() {
        let earlier = Rule(.startedAlone, when: true, .leaves([.oneWay]), "")
        let later = Rule(.portOrNodelistUnknown, when: true, .adds([.configMismatch]), "")
        #expect(silence.applying(earlier).applying(later).suggests == [.oneWay, .configMismatch])
        #expect(silence.applying(later).applying(earlier).suggests == [.oneWay, .configMismatch])
    }
}
