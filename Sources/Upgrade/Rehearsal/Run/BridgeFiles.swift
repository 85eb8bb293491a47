import BridgeConfiguration
import ClusterServices
import CmanNode
import Configuration
import EngineKit
import Sides
import Simulation
import TotemNode
import WireFormat

/// The simulator's settings from a bridge.yaml and the two files that it names.
struct BridgeFiles: Sendable {
    /// The bridge's configuration, with the simulator's node addresses.
    var engine: BridgeEngineConfiguration
    /// The votes of each node in corosync.conf.
    var totemVotes: [UInt32]
    /// The port of the test messages, which the operator has not mapped to a group.
    var port: UInt8

    init(_ settings: BridgeSettings) {
        engine = BridgeEngineConfiguration(
            clusterName: settings.cluster,
            nodes: settings.nodes.map {
                .init(
                    id: $0.id,
                    name: $0.name,
                    votes: UInt32($0.legacyVotes),
                    legacyAddresses: [BridgedCluster.legacyEndpoint($0.id)],
                    totemAddress: RingTransport.endpoint(of: $0.id).address
                )
            }
        )
        let cman = settings.clusterConf
        let corosync = settings.corosyncConf
        engine.expectedVotes = cman.expectedVotes
        engine.legacy.configVersion = cman.version
        engine.legacy.twoNode = cman.twoNode
        engine.legacy.timers = settings.legacyTimers
        engine.totem.timers = corosync.timers
        engine.totem.configurationVersion = corosync.configVersion == 0 ? nil : corosync.configVersion
        engine.totem.expectedVotes = corosync.expectedVotes
        engine.totem.quorumOptions = corosync.quorumOptions
        totemVotes = settings.nodes.map(\.totemVotes)
        let taken = Set(settings.ports.map(\.number))
        port = (20...UInt8.max).first { !taken.contains($0) } ?? 20
    }

    var timeouts: RehearsalTimeouts {
        let legacy = engine.legacy.timers
        let ring = engine.totem.timers.token + engine.totem.timers.consensus
        // A silent member is detected, a transition removes it, and its proxy leaves.
        let loss = legacy.deadNode + legacy.hello + legacy.transition * 2 + ring * 2
        return RehearsalTimeouts(loss: loss, recovery: loss * 6 + .seconds(60), move: .seconds(5), pace: .seconds(1))
    }
}
