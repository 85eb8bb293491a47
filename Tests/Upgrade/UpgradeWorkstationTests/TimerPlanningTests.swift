import CmanTools
import Configuration
import EngineKit
import Reporting
import Testing

@testable import UpgradeWorkstation

@Suite struct TimerPlanningTests {
    @Test(arguments: UInt64(0)..<20) func eachTimerOfTheKernelIsReadOrNamed(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let texts = ["7", "60", "0", "-1", "", "7 s", "99999999999999999999"]
        let drawn = CmanTimerSettings.Name.allCases.map { ($0, texts.randomElement(using: &random) ?? "") }
        let lines = (drawn.map { "\($0.rawValue) \($1)" } + ["sm_debug_size 256"]).shuffled(using: &random)
        var timers = CmanTimerSettings()
        let invalid = CmanHost.read(timers: lines.joined(separator: "\n"), into: &timers)
        let valid = drawn.filter { texts.prefix(2).contains($1) }
        #expect(timers.values == Dictionary(uniqueKeysWithValues: valid.map { ($0, Int($1) ?? 0) }))
        #expect(invalid.count == drawn.count - valid.count)
    }

    @Test func nodesThatDisagreeAreNamed() {
        let byNode = ["a": "21", "b": "100", "c": "21"].mapValues { value in
            var timers = CmanTimerSettings()
            _ = CmanHost.read(timers: "hello_timer 5\ndeadnode_timeout \(value)", into: &timers)
            return timers
        }
        let findings = CmanPlanner.disagreements(among: byNode)
        #expect(findings.map(\.summary) == ["deadnode_timeout is 100 on b, but 21 on a and c"])
        #expect(findings.map(\.severity) == [.critical])
    }
}
