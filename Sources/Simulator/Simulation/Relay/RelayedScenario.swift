import EngineKit
import TotemNode
import VirtualNetworking

/// Rolling upgrades under message load, checked against extended virtual synchrony like rings of a single generation.
public struct RelayedScenario: Scenario {
    public private(set) var name: String
    /// Number of hosts.
    public var hosts: Int
    /// The faults to inject.
    public var mix: FaultMix
    /// Whether the address order is the reverse of the node id order.
    public var reversesAddresses = false
    /// How old nodes use their networks: with one that is not `none` there are two, which fail in turns.
    public var mode = RedundantRingMode.none
    /// Links of knet between upgraded nodes; 0 when they speak over udpu.
    public var links = 0
    /// Whether every other node was upgraded before, and only two more are.
    public var isHalfway = false
    /// Whether nodes are also rolled back, and relays die.
    public var isRestless = false
    /// The maximum number of messages in a run.
    public var messages = 150

    /// The time allowed for upgrading one node.
    private static let step = Interval.seconds(5)

    /// A cluster of `hosts` that suffers `mix`.
    public init(name: String, hosts: Int, mix: FaultMix) {
        self.name = name
        self.hosts = hosts
        self.mix = mix
    }

    public func script(seed: UInt64) -> Script<RelayedCommand> {
        var random = RandomSource(seed: seed)
        var faults = random.fork()
        var script = Script<RelayedCommand>()
        let start = Instant(nanoseconds: 1_000_000_000)
        let order = (0..<hosts).filter { !startsUpgraded($0) }.shuffled(using: &random)
        let most = isHalfway ? 2 : hosts
        let span = Self.step * Int64(most + 1)
        // Some runs end halfway.
        let moves = random.chance(0.5) ? most : 1 + random.below(most)
        for (index, host) in order.prefix(moves).enumerated() {
            let time = start + Self.step * Int64(index) + .seconds(2) + random.interval(upTo: .seconds(2))
            script.add(.change(host: host, isUpgraded: true, pause: random.interval(upTo: .seconds(2))), at: time)
            guard isRestless else { continue }
            if random.chance(0.2) {
                script.add(
                    .change(host: host, isUpgraded: false, pause: random.interval(upTo: .seconds(2))),
                    at: time + .seconds(5)
                )
            }
            if random.chance(0.5) {
                script.add(.replaceRelay(host: host), at: time + random.interval(upTo: .seconds(10)))
            }
        }
        for _ in 0..<random.below(messages + 1) {
            script.add(
                .send(host: random.below(hosts), length: length(&random)),
                at: start + random.interval(upTo: span)
            )
        }
        script.add(mix.schedule(hosts: 0..<hosts, from: start + RingScenario.quietStart, random: &faults))
        if mode != .none { addFailuresOfNetworks(to: &script, from: start + RingScenario.quietStart, span, &faults) }
        return script.sorted()
    }

    /// One network fails after the other, everywhere or for one host.
    private func addFailuresOfNetworks(
        to script: inout Script<RelayedCommand>,
        from start: Instant,
        _ span: Interval,
        _ random: inout RandomSource
    ) {
        var time = start
        var network = random.below(2)
        while time < start + span {
            time = time + random.interval(upTo: .seconds(6))
            if random.chance(0.5) {
                script.add(.cut(network: network), at: time)
            } else {
                script.add(.unplug(host: random.below(hosts), network: network), at: time)
            }
            time = time + random.interval(upTo: .seconds(8))
            script.add(.heal, at: time)
            network = 1 - network
        }
    }

    /// The same scenario with the address order reversed.
    fileprivate var reversed: RelayedScenario {
        var result = self
        result.name = name + "-reversed"
        result.reversesAddresses = true
        return result
    }

    private func startsUpgraded(_ host: Int) -> Bool { isHalfway && host % 2 == 1 }

    private func length(_ random: inout RandomSource) -> Int {
        switch random.below(20) {
        case 0: MessageLabel.size + random.below(60_000)
        case 1...4: MessageLabel.size + random.below(5000)
        default: MessageLabel.size + random.below(300)
        }
    }

    public func run(seed: UInt64, script: Script<RelayedCommand>, tap: VirtualNetwork.Tap?) -> RunResult {
        let cluster = RelayedCluster(
            RelayedNetworks(hosts: hosts, mode: mode, links: links, reversesAddresses: reversesAddresses),
            upgraded: (0..<hosts).map(startsUpgraded),
            seed: seed
        )
        cluster.network.tap = tap
        cluster.run(script)
        cluster.repair()
        cluster.network.run(until: cluster.network.now + RingScenario.convergenceLimit, perform: cluster.perform)
        var violations = cluster.convergenceViolations() + cluster.faultyNetworks()
        let rings = cluster.rings
        cluster.network.run(until: cluster.network.now + RingScenario.stability, perform: cluster.perform)
        if violations.isEmpty, cluster.rings != rings {
            violations.append(Violation("a healthy ring stays", "\(rings) became \(cluster.rings)"))
        }
        violations += ExtendedVirtualSynchrony.violations(of: cluster.history, expectsSelfDelivery: violations.isEmpty)
        return RunResult(
            violations: violations,
            digest: cluster.network.digest,
            deliveries: cluster.network.deliveries,
            trace: violations.isEmpty ? [] : cluster.history.trace
        )
    }
}

/// Families of upgrades from corosync 2 to corosync 3.
public enum RelayedFamilies {
    /// Every family, all but the largest with ids in the order of addresses and against it.
    public static let all: [RelayedScenario] = small.flatMap { scenario in [scenario, scenario.reversed] } + [large]

    private static let small: [RelayedScenario] = [
        family("relay-quiet", hosts: 3) { _ in },
        family("relay-two", hosts: 2) { $0.mix.crashes = true },
        family("relay-loss", hosts: 4) {
            $0.mix.loss = 0.3
            $0.mix.jitter = .milliseconds(3)
        },
        family("relay-crashes", hosts: 4) { $0.mix.crashes = true },
        family("relay-partitions", hosts: 5) { $0.mix.partitions = true },
        family("relay-restless", hosts: 4) { $0.isRestless = true },
        family("relay-everything", hosts: 5, everything),
        twoNetworks("relay-passive", .passive, hosts: 4, links: 2) { _ in },
        twoNetworks("relay-passive-loss", .passive, hosts: 3, links: 1) { $0.mix.loss = 0.3 },
        twoNetworks("relay-passive-everything", .passive, hosts: 5, links: 2, everything),
        twoNetworks("relay-active", .active, hosts: 4, links: 2) { _ in },
        twoNetworks("relay-active-loss", .active, hosts: 3, links: 2) { $0.mix.loss = 0.3 },
        twoNetworks("relay-active-everything", .active, hosts: 5, links: 1, everything),
    ]

    private static let large = family("relay-large", hosts: 32) {
        $0.isHalfway = true
        $0.mix.crashes = true
        $0.messages = 40
    }

    private static func everything(_ scenario: inout RelayedScenario) {
        scenario.mix.crashes = true
        scenario.mix.pauses = true
        scenario.mix.partitions = true
        scenario.mix.loss = 0.3
        scenario.mix.jitter = .milliseconds(20)
        scenario.isRestless = true
    }

    private static func family(_ name: String, hosts: Int, _ adjust: (inout RelayedScenario) -> Void) -> RelayedScenario
    {
        var scenario = RelayedScenario(
            name: name,
            hosts: hosts,
            mix: FaultMix(count: 6, span: .seconds(15), duration: .milliseconds(20)...(.seconds(12)))
        )
        adjust(&scenario)
        return scenario
    }

    private static func twoNetworks(
        _ name: String,
        _ mode: RedundantRingMode,
        hosts: Int,
        links: Int,
        _ adjust: (inout RelayedScenario) -> Void
    ) -> RelayedScenario {
        family(name, hosts: hosts) {
            $0.mode = mode
            $0.links = links
            adjust(&$0)
        }
    }
}
