import ClusterServices
import Configuration
import EngineKit
import RelayConfiguration
import RingRelay
import Simulation
import TotemNode
import TotemWire
import WireFormat

/// Simulates the nodes of two corosync.conf files as one ring, joined by relays.
final class RehearsedRing: EngineEnvironment, RehearsedCluster {
    typealias Engine = RelayedNode

    private static var group: StaticString { "simulation" }

    let network: VirtualNetwork
    let timeouts: RehearsalTimeouts
    private(set) var changes: [Change] = []

    private let files: RingFiles
    private let networks: RelayedNetworks
    private var hosts: [EngineHost<RehearsedRing>] = []
    private var history: RingHistory
    private var isUpgraded: [Bool]
    private var isLeaving: Set<Int> = []
    private var wasQuorate: [Bool]
    private var storedRingSequences: [UInt64]
    private var storedExpectedVotes: [UInt32]
    private var completions: [RelayCompletion]
    private var sent: [Int]
    private var random: RandomSource

    /// All nodes start out stopped. Those in `upgraded` already have the new software.
    init(_ files: RingFiles, upgraded: Set<Int>, seed: UInt64) {
        var random = RandomSource(seed: seed)
        network = VirtualNetwork(seed: random.next())
        self.random = random
        self.files = files
        networks = files.networks
        timeouts = files.timeouts
        let count = networks.nodes.count
        history = RingHistory(nodeIDs: networks.nodes, ringOrders: [networks.nodes, networks.byAddress])
        isUpgraded = (0..<count).map(upgraded.contains)
        wasQuorate = Array(repeating: false, count: count)
        storedRingSequences = Array(repeating: 0, count: count)
        storedExpectedVotes = Array(repeating: 0, count: count)
        completions = Array(repeating: RelayCompletion(), count: count)
        sent = Array(repeating: 0, count: count)
        for (number, node) in networks.nodes.enumerated() {
            let host = EngineHost(environment: self, network: network, number: number)
            hosts.append(host)
            _ = network.attach(host)
            network.takeDown(number)
            for place in 0..<networks.count {
                for port in [RelayedNetworks.Port.old, .new, .relay] {
                    network.bind(networks.endpoint(of: node, port, on: place), to: number, network: place)
                }
            }
        }
    }

    private func process(_ host: EngineHost<RehearsedRing>) -> ProcessID {
        ProcessID(host: host.number, incarnation: host.incarnation)
    }

    // MARK: Actions

    func run(for interval: Interval) {
        network.run(until: network.now + interval) { _ in }
        for node in isLeaving where hosts[node].engine?.processor.state == .left { crash(node) }
    }

    func start(_ node: Int) {
        let host = hosts[node]
        guard host.engine == nil else { return }
        let side = isUpgraded[node] ? files.new : files.old
        let id = networks.nodes[node]
        var configuration = ProcessorConfiguration(nodeID: id, nodes: networks.nodes)
        let generation: TotemGeneration = isUpgraded[node] ? .corosync3 : .corosync2
        configuration.totem = TotemConfiguration(nodeID: id, nodes: networks.nodes, generation: generation)
        configuration.totem.timers = side.timers
        for id in networks.nodes { configuration.totem.addresses[id] = networks.addresses(of: id) }
        configuration.totem.storedRingSequence = storedRingSequences[node]
        configuration.configurationVersion = side.configVersion == 0 ? nil : side.configVersion
        configuration.quorum = side.quorum(of: files.votes[node], stored: storedExpectedVotes[node])
        let processor = RelayedProcessor(
            ClusterProcessor(of: generation, configuration: configuration, seed: random.next())
        )
        host.start(
            RelayedNode(
                processor,
                isUpgraded: isUpgraded[node],
                node: id,
                timers: side.timers,
                networks: networks,
                completion: completions[node]
            )
        )
        sent[node] = 0
        wasQuorate[node] = false
        host.command { engine, now, effects in engine.start(at: now, into: &effects) }
    }

    func isRunning(_ node: Int) -> Bool { hosts[node].engine != nil }

    func leave(_ node: Int) {
        isLeaving.insert(node)
        hosts[node].command { engine, now, effects in engine.leave(at: now, into: &effects) }
    }

    /// A rollback after the bypass begins with `ringbridge reopen`.
    func switchSoftware(_ node: Int) {
        isUpgraded[node].toggle()
        for host in hosts where !isUpgraded[node] {
            completions[host.number] = completions[host.number].reopened
            host.command { engine, now, effects in engine.reopen(at: now, into: &effects) }
        }
    }

    func hasNewSoftware(_ node: Int) -> Bool { isUpgraded[node] }

    func crash(_ node: Int) {
        let host = hosts[node]
        isLeaving.remove(node)
        guard host.engine != nil else { return }
        history.end(process(host))
        host.crash()
    }

    func restartGateway(beside node: Int) {
        hosts[node].command { engine, now, effects in engine.replaceRelay(at: now, into: &effects) }
    }

    /// The guard kills corosync when no relay comes back. A node whose relay is bypassed does not need one, and simply
    /// crashes.
    func loseGateway(beside node: Int) {
        hosts[node].command { engine, now, _ in engine.hangRelay(isReplaceable: false, at: now) }
        while !completions[node].isBypassed, hosts[node].engine?.hasFailed == false { run(for: .milliseconds(25)) }
        crash(node)
    }

    func setFrozen(_ isFrozen: Bool, _ node: Int) { network.apply(isFrozen ? .pause(host: node) : .resume(host: node)) }

    func isolate(_ nodes: Set<Int>) { network.isolate(nodes) }

    /// Totem rings merge automatically.
    func fenceIsolatedNodes() {}

    func send(from node: Int, length: Int) {
        let host = hosts[node]
        let label = MessageLabel(host: node, incarnation: host.incarnation, number: sent[node] + 1)
        let payload = label.payload(length: length)
        let isSent = host.command { engine, now, effects in
            guard engine.send(payload, group: Self.group, at: now, into: &effects) else { return false }
            // Record the send before its effects are observed, because a processor that is alone delivers at once.
            history.add(.sent(label), of: process(host), at: now)
            return true
        }
        if isSent == true { sent[node] += 1 }
    }

    // MARK: State

    func isQuorate(_ node: Int) -> Bool { !files.old.countsVotes || wasQuorate[node] }

    var isWhole: Bool {
        let running = hosts.filter { $0.engine != nil }
        let members = running.map { networks.nodes[$0.number] }
        return running.allSatisfy { host in
            guard let processor = host.engine?.processor else { return false }
            return processor.isSettled && processor.members.sorted() == members
                && processor.ring.sequence == running[0].engine?.processor.ring.sequence
        }
    }

    /// Extended virtual synchrony defines the receivers of every message, even with faults.
    func messageViolations(expectsAll: Bool) -> [Violation] {
        ExtendedVirtualSynchrony.violations(of: history, expectsSelfDelivery: true)
    }

    // MARK: Engines

    func transmit(
        _ datagram: UnsafeRawBufferPointer,
        to destination: RelayedNode.Destination,
        by engine: borrowing RelayedNode,
        on host: EngineHost<RehearsedRing>
    ) {
        let address = networks.address(of: networks.nodes[host.number], on: destination.network)
        network.transmit(datagram, from: Endpoint(address, destination.port), host: host.number, to: destination.target)
    }

    func observe(
        _ event: RelayedNode.Event,
        in effects: borrowing Effects<RelayedNode.Destination, RelayedNode.Event>,
        by engine: borrowing RelayedNode,
        on host: EngineHost<RehearsedRing>
    ) {
        switch event {
        case .processor(.membership(var configuration), _):
            // Only old nodes identify the representative by an address.
            configuration.ring.representativeAddress = nil
            history.add(.configuration(configuration), of: process(host), at: network.now)
            for id in configuration.left {
                guard let node = networks.nodes.firstIndex(of: id) else { continue }
                changes.append(Change(node: host.number, kind: .lost(node), time: network.now))
            }
        case .processor(.message(let sender, _, _, _), let label):
            history.add(
                label.map { .delivered($0) } ?? .deliveredDamaged(from: sender),
                of: process(host),
                at: network.now
            )
        case .processor(.storeRingSequence(let sequence), _): storedRingSequences[host.number] = sequence
        case .relay(.completion(let completion)): completions[host.number] = completion
        case .processor, .relay, .network: break
        }
    }

    func settle(_ engine: inout RelayedNode, on host: EngineHost<RehearsedRing>) {
        let isQuorate = engine.processor.isQuorate
        guard isQuorate != wasQuorate[host.number] else { return }
        wasQuorate[host.number] = isQuorate
        storedExpectedVotes[host.number] = engine.processor.storedExpectedVotes
        if !isQuorate { changes.append(Change(node: host.number, kind: .lostQuorum, time: network.now)) }
    }

    func arrival(at destination: Endpoint, viaGroup: Bool, host: EngineHost<RehearsedRing>) -> Arrival {
        let port = RelayedNetworks.Port(rawValue: destination.port) ?? .old
        return Arrival(interface: RelayedNetworks.Entrance(port, on: network.number(ofNetworkWith: destination)).number)
    }
}
