import Bridging
import ClusterServices
import CmanNode
import EngineKit
import Sides
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

/// A cluster halfway through its upgrade: native members of both sides, and the bridge between them.
///
/// Of `n` nodes, node `k` is host `k` on the legacy side and host `n + k` on the Totem side; the bridge is host `2n`.
package final class BridgedCluster {
    static let port: UInt8 = 20
    /// The legacy members' broadcast address.
    package static let legacyGroup = Endpoint(IPAddress(ipv4: 0x0A01_FFFF), 6809)

    /// The address of a node on the legacy side: 10.1.0.0 and its id.
    package static func legacyEndpoint(_ node: UInt32) -> Endpoint {
        Endpoint(IPAddress(ipv4: 0x0A01_0000 + node), 6809)
    }

    /// A node that moves is started on its new side this long after it left the old one, or later if the bridge still
    /// has its address.
    private static let moveTime = Interval.seconds(5)

    /// The longest time until the bridge has given up the address of a node that left the other side.
    private static let releaseLimit = Interval.seconds(120)

    /// A loss rate that must not cost any node its membership: four consecutive copies of a message or their
    /// acknowledgements are never lost.
    private static let bearableLoss = 0.03

    private enum Task {
        case script(Script<BridgedCommand>.Action)
        case finishProbing(UInt32, SideID)
        case control(Control)
        case change(SettingChange, node: Int)
        case sampleStatus
        case call((BridgedCluster) -> Void)
        case startNode(Int, wasLegacy: Bool, since: Instant)
    }

    package let network: VirtualNetwork
    let setup: BridgedSetup
    /// The node id of each host except the bridge.
    let nodeIDs: [UInt32]
    let count: Int
    private(set) var history: LegacyHistory
    var ringHistory: RingHistory
    var clientViews = ClientViews()
    package internal(set) var noticed: NoticedChanges
    var violations: [Violation] = []
    /// The first packet of ours that has harmed a native legacy member, or would have if that were a kernel.
    var harm: Violation?
    /// The version of cluster.conf that a legacy node starts with.
    var configVersion: UInt32
    /// Native legacy members that ran, and lost their membership, in order of time.
    var losses: [Loss] = []
    /// The last join that a native member has mastered.
    var lastJoin: Join?
    var staleAcknowledgements: StaleAcknowledgements
    /// Nodes whose latest JOINREQ came from a proxy.
    var proxied: Set<UInt32> = []
    /// Machines that nothing from the bridge reaches, because of a fault of their link to it.
    var outOfReach: Set<Int> = []
    /// When a fault left the bridge unable to reach any native legacy member.
    var outages: [Instant] = []
    /// The bridge's status, sampled once a second.
    private(set) var statusSamples: [StatusSample] = []
    /// When the ring delivered each message to its own sender.
    var orderedOnRing: [MessageLabel: Instant] = [:]
    /// For each process on the ring, the native processes in its last ring.
    var ringMates: [ProcessID: [UInt32: ProcessID]] = [:]
    /// Native ring members that another one lost while they ran.
    var ringLosses: [String] = []
    /// Whether the legacy side was settled when the bridge was replaced.
    private(set) var wasSettledAtControl = false
    /// When each client on a ring without cman learned that it is in its group.
    var groupJoins: [ProcessID: Instant] = [:]
    /// If set, these get the members' events, and the histories get none.
    weak var programs: (any NodePrograms)?
    /// Messages that must arrive even if the sender was told of a failure.
    private(set) var owedToAll: Set<MessageLabel> = []
    private(set) var legacyHosts: [EngineHost<LegacyPart>] = []
    private(set) var totemHosts: [EngineHost<TotemPart>] = []
    /// Whether each node lives on the legacy side.
    package var isLegacy: [Bool]
    /// Nodes that were hit by a fault or moved, and so may legitimately be lost.
    private(set) var disturbed: Set<UInt32> = []

    /// A crash of the bridge may cost messages that it acknowledged early.
    private(set) var hasBridgeCrashed = false
    /// Nodes that have left one side and have not come back on the other.
    private(set) var moving: Set<Int> = []

    private var random: RandomSource
    private var tasks: [Task] = []
    private var sent: [ProcessID: Int] = [:]
    private(set) var parts: (legacy: LegacyPart, totem: TotemPart)?
    private(set) var bridgeHost: BridgeHost?

    /// Nodes with the ids from 1 and one vote each, of which the first `legacy` start on the legacy side.
    convenience init(
        legacy: Int,
        totem: Int,
        transport: RingTransport.Kind,
        generation: TotemGeneration,
        profile: CmanConfiguration.Profile,
        timers: SiteTimers? = nil,
        seed: UInt64
    ) {
        let machines = 0..<legacy + totem
        var setup = BridgedSetup(
            cluster: "alpha",
            nodes: machines.map { (UInt32($0 + 1), "node\($0 + 1)", 1) },
            transport: transport,
            generation: generation,
            profile: profile
        )
        if let timers { (setup.bridge.legacy.timers, setup.bridge.totem.timers) = (timers.legacy, timers.ring) }
        self.init(setup, isLegacy: machines.map { $0 < legacy }, seed: seed)
    }

    /// All machines start out stopped.
    package init(_ setup: BridgedSetup, isLegacy: [Bool], seed: UInt64) {
        var random = RandomSource(seed: seed)
        network = VirtualNetwork(seed: random.next())
        self.random = random
        self.setup = setup
        self.isLegacy = isLegacy
        configVersion = setup.bridge.legacy.configVersion
        let ids = setup.transport.nodeIDs
        count = ids.count
        nodeIDs = ids + ids
        let profiles = ids.map { _ in setup.profile } + ids.map { _ in .ringbridge }
        history = LegacyHistory(nodeIDs: nodeIDs, profiles: profiles)
        history.proxiedHosts = count..<2 * count
        ringHistory = RingHistory(nodeIDs: nodeIDs)
        noticed = NoticedChanges(nodeIDs: ids)
        staleAcknowledgements = StaleAcknowledgements(nodes: ids)
        let parts = (legacy: LegacyPart(cluster: self), totem: TotemPart(cluster: self))
        self.parts = parts
        legacyHosts = (0..<count).map { EngineHost(environment: parts.legacy, network: network, number: $0) }
        totemHosts = (0..<count).map { EngineHost(environment: parts.totem, network: network, number: count + $0) }
        attach()
    }

    private func attach() {
        for host in legacyHosts {
            network.join(Self.legacyGroup, host: network.attach(host))
            network.takeDown(host.number)
        }
        for host in totemHosts {
            let number = network.attach(host)
            if setup.transport.kind == .udp { network.join(RingTransport.group, host: number) }
            network.takeDown(number)
        }
        let bridge = BridgeHost(on: network, configuration: setup.bridge, transport: setup.transport)
        bridge.answer = { [unowned self] node, side, delay in
            schedule(.finishProbing(node, side), at: network.now + delay)
        }
        bridge.observer = { [unowned self] event in
            switch event {
            case .alarm, .note, .stopped:
                note(.state("bridge: \(event)"), of: ProcessID(host: 2 * count, incarnation: 1))
            default: break
            }
        }
        bridge.legacyObserver = { [unowned self] in checkProxy(sending: $0, to: $1) }
        bridgeHost = bridge
    }

    /// The bridge, while its process runs.
    var bridge: BridgeEngine? { bridgeHost?.engine }

    func note(_ fact: LegacyHistory.Fact, of process: ProcessID) {
        history.add(fact, of: process, at: network.now)
    }

    // MARK: Running

    func schedule(_ script: Script<BridgedCommand>) {
        for step in script.steps { schedule(.script(step.action), at: step.time) }
    }

    func schedule(_ change: SettingChange, on node: Int, at time: Instant) {
        schedule(.change(change, node: node), at: time)
    }

    func schedule(at time: Instant, _ body: @escaping (BridgedCluster) -> Void) { schedule(.call(body), at: time) }

    /// Starts machine `machine` at `time` unless it runs then.
    func scheduleStart(of machine: Int, at time: Instant) {
        schedule(.script(.fault(.restart(host: machine))), at: time)
    }

    /// Handles the exit of the daemon on `machine` by restarting the machine.
    func restart(_ machine: Int) {
        schedule(.script(.fault(.crash(host: machine))), at: network.now)
        scheduleStart(of: machine, at: network.now + Self.reboot)
    }

    /// Samples the bridge's status from now on.
    func sampleStatus() {
        schedule(.sampleStatus, at: network.now + .seconds(1))
        // `ringbridge status` recognises a stopped process by the age of its answer.
        guard let bridge, !network.isPaused(2 * count) else { return }
        let now = network.now
        var seen = BridgeObservation(
            status: bridge.status(at: now),
            ring: bridge.ringDoubts(at: now),
            timers: setup.bridge.legacy.timers
        )
        for id in nodeIDs {
            seen.hellos[id] = bridgeHost?.lastHellos[Self.legacyEndpoint(id).address].map { ($0.hello, now - $0.time) }
        }
        statusSamples.append(StatusSample(time: now, seen: seen, isSplit: !isWhole))
    }

    /// Makes this a control run: from `time` on there is no bridge.
    func schedule(_ control: Control, at time: Instant) { schedule(Task.control(control), at: time) }

    /// Whether the address that `node` has on the ring is its own host's, and not the bridge's.
    func livesOnRing(_ node: UInt32) -> Bool {
        guard let index = nodeIDs.firstIndex(of: node) else { return false }
        let belongsToRing = !isLegacy[index] && !moving.contains(index)
        return belongsToRing || totemHosts[index].engine != nil
    }

    /// Makes the ring hold its token after two idle rotations instead of thirty, which spares runs about the legacy
    /// side most of their datagrams.
    func quietenRing() {
        bridgeHost?.configuration.totem.timers.sequenceUnchanged = 2
        parts?.totem.timers = bridgeHost?.configuration.totem.timers
    }

    /// Makes a crash of the bridge kill only its process, so that the next one can resume.
    func keepResumeState() { bridgeHost?.keepsResumeState = true }

    private func schedule(_ task: Task, at time: Instant) {
        tasks.append(task)
        network.schedule(step: tasks.count - 1, at: time)
    }

    package func run(for interval: Interval) {
        network.run(until: network.now + interval, perform: perform)
    }

    /// Runs until `condition` holds, which is checked once a second.
    func run(atMost limit: Interval, until condition: (BridgedCluster) -> Bool) {
        let end = network.now + limit
        while network.now < end, !condition(self) { run(for: .seconds(1)) }
    }

    func perform(_ number: Int) {
        switch tasks[number] {
        case .script(.fault(let fault)): apply(fault)
        case .script(.command(.send(let node, let target, let length))): send(length, from: node, to: target)
        case .script(.command(.move(let node))): move(node)
        case .control(let control):
            wasSettledAtControl = isSettled
            let proxies = bridge?.legacyEngines ?? []
            switch control {
            case .powerFailure: bridgeHost?.replace(with: []) { _ in false }
            case .kernels: bridgeHost?.replace(with: proxies.filter { $0.state == .member }) { _ in false }
            case .restrainedKernels: bridgeHost?.replace(with: proxies) { [unowned self] in accusation(in: $0) != nil }
            }
        case .change(let change, let node): perform(change, on: node)
        case .sampleStatus: sampleStatus()
        case .call(let body): body(self)
        case .finishProbing(let node, let side): bridgeHost?.finishProbing(node, side)
        case .startNode(let node, let wasLegacy, let since): startMoved(node, wasLegacy: wasLegacy, since: since)
        }
    }

    /// Hosts of machine `machine`: a node's, or the bridge's.
    private func hosts(of machine: Int) -> Set<Int> { machine == count ? [2 * count] : [machine, count + machine] }

    private func runningHost(of machine: Int) -> Int {
        machine == count ? 2 * count : isLegacy[machine] ? machine : count + machine
    }

    /// Faults name machines: the nodes from 0, then the bridge.
    package func apply(_ fault: Fault) {
        noteOutage(by: fault)
        switch fault {
        case .links(let profile) where profile.loss <= Self.bearableLoss: break
        case .isolate, .block, .link, .links: disturbed.formUnion(nodeIDs)
        default: break
        }
        switch fault {
        case .crash(let machine): crash(machine)
        case .restart(let machine): start(machine)
        case .pause(let machine):
            disturb(machine)
            network.apply(.pause(host: runningHost(of: machine)))
        case .resume(let machine):
            for host in hosts(of: machine) { network.apply(.resume(host: host)) }
        case .isolate(let machines):
            network.apply(.isolate(hosts: machines.reduce(into: []) { $0.formUnion(hosts(of: $1)) }))
        case .block(let from, let to):
            for source in hosts(of: from) {
                for target in hosts(of: to) where source != target { network.apply(.block(from: source, to: target)) }
            }
        case .link(let profile, let from, let to):
            for source in hosts(of: from) {
                for target in hosts(of: to) { network.apply(.link(profile, from: source, to: target)) }
            }
        case .links, .cut, .heal: network.apply(fault)
        }
    }

    private func disturb(_ machine: Int) {
        if machine < count { disturbed.insert(nodeIDs[machine]) } else { disturbed.formUnion(nodeIDs) }
    }

    /// Starts machine `machine` unless it runs.
    package func start(_ machine: Int) {
        guard machine < count else {
            if bridgeHost?.engine == nil { bridgeHost?.start(seed: random.next()) }
            return
        }
        let node = nodeIDs[machine]
        guard let parts, !moving.contains(machine), !isRunning(machine) else { return }
        noticed.start(machine)
        if isLegacy[machine] {
            let host = legacyHosts[machine]
            claim(Self.legacyEndpoint(node), for: host.number)
            parts.legacy.forget(machine)
            staleAcknowledgements.forget(node)
            var member = setup.member(machine)
            member.configVersion = configVersion
            host.start(CmanNode(configuration: member, seed: random.next()))
            note(.state("started"), of: host.process)
            host.command { engine, now, effects in engine.join(at: now, into: &effects) }
        } else {
            let host = totemHosts[machine]
            claim(RingTransport.endpoint(of: node), for: host.number)
            host.start(parts.totem.engine(of: machine, seed: random.next()))
            note(.state("started"), of: host.process)
            parts.totem.start(host)
        }
    }

    private func claim(_ endpoint: Endpoint, for host: Int) {
        if let holder = network.holder(of: endpoint), holder == 2 * count, network.isUp(holder) {
            violations.append(
                Violation(
                    "no double identity",
                    "the bridge holds \(endpoint) when its host starts at \(network.now.seconds)"
                )
            )
        }
        network.bind(endpoint, to: host)
    }

    package func crash(_ machine: Int) {
        disturb(machine)
        guard machine < count else {
            hasBridgeCrashed = true
            bridgeHost?.datagramLimit = nil
            bridgeHost?.crash()
            return
        }
        end(machine)
    }

    private func end(_ machine: Int) {
        if legacyHosts[machine].engine != nil {
            end(legacyHosts[machine]) { network.release(Self.legacyEndpoint(nodeIDs[machine]), of: $0) }
        }
        if totemHosts[machine].engine != nil {
            end(totemHosts[machine]) { network.release(RingTransport.endpoint(of: nodeIDs[machine]), of: $0) }
        }
    }

    private func end<Part>(_ host: EngineHost<Part>, release: (Int) -> Void) {
        note(.state("ended"), of: host.process)
        history.end(host.process, at: network.now)
        ringHistory.end(host.process)
        host.crash()
        release(host.number)
    }

    /// Starts a clean leave. The node runs until it is crashed.
    package func leave(_ node: Int) {
        legacyHosts[node].command { engine, now, effects in engine.leave(removed: false, at: now, into: &effects) }
        totemHosts[node].command { engine, now, effects in engine.leave(at: now, into: &effects) }
    }

    private func move(_ node: Int) {
        guard !moving.contains(node) else { return }
        disturb(node)
        guard members(seenBy: node) != nil else { return }
        leave(node)
        moving.insert(node)
        schedule(.startNode(node, wasLegacy: isLegacy[node], since: network.now), at: network.now + Self.moveTime)
    }

    /// The second half of a move: the operator checks that the bridge has released the address.
    private func startMoved(_ node: Int, wasLegacy: Bool, since: Instant) {
        if isLegacy[node] == wasLegacy {
            end(node)
            isLegacy[node].toggle()
        }
        guard isAddressHeld(of: node) else {
            moving.remove(node)
            return start(node)
        }
        if network.now - since > Self.releaseLimit {
            let detail = "node \(nodeIDs[node]) on \(side(of: node)) is held since \(since.seconds)"
            violations.append(Violation("addresses are given up", detail))
        } else {
            schedule(.startNode(node, wasLegacy: wasLegacy, since: since), at: network.now + .seconds(1))
        }
    }

    package func send(_ length: Int, from node: Int, to target: Int?, isOwedToAll: Bool = false) {
        let process = isLegacy[node] ? legacyHosts[node].process : totemHosts[node].process
        let label = MessageLabel(
            host: process.host,
            incarnation: process.incarnation,
            number: sent[process, default: 0] + 1
        )
        // Programs on the ring know nothing of the kernel's limit: the bridge has to refuse what they send.
        let isUnsafe = setup.profile == .kernel && CmanNode.unsafePayloads.contains(length)
        let payload = label.payload(length: isUnsafe && isLegacy[node] ? MessageLabel.safeLength(length) : length)
        let targetID = target.map { nodeIDs[$0] } ?? 0
        guard target != node, let parts else { return }
        // Record it for the total order too. A processor that is alone delivers at once.
        ringHistory.add(.sent(label), of: process, at: network.now)
        let isAccepted =
            isLegacy[node]
            ? parts.legacy.send(payload, label: label, to: targetID, from: legacyHosts[node])
            : parts.totem.send(payload, label: label, to: targetID, from: totemHosts[node])
        if isAccepted { sent[process, default: 0] += 1 }
        if isAccepted, isOwedToAll { owedToAll.insert(label) }
        if isAccepted, isUnsafe, !isLegacy[node] { note(.failed(label, .tooLarge(length)), of: process) }
    }
}

extension EngineHost {
    /// The host's current incarnation.
    var process: ProcessID { ProcessID(host: number, incarnation: incarnation) }
}
