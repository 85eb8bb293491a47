import BridgeStandby
import Bridging
import ClusterServices
import CmanNode
import EngineKit
import Sides
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

@testable import Simulation

/// The native members of a `BridgedCluster`, with two bridges and their fence devices in place of its one bridge.
final class PairedCluster {
    /// The machines are the legacy nodes, the upgraded ones, and the separate hosts. The last two run the bridges.
    struct Shape {
        var legacy: Int
        var totem: Int
        var separateHosts: Int

        var machines: Range<Int> { 0..<legacy + totem + separateHosts }

        var upgraded: Range<Int> { legacy..<legacy + totem }
        var ringHasServices: Bool { totem >= legacy }

        func machine(of seat: Seat) -> Int { machines.count - (seat == .first ? 1 : 2) }

        func node(of seat: Seat) -> UInt32? { machine(of: seat) < legacy + totem ? UInt32(machine(of: seat) + 1) : nil }
    }

    let shape: Shape
    let nodes: BridgedCluster
    var random: RandomSource
    private(set) var responders: [PingResponder] = []
    private(set) var log: [String] = []
    private(set) var bridges: [PairedBridge] = []
    var harm = HarmCheck()
    /// Whether a standby learns how many members the kernels count.
    var isSound: Bool
    var hasKnet = true
    var canStandbyFence = true
    /// The machines whose firewall refuses the ring's packets.
    private(set) var muted: Set<Int> = []
    /// Whether the legacy nodes answer a datagram for a closed port.
    var hasEchoes = true
    /// With a fixed latency, a fenced machine stays off.
    var fenceLatency: Interval?
    private lazy var pacemaker = SimulatedPacemaker(in: self)
    /// Nil unless the kernels fence each other.
    var fenced: SimulatedFenced?
    /// The machines for which a fence was requested.
    private(set) var victims: Set<Int> = []
    private var deadDevices: Set<Int> = []
    /// How many faults block each pair of hosts.
    private var brokenLinks: [[Int]: Int] = [:]
    /// The same, together with the links that knet has taken down.
    private var blocks: [[Int]: Int] = [:]
    private let waitsForFence: Bool
    private var fenceDevicesReturn = Instant.zero
    private var poweredOn: Set<Int> = []
    private var partitions = QuoratePartitions()
    private var violations: [Violation] = []
    private var tasks: [(PairedCluster) -> Void] = []

    /// The lower step numbers are those of `nodes`.
    private static let firstTask = 1 << 24
    /// The fence devices may be in their longest pause, and a kernel may have to reboot.
    private static let recoverySeconds = 300
    /// knet needs three pongs for a link, and sends four pings per token timeout.
    private var linkDelay: Interval { ringTimers.token * 3 / 4 }
    var ringTimers: TotemTimers { bridges[0].proxies.configuration.totem.timers }

    var network: VirtualNetwork { nodes.network }

    init(_ shape: Shape, waitsForFence: Bool = true, token: Interval? = nil, seed: UInt64) {
        self.shape = shape
        self.waitsForFence = waitsForFence
        isSound = waitsForFence
        random = RandomSource(seed: seed)
        nodes = BridgedCluster(
            legacy: shape.legacy,
            totem: shape.totem,
            transport: .udpu,
            generation: .corosync3,
            profile: .kernel,
            seed: random.next()
        )
        if let token { nodes.bridgeHost?.configuration.totem.timers = TotemTimers(token: token) }
        nodes.quietenRing()
        responders = (shape.legacy..<nodes.count).map { PingResponder(machine: $0, on: network) }
        bridges = Seat.allCases.compactMap { seat in addProxyHost().map { PairedBridge(seat, proxies: $0, in: self) } }
    }

    /// Both bridges get every datagram for a proxy, and neither notices that the other holds an address. That leaves
    /// only the pair's own protocol to keep them apart.
    private func addProxyHost() -> BridgeHost? {
        guard let configuration = nodes.bridgeHost?.configuration, let transport = nodes.parts?.totem.transport else {
            return nil
        }
        let host = BridgeHost(on: network, configuration: configuration, transport: transport)
        // Withheld votes would end the second quorum before `QuoratePartitions` reports it.
        host.configuration.limits.withholdsVotes = waitsForFence
        for node in transport.nodeIDs { network.join(proxyEndpoint(of: node), host: host.number, loopback: true) }
        host.answer = { [unowned self, unowned host] node, side, delay in
            after(delay) {
                $0.network.bind($0.proxyEndpoint(of: node), to: host.number)
                $0.finishProbing(node, side, on: host)
            }
        }
        return host
    }

    private func finishProbing(_ node: UInt32, _ side: SideID, on host: BridgeHost) {
        guard network.isPaused(host.number) else { return host.finishProbing(node, side) }
        host.answer(node, side, .seconds(1))
    }

    private func proxyEndpoint(of node: UInt32) -> Endpoint {
        node <= shape.legacy ? RingTransport.endpoint(of: node) : BridgedCluster.legacyEndpoint(node)
    }

    func bridge(_ seat: Seat) -> PairedBridge { bridges[seat == .first ? 0 : 1] }

    /// What the corosync of `machine` answers.
    func ring(of machine: Int) -> (members: Set<UInt32>, isQuorate: Bool)? {
        let host = nodes.totemHosts[machine]
        guard !network.isPaused(host.number), let engine = host.engine, let program = nodes.parts?.totem.program else {
            return nil
        }
        return (Set(program.members(of: engine)), program.quorum(of: engine)?.isQuorate == true)
    }

    func ringVotes(of machine: Int) -> [UInt32: UInt32] {
        guard let members = ring(of: machine)?.members else { return [:] }
        return nodes.totemHosts[machine].engine?.quorum?.votes.filter { members.contains($0.key) } ?? [:]
    }

    /// The cman of `machine`, while it is a member.
    func kernel(of machine: Int) -> CmanNode? {
        nodes.legacyHosts[machine].engine.flatMap { $0.members.isEmpty ? nil : $0 }
    }

    // MARK: Running

    /// Runs `script` until `end`, and returns what went wrong. With `repairs`, a bridge must be active after that.
    func play(_ script: Script<StandbyCommand>, until end: Instant, repairs: Bool) -> [Violation] {
        for machine in shape.machines { after(random.interval(upTo: .seconds(3))) { $0.powerOn(machine) } }
        for step in script.steps {
            after(step.time - network.now) {
                switch step.action {
                case .fault(let fault): $0.apply(fault)
                case .command(let command): $0.perform(command)
                }
            }
        }
        while network.now < end { runOneSecond() }
        violations += harm.violations(
            recoveries: pacemaker.recoveries,
            reforming: ringTimers.token + ringTimers.consensus,
            fencing: fenceLatency ?? .zero,
            in: shape
        )
        if repairs { repair() }
        if let host = network.stalledHost { violations.append(Violation("time goes on", "host \(host) stalls")) }
        let duplicates = nodes.messageViolations(expectsDelivery: false).filter {
            $0.exception == nil
                && ["nothing is delivered twice", "messages of a sender keep their order"].contains($0.invariant)
        }
        return violations + [nodes.harm, partitions.violation].compactMap { $0 } + duplicates
    }

    private func repair() {
        network.apply(.heal)
        for machine in shape.machines {
            apply(.resume(host: machine))
            powerOn(machine)
        }
        if !isBridged { nodes.fence() }
        for _ in 0..<Self.recoverySeconds where !isBridged { runOneSecond() }
        if !isBridged { violations.append(Violation("a bridge is active in the end", "neither is")) }
    }

    private var isBridged: Bool { bridges.contains(where: \.proxies.isActive) }

    func run(for time: Interval) {
        network.run(until: network.now + time) {
            if $0 < Self.firstTask { nodes.perform($0) } else { tasks[$0 - Self.firstTask](self) }
        }
    }

    private func runOneSecond() {
        let samples = fenced == nil ? 1 : SimulatedFenced.samplesPerSecond
        for _ in 0..<samples {
            run(for: .seconds(1) / samples)
            for (fencer, victim) in fenced?.requests(in: self) ?? [] {
                fence(victim, by: "fenced on machine \(fencer)") { _ in }
            }
        }
        partitions.sample(nodes)
        harm.sample(self)
        if waitsForFence { pacemaker.schedule() }
    }

    private func after(_ delay: Interval, _ task: @escaping (PairedCluster) -> Void) {
        network.schedule(step: Self.firstTask + tasks.count, at: network.now + delay)
        tasks.append(task)
    }

    // MARK: The bridges

    /// A paused bridge counts as running, because it goes on where it was.
    func noteStart(of bridge: PairedBridge, _ occasion: String) {
        log.append("\(network.now.seconds) \(bridge.seat): \(occasion)")
        if isBridged { violations.append(Violation("one bridge at a time", "both run at \(network.now.seconds)")) }
    }

    /// A standby on a node asks its Pacemaker.
    func fencePeer(of seat: Seat, silentFor silence: Interval, report: @escaping (Bool) -> Void) {
        guard waitsForFence else { return report(true) }
        let own = shape.machine(of: seat)
        let target = shape.machine(of: seat.other)
        guard shape.upgraded.contains(own), shape.upgraded.contains(target), ring(of: own) != nil else {
            return fence(target, by: "the \(seat) bridge", report: report)
        }
        pacemaker.request(target, from: own, tolerance: silence, report: report)
    }

    /// The host may be up again before the device answers, and a broken device may cut the power all the same.
    func fence(_ machine: Int, by fencer: String, report: @escaping (Bool) -> Void) {
        let works = network.now >= fenceDevicesReturn && !deadDevices.contains(machine)
        victims.insert(machine)
        if works { log.append("\(network.now.seconds) machine \(machine): is fenced by \(fencer)") }
        let cut = fenceLatency ?? random.interval(upTo: .seconds(5))
        if works || fenceLatency == nil && random.chance(0.2) {
            after(cut) {
                $0.harm.noteFence(of: machine, by: fencer, at: $0.network.now)
                $0.powerOff(machine)
            }
            let boot = cut + random.interval(upTo: random.choice([.seconds(3), .seconds(60)]))
            if fenceLatency == nil { after(boot) { $0.powerOn(machine) } }
        }
        let answer = fenceLatency == nil ? random.interval(upTo: .seconds(5)) : .milliseconds(100)
        after(cut + answer) { _ in report(works) }
    }

    private func perform(_ command: StandbyCommand) {
        switch command {
        case .handOver: for bridge in bridges { bridge.handOver() }
        case .kill(let seat, let time):
            bridge(seat).kill(withHost: false)
            after(time) { if $0.poweredOn.contains($0.shape.machine(of: seat)) { $0.bridge(seat).start() } }
        case .pause(let seat, let time):
            for host in [bridge(seat).number, bridge(seat).proxies.number] {
                network.pause(host)
                after(time) { $0.network.resume(host) }
            }
        case .suffer(let fault, let machine, let time): inflict(fault, on: machine, for: time)
        case .split(let machines):
            let inside = machines.flatMap(hosts)
            let outside = shape.machines.filter { !machines.contains($0) }.flatMap(hosts)
            block(inside.flatMap { one in outside.flatMap { [[one, $0], [$0, one]] } }, for: nil)
        case .breakFenceDevices(let time): fenceDevicesReturn = network.now + time
        case .traffic(let time):
            var script = Script<BridgedCommand>()
            for second in 0..<time.milliseconds / 1000 {
                for node in 0..<nodes.count {
                    let moment = network.now + .seconds(second) + random.interval(upTo: .seconds(1))
                    script.add(.send(node: node, to: nil, length: MessageLabel.size), at: moment)
                }
            }
            nodes.schedule(script)
        }
    }

    // MARK: The machines

    private func bridges(on machine: Int) -> [PairedBridge] { bridges.filter { shape.machine(of: $0.seat) == machine } }

    private func hosts(of machine: Int) -> [Int] {
        let daemons = machine < nodes.count ? [machine, nodes.count + machine] : []
        let kernels = responders.filter { $0.machine == machine }.map(\.number)
        return daemons + kernels + bridges(on: machine).flatMap { [$0.number, $0.proxies.number] }
    }

    private func powerOn(_ machine: Int) {
        guard poweredOn.insert(machine).inserted else { return }
        if machine < nodes.count { nodes.start(machine) }
        for host in responders where host.machine == machine { network.bringUp(host.number) }
        // A legacy node has no standby yet.
        for bridge in bridges(on: machine) where machine >= shape.legacy { bridge.start() }
    }

    private func powerOff(_ machine: Int) {
        poweredOn.remove(machine)
        pacemaker.stop(machine)
        if machine < nodes.count { nodes.crash(machine) }
        for host in responders where host.machine == machine { network.takeDown(host.number) }
        for bridge in bridges(on: machine) { bridge.kill(withHost: true) }
    }

    private func inflict(_ fault: HostFault, on machine: Int, for time: Interval?) {
        harm.note(
            fault,
            on: fault == .path ? [machine, machine - 1] : [machine],
            isLasting: time == nil,
            at: network.now
        )
        let own = hosts(of: machine)
        let processes = own.filter { host in !responders.contains { $0.number == host } }
        let others = (fault == .path ? [machine - 1] : shape.machines.filter { $0 != machine }).flatMap(hosts)
        let inbound = others.flatMap { source in own.map { [source, $0] } }
        let outbound = inbound.map { [$0[1], $0[0]] }
        let both = inbound + outbound
        switch fault {
        case .power: powerOff(machine)
        case .powerAndDevice:
            deadDevices.insert(machine)
            powerOff(machine)
        case .corosyncCrash:
            nodes.crash(machine)
            pacemaker.stop(machine)
        case .hang:
            for host in processes { network.pause(host) }
            guard let time else { return }
            after(time) { for host in processes { $0.network.resume(host) } }
        case .deaf: block(inbound.filter { processes.contains($0[1]) }, for: time)
        case .cable, .path: block(both, for: time)
        case .ringPort: block(inbound.filter(isOfRing), for: time)
        case .ringPortOut:
            muted.insert(machine)
            if let time { after(time) { $0.muted.remove(machine) } }
            block(outbound.filter(isOfRing), for: time)
        case .ringPortAtSwitch: block(outbound.filter(isOfRing), for: time)
        case .cmanPort: block(inbound.filter(isOfCman), for: time)
        case .cmanPortOut: block(outbound.filter(isOfCman), for: time)
        case .cmanPortBoth: block(both.filter(isOfCman), for: time)
        case .legacyPath: block(outbound.filter { $0[1] == 0 }, for: time)
        case .pairPort: block(inbound.filter(isOfPair), for: time)
        case .pairPortOut: block(outbound.filter(isOfPair), for: time)
        case .firstLink: block(both.filter { !$0.allSatisfy(isCorosync) }, for: time)
        }
    }

    /// Whether what `machine` sends to the ring's port reaches `legacyMachine`, and its ICMP error comes back.
    func echoes(from legacyMachine: Int, to machine: Int) -> Bool {
        // The corosync that the legacy node does not run stands for its closed port.
        let senders = [nodes.count + machine] + responders.filter { $0.machine == machine }.map(\.number)
        return hasEchoes && poweredOn.contains(legacyMachine)
            && senders.allSatisfy { brokenLinks[[$0, nodes.count + legacyMachine], default: 0] == 0 }
    }

    private func isCorosync(_ host: Int) -> Bool { (nodes.count..<2 * nodes.count).contains(host) }

    private func isOfPair(_ link: [Int]) -> Bool { link.allSatisfy(bridges.map(\.number).contains) }

    /// A standby also overhears the other bridge's proxies.
    private func isOfCman(_ link: [Int]) -> Bool {
        link.contains { $0 < shape.legacy }
            || bridges.contains { $0.proxies.number == link[0] } && bridges.contains { $0.number == link[1] }
    }

    private func isOfRing(_ link: [Int]) -> Bool {
        link.contains(where: isCorosync)
            && link.allSatisfy { host in isCorosync(host) || bridges.contains { $0.proxies.number == host } }
    }

    /// knet takes a link down in both directions once its pongs are overdue, and raises it some time after the repair.
    private func block(_ links: [[Int]], for time: Interval?) {
        let linkTimeout = ringTimers.token / 2
        for link in links {
            brokenLinks[link, default: 0] += 1
            drop(link, for: time)
            if let time { after(time) { $0.brokenLinks[link, default: 0] -= 1 } }
            guard hasKnet, isOfRing(link), time.map({ $0 > linkTimeout }) ?? true else { continue }
            after(linkTimeout) { cluster in
                let downtime = time.map { $0 - linkTimeout + cluster.linkDelay }
                for direction in [link, link.reversed()] { cluster.drop(direction, for: downtime) }
            }
        }
    }

    private func drop(_ link: [Int], for time: Interval?) {
        blocks[link, default: 0] += 1
        network.setBlocked(true, from: link[0], to: link[1])
        guard let time else { return }
        after(time) {
            $0.blocks[link, default: 0] -= 1
            if $0.blocks[link] == 0 { $0.network.setBlocked(false, from: link[0], to: link[1]) }
        }
    }

    /// The nodes whose knet pings reach `host`, even over a link that is down.
    func pingers(of host: Int) -> [UInt32] {
        guard hasKnet, fenceLatency != nil else { return [] }
        return shape.upgraded.filter { ring(of: $0) != nil && brokenLinks[[nodes.count + $0, host], default: 0] == 0 }
            .map { UInt32($0 + 1) }
    }

    private func apply(_ fault: Fault) {
        func links(_ from: Int, _ to: Int) -> [(Int, Int)] {
            from == to ? [] : hosts(of: from).flatMap { source in hosts(of: to).map { (source, $0) } }
        }
        switch fault {
        case .crash(let machine): powerOff(machine)
        case .restart(let machine): powerOn(machine)
        case .pause(let machine): for host in hosts(of: machine) { network.pause(host) }
        case .resume(let machine): for host in hosts(of: machine) { network.resume(host) }
        case .isolate(let machines): network.isolate(Set(machines.flatMap(hosts)))
        case .block(let from, let to):
            for (source, target) in links(from, to) { network.setBlocked(true, from: source, to: target) }
        case .link(let profile, let from, let to):
            for (source, target) in links(from, to) { network.setProfile(profile, from: source, to: target) }
        case .links, .cut, .heal: network.apply(fault)
        }
    }
}
