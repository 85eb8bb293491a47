import BridgeDecisions
import BridgeStandby
import CmanNode
import EngineKit
import TotemWire
import VirtualNetworking

@testable import Simulation

/// Runs one `PortScript` on kernel cman and on a bridged cluster, and compares what the programs observe
/// (docs/internals/simulation.md#programs-on-cmans-ports).
final class PortComparison {
    private static let forming = Interval.seconds(120)
    private static let settlingSeconds = 12
    private static let callLimit = Interval.seconds(20)
    /// How often the process asks whether it can restart.
    private static let restartPoll = Interval.milliseconds(50)
    /// A flood costs as much as many other runs.
    private static let seedsPerFlood: UInt64 = 24
    private static let floodWindow = 200
    private static let shownObservations = 8
    private static let ringLoss = 0.005
    /// It keeps the order of packets. Kernels miscount an acknowledgement that is overtaken, and then reorder or lose
    /// their own messages, with or without a bridge (docs/protocol/cman-membership.md#b7).
    private static let legacyLink = LinkProfile(jitter: .zero)

    private(set) var differences: [String] = []
    private(set) var observations = 0
    private(set) var restarts = 0
    var swaps: Int { Int(active?.proxies.machine?.standby?.tenure.term ?? 0) }
    var steps: String { script.steps.map { "\($0)" }.joined(separator: "\n") }

    private let script: PortScript
    private let pair: PairedCluster
    private let drains: Bool
    private var restart: (bridge: PairedBridge, downtime: Interval, next: Instant)?

    private var active: PairedBridge? { pair.bridges.first(where: \.proxies.isActive) }

    /// Unless it `drains`, a restart is a crash without a journal.
    init(seed: UInt64, drains: Bool = true) {
        var random = RandomSource(seed: seed)
        let shape = PairedCluster.Shape(legacy: 1 + random.below(3), totem: 2 + random.below(2), separateHosts: 0)
        self.drains = drains
        pair = PairedCluster(shape, seed: random.next())
        for bridge in pair.bridges { bridge.proxies.keepsJournal = drains }
        let floods = seed.isMultiple(of: Self.seedsPerFlood)
        script = PortScript(isLegacy: pair.nodes.isLegacy, floods: floods, seed: random.next())
        let expected = observeKernels(seed: random.next())
        let found = observeBridged(losesPackets: random.chance(0.3))
        if expected.keys.contains(where: { $0.hasPrefix("members") }) { differences.append("pure cman lost a node") }
        if let harm = pair.nodes.harm { differences.append("\(harm)") }
        observations = expected.values.reduce(0) { $0 + $1.count }
        for key in Set(expected.keys).union(found.keys).sorted() where expected[key] != found[key] {
            let equal = zip(expected[key] ?? [], found[key] ?? []).prefix { $0 == $1 }.count
            let lists = [expected, found].map {
                $0[key, default: []].dropFirst(equal).prefix(Self.shownObservations).map { $0.prefix { $0 != "." } }
            }
            differences.append("\(key), after \(equal): \(lists[0]) under cman, \(lists[1]) with the bridge")
        }
    }

    private func observeKernels(seed: UInt64) -> [String: [String]] {
        let count = pair.nodes.count
        let cluster = BridgedCluster(
            legacy: count,
            totem: 0,
            transport: .udpu,
            generation: .corosync3,
            profile: .kernel,
            seed: seed
        )
        cluster.network.setProfile(Self.legacyLink)
        for node in 0..<count {
            cluster.start(node)
            cluster.run(for: Self.forming / 2)
        }
        return play(on: cluster, run: cluster.run(for:)) { _ in }
    }

    private func observeBridged(losesPackets: Bool) -> [String: [String]] {
        _ = pair.play(Script(), until: pair.network.now + Self.forming, repairs: false)
        let kernels = pair.nodes.legacyHosts.map(\.number)
        for kernel in kernels {
            for peer in kernels + pair.bridges.map(\.proxies.number) {
                pair.network.setProfile(Self.legacyLink, from: kernel, to: peer)
                pair.network.setProfile(Self.legacyLink, from: peer, to: kernel)
            }
        }
        for bridge in pair.bridges where losesPackets {
            for host in pair.nodes.totemHosts {
                pair.network.setProfile(LinkProfile(loss: Self.ringLoss), from: host.number, to: bridge.proxies.number)
                pair.network.setProfile(LinkProfile(loss: Self.ringLoss), from: bridge.proxies.number, to: host.number)
            }
        }
        return play(on: pair.nodes, run: runBridged(for:), administer: administer)
    }

    private func play(on cluster: BridgedCluster, run: (Interval) -> Void, administer: (PortScript.Step) -> Void)
        -> [String: [String]]
    {
        let programs = PortPrograms(on: cluster)
        func host(of node: Int) -> Int {
            cluster.isLegacy[node] ? cluster.legacyHosts[node].number : cluster.totemHosts[node].number
        }
        for step in script.steps {
            let deadline = cluster.network.now + Self.callLimit
            switch step {
            case .bind(let node, let port):
                programs.bind(port, on: node)
                programs.send(0, on: port, from: node, to: nil)
                while !programs.isBound(port, on: node), cluster.network.now < deadline { run(.microseconds(50)) }
            case .close(let node, let port):
                // A kernel's send blocks until the message is on the wire.
                while (cluster.legacyHosts[node].engine?.queuedMessages ?? 0) > 0, cluster.network.now < deadline {
                    run(.milliseconds(1))
                }
                programs.close(port, on: node)
            case .send(let node, let port, let target, let count, let length):
                for _ in 0..<count { programs.send(length, on: port, from: node, to: target) }
            case .ask(let node, let port, let target): programs.ask(target, for: port, from: node)
            case .jump(let jump): BusySender(jump, on: cluster, programs: programs).play(run: run)
            case .flood(let node, let target, let count):
                flood(count, from: node, to: target, programs, on: cluster.network, run: run)
            case .stall(let node): cluster.network.pause(host(of: node))
            case .resume(let node): cluster.network.resume(host(of: node))
            case .wait(let time): run(time)
            case .restart, .swap: administer(step)
            case .settle:
                for _ in 0..<Self.settlingSeconds {
                    run(.seconds(1))
                    programs.repeatQuestions()
                }
            }
        }
        return programs.observations
    }

    private func flood(
        _ count: Int,
        from node: Int,
        to target: Int,
        _ programs: PortPrograms,
        on network: VirtualNetwork,
        run: (Interval) -> Void
    ) {
        let port = PortScript.commonPort
        let earlier = programs.received(on: port, from: node, at: target)
        for sent in 1...count {
            programs.send(0, on: port, from: node, to: target)
            guard sent.isMultiple(of: Self.floodWindow) else { continue }
            let deadline = network.now + Self.callLimit
            while programs.received(on: port, from: node, at: target) < earlier + sent {
                guard network.now < deadline else { return differences.append("a flood stalled at \(sent)") }
                run(.milliseconds(5))
            }
        }
    }

    private func administer(_ step: PortScript.Step) {
        guard let active else { return }
        guard case .restart(let downtime) = step else { return active.handOver() }
        active.proxies.decide { machine, now, _ in machine.planRestart(at: now) }
        restart = (active, downtime, pair.network.now + pair.random.interval(upTo: .milliseconds(2)))
    }

    private func runBridged(for time: Interval) {
        let end = pair.network.now + time
        while let next = restart?.next, next <= end {
            pair.run(for: next - pair.network.now)
            advanceRestart()
        }
        pair.run(for: end - pair.network.now)
    }

    private func advanceRestart() {
        guard let (bridge, downtime, now) = restart.take() else { return }
        guard bridge.proxies.isActive else { return bridge.start() }
        var draining = BridgeMachine.Draining.ready
        if drains { bridge.proxies.decide { draining = $0.drainForRestart(at: $1, into: &$2) } }
        switch draining {
        case .waiting: restart = (bridge, downtime, now + Self.restartPoll)
        case .givenUp: break
        case .ready:
            bridge.kill(withHost: false)
            restarts += 1
            restart = (bridge, downtime, now + downtime)
        }
    }
}
