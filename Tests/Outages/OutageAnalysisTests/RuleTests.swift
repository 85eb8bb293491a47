import Testing

@testable import OutageAnalysis

/// Properties of every rule. `RuleConditionTests` shows when each applies.
@Suite struct RuleTests {
    private static func observation(_ sign: Sign) -> OutageAnalysis.Observation {
        .init(sign, [.node(1)], from: Moment(time: 0), "")
    }

    @Test func eachRuleHasAReasonOfItsOwn() {
        #expect(Set(Rule.Name.allCases.map { Rule($0).reason }).count == Rule.Name.allCases.count)
    }

    @Test(arguments: Rule.Name.allCases.indices) func aRuleChangesCausesUnlessItLinksEvents(_ index: Int) {
        let name = Rule.Name.allCases[index]
        let changesAny = Sign.allCases.map(Self.observation).contains { plain in
            let ruled = plain.applying(name)
            #expect(ruled.suggests.isSubset(of: ruled.admits))
            return ruled.suggests != plain.suggests || ruled.admits != plain.admits
        }
        #expect(changesAny == (Rule(name).effect != .links), "\(name)")
    }

    @Test func theOrderOfTheListDecidesAndNotThatOfTheEvidence() {
        let silence = Self.observation(.silent)
        for (earlier, later) in zip(Rule.Name.allCases, Rule.Name.allCases.dropFirst()) {
            let forwards = silence.applying(earlier).applying(later)
            let backwards = silence.applying(later).applying(earlier)
            #expect(
                forwards.suggests == backwards.suggests && forwards.admits == backwards.admits,
                "\(earlier), \(later)"
            )
        }
    }
}
