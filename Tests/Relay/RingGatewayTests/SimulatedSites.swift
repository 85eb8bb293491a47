import ClusterServices
import EngineKit
import RingGateway
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

/// A host in one of two rings: a daemon with one application, or a half of a gateway.
final class RingHost: SimulatedHost {
    let ring: Int
    let node: UInt32
    var number = 0
    var daemon: ClusterProcessor?
    var gateway: GatewayEngine?
    var application: Application?
    var events: [GatewayEvent] = []
    var ringChanges = 0

    private unowned let sites: SimulatedSites
    private var effects = ProcessorEffects()
    private var storedRing: UInt64 = 0

    init(ring: Int, node: UInt32, in sites: SimulatedSites) { (self.ring, self.node, self.sites) = (ring, node, sites) }

    var isGateway: Bool { node > SimulatedSites.daemonsOfRing }

    func endpoint(_ node: UInt32) -> Endpoint {
        Endpoint(IPAddress(ipv4: 0x0A4D_0000 | UInt32(ring) << 8 | node), 5405)
    }

    func start() {
        var settings = ProcessorConfiguration(nodeID: node, nodes: SimulatedSites.nodes)
        settings.totem.timers = TotemTimers(token: .milliseconds(1000))
        settings.totem.timers.sequenceUnchanged = 3
        settings.totem.storedRingSequence = storedRing
        for node in SimulatedSites.nodes { settings.totem.addresses[node] = [endpoint(node).address] }
        let (generation, now) = (sites.generations[ring], sites.network.now)
        settings.quorum =
            generation < .corosync1 ? nil : .init(votes: isGateway ? 0 : 1, expectedVotes: SimulatedSites.daemonsOfRing)
        if sites.isTwoNode {
            settings.quorum?.expectedVotes = 2
            settings.quorum?.options.twoNode = true
        }
        sites.network.bringUp(number)
        if isGateway {
            var configuration = GatewayConfiguration(ring: "ring\(ring)", groups: SimulatedSites.groups)
            (configuration.queueLimit, configuration.timeout) = (sites.queueLimit, .seconds(2))
            gateway = GatewayEngine(configuration, of: generation, processor: settings, seed: sites.random.next())
            gateway?.start(at: now, into: &effects)
        } else {
            daemon = ClusterProcessor(of: generation, configuration: settings, seed: sites.random.next())
            application = sites.judge.addApplication(ring: ring)
            daemon?.start(at: now, into: &effects)
            for group in SimulatedSites.groups {
                daemon?.join(group: group, pid: UInt32(sites.judge.applications.count), at: now, into: &effects)
            }
        }
        carryOut()
    }

    func crash() {
        application?.isAlive = false
        (daemon, gateway, application) = (nil, nil, nil)
        sites.network.takeDown(number)
    }

    /// The gateway begins a clean stop.
    func leave() {
        gateway?.leave(at: sites.network.now, into: &effects)
        carryOut()
    }

    func send(to group: String, padding: Int) {
        guard let application, application.isAlive, application.joined.count == SimulatedSites.groups.count else {
            return
        }
        guard !sites.network.isPaused(number) else { return }
        let payload = sites.judge.nextMessage(of: application, padding: padding, at: sites.network.now)
        payload.withUnsafeBytes {
            do {
                try daemon?.send(
                    $0,
                    group: group,
                    from: UInt32(application.index + 1),
                    at: sites.network.now,
                    into: &effects
                )
            } catch {
                sites.judge.violations.append("the ring refuses a message: \(error)")
            }
        }
        carryOut()
    }

    /// The application leaves its groups, and the daemon goes on.
    func endApplication() {
        guard let application = application.take() else { return }
        application.isAlive = false
        for group in SimulatedSites.groups {
            daemon?.leave(group: group, pid: UInt32(application.index + 1), at: sites.network.now, into: &effects)
        }
        carryOut()
    }

    func work() {
        gateway?.work(at: sites.network.now, into: &effects)
        carryOut()
    }

    var nextDeadline: Instant? { isGateway ? gateway?.nextDeadline : daemon?.nextDeadline }

    func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        to: Endpoint,
        viaGroup: Bool,
        on network: VirtualNetwork
    ) {
        daemon?.receive(datagram, from: source, arrival: Arrival(), at: network.now, into: &effects)
        gateway?.receive(datagram, from: source, arrival: Arrival(), at: network.now, into: &effects)
        carryOut()
    }

    func advance(on network: VirtualNetwork) {
        daemon?.advance(to: network.now, into: &effects)
        gateway?.advance(to: network.now, into: &effects)
        carryOut()
    }

    private func carryOut() {
        let now = sites.network.now
        for effect in effects.effects {
            switch effect {
            case .transmit(let range, let destination):
                let targets =
                    if case .node(let target) = destination { [target] } else {
                        SimulatedSites.nodes.filter { $0 != node }
                    }
                effects.withBytes(range) { bytes in
                    for target in targets {
                        sites.network.transmit(bytes, from: endpoint(node), host: number, to: endpoint(target))
                    }
                }
            case .event(.storeRingSequence(let sequence)): storedRing = sequence
            case .event(.membership): ringChanges += 1
            case .event(.message(_, _, let payload)):
                if let application { sites.judge.deliver(effects.bytes(payload), to: application) }
            case .event(.group(let change)):
                guard let application else { break }
                let process = CPGProcess(node: node, pid: UInt32(application.index + 1))
                if change.members.contains(process), application.joined.insert(change.group).inserted {
                    application.joinedAt = now
                }
                // After a merge, openais applies a stale downlist even to its own node. The application is notified,
                // and is no longer a member.
                if change.left.contains(where: { $0.process == process }) { application.isAlive = false }
                if (change.joined + change.left).contains(where: { GatewayEngine.isGateway($0.process) }) {
                    application.lastAnnouncement = now
                }
            case .event: break
            }
        }
        effects.removeAll()
        events += gateway?.takeEvents() ?? []
        sites.network.rearm(number)
    }
}

/// A byte stream between two halves, with delay and limited bandwidth, which splits frames anywhere.
final class SimulatedLink {
    let ends: [RingHost]
    var delay = Interval.zero
    var bytesPerStep = 1 << 20
    /// All data is dropped, and neither end is notified.
    var isCut = false

    /// Towards each end.
    private var flight: [[(due: Instant, bytes: [UInt8])]] = [[], []]
    private var isOpen = [false, false]

    init(_ ends: [RingHost]) { self.ends = ends }

    /// Only `end` notices at once.
    func reset(_ end: Int) {
        ends[end].gateway?.channel.disconnect()
        (isOpen[end], flight[end]) = (false, [])
    }

    func step(in sites: SimulatedSites) {
        let now = sites.network.now
        let runs = ends.map { $0.gateway != nil && !sites.network.isPaused($0.number) }
        for end in 0...1 where ends[end].gateway == nil { reset(end) }
        if !isCut, isOpen != [true, true], runs == [true, true], ends.allSatisfy({ $0.gateway?.isCarrying == true }),
            sites.random.chance(0.2)
        {
            for end in ends { end.gateway?.channel.connect(at: now) }
            (isOpen, flight) = ([true, true], [[], []])
        }
        for end in 0...1 where runs[end] && isOpen[end] {
            do {
                if !isCut, let first = flight[end].first, first.due <= now {
                    let count = min(
                        first.bytes.count,
                        sites.random.chance(0.2) ? 1 + sites.random.below(50) : bytesPerStep
                    )
                    if count == first.bytes.count {
                        flight[end].removeFirst()
                    } else {
                        flight[end][0].bytes.removeFirst(count)
                    }
                    try ends[end].gateway?.channel.receive(Array(first.bytes[..<count]), at: now)
                    ends[end].work()
                }
                try ends[end].gateway?.channel.checkSilence(at: now)
            } catch {
                switch error {
                case .silence, .stopped: break
                default: sites.judge.violations.append("\(error)")
                }
                reset(end)
            }
            if let bytes = ends[end].gateway?.output(limit: bytesPerStep, at: now), !bytes.isEmpty {
                flight[1 - end].append((now + delay, bytes))
            }
        }
    }
}

/// Two rings of any two generations with three daemons each, and two pairs of gateway halves, under seeded faults.
final class SimulatedSites {
    enum Family: CaseIterable {
        /// Delay, cuts and resets of the connection. Nothing may be lost or announced, and no ring may change.
        case link
        /// The same with a small queue. No ring may change.
        case overflow
        /// Also crashes and pauses of gateways.
        case crashes
        /// Also loss, partitions, crashes and pauses in the rings.
        case everything
        /// Also a second gateway, which may take over. Only duplicates and loops count.
        case rival
    }

    static let daemonsOfRing: UInt32 = 3
    static let nodes: [UInt32] = [1, 2, 3, 4, 5]
    static let groups = ["orders", "stock"]

    let network: VirtualNetwork
    let judge = Judge()
    var generations: [TotemGeneration]
    /// Whether only nodes 1 and 2 vote, with `two_node`.
    var isTwoNode = false
    let queueLimit: Int
    var random: RandomSource
    private(set) var hosts: [RingHost] = []
    private var links: [SimulatedLink] = []
    private let family: Family

    init(_ family: Family, seed: UInt64) {
        var random = RandomSource(seed: seed)
        network = VirtualNetwork(seed: random.next())
        generations = (0...1).map { _ in random.choice([.openais080, .corosync1, .corosync2, .corosync3]) }
        queueLimit = family == .overflow || (family != .link && random.chance(0.3)) ? 4000 : 1 << 20
        (self.family, self.random) = (family, random)
        judge.checksOrder = family != .rival
        for ring in 0...1 {
            for node in Self.nodes {
                let host = RingHost(ring: ring, node: node, in: self)
                host.number = network.attach(host)
                network.bind(host.endpoint(node), to: host.number)
                network.takeDown(host.number)
                hosts.append(host)
            }
        }
        links = [4, 5].map { node in SimulatedLink(hosts.filter { $0.node == node }) }
    }

    var daemons: [RingHost] { hosts.filter { !$0.isGateway } }

    /// The number of gateways that carry the groups, by ring.
    var carrying: [Int] { (0...1).map { ring in hosts.count { $0.ring == ring && $0.gateway?.isCarrying == true } } }

    /// Runs the simulation, and returns the violations.
    func run() -> [String] {
        for host in hosts where host.node <= 4 { host.start() }
        pass(.seconds(6))
        let (calm, changes) = (network.now, hosts.map(\.ringChanges))
        for _ in 0..<12 {
            injectFault()
            pass(random.interval(upTo: .milliseconds(1800)), sending: true)
        }
        heal()
        pass(.seconds(15))
        guard family != .rival else {
            return judge.violations + (carrying.contains(2) ? ["two gateways stay in one ring"] : [])
        }
        let end = network.now
        for host in daemons { host.send(to: Self.groups[0], padding: 0) }
        pass(.seconds(2))
        judge.finish(losslessSince: family == .link ? calm : end)
        if family == .link || family == .overflow, hosts.map(\.ringChanges) != changes {
            judge.violations.append("the link changed a ring")
        }
        return judge.violations + (network.stalledHost.map { ["host \($0) spins"] } ?? [])
    }

    func pass(_ time: Interval, sending: Bool = false) {
        let end = network.now + time
        while network.now < end {
            network.run(until: network.now + .milliseconds(10)) { _ in }
            if sending, random.chance(0.25) {
                random.choice(daemons).send(to: random.choice(Self.groups), padding: random.below(300))
            }
            for link in links { link.step(in: self) }
            for host in hosts where host.isGateway {
                let bytes = max(host.gateway?.channel.queuedBytes ?? 0, host.gateway?.channel.waitingBytes ?? 0)
                if bytes > queueLimit { judge.violations.append("a queue holds \(bytes) bytes") }
                if host.gateway?.processor.state == .left { host.crash() }
            }
        }
    }

    private func injectFault() {
        let link = links[family == .rival ? random.below(2) : 0]
        let (half, daemon) = (random.choice(link.ends), random.choice(daemons))
        let kinds = [Family.link: 4, .overflow: 4, .crashes: 7][family] ?? 13
        switch family == .rival && random.chance(0.3) ? 13 : random.below(kinds) {
        case 0: link.isCut.toggle()
        case 1: link.reset(random.below(2))
        case 2: link.delay = random.interval(upTo: .milliseconds(400))
        case 3: link.bytesPerStep = 20 + random.below(500)
        case 4: toggle(half)
        case 5:
            half.crash()
            link.reset(half.ring)
            half.start()
        case 6: togglePause(half)
        case 7: toggle(daemon)
        case 8: togglePause(daemon)
        case 9: network.setProfile(LinkProfile(loss: 0.1, duplication: 0.05, jitter: .milliseconds(2)))
        case 10, 11: network.isolate(Set(hosts.filter { $0.ring == half.ring && random.chance(0.4) }.map(\.number)))
        case 12: network.heal()
        default: for end in link.ends where !network.isUp(end.number) { end.start() }
        }
    }

    private func toggle(_ host: RingHost) { if network.isUp(host.number) { host.crash() } else { host.start() } }

    private func togglePause(_ host: RingHost) {
        if network.isPaused(host.number) { network.resume(host.number) } else { network.pause(host.number) }
    }

    private func heal() {
        network.heal()
        for link in links { (link.isCut, link.bytesPerStep, link.delay) = (false, 1 << 20, .zero) }
        for host in hosts {
            network.resume(host.number)
            if host.node <= 4, !network.isUp(host.number) { host.start() }
        }
    }
}
