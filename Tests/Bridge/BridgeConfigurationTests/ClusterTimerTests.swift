import CmanNode
import EngineKit
import TestSupport
import Testing

@testable import BridgeConfiguration
@testable import Configuration

@Suite struct ClusterTimerTests {
    private func read(cman attributes: String, overrides: String = "") throws -> BridgeSettings {
        try BridgeSettingsTests.read(
            yaml: BridgeSettingsTests.yaml.replacing("hello: 2 s, retransmit: 500", with: overrides),
            clusterConf: BridgeSettingsTests.clusterConf.replacing(
                "<clusternodes>",
                with: "<cman \(attributes)/><clusternodes>"
            )
        )
    }

    private func draw(_ random: inout RandomSource) -> CmanTimerSettings {
        var settings = CmanTimerSettings()
        for name in CmanTimerSettings.Name.allCases {
            settings.values[name] = Int.random(in: name == .deadNode ? 61...300 : 1...60, using: &random)
        }
        return settings
    }

    @Test(arguments: UInt64(0)..<20) func clusterConfAppliesAndBridgeYAMLWins(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let (written, running) = (draw(&random), draw(&random))
        let attributes = written.values.map { "\($0.rawValue)='\($1)'" }.joined(separator: " ")
        let settings = try read(cman: attributes)
        #expect(settings.legacyTimers.deadNode == .seconds(Int64(written.values[.deadNode] ?? 0)))
        #expect(settings.legacyTimers == written.timers && settings.fencingDelay >= written.timers.hello * 3)
        #expect(!settings.warnings.contains { $0.message.contains("of <cman>") })
        let overrides = running.overrides.map { "\($0): \($1)" }.joined(separator: ", ")
        #expect(try read(cman: attributes, overrides: overrides).legacyTimers == running.timers)
    }

    @Test(arguments: ["hello_timer='x'", "max_retries='0'", "deadnode_timeout='21000'", "deadnode_timeout='5'"])
    func aMistakeKeepsNoBridgeFromRestarting(attributes: String) throws {
        let settings = try read(cman: attributes)
        #expect(settings.legacyTimers == CmanTimers())
        #expect(settings.warnings.contains { $0.message.hasSuffix("so the default is used") })
    }
}
