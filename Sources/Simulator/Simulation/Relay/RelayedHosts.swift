import EngineKit
import RingRelay
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

/// The hosts of one ring that relays join, with what each keeps on its disk. Scenarios and `ringbridge rehearse` decide
/// what happens to them.
package final class RelayedHosts: EngineEnvironment {
    package typealias Engine = RelayedNode

    private static var group: StaticString { "simulation" }

    package let network: VirtualNetwork
    let networks: RelayedNetworks
    /// Which corosync each host starts next.
    package var isUpgraded: [Bool]
    package private(set) var history: RingHistory
    package private(set) var noticed: NoticedChanges
    package private(set) var completions: [RelayCompletion]
    package private(set) var storedExpectedVotes: [UInt32]
    private var hosts: [EngineHost<RelayedHosts>] = []
    private var storedRingSequences: [UInt64]
    private var sent: [Int]

    /// One stopped host for each node of `networks`.
    package init(_ networks: RelayedNetworks, upgraded: [Bool], seed: UInt64) {
        network = VirtualNetwork(seed: seed)
        self.networks = networks
        let count = networks.nodes.count
        history = RingHistory(nodeIDs: networks.nodes, ringOrders: [networks.nodes, networks.byAddress])
        noticed = NoticedChanges(nodeIDs: networks.nodes)
        isUpgraded = upgraded
        storedRingSequences = Array(repeating: 0, count: count)
        storedExpectedVotes = Array(repeating: 0, count: count)
        completions = Array(repeating: RelayCompletion(), count: count)
        sent = Array(repeating: 0, count: count)
        for (number, node) in networks.nodes.enumerated() {
            let host = EngineHost(environment: self, network: network, number: number)
            hosts.append(host)
            _ = network.attach(host)
            for place in 0..<networks.count {
                for port in [RelayedNetworks.Port.old, .new, .relay] {
                    network.bind(networks.endpoint(of: node, port, on: place), to: number, network: place)
                }
            }
        }
    }

    package var numbers: Range<Int> { hosts.indices }

    /// Nil while the host is down.
    package subscript(host: Int) -> RelayedNode? { hosts[host].engine }

    // MARK: Commands

    /// Starts a host unless it runs. `processor` makes its corosync.
    package func start(
        _ number: Int,
        timers: TotemTimers,
        processor: (TotemGeneration, TotemConfiguration) -> RelayedProcessor
    ) {
        let host = hosts[number]
        guard host.engine == nil else { return }
        let node = networks.nodes[number]
        let generation: TotemGeneration = isUpgraded[number] ? .corosync3 : .corosync2
        var configuration = TotemConfiguration(nodeID: node, nodes: networks.nodes, generation: generation)
        configuration.timers = timers
        for id in networks.nodes { configuration.addresses[id] = networks.addresses(of: id) }
        configuration.storedRingSequence = storedRingSequences[number]
        host.start(
            RelayedNode(
                processor(generation, configuration),
                isUpgraded: isUpgraded[number],
                node: node,
                timers: timers,
                networks: networks,
                completion: completions[number]
            )
        )
        sent[number] = 0
        noticed.start(number)
        history.add(.state("started as corosync \(isUpgraded[number] ? 3 : 2)"), of: host.process, at: network.now)
        host.command { engine, now, effects in engine.start(at: now, into: &effects) }
    }

    package func leave(_ host: Int) {
        hosts[host].command { engine, now, effects in engine.leave(at: now, into: &effects) }
    }

    /// Stops a host without a leave.
    package func end(_ number: Int) {
        let host = hosts[number]
        guard host.engine != nil else { return }
        history.add(.state("ended"), of: host.process, at: network.now)
        history.end(host.process)
        host.crash()
    }

    /// Reopens the upgrade, as an administrator does before a rollback.
    package func reopen() {
        for host in hosts where completions[host.number].phase == .committed {
            completions[host.number] = completions[host.number].reopened
            host.command { engine, now, effects in engine.reopen(at: now, into: &effects) }
        }
    }

    package func replaceRelay(of host: Int) {
        hosts[host].command { engine, now, effects in engine.replaceRelay(at: now, into: &effects) }
    }

    package func hangRelay(of host: Int, isReplaceable: Bool) {
        hosts[host].command { engine, now, _ in engine.hangRelay(isReplaceable: isReplaceable, at: now) }
    }

    /// A host sends its next message to all.
    package func send(_ length: Int, from number: Int) {
        let host = hosts[number]
        let label = MessageLabel(host: number, incarnation: host.incarnation, number: sent[number] + 1)
        let payload = label.payload(length: length)
        let isSent = host.command { engine, now, effects in
            guard engine.send(payload, group: Self.group, at: now, into: &effects) else { return false }
            // Record this before the effects are reported, because a processor that is alone delivers at once.
            history.add(.sent(label), of: host.process, at: now)
            return true
        }
        if isSent == true { sent[number] += 1 }
    }

    // MARK: Engines

    package func transmit(
        _ datagram: UnsafeRawBufferPointer,
        to destination: RelayedNode.Destination,
        by engine: borrowing RelayedNode,
        on host: EngineHost<RelayedHosts>
    ) {
        let address = networks.address(of: networks.nodes[host.number], on: destination.network)
        network.transmit(datagram, from: Endpoint(address, destination.port), host: host.number, to: destination.target)
    }

    package func observe(
        _ event: RelayedNode.Event,
        in effects: borrowing Effects<RelayedNode.Destination, RelayedNode.Event>,
        by engine: borrowing RelayedNode,
        on host: EngineHost<RelayedHosts>
    ) {
        switch event {
        case .relay(let event):
            if case .completion(let completion) = event { completions[host.number] = completion }
            history.add(.state("relay: \(event)"), of: host.process, at: network.now)
        case .network(let event): history.add(.state("\(event)"), of: host.process, at: network.now)
        case .processor(.state(let state), _): history.add(.state(state.rawValue), of: host.process, at: network.now)
        case .processor(.membership(var configuration), _):
            // Only old nodes name it by an address.
            configuration.ring.representativeAddress = nil
            history.add(.configuration(configuration), of: host.process, at: network.now)
            noticed.note(lost: configuration.left, by: host.number)
        case .processor(.message(let sender, _, _, _), let label):
            history.add(
                label.map { .delivered($0) } ?? .deliveredDamaged(from: sender),
                of: host.process,
                at: network.now
            )
        case .processor(.storeRingSequence(let sequence), _): storedRingSequences[host.number] = sequence
        case .processor(.duplicateIdentity, _), .processor(.refused, _):
            history.add(.state("\(event)"), of: host.process, at: network.now)
        case .processor(.tokenSent, _): break
        }
    }

    package func settle(_ engine: inout RelayedNode, on host: EngineHost<RelayedHosts>) {
        guard engine.processor.isQuorate != noticed.isQuorate[host.number] else { return }
        noticed.note(isQuorate: engine.processor.isQuorate, of: host.number)
        storedExpectedVotes[host.number] = engine.processor.storedExpectedVotes
    }

    package func arrival(at destination: Endpoint, viaGroup: Bool, host: EngineHost<RelayedHosts>) -> Arrival {
        let port = RelayedNetworks.Port(rawValue: destination.port) ?? .old
        return Arrival(interface: RelayedNetworks.Entrance(port, on: network.number(ofNetworkWith: destination)).number)
    }
}
