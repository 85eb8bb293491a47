import CmanNode
import CmanWire
import EngineKit
import VirtualNetworking
import WireFormat

/// Legacy nodes on one group address, with their packets and events.
final class TestNetwork {
    private static let group = Endpoint(IPAddress(ipv4: 0x0A00_00FF), 6809)

    private let cluster: EngineCluster<CmanNode>
    let addresses: [Endpoint]
    /// Each node's events.
    var events: [[CmanEvent]]
    /// Payloads of the messages that each node received.
    private(set) var received: [[[UInt8]]]
    private(set) var senders: [[UInt32]]
    /// Every packet that was sent, with its sender.
    var log: [(time: Instant, node: Int, packet: CmanPacket)] = []
    /// Whether a datagram is lost on its way from one node to another.
    var isLost: (_ from: Int, _ to: Int, _ packet: CmanPacket) -> Bool = { _, _, _ in false } {
        didSet {
            cluster.network.rule = { [isLost] from, to, datagram in
                guard let packet = try? CmanPacket(reading: datagram) else { return true }
                return !isLost(from, to, packet)
            }
        }
    }

    init(
        _ count: Int,
        seed: UInt64 = 1,
        profile: CmanConfiguration.Profile = .ringbridge,
        configure: (Int, inout CmanConfiguration) -> Void = { _, _ in }
    ) {
        addresses = (1...count).map { Endpoint(IPAddress(ipv4: 0x0A00_0000 + UInt32($0)), 6809) }
        events = Array(repeating: [], count: count)
        received = Array(repeating: [], count: count)
        senders = Array(repeating: [], count: count)
        let network = VirtualNetwork(seed: seed, start: .zero)
        network.setProfile(LinkProfile(delay: .microseconds(50), jitter: .microseconds(100)))
        cluster = EngineCluster(on: network, groups: [Self.group]) { destination, _, _ in
            switch destination {
            case .group: [Self.group]
            case .endpoint(let endpoint, _): [endpoint]
            }
        }
        for (index, address) in addresses.enumerated() {
            var configuration = CmanConfiguration(
                clusterName: "alpha",
                nodeName: "node\(index + 1)",
                addresses: [address]
            )
            configuration.expectedVotes = UInt32(count)
            configuration.profile = profile
            configuration.listeningPorts = [11]
            configuration.mayFormCluster = index == 0
            configure(index, &configuration)
            cluster.start(
                CmanNode(configuration: configuration, seed: seed &+ UInt64(index)),
                on: cluster.addHost(at: [address])
            )
        }
        cluster.observer = { [unowned self] index, event, effects in
            if case .message(let message) = event {
                received[index].append(effects.bytes(message.payload))
                senders[index].append(message.source)
            }
            events[index].append(event)
        }
        network.tap = { [unowned self] time, source, _, datagram in
            guard let index = addresses.firstIndex(of: source), let packet = try? CmanPacket(reading: datagram) else {
                return
            }
            log.append((time, index, packet))
        }
    }

    var now: Instant { cluster.now }

    var nodes: [CmanNode] { cluster.hosts.compactMap(\.engine) }

    /// Runs a closure on a node and applies its effects.
    @discardableResult
    func with<Result, Failure: Error>(
        _ index: Int,
        _ body: (inout CmanNode, Instant, inout CmanEffects) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        guard let result = try cluster.command(index, body) else { preconditionFailure("every host has a node") }
        return result
    }

    /// Delivers a datagram to a node as if it had come from `source`.
    func inject(_ bytes: [UInt8], from source: Endpoint, to target: Int) {
        cluster.deliver(bytes, from: source, to: target, viaGroup: true)
    }

    /// Replaces a node with `node`, without a clean shutdown.
    func replace(_ index: Int, with node: CmanNode) { cluster.start(node, on: index) }

    /// Suspends a node, so that it can resume later.
    func stop(_ index: Int) { cluster.suspend(index) }

    func resume(_ index: Int) { cluster.resume(index) }

    func run(_ span: Interval) { cluster.run(for: span) }

    /// Runs until `condition` holds; false when it does not within `span`.
    func run(until condition: (TestNetwork) -> Bool, atMost span: Interval) -> Bool {
        cluster.run(atMost: span) { condition(self) }
    }

    func join(_ index: Int) {
        with(index) { node, now, effects in node.join(at: now, into: &effects) }
    }

    /// Starts the first node and waits until it has formed a cluster, then lets the others join.
    func formCluster() -> Bool {
        join(0)
        guard run(until: { $0.cluster[0]?.state == .member }, atMost: .seconds(60)) else { return false }
        let all = Array(addresses.indices)
        for index in all.dropFirst() { join(index) }
        return run(until: { $0.agree(all) }, atMost: .seconds(300))
    }

    func send(_ text: String, from index: Int, to node: UInt32 = 0, port: UInt8 = 11) throws(CmanSendError) -> CmanTag {
        try with(index) { engine, now, effects throws(CmanSendError) in
            let bytes = Array(text.utf8)
            let result = bytes.withUnsafeBytes { payload in
                Result { () throws(CmanSendError) in
                    try engine.send(payload, from: port, to: port, node: node, at: now, into: &effects)
                }
            }
            return try result.get()
        }
    }

    /// Whether each of these nodes lists exactly these nodes as members, with the same generation and quorum.
    func agree(_ indices: [Int]) -> Bool {
        let nodes = nodes
        guard let first = indices.first else { return true }
        let ids = indices.map { nodes[$0].id }.sorted()
        return indices.allSatisfy { index in
            nodes[index].state == .member && nodes[index].generation == nodes[first].generation
                && nodes[index].quorum.quorum == nodes[first].quorum.quorum
                && nodes[index].quorum.totalVotes == nodes[first].quorum.totalVotes
                && nodes[index].members.filter { $0.state == .member }.map(\.id) == ids
        }
    }

    /// Whether each of these nodes sees the same members as those that share its generation. A partition may have left
    /// several clusters, which never merge (docs/protocol/cman-membership.md#partition).
    func agreeByGeneration(_ indices: [Int]) -> Bool {
        let nodes = nodes
        return indices.allSatisfy { index in
            let ids = nodes[index].members.filter { $0.state == .member }.map(\.id)
            let group = indices.filter { ids.contains(nodes[$0].id) }
            return ids.contains(nodes[index].id) && agree(group)
        }
    }

    func outstandingSequence(of index: Int) -> UInt16? { nodes[index].outstandingSequence }

    var description: String {
        nodes.map { node in
            "\(node.id) \(node.state) gen \(node.generation) members \(node.members.filter { $0.state == .member }.map(\.id)) quorum \(node.quorum.quorum)/\(node.quorum.totalVotes)"
        }.joined(separator: "; ")
    }
}
