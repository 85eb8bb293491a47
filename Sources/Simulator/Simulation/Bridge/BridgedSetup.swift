import ClusterServices
import CmanNode
import EngineKit
import Sides
import TotemNode
import TotemWire
import WireFormat

/// The settings of a bridged cluster's members and of its bridge. The addresses are always the simulator's.
package struct BridgedSetup: Sendable {
    /// The native members take their names, timers and expected votes from it too.
    package var bridge: BridgeEngineConfiguration
    /// The votes of each node on the ring.
    package var ringVotes: [UInt32]
    let transport: RingTransport
    let profile: CmanConfiguration.Profile

    /// Nodes with default timers, on udpu and corosync 3 unless stated otherwise.
    package init(
        cluster: String,
        nodes: [(id: UInt32, name: String, votes: UInt32)],
        transport kind: RingTransport.Kind = .udpu,
        generation: TotemGeneration = .corosync3,
        profile: CmanConfiguration.Profile = .ringbridge
    ) {
        self.profile = profile
        transport = RingTransport(kind: kind, nodeIDs: nodes.map(\.id))
        ringVotes = nodes.map(\.votes)
        bridge = BridgeEngineConfiguration(
            clusterName: cluster,
            nodes: nodes.map {
                .init(
                    id: $0.id,
                    name: $0.name,
                    votes: $0.votes,
                    legacyAddresses: [BridgedCluster.legacyEndpoint($0.id)],
                    totemAddress: RingTransport.endpoint(of: $0.id).address
                )
            }
        )
        bridge.totem = BridgeEngineConfiguration.Totem(nodes: nodes.count, generation: generation)
        bridge.legacy.allowsUnsafeSizes = profile != .kernel
        if program.hasCman { bridge.totem.cman = BridgeEngineConfiguration.Cman(file: program.file) }
    }

    var program: RingProgram {
        RingProgram(bridge.totem.generation, port: BridgedCluster.port, of: bridge.clusterName, over: transport)
    }

    /// The configuration of a node on the legacy side.
    func member(_ machine: Int) -> CmanConfiguration {
        let node = bridge.nodes[machine]
        var member = CmanConfiguration(
            clusterName: bridge.clusterName,
            nodeName: node.name,
            addresses: node.legacyAddresses
        )
        member.wantedNodeID = node.id
        member.votes = UInt8(clamping: node.votes)
        member.expectedVotes = bridge.expectedVotes
        member.configVersion = bridge.legacy.configVersion
        member.twoNode = bridge.legacy.twoNode
        member.timers = bridge.legacy.timers
        member.profile = profile
        member.allowsUnsafeSizes = bridge.legacy.allowsUnsafeSizes
        member.listeningPorts = [BridgedCluster.port]
        return member
    }

    /// The configuration of a node on the ring, if it starts at `now`.
    func processor(_ machine: Int, timers: TotemTimers?, at now: Instant) -> ProcessorConfiguration {
        var processor = program.configuration(
            of: bridge.nodes[machine].id,
            timers: timers ?? bridge.totem.timers,
            at: now
        )
        processor.configurationVersion = bridge.totem.configurationVersion
        processor.quorum? = VoteQuorumConfiguration(
            votes: ringVotes[machine],
            expectedVotes: bridge.totem.expectedVotes ?? bridge.expectedVotes,
            options: bridge.totem.quorumOptions
        )
        return processor
    }
}
