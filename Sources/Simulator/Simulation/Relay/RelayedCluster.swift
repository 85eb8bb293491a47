import EngineKit
import RingRelay
import TotemNode
import TotemWire
import VirtualNetworking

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

/// Runs a script on hosts that are being upgraded from corosync 2 to corosync 3, and checks the result.
final class RelayedCluster {
    private enum Action {
        case script(Script<RelayedCommand>.Action)
        case start(host: Int)
    }

    /// Both generations must have the same token timeout.
    private static let timers = TotemTimers(token: .milliseconds(1000))

    private let hosts: RelayedHosts
    private var random: RandomSource
    private var actions: [Action] = []

    /// One host for each node of `networks`. `upgraded` marks those that start upgraded.
    init(_ networks: RelayedNetworks, upgraded: [Bool], seed: UInt64) {
        random = RandomSource(seed: seed)
        hosts = RelayedHosts(networks, upgraded: upgraded, seed: random.next())
    }

    var network: VirtualNetwork { hosts.network }
    var history: RingHistory { hosts.history }

    /// Ring of each host that runs.
    var rings: [RingID?] {
        hosts.numbers.map {
            hosts[$0].map {
                RingID(representative: $0.processor.ring.representative, sequence: $0.processor.ring.sequence)
            }
        }
    }

    // MARK: Running

    /// Starts every host and runs to the end of `script`.
    func run(_ script: Script<RelayedCommand>) {
        for host in hosts.numbers { start(host) }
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
        for host in hosts.numbers {
            network.apply(.resume(host: host))
            start(host)
        }
    }

    func perform(_ number: Int) {
        switch actions[number] {
        case .start(let host), .script(.fault(.restart(let host))): start(host)
        case .script(.fault(.crash(let host))): hosts.end(host)
        case .script(.fault(let fault)): network.apply(fault)
        case .script(.command(.send(let host, let length))): hosts.send(length, from: host)
        case .script(.command(.replaceRelay(let host))):
            let hangs = !hosts.completions[host].isBypassed && random.chance(0.5)
            if hangs { hosts.hangRelay(of: host, isReplaceable: true) } else { hosts.replaceRelay(of: host) }
        case .script(.command(.unplug(let host, let network))): self.network.disconnect([host], from: network)
        case .script(.command(.change(let host, let isUpgraded, let pause))):
            hosts.isUpgraded[host] = isUpgraded
            hosts.leave(host)
            hosts.end(host)
            schedule(.start(host: host), at: network.now + pause)
        }
    }

    private func start(_ host: Int) {
        guard hosts[host] == nil else { return }
        if !hosts.isUpgraded[host] { hosts.reopen() }
        hosts.start(host, timers: Self.timers) { generation, configuration in
            let seed = random.next()
            return generation == .corosync3
                ? RelayedProcessor(TotemNode<Corosync3>(configuration: configuration, seed: seed))
                : RelayedProcessor(TotemNode<Corosync2>(configuration: configuration, seed: seed))
        }
    }

    // MARK: Checks

    /// The reasons why the cluster is not one ring of all hosts.
    func convergenceViolations() -> [Violation] {
        if let host = network.stalledHost {
            return [Violation("time goes on", "host \(host) is woken for ever at \(network.now.seconds)")]
        }
        let nodes = hosts.networks.nodes
        let rings = rings
        return hosts.numbers.compactMap { host in
            guard let processor = hosts[host]?.processor else {
                return Violation("one ring of all", "host \(host) is down")
            }
            if hosts[host]?.hasFailed == true {
                return Violation("a hung relay is replaced", "the guard has failed host \(host)")
            }
            if processor.state == .operational, processor.members.sorted() == nodes, rings[host] == rings[0] {
                return nil
            }
            return Violation(
                "one ring of all",
                "host \(host) is \(processor.state) in \(processor.ring) \(processor.members) of \(nodes)"
            )
        }
    }

    /// Networks that old nodes do not use, though nothing is wrong with them.
    func faultyNetworks() -> [Violation] {
        hosts.numbers.flatMap { host in
            (0..<hosts.networks.count).filter { hosts[host]?.ring.isFaulty($0) ?? false }.map {
                Violation("every network is used", "host \(host) takes network \($0) for faulty")
            }
        }
    }
}
