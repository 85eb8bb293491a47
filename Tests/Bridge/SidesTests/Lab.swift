import BridgeDecisions
import Bridging
import ClusterServices
import CmanNode
import CmanWire
import EngineKit
import Sides
import Simulation
import Testing
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

/// Native members of both protocols with a program on each, and a bridge between them.
final class Lab {
    /// A message as a member's program got it.
    struct Received: Hashable {
        var source: UInt32
        var target: UInt32
        var number: UInt32
    }

    /// The program on a native member.
    struct Program {
        var inbox: [Received] = []
        /// When each message of `inbox` reached a legacy member's socket.
        var arrivals: [Instant] = []
        /// The messages still to be sent, which are fed to the engine as its queue drains.
        var outbox: [(target: UInt32, number: UInt32)] = []
        var underWay = 0
        /// Every node that its member ever removed from its membership.
        var lost: [UInt32] = []
        /// The sender of each PORTCLOSED.
        var closings: [UInt32] = []
        /// The senders that it saw leave the cluster, the group or the port, by the length of its inbox then.
        var notices: [Int: Set<UInt32>] = [:]
        /// Barriers that it has passed.
        var barriers: [String] = []
        /// Reasons that leaving members gave.
        var reasons: [UInt16] = []
        /// The highest configuration version that its member has seen.
        var newestConfiguration: UInt32 = 0
        var ended = false
        /// How often its member has reported that it lacks quorum.
        var quorumLosses = 0

        mutating func noteDeparture(of node: UInt32) { notices[inbox.count, default: []].insert(node) }
    }

    static let port: UInt8 = 20
    static let clusterName = "alpha"

    static let pid: UInt32 = 77

    let nodes: [UInt32]
    private let program: RingProgram
    private let network: VirtualNetwork
    private let legacyCluster: EngineCluster<CmanNode>
    private let totemCluster: EngineCluster<ClusterProcessor>
    private let bridgeHost: BridgeHost
    /// Addresses that the bridge wants, by the step in which it gets them.
    private var wanted: [(node: UInt32, side: SideID)] = []

    /// The maximum number of messages that a legacy application has in flight.
    var window = 4
    /// Programs of the nodes that live on the legacy side.
    private(set) var legacy: [UInt32: Program] = [:]
    /// Programs of the nodes that live on the ring.
    private(set) var totem: [UInt32: Program] = [:]
    private(set) var alarms: [BridgeAlarm] = []
    private(set) var refusedPackets: [String] = []
    private(set) var addressClashes: [String] = []
    /// What the bridge's packets have done to the native legacy members.
    private(set) var harms: [KernelHarm] = []
    /// When legacy proxies sent LISTENREQ.
    private(set) var listenerRequests: [Instant] = []
    /// Membership messages that legacy proxies sent, except HELLO.
    private(set) var proxyMessages: [(time: Instant, packet: CmanPacket)] = []

    /// Every datagram that legacy proxies sent.
    private(set) var proxyDatagrams: [(time: Instant, body: CmanBody, destination: Endpoint)] = []
    /// Whether `proxyDatagrams` is kept.
    var recordsDatagrams = false

    /// - Parameter isUDPU: whether Totem multicasts go to every address one by one.
    /// - Parameter generation: whose protocol the ring speaks; with cman above it before corosync 2.
    init(nodes: [UInt32], isUDPU: Bool = true, generation: TotemGeneration = .corosync3, seed: UInt64 = 1) {
        self.nodes = nodes
        let network = VirtualNetwork(seed: seed, start: .zero)
        self.network = network
        let transport = RingTransport(kind: isUDPU ? .udpu : .udp, nodeIDs: nodes)
        let program = RingProgram(generation, port: Self.port, of: Self.clusterName, over: transport)
        self.program = program
        legacyCluster = EngineCluster(on: network, groups: [BridgedCluster.legacyGroup]) { destination, _, _ in
            switch destination {
            case .group: [BridgedCluster.legacyGroup]
            case .endpoint(let endpoint, _): [endpoint]
            }
        }
        totemCluster = EngineCluster(on: network, groups: isUDPU ? [] : [RingTransport.group]) {
            destination,
            processor,
            host in
            let members = processor.members.map(program.node(onRing:))
            guard case .node(let ringID) = destination else {
                return transport.targets(of: destination, from: nodes[host], members: members)
            }
            return transport.targets(of: .node(program.node(onRing: ringID)), from: nodes[host], members: members)
        }
        for node in nodes {
            _ = legacyCluster.addHost(at: [Self.legacyAddress(node)])
            _ = totemCluster.addHost(at: [RingTransport.endpoint(of: node)])
        }
        var configuration = BridgeEngineConfiguration(
            clusterName: Self.clusterName,
            nodes: nodes.map {
                BridgeEngineConfiguration.Node(
                    id: $0,
                    name: "node\($0)",
                    legacyAddresses: [Self.legacyAddress($0)],
                    totemAddress: RingTransport.endpoint(of: $0).address
                )
            }
        )
        configuration.totem = BridgeEngineConfiguration.Totem(nodes: nodes.count, generation: generation)
        if program.hasCman { configuration.totem.cman = BridgeEngineConfiguration.Cman(file: program.file) }
        bridgeHost = BridgeHost(on: network, configuration: configuration, transport: transport)
        setLoss(0)
        connect()
    }

    private func connect() {
        legacyCluster.observer = { [unowned self] host, event, effects in observe(event, of: nodes[host], effects) }
        legacyCluster.program = { [unowned self] host, node, now, effects in
            if let harm = node.takeHarm() { check(harm, at: nodes[host]) }
            feed(nodes[host], &node, now, &effects)
        }
        totemCluster.observer = { [unowned self] host, event, effects in observe(event, of: nodes[host], effects) }
        bridgeHost.observer = { [unowned self] event in
            switch event {
            case .alarm(let alarm): alarms.append(alarm)
            case .refusedPacket(let side, let proxy, let reason):
                refusedPackets.append("\(now) \(side) \(proxy): \(reason)")
            default: break
            }
        }
        bridgeHost.sendObserver = { [unowned self] proxy, side in
            guard proxy != BridgeDestination.host else { return }
            if !held[side].contains(proxy) {
                addressClashes.append("proxy \(proxy) sends on \(side) without its address")
            }
        }
        bridgeHost.legacyObserver = { [unowned self] datagram, destination in
            if recordsDatagrams { proxyDatagrams.append((now, CmanPacket(shapeOf: datagram).body, destination)) }
            if case .listenReq = CmanPacket(shapeOf: datagram).body { listenerRequests.append(now) }
            guard datagram[0] == CmanPort.membership, let packet = try? CmanPacket(reading: datagram) else { return }
            if case .hello = packet.body { return }
            proxyMessages.append((now, packet))
        }
        // Addresses are granted immediately here.
        bridgeHost.answer = { [unowned self] node, side, _ in
            wanted.append((node, side))
            network.schedule(step: wanted.count - 1, at: now)
        }
    }

    /// Fails the test if a packet of the bridge would have crashed a kernel.
    private func check(_ harm: KernelHarm, at id: UInt32) {
        guard !legacy.keys.contains(where: { Self.legacyAddress($0) == harm.sender }) else { return }
        harms.append(harm)
        let isAllowed = harm.kind == .unsafeSize && configuration.legacy.allowsUnsafeSizes
        if harm.kind.isFatal, !isAllowed { Issue.record("node \(id) at \(now): \(harm)") }
    }

    static func legacyAddress(_ node: UInt32) -> Endpoint { BridgedCluster.legacyEndpoint(node) }

    private func host(_ id: UInt32) -> Int {
        guard let host = nodes.firstIndex(of: id) else { preconditionFailure("node \(id) is not configured") }
        return host
    }

    // MARK: The bridge

    var bridge: BridgeEngine? { bridgeHost.engine }

    var configuration: BridgeEngineConfiguration {
        get { bridgeHost.configuration }
        set { bridgeHost.configuration = newValue }
    }

    /// Addresses that the bridge holds.
    var held: PerSide<Set<UInt32>> {
        PerSide(legacy: bridgeHost.held[.legacy] ?? [], totem: bridgeHost.held[.totem] ?? [])
    }

    func startBridge(seed: UInt64 = 7) { bridgeHost.start(seed: seed) }

    /// The next process has a time of day that is long after every member's join time.
    func advanceBridgeCalendar() { bridgeHost.configuration.totem.cman?.timeOrigin = 2_000_000_000 }

    /// Spares a new process the wait for the regular HELLOs.
    func askForHellos(of nodes: [UInt32]) { bridgeHost.command { $0.askForHellos(of: nodes, into: &$2) } }

    /// From now on, a killed process leaves its `ResumeState` to the next.
    func keepResumeState() { bridgeHost.keepsResumeState = true }

    /// What the next process finds in its journal.
    var journal: [UInt8] {
        get { bridgeHost.journal }
        set { bridgeHost.journal = newValue }
    }

    func loseFencingRecords() { bridgeHost.fencingMemory = nil }

    /// The next process believes that no node has ever been a member.
    func emptyFencingRecords() { bridgeHost.fencingMemory = .init() }

    /// The process dies: nothing more is sent.
    func killBridge() { bridgeHost.crash() }

    /// The process dies when it has sent `datagrams` more on `side`.
    func killBridge(afterSending datagrams: Int, on side: SideID) { bridgeHost.datagramLimit = (side, datagrams) }

    /// Stalls the process: its sockets overflow, and its timers do not run.
    func stallBridge(for interval: Interval) {
        network.takeDown(bridgeHost.number)
        run(for: interval)
        network.bringUp(bridgeHost.number)
        network.rearm(bridgeHost.number)
    }

    /// Cuts or restores the links between the bridge's host and the native legacy members.
    func cutLegacy(_ isCut: Bool) {
        for member in legacyCluster.hosts {
            network.setBlocked(isCut, from: member.number, to: bridgeHost.number)
            network.setBlocked(isCut, from: bridgeHost.number, to: member.number)
        }
    }

    /// The same for some members, and for one direction or both.
    func cutLegacy(_ isCut: Bool, _ ids: [UInt32], toBridge: Bool = true, fromBridge: Bool = true) {
        for member in ids.map({ legacyCluster.hosts[host($0)] }) {
            if toBridge { network.setBlocked(isCut, from: member.number, to: bridgeHost.number) }
            if fromBridge { network.setBlocked(isCut, from: bridgeHost.number, to: member.number) }
        }
    }

    /// The process is stopped while `body` runs, and then reads what its sockets have kept.
    func pauseBridge(during body: () -> Void) {
        network.pause(bridgeHost.number)
        body()
        network.resume(bridgeHost.number)
    }

    /// Native legacy member `id` receives `body` from `sender`, outside the sequence of that node's messages.
    func tell(_ id: UInt32, _ body: CmanBody, from sender: UInt32) throws {
        var packet = CmanPacket()
        packet.header.cluster = cmanClusterNumber(Self.clusterName.utf8)
        packet.header.targetPort = body.kind?.port ?? 0
        packet.header.flags = .noAck
        packet.header.sourceID = Int32(sender)
        packet.body = body
        legacyCluster.deliver(try packet.bytes(), from: Self.legacyAddress(sender), to: host(id), viaGroup: true)
    }

    /// Datagrams of native legacy member `id` take `delay` to reach the bridge.
    func delayLegacy(_ id: UInt32, by delay: Interval) {
        network.setProfile(LinkProfile(delay: delay), from: legacyCluster.hosts[host(id)].number, to: bridgeHost.number)
    }

    /// Cuts or restores the link between the bridge and one member of the ring.
    func cutTotem(_ isCut: Bool, _ id: UInt32, toBridge: Bool = true, fromBridge: Bool = true) {
        let member = totemCluster.hosts[host(id)].number
        if toBridge { network.setBlocked(isCut, from: member, to: bridgeHost.number) }
        if fromBridge { network.setBlocked(isCut, from: bridgeHost.number, to: member) }
    }

    /// Like `cutLegacy`, on the ring's side.
    func cutTotem(_ isCut: Bool) {
        for member in totemCluster.hosts {
            network.setBlocked(isCut, from: member.number, to: bridgeHost.number)
            network.setBlocked(isCut, from: bridgeHost.number, to: member.number)
        }
    }

    /// Isolates a native legacy member for `interval`.
    func isolateLegacy(_ id: UInt32, for interval: Interval) {
        network.isolate([legacyCluster.hosts[host(id)].number])
        run(for: interval)
        network.heal()
        setLoss(0)
    }

    /// Cuts or restores what native legacy member `source` sends to `target`.
    func cutLegacy(_ isCut: Bool, from source: UInt32, to target: UInt32) {
        let hosts = legacyCluster.hosts
        network.setBlocked(isCut, from: hosts[host(source)].number, to: hosts[host(target)].number)
    }

    /// Isolates a ring member for `interval`.
    func isolateTotem(_ id: UInt32, for interval: Interval, then: () -> Void = {}) {
        network.isolate([totemCluster.hosts[host(id)].number])
        run(for: interval)
        then()
        network.heal()
        setLoss(0)
    }

    /// Delivers `datagram` from `source` to the bridge, on the legacy group address.
    func tellBridge(_ datagram: [UInt8], from source: Endpoint) {
        bridgeHost.command { bridge, now, effects in
            datagram.withUnsafeBytes {
                bridge.receive($0, from: source, arrival: .group(side: .legacy), at: now, into: &effects)
            }
        }
    }

    func stopBridge() {
        bridgeHost.command { bridge, now, effects in bridge.stop(at: now, into: &effects) }
    }

    /// Reports that another host is using an address that the bridge holds.
    func loseAddress(of node: UInt32, on side: SideID) {
        bridgeHost.command { bridge, now, effects in
            bridge.addressLost(node, on: side, holder: "02:00:00:00:00:\(node)", at: now, into: &effects)
        }
    }

    // MARK: Native members

    /// The native legacy member on a node.
    func node(_ id: UInt32) -> CmanNode? { legacyCluster[host(id)] }

    /// The native processor on a node.
    func processor(_ id: UInt32) -> ClusterProcessor? { totemCluster[host(id)] }

    private func command(legacy id: UInt32, _ body: (inout CmanNode, Instant, inout CmanEffects) -> Void) {
        legacyCluster.command(host(id), body)
    }

    private func command(totem id: UInt32, _ body: (inout ClusterProcessor, Instant, inout ProcessorEffects) -> Void) {
        totemCluster.command(host(id), body)
    }

    func startLegacy(
        _ id: UInt32,
        profile: CmanConfiguration.Profile = .kernel,
        version: UInt32 = 1,
        listening: Set<UInt8> = [Lab.port]
    ) {
        if held.legacy.contains(id) { addressClashes.append("legacy \(id) at \(now)") }
        var settings = CmanConfiguration(
            clusterName: Self.clusterName,
            nodeName: "node\(id)",
            addresses: [Self.legacyAddress(id)]
        )
        settings.configVersion = version
        settings.wantedNodeID = id
        settings.expectedVotes = configuration.expectedVotes
        settings.profile = profile
        settings.timers = configuration.legacy.timers
        settings.listeningPorts = listening
        legacy[id] = Program(inbox: legacy[id]?.inbox ?? [])
        legacyCluster.start(
            CmanNode(configuration: settings, seed: UInt64(id) &* 977 &+ UInt64(now.nanoseconds)),
            on: host(id)
        )
        command(legacy: id) { node, now, effects in node.join(at: now, into: &effects) }
    }

    func startTotem(_ id: UInt32, joins: Bool = true) {
        if held.totem.contains(id) { addressClashes.append("totem \(id) at \(now)") }
        var settings = program.configuration(of: id, timers: configuration.totem.timers, at: now)
        settings.totem.storedRingSequence = processor(id)?.ring.sequence ?? 0
        totem[id] = Program(inbox: totem[id]?.inbox ?? [])
        let seed = UInt64(id) &* 7919 &+ UInt64(now.nanoseconds)
        totemCluster.start(ClusterProcessor(of: program.generation, configuration: settings, seed: seed), on: host(id))
        command(totem: id) { processor, now, effects in
            program.start(&processor, listens: joins, at: now, into: &effects)
        }
    }

    func leaveLegacy(_ id: UInt32) {
        command(legacy: id) { node, now, effects in node.leave(removed: false, at: now, into: &effects) }
        legacy[id] = nil
        legacyCluster.crash(host(id))
    }

    func leaveTotem(_ id: UInt32) {
        command(totem: id) { processor, now, effects in processor.leave(at: now, into: &effects) }
    }

    /// The host is switched off.
    func crash(_ id: UInt32) {
        legacy[id] = nil
        totem[id] = nil
        legacyCluster.crash(host(id))
        totemCluster.crash(host(id))
    }

    // MARK: Programs

    func sendFromLegacy(_ id: UInt32, to target: UInt32 = 0, numbers: ClosedRange<UInt32>) {
        legacy[id]?.outbox += numbers.map { (target, $0) }
        command(legacy: id) { node, now, effects in feed(id, &node, now, &effects) }
    }

    func sendFromTotem(_ id: UInt32, to target: UInt32 = 0, numbers: ClosedRange<UInt32>) {
        for number in numbers {
            command(totem: id) { processor, now, effects in
                try? program.send(Self.payload(number), from: id, to: target, by: &processor, at: now, into: &effects)
            }
        }
    }

    /// A program of legacy member `id` listens on `port`.
    func listen(_ id: UInt32, on port: UInt8) { command(legacy: id) { node, _, _ in node.openPort(port) } }

    func close(_ port: UInt8, onLegacy id: UInt32) { command(legacy: id) { $0.closePort(port, at: $1, into: &$2) } }

    /// A program of legacy member `id` asks whether `node` listens.
    func probe(_ node: UInt32, fromLegacy id: UInt32) {
        command(legacy: id) { $0.probeListener(node: node, port: Self.port, at: $1, into: &$2) }
    }

    /// A program of legacy member `id` sends one byte to `port`, to all or to one node.
    func sendFromLegacy(_ id: UInt32, port: UInt8, to target: UInt32 = 0) {
        command(legacy: id) { node, now, effects in
            [1 as UInt8].withUnsafeBytes {
                _ = try? node.send($0, from: Self.port, to: port, node: target, at: now, into: &effects)
            }
        }
    }

    /// A broadcast with MSG_NOACK.
    func sendUnreliably(_ id: UInt32, number: UInt32) {
        command(legacy: id) { node, now, effects in
            Self.payload(number).withUnsafeBytes {
                _ = try? node.send($0, from: Self.port, to: Self.port, node: 0, flags: .noAck, at: now, into: &effects)
            }
        }
    }

    private static func payload(_ number: UInt32) -> [UInt8] {
        (0..<4).map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
    }

    private static func number(_ bytes: some Collection<UInt8>) -> UInt32 {
        bytes.enumerated().reduce(0) { $0 | UInt32($1.element) << (8 * UInt32($1.offset)) }
    }

    /// Submits the application's pending messages to a legacy member, four at a time.
    private func feed(_ id: UInt32, _ node: inout CmanNode, _ now: Instant, _ effects: inout CmanEffects) {
        while let program = legacy[id], program.underWay < window, let next = program.outbox.first {
            let isAccepted = Self.payload(next.number).withUnsafeBytes {
                (try? node.send($0, from: Self.port, to: Self.port, node: next.target, at: now, into: &effects)) != nil
            }
            guard isAccepted else { return }
            legacy[id]?.outbox.removeFirst()
            legacy[id]?.underWay += 1
        }
    }

    /// A program of a Totem member sends `bytes` as they are.
    func sendGroup(_ id: UInt32, _ group: String, _ bytes: [UInt8]) {
        command(totem: id) { processor, now, effects in
            bytes.withUnsafeBytes { try? processor.send($0, group: group, from: Self.pid, at: now, into: &effects) }
        }
    }

    func joinGroup(_ id: UInt32, _ group: String) {
        command(totem: id) { processor, now, effects in
            processor.join(group: group, pid: Self.pid, at: now, into: &effects)
        }
    }

    /// A program on the ring opens a second port, and closes it again.
    func listenBriefly(onTotem id: UInt32) {
        joinGroup(id, "cman.\(Self.port + 1)")
        leaveGroup(id, "cman.\(Self.port + 1)")
    }

    func leaveGroup(_ id: UInt32, _ group: String, pid: UInt32 = Lab.pid) {
        command(totem: id) { $0.leave(group: group, pid: pid, at: $1, into: &$2) }
    }

    // MARK: Administrators

    func kill(_ node: UInt32, fromLegacy id: UInt32) {
        command(legacy: id) { member, now, effects in member.kill(node: node, at: now, into: &effects) }
    }

    func kill(_ node: UInt32, fromTotem id: UInt32) {
        command(totem: id) { processor, now, effects in
            if program.hasCman {
                processor.cmanKill(node, at: now, into: &effects)
            } else {
                try? processor.kill(node: node, at: now, into: &effects)
            }
        }
    }

    /// An administrator changes the votes of a node there, and the votes that are expected.
    func setVotes(_ votes: UInt32, expected: UInt32, onLegacy id: UInt32) {
        command(legacy: id) { node, now, effects in
            node.reconfigure(.nodeVotes, value: votes, at: now, into: &effects)
            node.reconfigure(.expectedVotes, value: expected, at: now, into: &effects)
        }
    }

    func setVotes(_ votes: UInt32, expected: UInt32, onTotem id: UInt32) {
        command(totem: id) { processor, now, effects in
            if program.hasCman {
                processor.cmanReconfigure(votes: votes, of: id, at: now, into: &effects)
                processor.cmanReconfigure(expectedVotes: expected, at: now, into: &effects)
            } else {
                processor.reconfigure(votes: votes, of: id, at: now, into: &effects)
                processor.reconfigure(expectedVotes: expected, at: now, into: &effects)
            }
        }
    }

    func setExpectedVotes(_ votes: UInt32, on id: UInt32) {
        command(legacy: id) { $0.reconfigure(.expectedVotes, value: votes, at: $1, into: &$2) }
        command(totem: id) { $0.reconfigure(expectedVotes: votes, at: $1, into: &$2) }
    }

    /// The members of a ring with cman read a new cluster.conf, and the first of them announces it.
    func setConfigurationVersion(_ version: UInt32, onTotem ids: [UInt32]) {
        var file = program.file
        file.version = version
        for id in ids { command(totem: id) { $0.reread(file, announcing: id == ids.first, at: $1, into: &$2) } }
    }

    /// The quorum disk daemon on a native legacy member reports that the disk works.
    func pollQuorumDisk(votes: UInt8, onLegacy id: UInt32) {
        command(legacy: id) { node, now, effects in node.pollQuorumDevice(votes: votes, at: now, into: &effects) }
    }

    func setConfigurationVersion(_ version: UInt32, onLegacy id: UInt32) {
        command(legacy: id) { node, now, effects in
            node.reconfigure(.configVersion, value: version, at: now, into: &effects)
        }
    }

    func enterBarrier(_ name: String, count: Int = 4, onLegacy id: UInt32) {
        command(legacy: id) { node, now, effects in
            node.enterBarrier(name: name, count: count, timeout: nil, at: now, into: &effects)
        }
    }

    /// Whether legacy proxies have sent NODEDOWN or KILL for any of `nodes`.
    func hasAccused(_ nodes: [UInt32]) -> Bool {
        proxyMessages.contains { _, packet in
            switch packet.body {
            case .nodeDown(let message): nodes.contains(message.nodeID)
            case .kill: nodes.contains(UInt32(bitPattern: packet.header.targetID))
            default: false
            }
        }
    }

    func enterBarrier(_ name: String, count: Int = 4, onTotem id: UInt32) {
        command(totem: id) { processor, now, effects in
            processor.register(barrier: name, nodes: count)
            processor.wait(barrier: name, at: now, into: &effects)
        }
    }

    // MARK: Links and time

    /// Delays every datagram by up to `time`, as on overloaded hosts.
    func setJitter(_ time: Interval) {
        network.setProfile(LinkProfile(loss: 0, delay: .microseconds(90), jitter: time))
    }

    func setLoss(_ loss: Double) {
        network.setProfile(LinkProfile(loss: loss, delay: .microseconds(90), jitter: .microseconds(20)))
    }

    var now: Instant { network.now }

    func run(for interval: Interval) { run(until: now + interval) }

    /// Runs until `condition` holds, checking every 100 ms, for at most `limit`. Returns whether it holds.
    func run(atMost limit: Interval, until condition: (Lab) -> Bool) -> Bool {
        let end = now + limit
        while now < end {
            if condition(self) { return true }
            run(until: min(end, now + .milliseconds(100)))
        }
        return condition(self)
    }

    private func run(until end: Instant) {
        network.run(until: end) { step in bridgeHost.finishProbing(wanted[step].node, wanted[step].side) }
    }

    // MARK: Events

    private func observe(_ event: CmanEvent, of id: UInt32, _ effects: borrowing CmanEffects) {
        switch event {
        case .message(let message):
            legacy[id]?.arrivals.append(now)
            legacy[id]?.inbox.append(
                Received(
                    source: message.source,
                    target: message.target,
                    number: Self.number(effects.bytes(message.payload))
                )
            )
        case .sent, .sendFailed: legacy[id]?.underWay -= 1
        case .memberDown(let member, _):
            legacy[id]?.lost.append(member.id)
            legacy[id]?.noteDeparture(of: member.id)
        case .portClosed(let node, Self.port):
            legacy[id]?.closings.append(node)
            legacy[id]?.noteDeparture(of: node)
        case .quorum(let quorum) where !quorum.isQuorate: legacy[id]?.quorumLosses += 1
        case .left: legacy[id]?.ended = true
        case .reconfigured(_, CmanParameter.configVersion.rawValue, let version):
            legacy[id]?.newestConfiguration = version
        case .barrier(let name, .completed): legacy[id]?.barriers.append(name)
        default: break
        }
    }

    private func observe(_ event: ProcessorEvent, of id: UInt32, _ effects: borrowing ProcessorEffects) {
        switch event {
        case .message, .cman(.data):
            guard let message = program.message(event, in: effects), message.source != id,
                message.target == 0 || message.target == id
            else { return }
            totem[id]?.inbox.append(
                Received(
                    source: message.source,
                    target: message.target,
                    number: Self.number(effects.bytes(message.payload))
                )
            )
        case .membership(let membership) where !membership.isTransitional: totem[id]?.lost += membership.left
        case .group(let group): for change in group.left { totem[id]?.noteDeparture(of: change.process.node) }
        case .cman(.portClosed(let node, Self.port)), .cman(.memberDown(let node, _)):
            totem[id]?.noteDeparture(of: node)
        case .quorum(let quorum) where !quorum.isQuorate: totem[id]?.quorumLosses += 1
        case .cman(.barrier(let name)): totem[id]?.barriers.append(name)
        case .cman(.newerConfiguration(let version, _)): totem[id]?.newestConfiguration = version
        case .cman(.leaving(_, let reason)): totem[id]?.reasons.append(reason)
        case .ring(.left), .killed:
            totem[id] = nil
            totemCluster.crash(host(id))
        default: break
        }
    }

    // MARK: The members' views

    func legacyMembers(_ id: UInt32) -> [UInt32] { node(id)?.members.filter { $0.state == .member }.map(\.id) ?? [] }

    func totemMembers(_ id: UInt32) -> [UInt32] { processor(id).map { program.members(of: $0) } ?? [] }

    func isQuorate(_ id: UInt32) -> Bool {
        node(id).map { $0.state != .left && $0.quorum.isQuorate }
            ?? (processor(id).flatMap { program.quorum(of: $0) }?.isQuorate == true)
    }

    /// Whether every native member lists exactly `members` and has quorum.
    func agree(on members: [UInt32]) -> Bool {
        legacy.keys.allSatisfy { id in
            guard let node = node(id) else { return false }
            return node.state == .member && legacyMembers(id) == members
                && node.quorum.totalVotes == UInt32(members.count)
                && node.quorum.isQuorate
        }
            && totem.keys.allSatisfy { id in
                guard let processor = processor(id), let quorum = program.quorum(of: processor) else { return false }
                return processor.isSynchronised && totemMembers(id) == members && quorum.votes == UInt32(members.count)
                    && quorum.isQuorate
            }
    }

    func received(by id: UInt32, from source: UInt32) -> [Received] {
        (legacy[id]?.inbox ?? totem[id]?.inbox ?? []).filter { $0.source == source }
    }

    var description: String {
        let status = bridge?.status(at: now)
        let natives = legacy.keys.sorted().map {
            "\($0): \(node($0)?.state ?? .idle) \(legacyMembers($0)) \(node($0)?.quorum.totalVotes ?? 0)"
        }
        let processors = totem.keys.sorted().map {
            let processor = processor($0)
            return "\($0): \(processor?.state ?? .idle) \(processor?.isSynchronised ?? false) \(totemMembers($0))"
                + " \(processor?.quorum?.totalVotes ?? 0)"
        }
        return "at \(now): legacy \(natives) totem \(processors)"
            + " proxies L \(status?.sides.legacy.proxies.map { "\($0.node) \($0.phase)" } ?? [])"
            + " T \(status?.sides.totem.proxies.map { "\($0.node) \($0.phase)" } ?? [])"
            + " operational \(status?.sides.legacy.isOperational ?? false) \(status?.sides.totem.isOperational ?? false)"
            + " counters \(status.map { "\($0.counters)" } ?? "") alarms \(alarms.suffix(10)) refused \(refusedPackets.suffix(5))"
    }
}
