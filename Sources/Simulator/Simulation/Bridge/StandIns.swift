import CmanNode
import EngineKit
import VirtualNetworking
import WireFormat

/// Kernel nodes that take the places of the legacy proxies in a control run. They live on the bridge's host, and so
/// suffer its faults.
struct StandIns {
    private var nodes: [CmanNode]
    private let host: Int
    private let isAccusation: (UnsafeRawBufferPointer) -> Bool

    /// Kernels with the views of `proxies`. One that is about to send an accusation is stopped.
    init(
        for proxies: [CmanNode],
        host: Int,
        on network: VirtualNetwork,
        isAccusation: @escaping (UnsafeRawBufferPointer) -> Bool
    ) {
        nodes = proxies
        self.host = host
        self.isAccusation = isAccusation
        run(on: network) { $0.becomeKernel(at: network.now, into: &$1) }
    }

    var nextDeadline: Instant? { nodes.compactMap(\.nextDeadline).min() }

    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        viaGroup: Bool,
        on network: VirtualNetwork
    ) {
        run(on: network) { node, effects in
            guard destination == BridgedCluster.legacyGroup || node.configuration.addresses.contains(destination) else {
                return
            }
            node.receive(datagram, from: source, arrival: Arrival(viaGroup: viaGroup), at: network.now, into: &effects)
        }
    }

    mutating func advance(on network: VirtualNetwork) { run(on: network) { $0.advance(to: network.now, into: &$1) } }

    private mutating func run(on network: VirtualNetwork, _ body: (inout CmanNode, inout CmanEffects) -> Void) {
        for index in nodes.indices.reversed() {
            var effects = CmanEffects()
            body(&nodes[index], &effects)
            let source = nodes[index].configuration.addresses[0]
            for case .transmit(let range, let destination) in effects.effects {
                guard !effects.withBytes(range, isAccusation) else {
                    nodes.remove(at: index)
                    break
                }
                let target: Endpoint =
                    if case .endpoint(let endpoint, _) = destination { endpoint } else { BridgedCluster.legacyGroup }
                effects.withBytes(range) { network.transmit($0, from: source, host: host, to: target) }
            }
        }
    }
}
