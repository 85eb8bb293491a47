import Bridging
import CmanNode
import EngineKit
import Sides
import TotemNode
import TotemWire
import VirtualNetworking

/// Clusters halfway through an upgrade, checked against the bridge's guarantees (docs/upgrade/bridge-messages.md).
public struct BridgedScenario: Scenario {
    public let name: String
    /// Native legacy members at the beginning.
    public var legacy: Int
    /// Native processors at the beginning.
    public var totem: Int
    /// Transport of the ring.
    public var transport: RingTransport.Kind
    /// The generation whose protocol the ring speaks.
    public var generation: TotemGeneration
    /// The implementation that the legacy members emulate.
    public var profile: CmanConfiguration.Profile
    /// The faults to inject. Faults of machine `legacy + totem` hit the bridge.
    public var mix: FaultMix
    /// Whether faults hit the bridge too.
    public var disturbsBridge: Bool
    /// Faults of the bridge alone. If this is set, no native legacy member may be lost while it runs, so `mix` should
    /// only crash nodes.
    public var bridgeFaults: FaultMix?
    /// The maximum number of nodes that move to the other side.
    public var moves: Int
    /// The maximum number of messages in a run.
    public var messages: Int
    /// If set, every node also broadcasts with this period, so that any fault hits a stream of messages.
    var streamPeriod: Interval?
    /// Kills of the bridge's process, after which it may resume.
    var restarts: BridgeRestarts?
    /// Whether an administrator changes votes, expected votes and the version around each fault.
    var changesSettings = false
    /// Whether each seed has timers of its own.
    var drawsTimers = false
    /// The behaviour of the legacy proxies. A control changes it, to show that the checks notice.
    package var proxyRules = CmanProfileRules(.ringbridge)
    /// A control turns it off, to show that the checks notice.
    var keepsJournal = true
    /// If set, a run fails when this calls the bridge healthy although it is not.
    package var healthVerdict: HealthVerdict?

    /// All members have found each other by then.
    static let formation = Interval.seconds(180)
    /// How long the effects of faults may last before the operator intervenes.
    static let aftermath = Interval.seconds(120)
    /// The longest time that the cluster may take to converge.
    private static let convergenceLimit = Interval.seconds(400)
    /// How long a converged cluster must stay so.
    static let stability = Interval.seconds(30)
    /// The datagram limit of a run. The busiest healthy run uses a fifth of it.
    private static let deliveryLimit = 2_000_000

    /// Clusters of `legacy` and `totem` native members that suffer `mix`.
    public init(
        name: String,
        legacy: Int,
        totem: Int,
        transport: RingTransport.Kind = .udpu,
        profile: CmanConfiguration.Profile = .ringbridge,
        mix: FaultMix,
        disturbsBridge: Bool = false,
        moves: Int = 0,
        messages: Int = 120,
        generation: TotemGeneration = .corosync3
    ) {
        self.name = name
        self.legacy = legacy
        self.totem = totem
        self.transport = transport
        self.generation = generation
        self.profile = profile
        self.mix = mix
        self.disturbsBridge = disturbsBridge
        self.moves = moves
        self.messages = messages
    }

    var nodes: Int { legacy + totem }

    func timers(seed: UInt64) -> SiteTimers? { drawsTimers ? SiteTimers(seed: seed) : nil }

    /// The factor by which a seed's timers lengthen every wait for the cluster.
    func timeScale(seed: UInt64) -> Int64 { timers(seed: seed)?.timeScale ?? 1 }

    public func script(seed: UInt64) -> Script<BridgedCommand> {
        var random = RandomSource(seed: seed)
        var faults = random.fork()
        var script = Script<BridgedCommand>()
        let start = Instant(nanoseconds: 1_000_000_000)
        for machine in 0...nodes { script.add(.restart(host: machine), at: start + random.interval(upTo: .seconds(3))) }
        let begin = start + (bridgeFaults == nil ? Self.formation : Self.formation / 2)
        let span = mix.span + mix.duration.upperBound
        var time = begin
        for _ in 0..<random.below(messages + 1) {
            time =
                random.chance(0.7)
                ? time + random.interval(upTo: .milliseconds(20)) : begin + random.interval(upTo: span)
            let length = MessageLabel.size + random.below(random.chance(0.2) ? 1400 : 100)
            script.add(
                .send(node: random.below(nodes), to: random.chance(0.3) ? random.below(nodes) : nil, length: length),
                at: time
            )
        }
        for _ in 0..<random.below(moves + 1) {
            script.add(.move(node: random.below(nodes)), at: begin + random.interval(upTo: span))
        }
        script.add(mix.schedule(hosts: 0..<(disturbsBridge ? nodes + 1 : nodes), from: begin, random: &faults))
        if var mix = bridgeFaults {
            mix.victim = nodes
            script.add(mix.schedule(hosts: 0..<nodes + 1, from: begin, random: &faults))
        }
        if let restarts { script.add(restarts.schedule(of: nodes, from: begin, over: span, random: &faults)) }
        if restarts == .underLoad { BridgeRestarts.addFloods(to: &script, nodes: nodes, random: &random) }
        if let streamPeriod {
            for node in 0..<nodes {
                var time = begin + random.interval(upTo: streamPeriod)
                while time < begin + span + Self.stability {
                    script.add(.send(node: node, to: nil, length: MessageLabel.size), at: time)
                    time = time + streamPeriod
                }
            }
        }
        return script.sorted()
    }

    /// Runs `script` to its last step, and ends the faults. With `control`, the bridge is replaced at that time.
    func play(
        seed: UInt64,
        script: Script<BridgedCommand>,
        tap: VirtualNetwork.Tap?,
        control: (Control, Instant)? = nil
    ) -> BridgedCluster {
        let cluster = BridgedCluster(
            legacy: legacy,
            totem: totem,
            transport: transport,
            generation: generation,
            profile: profile,
            timers: timers(seed: seed),
            seed: seed
        )
        cluster.network.tap = tap
        if bridgeFaults != nil { cluster.quietenRing() }
        if restarts != nil { cluster.keepResumeState() }
        if restarts == .underLoad { cluster.prepareKillsUnderLoad(at: script.kills, seed: seed) }
        cluster.bridgeHost?.keepsJournal = keepsJournal
        if let (control, time) = control { cluster.schedule(control, at: time) }
        if control == nil, healthVerdict != nil { cluster.sampleStatus() }
        cluster.bridgeHost?.configuration.legacy.rules = proxyRules
        cluster.schedule(script)
        if changesSettings {
            let faults = script.steps.compactMap { step in if case .fault = step.action { step.time } else { nil } }
            for fault in Set(faults).sorted() where fault > Instant.zero + Self.formation / 2 {
                for (time, node, change) in SettingChange.draw(around: fault, nodes: nodes, seed: seed) {
                    cluster.schedule(change, on: node, at: time)
                }
            }
        }
        cluster.network.run(until: script.steps.last?.time ?? cluster.network.now, perform: cluster.perform)
        cluster.repair()
        return cluster
    }

    public func run(seed: UInt64, script: Script<BridgedCommand>, tap: VirtualNetwork.Tap?) -> RunResult {
        let cluster = play(seed: seed, script: script, tap: tap)
        let timeScale = timeScale(seed: seed)
        if bridgeFaults == nil {
            cluster.run(for: Self.aftermath * timeScale)
            cluster.fence()
            cluster.run(for: Self.convergenceLimit * timeScale)
        } else {
            // Nothing is decided before silent nodes have been noticed. A kernel master that cannot finish gives up
            // after ten restarts.
            cluster.run(for: Self.stability * timeScale)
            if changesSettings { cluster.repairVersion() }
            cluster.run(atMost: Self.aftermath * 2 * timeScale) { $0.isWhole }
            cluster.noteHangingMembers()
            cluster.fence()
            cluster.run(atMost: Self.convergenceLimit * timeScale) { $0.isWhole }
            cluster.run(for: Self.stability * timeScale)
        }
        var violations = [cluster.harm].compactMap { $0 } + cluster.violations + cluster.convergenceViolations()
        let isWhole = violations.isEmpty
        if cluster.network.deliveries > Self.deliveryLimit {
            violations.append(Violation("traffic is bounded", "\(cluster.network.deliveries) datagrams"))
        }
        let isSeamless = restarts == .underLoad
        violations += cluster.messageViolations(expectsDelivery: isWhole && (isSeamless || !cluster.hasBridgeCrashed))
        violations += cluster.gapViolations(isWhole: isWhole)
        violations += cluster.membershipViolations()
        if let restarts, restarts != .any {
            violations += cluster.restartViolations(in: script, isSeamless: isSeamless)
        }
        if let healthVerdict { violations += cluster.healthViolations(healthVerdict) }
        if bridgeFaults != nil, let loss = cluster.ringLosses.first {
            violations.append(Violation("no healthy ring member is lost", loss))
        }
        // Later losses follow from the first.
        var kernelLoss: KernelLoss?
        if bridgeFaults != nil, let first = cluster.losses.first {
            kernelLoss = excuse(for: first, outages: cluster.outages, seed: seed, script: script)
            if kernelLoss == nil { violations.append(Violation("no healthy native member is lost", first.detail)) }
        }
        let exceptions = Set(violations.compactMap(\.exception))
        violations.removeAll { $0.exception != nil }
        if let status = cluster.bridge?.status(at: cluster.network.now), !violations.isEmpty {
            cluster.note(.state("bridge: \(status.counters)"), of: ProcessID(host: 2 * nodes, incarnation: 1))
        }
        var result = RunResult(
            violations: violations,
            exceptions: HistoricalException.allCases.filter(exceptions.contains),
            digest: cluster.network.digest,
            deliveries: cluster.network.deliveries,
            trace: violations.isEmpty ? [] : cluster.history.trace
        )
        result.kernelLoss = kernelLoss
        return result
    }
}
