import EngineKit
import Testing
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

/// Rings of two generations: corosync 1 admits openais 0.80, and vice versa
/// (docs/protocol/totem-ring.md#compatibility-between-versions).
struct MixedGenerationsTests {
    /// openais sends the commit token's second rotation, and every retransmitted token, with its predecessor's id.
    @Test func corosync1FormsARingWithOpenais() {
        let network = VirtualNetwork(seed: 1, start: .zero)
        let one = Self.start(Corosync1.self, as: 1, on: network)
        let other = Self.start(OpenAIS080.self, as: 2, on: network)
        #expect(network.run(atMost: .seconds(4)) { one[0]?.members == [1, 2] && other[0]?.members == [1, 2] })
    }

    private static func address(_ id: UInt32) -> IPAddress { IPAddress(ipv4: 0x0A4D_0200 + id) }

    /// A processor of one generation, alone in a cluster of its own on the common network.
    private static func start<Dialect: TotemDialect>(
        _: Dialect.Type,
        as id: UInt32,
        on network: VirtualNetwork
    ) -> EngineCluster<TotemNode<Dialect>> {
        let cluster = EngineCluster<TotemNode<Dialect>>(on: network) { _, _, _ in [Endpoint(address(3 - id), 5405)] }
        var configuration = TotemConfiguration(nodeID: id, nodes: [1, 2], generation: Dialect.generation)
        for node in configuration.nodes { configuration.addresses[node] = [address(node)] }
        cluster.start(TotemNode(configuration: configuration), on: cluster.addHost(at: [Endpoint(address(id), 5405)]))
        cluster.command(0) { node, now, effects in node.start(at: now, into: &effects) }
        return cluster
    }
}
