import BridgeConfiguration
import Bridging
import ClusterServices
import CmanNode
import Configuration
import EngineKit
import LinuxRuntime
import Sides
import TotemSecurity
import TotemWire
import WireFormat

extension BridgeSettings {
    /// The engine's configuration, including the values that an earlier process left in `state`.
    func engineConfiguration(state: StateFile) -> BridgeEngineConfiguration {
        var engine = BridgeEngineConfiguration(
            clusterName: cluster,
            nodes: nodes.map { node in
                BridgeEngineConfiguration.Node(
                    id: node.id,
                    name: node.name,
                    votes: UInt32(node.legacyVotes),
                    legacyAddresses: [Endpoint(node.legacyAddress, clusterConf.port)],
                    totemAddress: node.totemAddress
                )
            }
        )
        engine.expectedVotes = clusterConf.expectedVotes
        engine.mayShareHostWithNode = standby != nil || LocalHost(self).node != nil
        engine.legacy.configVersion = clusterConf.version
        engine.legacy.twoNode = clusterConf.twoNode
        engine.legacy.timers = legacyTimers
        engine.legacy.obeysStrangers = legacyObeysStrangers
        engine.legacy.allowsUnsafeSizes = legacyAllowsUnsafeSizes
        engine.totem = totemSettings
        engine.totem.storedRingSequences = state.all(.ringSequence)
        engine.reliableSequences = state.all(.reliableSequence).mapValues { UInt16(truncatingIfNeeded: $0) }
        engine.reliableDigests = state.all(.reliableSequence).mapValues { UInt32($0 >> UInt32.bitWidth) }
        engine.unfinishedJoin = state.unfinishedJoin(at: MonotonicClock.now())
        engine.ports = PortMap(
            entries: Dictionary(
                uniqueKeysWithValues: ports.map { port in
                    (port.number, PortMap.Entry(group: port.group, mapping: port.mapping == .raw ? .raw : .cman))
                }
            )
        )
        return engine
    }

    /// The engine's settings from the ring's configuration files.
    var totemSettings: BridgeEngineConfiguration.Totem {
        let generation = corosyncConf.generation
        var totem = BridgeEngineConfiguration.Totem(nodes: nodes.count, generation: generation)
        totem.furtherNodes = furtherNodes
        // knet hides its links from the processors.
        totem.secondAddresses = corosyncConf.knet == nil ? secondAddresses : [:]
        totem.timers = corosyncConf.timers
        totem.networkMTU = generation.networkMTU(
            ofPackets: corosyncConf.networkMTU,
            family: nodes.first?.totemAddress.family ?? .ipv4,
            networks: totem.secondAddresses.isEmpty ? 1 : 2,
            envelope: totemSecurity?.scheme.largestOverhead ?? 0
        )
        totem.configurationVersion = corosyncConf.configVersion == 0 ? nil : corosyncConf.configVersion
        totem.expectedVotes = corosyncConf.expectedVotes
        totem.quorumOptions = corosyncConf.quorumOptions
        totem.cman = totemClusterConf.map { conf in
            var cman = BridgeEngineConfiguration.Cman(
                file: CmanOnTotemFile(
                    version: conf.version,
                    votes: Dictionary(uniqueKeysWithValues: corosyncConf.nodes.map { ($0.id, $0.votes) }),
                    expectedVotes: conf.configuredExpectedVotes,
                    twoNode: conf.twoNode
                )
            )
            cman.clusterID = corosyncConf.cmanClusterID
            cman.quorumDiskVotes = conf.quorumDiskVotes
            cman.timeOrigin = UInt64(max(0, WallClock.now() - MonotonicClock.now().nanoseconds) / 1_000_000_000)
            return cman
        }
        return totem
    }
}
