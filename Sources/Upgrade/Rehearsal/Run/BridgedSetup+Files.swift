import BridgeConfiguration
import ClusterServices
import CmanNode
import Configuration
import EngineKit
import Sides
import Simulation
import TotemNode

extension BridgedSetup {
    /// The simulator's settings from a bridge.yaml and the two files that it names.
    init(_ settings: BridgeSettings) {
        self.init(cluster: settings.cluster, nodes: settings.nodes.map { ($0.id, $0.name, UInt32($0.legacyVotes)) })
        let cman = settings.clusterConf
        let corosync = settings.corosyncConf
        bridge.expectedVotes = cman.expectedVotes
        bridge.legacy.configVersion = cman.version
        bridge.legacy.twoNode = cman.twoNode
        bridge.legacy.timers = settings.legacyTimers
        bridge.legacy.allowsUnsafeSizes = settings.legacyAllowsUnsafeSizes
        bridge.totem.timers = corosync.timers
        bridge.totem.configurationVersion = corosync.configVersion == 0 ? nil : corosync.configVersion
        bridge.totem.expectedVotes = corosync.expectedVotes
        bridge.totem.quorumOptions = corosync.quorumOptions
        ringVotes = settings.nodes.map(\.totemVotes)
    }

    var timeouts: RehearsalTimeouts {
        let legacy = bridge.legacy.timers
        let ring = bridge.totem.timers.token + bridge.totem.timers.consensus
        // A silent member is detected, a transition removes it, and its proxy leaves.
        let loss = legacy.deadNode + legacy.hello + legacy.transition * 2 + ring * 2
        return RehearsalTimeouts(loss: loss, recovery: loss * 6 + .seconds(60), move: .seconds(5), pace: .seconds(1))
    }
}
