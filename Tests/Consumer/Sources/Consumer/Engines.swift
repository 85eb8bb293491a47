import ClusterServices
import CmanNode
import CmanWire
import EngineKit
import Simulation
import TotemNode
import TotemWire
import WireFormat

/// Engines of one kind on a virtual network, all in one group.
private final class Cluster<Engine: NodeEngine>: EngineEnvironment {
    let network = VirtualNetwork(seed: 1)
    private(set) var hosts: [EngineHost<Cluster>] = []
    private(set) var events = 0
    private let port: UInt16
    private let target: (Engine.Destination) -> Endpoint?

    /// `target` gives the endpoint of a destination, nil for the group.
    init(_ engines: [Engine], port: UInt16, target: @escaping (Engine.Destination) -> Endpoint?) {
        self.port = port
        self.target = target
        for (number, engine) in engines.enumerated() {
            let host = EngineHost(environment: self, network: network, number: number)
            hosts.append(host)
            _ = network.attach(host)
            network.bind(endpoint(number), to: number)
            network.join(group, host: number)
            host.start(engine)
        }
    }

    var group: Endpoint { Endpoint(IPAddress(ipv4: 0x0A00_00FF), port) }

    func endpoint(_ number: Int) -> Endpoint { Endpoint(IPAddress(ipv4: 0x0A00_0001 + UInt32(number)), port) }

    func run(for interval: Interval) { network.run(until: network.now + interval) { _ in } }

    func transmit(
        _ datagram: UnsafeRawBufferPointer,
        to destination: Engine.Destination,
        by engine: borrowing Engine,
        on host: EngineHost<Cluster>
    ) {
        network.transmit(datagram, from: endpoint(host.number), host: host.number, to: target(destination) ?? group)
    }

    func observe(
        _ event: Engine.Event,
        in effects: borrowing Effects<Engine.Destination, Engine.Event>,
        by engine: borrowing Engine,
        on host: EngineHost<Cluster>
    ) {
        events += 1
    }

    func arrival(at destination: Endpoint, viaGroup: Bool, host: EngineHost<Cluster>) -> Arrival {
        Arrival(viaGroup: viaGroup)
    }
}

func checkLegacyMembers() throws {
    let nodes = (1...2).map { number in
        var configuration = CmanConfiguration(
            clusterName: "alpha",
            nodeName: "node\(number)",
            addresses: [Endpoint(IPAddress(ipv4: 0x0A00_0000 + UInt32(number)), 6809)]
        )
        configuration.wantedNodeID = UInt32(number)
        configuration.expectedVotes = 2
        configuration.listeningPorts = [11]
        return CmanNode(configuration: configuration, seed: UInt64(number))
    }
    let cluster = Cluster(nodes, port: 6809) { destination in
        switch destination {
        case .group: nil
        case .endpoint(let endpoint, _): endpoint
        }
    }
    for host in cluster.hosts { host.command { engine, now, effects in engine.join(at: now, into: &effects) } }
    cluster.run(for: .seconds(120))
    for host in cluster.hosts {
        let quorum = host.engine?.quorum
        try expect(
            host.engine?.state == .member && quorum?.isQuorate == true,
            "host \(host.number) has no cluster: \(String(describing: quorum))"
        )
    }
    let before = cluster.events
    cluster.hosts[0].command { engine, now, effects in
        [1, 2, 3].withUnsafeBytes { _ = try? engine.send($0, from: 11, to: 11, node: 2, at: now, into: &effects) }
    }
    cluster.run(for: .seconds(1))
    try expect(cluster.events > before, "a message came to nobody")
}

/// The endpoint for a Totem destination, in a ring of `nodes` with ids from 1.
private func totemTarget(_ destination: TotemDestination) -> Endpoint? {
    if case .node(let node) = destination { return Endpoint(IPAddress(ipv4: 0x0A00_0000 + node), 5405) }
    return nil
}

func checkProcessors() throws {
    let processors = [UInt32(1), 2].map {
        ClusterProcessor(configuration: ProcessorConfiguration(nodeID: $0, nodes: [1, 2]), seed: 0)
    }
    let ring = Cluster(processors, port: 5405, target: totemTarget)
    for host in ring.hosts { host.command { engine, now, effects in engine.start(at: now, into: &effects) } }
    ring.run(for: .seconds(20))
    for host in ring.hosts {
        try expect(
            host.engine?.isSynchronised == true && host.engine?.members == [1, 2],
            "host \(host.number) is not in the ring"
        )
        host.command { engine, now, effects in _ = engine.join(group: "alpha", pid: 7, at: now, into: &effects) }
    }
    ring.run(for: .seconds(1))
    try expect(ring.hosts[0].engine?.processes(in: "alpha").map(\.node) == [1, 2], "the group has other members")
}

func checkTotemNode() throws {
    var engine = TotemNode<Corosync3>(configuration: TotemConfiguration(nodeID: 1, nodes: [1]), seed: 0)
    var effects = Effects<TotemDestination, TotemEvent>()
    var now = Instant(nanoseconds: 1_000_000_000)
    engine.start(at: now, into: &effects)
    while engine.state != .operational, let deadline = engine.nextDeadline, now < Instant(nanoseconds: 60_000_000_000) {
        now = max(now, deadline)
        engine.advance(to: now, into: &effects)
        effects.removeAll()
    }
    try expect(engine.state == .operational && engine.members == [1], "it is \(engine.state)")
}

func checkScenarios() throws {
    try expect(
        Families.names.contains("ring-loss") && Families.names.contains("bridge-quiet"),
        "families are \(Families.names)"
    )
    for scenario in Families.all where ["ring-loss", "legacy-everything", "bridge-quiet"].contains(scenario.name) {
        let result = scenario.run(seed: 1)
        try expect(result.violations.isEmpty && result.deliveries > 0, "\(scenario): \(result.violations)")
    }
    guard let transition = LegacyTransition(.allCases[0], members: 4, profile: .kernel) else {
        throw Failure(description: "no transition")
    }
    try expect(transition.ratio >= 1, "it took \(transition.span)")
}
