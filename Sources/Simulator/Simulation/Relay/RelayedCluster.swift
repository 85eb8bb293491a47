import EngineKit
import RingRelay
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

/// A workload command for a cluster that is being upgraded.
public enum RelayedCommand: Sendable, Hashable, CustomStringConvertible {
    /// A host sends its next message, of so many bytes.
    case send(host: Int, length: Int)
    /// A host leaves cleanly, and comes back with the other corosync after `pause`.
    case change(host: Int, isUpgraded: Bool, pause: Interval)
    /// The relay of a host crashes, and a new one takes its place at once; or it hangs until the guard replaces it.
    case replaceRelay(host: Int)
    /// A host loses its connection to one of two networks, until they are healed.
    case unplug(host: Int, network: Int)

    public var description: String {
        switch self {
        case .send(let host, let length): "host \(host) sends \(length) bytes"
        case .change(let host, let isUpgraded, let pause):
            "host \(host) is \(isUpgraded ? "upgraded" : "taken back") within \(pause)"
        case .replaceRelay(let host): "host \(host) gets a new relay"
        case .unplug(let host, let network): "host \(host) is unplugged from network \(network)"
        }
    }
}

/// Hosts that are being upgraded from corosync 2 to corosync 3: one ring, joined by relays.
final class RelayedCluster: EngineEnvironment {
    typealias Engine = RelayedNode

    private static var group: StaticString { "simulation" }

    let network: VirtualNetwork
    private(set) var history: RingHistory
    private var hosts: [EngineHost<RelayedCluster>] = []
    private var random: RandomSource
    private let networks: RelayedNetworks
    private var isUpgraded: [Bool]
    private var actions: [Action] = []
    private var storedRingSequences: [UInt64]
    private var completions: [RelayCompletion]
    private var sent: [Int]

    private enum Action {
        case script(Script<RelayedCommand>.Action)
        case start(host: Int)
    }

    /// One host for each node of `networks`. `upgraded` marks those that start upgraded.
    init(_ networks: RelayedNetworks, upgraded: [Bool], seed: UInt64) {
        var random = RandomSource(seed: seed)
        network = VirtualNetwork(seed: random.next())
        self.networks = networks
        let count = networks.nodes.count
        history = RingHistory(nodeIDs: networks.nodes, ringOrders: [networks.nodes, networks.byAddress])
        isUpgraded = upgraded
        storedRingSequences = Array(repeating: 0, count: count)
        completions = Array(repeating: RelayCompletion(), count: count)
        sent = Array(repeating: 0, count: count)
        self.random = random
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

    /// Ring of each host that runs.
    var rings: [RingID?] {
        hosts.map {
            $0.engine.map {
                RingID(representative: $0.processor.ring.representative, sequence: $0.processor.ring.sequence)
            }
        }
    }

    /// How many hosts are upgraded.
    var upgradedCount: Int { isUpgraded.count { $0 } }

    private func process(_ host: EngineHost<RelayedCluster>) -> ProcessID {
        ProcessID(host: host.number, incarnation: host.incarnation)
    }

    // MARK: Running

    /// Starts every host and runs to the end of `script`.
    func run(_ script: Script<RelayedCommand>) {
        for host in hosts { start(host) }
        for step in script.steps { schedule(.script(step.action), at: step.time) }
        network.run(until: script.steps.last?.time ?? network.now, perform: perform)
    }

    private func schedule(_ action: Action, at time: Instant) {
        actions.append(action)
        network.schedule(step: actions.count - 1, at: time)
    }

    /// Ends every fault: heals the network, resumes paused hosts and starts those that are down.
    func repair() {
        network.apply(.heal)
        for host in hosts {
            network.apply(.resume(host: host.number))
            if host.engine == nil { start(host) }
        }
    }

    func perform(_ number: Int) {
        switch actions[number] {
        case .start(let host): if hosts[host].engine == nil { start(hosts[host]) }
        case .script(.fault(.crash(let host))): end(hosts[host])
        case .script(.fault(.restart(let host))): if hosts[host].engine == nil { start(hosts[host]) }
        case .script(.fault(let fault)): network.apply(fault)
        case .script(.command(.send(let host, let length))): send(length, from: hosts[host])
        case .script(.command(.replaceRelay(let host))):
            let hangs = !completions[host].isBypassed && random.chance(0.5)
            hosts[host].command { engine, now, effects in
                if hangs {
                    engine.hangRelay(isReplaceable: true, at: now)
                } else {
                    engine.replaceRelay(at: now, into: &effects)
                }
            }
        case .script(.command(.unplug(let host, let network))): self.network.disconnect([host], from: network)
        case .script(.command(.change(let host, let isUpgraded, let pause))):
            self.isUpgraded[host] = isUpgraded
            hosts[host].command { engine, now, effects in engine.leave(at: now, into: &effects) }
            end(hosts[host])
            schedule(.start(host: host), at: network.now + pause)
        }
    }

    private func start(_ host: EngineHost<RelayedCluster>) {
        let node = networks.nodes[host.number]
        let isUpgraded = isUpgraded[host.number]
        if !isUpgraded { reopen() }
        var configuration = TotemConfiguration(
            nodeID: node,
            nodes: networks.nodes,
            generation: isUpgraded ? .corosync3 : .corosync2
        )
        // Both generations must have the same token timeout.
        configuration.timers = TotemTimers(token: .milliseconds(1000))
        for id in networks.nodes { configuration.addresses[id] = networks.addresses(of: id) }
        configuration.storedRingSequence = storedRingSequences[host.number]
        let seed = random.next()
        let processor: any TotemProcessor =
            isUpgraded
            ? TotemNode<Corosync3>(configuration: configuration, seed: seed)
            : TotemNode<Corosync2>(configuration: configuration, seed: seed)
        host.start(
            RelayedNode(
                RelayedProcessor(processor),
                isUpgraded: isUpgraded,
                node: node,
                timers: configuration.timers,
                networks: networks,
                completion: completions[host.number]
            )
        )
        sent[host.number] = 0
        history.add(
            .state(isUpgraded ? "started as corosync 3" : "started as corosync 2"),
            of: process(host),
            at: network.now
        )
        host.command { engine, now, effects in engine.start(at: now, into: &effects) }
    }

    /// Reopens the upgrade, as an administrator does before a rollback.
    private func reopen() {
        for host in hosts where completions[host.number].phase == .committed {
            completions[host.number] = completions[host.number].reopened
            host.command { engine, now, effects in engine.reopen(at: now, into: &effects) }
        }
    }

    private func end(_ host: EngineHost<RelayedCluster>) {
        guard host.engine != nil else { return }
        history.add(.state("ended"), of: process(host), at: network.now)
        history.end(process(host))
        host.crash()
    }

    private func send(_ length: Int, from host: EngineHost<RelayedCluster>) {
        let label = MessageLabel(host: host.number, incarnation: host.incarnation, number: sent[host.number] + 1)
        let payload = label.payload(length: length)
        let isSent = host.command { engine, now, effects in
            guard engine.send(payload, group: Self.group, at: now, into: &effects) else { return false }
            // Record this before the effects are reported, because a processor that is alone delivers at once.
            history.add(.sent(label), of: process(host), at: now)
            return true
        }
        if isSent == true { sent[host.number] += 1 }
    }

    // MARK: Engines

    func transmit(
        _ datagram: UnsafeRawBufferPointer,
        to destination: RelayedNode.Destination,
        by engine: borrowing RelayedNode,
        on host: EngineHost<RelayedCluster>
    ) {
        let address = networks.address(of: networks.nodes[host.number], on: destination.network)
        network.transmit(datagram, from: Endpoint(address, destination.port), host: host.number, to: destination.target)
    }

    func observe(
        _ event: RelayedNode.Event,
        in effects: borrowing Effects<RelayedNode.Destination, RelayedNode.Event>,
        by engine: borrowing RelayedNode,
        on host: EngineHost<RelayedCluster>
    ) {
        switch event {
        case .relay(let event):
            if case .completion(let completion) = event { completions[host.number] = completion }
            history.add(.state("relay: \(event)"), of: process(host), at: network.now)
        case .network(let event): history.add(.state("\(event)"), of: process(host), at: network.now)
        case .processor(.state(let state), _): history.add(.state(state.rawValue), of: process(host), at: network.now)
        case .processor(.membership(var configuration), _):
            // Only old nodes name it by an address.
            configuration.ring.representativeAddress = nil
            history.add(.configuration(configuration), of: process(host), at: network.now)
        case .processor(.message(let sender, _, _, _), let label):
            history.add(
                label.map { .delivered($0) } ?? .deliveredDamaged(from: sender),
                of: process(host),
                at: network.now
            )
        case .processor(.storeRingSequence(let sequence), _): storedRingSequences[host.number] = sequence
        case .processor(.duplicateIdentity, _), .processor(.refused, _):
            history.add(.state("\(event)"), of: process(host), at: network.now)
        case .processor(.tokenSent, _): break
        }
    }

    func arrival(at destination: Endpoint, viaGroup: Bool, host: EngineHost<RelayedCluster>) -> Arrival {
        let port = RelayedNetworks.Port(rawValue: destination.port) ?? .old
        return Arrival(interface: RelayedNetworks.Entrance(port, on: network.number(ofNetworkWith: destination)).number)
    }

    // MARK: Checks

    /// The reasons why the cluster is not one ring of all hosts.
    func convergenceViolations() -> [Violation] {
        if let host = network.stalledHost {
            return [Violation("time goes on", "host \(host) is woken for ever at \(network.now.seconds)")]
        }
        let nodes = networks.nodes
        let rings = rings
        return hosts.compactMap { host in
            guard let processor = host.engine?.processor else {
                return Violation("one ring of all", "host \(host.number) is down")
            }
            if host.engine?.hasFailed == true {
                return Violation("a hung relay is replaced", "the guard has failed host \(host.number)")
            }
            if processor.state == .operational, processor.members.sorted() == nodes, rings[host.number] == rings[0] {
                return nil
            }
            return Violation(
                "one ring of all",
                "host \(host.number) is \(processor.state) in \(processor.ring) \(processor.members) of \(nodes)"
            )
        }
    }

    /// Networks that old nodes do not use, though nothing is wrong with them.
    func faultyNetworks() -> [Violation] {
        hosts.flatMap { host in
            (0..<networks.count).filter { host.engine?.ring.isFaulty($0) ?? false }.map {
                Violation("every network is used", "host \(host.number) takes network \($0) for faulty")
            }
        }
    }
}
