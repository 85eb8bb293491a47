import BridgeConfiguration
import BridgePreflight
import ClusterServices
import Configuration
import Preflight
import Simulation
import TotemNode
import UpgradeModel

extension UpgradeRehearsal {
    /// An upgrade from cman to corosync with the bridge, from the settings of `ringbridge bridge`.
    public init(bridge settings: BridgeSettings) throws(ConfigurationError) {
        guard settings.nodes.count > 1 else {
            throw ConfigurationError(
                settings.clusterConf.place,
                "has only one node, so no other node can run its services during the upgrade",
                remedy: "upgrade it without the bridge"
            )
        }
        let corosync = settings.corosyncConf
        let plan = UpgradeSchedule(bridge: settings)
        self.plan = plan
        fileProblems = []
        instructions = plan.nodes.map {
            MoveInstructions.fromCman($0.id, legacyAddress: $0.oldAddress, totemAddress: $0.newAddress, settings)
        }
        timing = RingTiming(
            token: corosync.timers.token,
            waitsForAll: corosync.quorumOptions.waitForAll ?? corosync.quorumOptions.twoNode
        )
        let setup = BridgedSetup(settings)
        cluster = { upgraded, seed in RehearsedBridge(setup, upgraded: upgraded, seed: seed) }
    }
}
