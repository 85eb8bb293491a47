import BridgeStandby
import Bridging
import CmanNode
import EngineKit
import Sides
import TotemWire
import VirtualNetworking
import WireFormat

/// The native members of a `BridgedCluster`, with two bridges and their fence devices in place of its one bridge.
final class PairedCluster {
    /// The machines are the legacy nodes, the upgraded ones, and the separate hosts. The last two run the bridges.
    struct Shape {
        var legacy: Int
        var totem: Int
        var separateHosts: Int

        var machines: Range<Int> { 0..<legacy + totem + separateHosts }

        func machine(of seat: Seat) -> Int { machines.count - (seat == .first ? 1 : 2) }

        func node(of seat: Seat) -> UInt32? { machine(of: seat) < legacy + totem ? UInt32(machine(of: seat) + 1) : nil }
    }

    let shape: Shape
    let nodes: BridgedCluster
    var random: RandomSource
    private(set) var responders: [PingResponder] = []
    private(set) var log: [String] = []
    private var bridges: [PairedBridge] = []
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

    var network: VirtualNetwork { nodes.network }

    init(_ shape: Shape, waitsForFence: Bool, seed: UInt64) {
        self.shape = shape
        self.waitsForFence = waitsForFence
        random = RandomSource(seed: seed)
        nodes = BridgedCluster(
            legacy: shape.legacy,
            totem: shape.totem,
            transport: .udpu,
            generation: .corosync3,
            profile: .kernel,
            seed: random.next()
        )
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
        if !waitsForFence { host.configuration.limits.exclusion = .seconds(3600) }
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

    // MARK: Running

    /// Runs `script`, repairs everything at `end`, and returns what went wrong.
    func play(_ script: Script<StandbyCommand>, until end: Instant) -> [Violation] {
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
        network.apply(.heal)
        for machine in shape.machines {
            apply(.resume(host: machine))
            powerOn(machine)
        }
        if !isBridged { nodes.fence() }
        for _ in 0..<Self.recoverySeconds where !isBridged { runOneSecond() }
        if !isBridged { violations.append(Violation("a bridge is active in the end", "neither is")) }
        if let host = network.stalledHost { violations.append(Violation("time goes on", "host \(host) stalls")) }
        let duplicates = nodes.messageViolations(expectsDelivery: false).filter {
            $0.exception == nil
                && ["nothing is delivered twice", "messages of a sender keep their order"].contains($0.invariant)
        }
        return violations + [partitions.violation].compactMap { $0 } + duplicates
    }

    private var isBridged: Bool { bridges.contains { $0.proxies.engine != nil } }

    private func runOneSecond() {
        network.run(until: network.now + .seconds(1)) {
            if $0 < Self.firstTask { nodes.perform($0) } else { tasks[$0 - Self.firstTask](self) }
        }
        partitions.sample(nodes)
    }

    private func after(_ delay: Interval, _ task: @escaping (PairedCluster) -> Void) {
        network.schedule(step: Self.firstTask + tasks.count, at: network.now + delay)
        tasks.append(task)
    }

    // MARK: The bridges

    /// A paused bridge counts as running, because it goes on where it was.
    func startProxies(of bridge: PairedBridge, _ occasion: String) {
        log.append("\(network.now.seconds) \(bridge.seat): \(occasion)")
        if isBridged { violations.append(Violation("one bridge at a time", "both run at \(network.now.seconds)")) }
        bridge.proxies.start(seed: random.next())
    }

    /// The host may be up again before the device answers, and a broken device may cut the power all the same.
    func fence(_ seat: Seat, report: @escaping (Bool) -> Void) {
        guard waitsForFence else { return report(true) }
        let works = network.now >= fenceDevicesReturn
        let machine = shape.machine(of: seat)
        log.append("\(network.now.seconds) \(seat): \(works ? "is fenced" : "cannot be fenced")")
        let cut = random.interval(upTo: .seconds(5))
        if works || random.chance(0.2) {
            after(cut) { $0.powerOff(machine) }
            after(cut + random.interval(upTo: random.choice([.seconds(3), .seconds(60)]))) { $0.powerOn(machine) }
        }
        after(cut + random.interval(upTo: .seconds(5))) { _ in report(works) }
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
        for bridge in bridges(on: machine) { bridge.start() }
    }

    private func powerOff(_ machine: Int) {
        poweredOn.remove(machine)
        if machine < nodes.count { nodes.crash(machine) }
        for host in responders where host.machine == machine { network.takeDown(host.number) }
        for bridge in bridges(on: machine) { bridge.kill(withHost: true) }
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
