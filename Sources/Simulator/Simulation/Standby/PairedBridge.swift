import BridgeStandby
import Bridging
import CmanNode
import EngineKit
import Sides
import VirtualNetworking
import WireFormat

/// One bridge of a pair: the product's `StandbyMachine`, which starts and ends the proxies of a `BridgeHost`.
final class PairedBridge: SimulatedHost {
    let seat: Seat
    let number: Int
    let proxies: BridgeHost
    private(set) var nextDeadline: Instant?
    /// Nil while the process does not run.
    private var machine: StandbyMachine?
    private unowned let cluster: PairedCluster
    private let pristine: BridgeEngineConfiguration
    private var stored: (tenure: Tenure, hasRebooted: Bool)?
    private var session: UInt64 = 0
    private var nextPing = Instant.zero
    private var records: [UInt32: NodeRecord] = [:]
    /// A datagram carries only its heartbeat's index in this list.
    private var sent: [PairHeartbeat] = []
    /// The result of the fence method, until the process reads it.
    private var fenceResult: Bool?

    private var endpoint: Endpoint { Endpoint(IPAddress(ipv4: seat == .first ? 0x0A09_0001 : 0x0A09_0002), 5410) }

    init(_ seat: Seat, proxies: BridgeHost, in cluster: PairedCluster) {
        self.seat = seat
        self.proxies = proxies
        self.cluster = cluster
        proxies.configuration.mayShareHostWithNode = true
        pristine = proxies.configuration
        number = cluster.network.hostCount
        cluster.network.bind(endpoint, to: cluster.network.attach(self))
        cluster.network.join(BridgedCluster.legacyGroup, host: number)
        proxies.keepsResumeState = true
        proxies.observer = { [unowned self] in note($0) }
    }

    func start() {
        guard machine == nil else { return }
        let now = cluster.network.now
        let ids = pristine.nodes.map(\.id)
        var rules = StandbyRules(
            seat: seat,
            votes: Dictionary(uniqueKeysWithValues: ids.map { ($0, 1) }),
            majority: UInt32(ids.count / 2 + 1),
            delay: pristine.legacy.timers.hello * 3,
            helloPeriod: pristine.legacy.timers.hello
        )
        rules.peerNode = cluster.shape.node(of: seat.other)
        rules.methods = 1
        session = cluster.random.next()
        machine =
            stored.map {
                StandbyMachine(rules, stored: $0.tenure, hasRebooted: $0.hasRebooted, session: session, at: now)
            } ?? StandbyMachine(rules, session: session, at: now)
        cluster.network.bringUp(number)
        if machine?.isActive == true { cluster.startProxies(of: self, "restarts") }
        advance(on: cluster.network)
        cluster.network.rearm(number)
    }

    func kill(withHost: Bool) {
        machine = nil
        fenceResult = nil
        session = 0
        if withHost {
            stored?.hasRebooted = true
            proxies.forgetResumeState()
        }
        proxies.crash()
        cluster.network.takeDown(number)
    }

    func handOver() {
        guard !cluster.network.isPaused(number), let engine = proxies.engine else { return }
        machine?.handOver(engine.resumeState.bytes, at: cluster.network.now)
        advance(on: cluster.network)
    }

    func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        viaGroup: Bool,
        on network: VirtualNetwork
    ) {
        let peer = cluster.bridge(seat.other)
        if source == peer.endpoint {
            machine?.receive(peer.sent[datagram.loadUnaligned(as: Int.self)], at: network.now)
            if machine?.tenure != stored?.tenure { advance(on: network) }
        } else if machine?.isActive == false, let address = source.address.ipv4Number {
            machine?.overhear(address & 0xFFFF, on: viaGroup ? .legacy : .totem, at: network.now)
        }
    }

    func advance(on network: VirtualNetwork) {
        guard var machine else { return }
        let now = network.now
        nextDeadline = now + StandbyMachine.period
        if let result = fenceResult.take() { machine.finishFencing(succeeded: result, at: now) }
        if machine.advance(to: now) != nil {
            cluster.fence(seat.other) { [unowned self, asker = session] in if session == asker { fenceResult = $0 } }
        }
        if machine.tenure != stored?.tenure { stored = (machine.tenure, false) }
        follow(machine, at: now)
        if machine.isActive {
            machine.briefing = Briefing(
                nodes: records,
                configVersion: pristine.legacy.configVersion,
                ringSequences: proxies.configuration.totem.storedRingSequences,
                isHealthy: true
            )
        } else if nextPing <= now {
            nextPing = now + .seconds(1)
            for host in cluster.responders { transmit(0, to: host.endpoint) }
        }
        self.machine = machine
        sent.append(machine.heartbeat(at: now))
        transmit(sent.count - 1, to: cluster.bridge(seat.other).endpoint)
    }

    private func follow(_ machine: StandbyMachine, at now: Instant) {
        guard machine.isActive != (proxies.engine != nil) else { return }
        proxies.forgetResumeState()
        guard machine.isActive else { return proxies.crash() }
        records = machine.briefing?.nodes ?? [:]
        let own = proxies.configuration.totem.storedRingSequences
        proxies.configuration = pristine
        proxies.configuration.totem.storedRingSequences = own.merging(machine.briefing?.ringSequences ?? [:]) {
            max($0, $1)
        }
        guard let (bytes, age) = machine.handedOver(at: now), let state = ResumeState(bytes: bytes) else {
            return cluster.startProxies(of: self, machine.tenure.term == 0 ? "starts" : "takes over")
        }
        proxies.configuration.resume(from: state, age: age)
        cluster.startProxies(of: self, "resumes a handover")
        // A later process must not resume from the same state.
        proxies.configuration.resumeMembers(of: state, age: ResumeState.lifetime * 2)
    }

    private func transmit(_ value: Int, to target: Endpoint) {
        withUnsafeBytes(of: value) { cluster.network.transmit($0, from: endpoint, host: number, to: target) }
    }

    private func note(_ event: BridgeEvent) {
        switch event {
        case .note(.memberUp(let member, let side)): records[member.id] = NodeRecord(side: side, standing: .member)
        case .note(.memberDown(let node, let departure, _)) where departure != .unobserved:
            records[node]?.standing = .failed
        default: break
        }
    }
}

/// The kernel of an upgraded node, which answers pings.
final class PingResponder: SimulatedHost {
    let number: Int
    let machine: Int
    let endpoint: Endpoint
    let nextDeadline: Instant? = nil

    init(machine: Int, on network: VirtualNetwork) {
        self.machine = machine
        number = network.hostCount
        endpoint = Endpoint(RingTransport.endpoint(of: UInt32(machine + 1)).address, 7)
        network.bind(endpoint, to: network.attach(self))
    }

    func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        viaGroup: Bool,
        on network: VirtualNetwork
    ) {
        network.transmit(datagram, from: endpoint, host: number, to: source)
    }

    func advance(on network: VirtualNetwork) {}
}
