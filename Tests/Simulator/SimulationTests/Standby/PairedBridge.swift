import BridgeDecisions
import BridgeStandby
import Bridging
import CmanNode
import EngineKit
import Sides
import TotemNode
import UpgradeModel
import VirtualNetworking
import WireFormat

@testable import Simulation

/// One bridge of a pair. It gives the product's `BridgeMachine`, which a `BridgeHost` runs, what the process gives it:
/// heartbeats, pings, the answers of its host's corosync, fence devices and a disk.
final class PairedBridge: SimulatedHost, BridgeStorage {
    let seat: Seat
    let number: Int
    let proxies: BridgeHost
    private(set) var nextDeadline: Instant?
    private unowned let cluster: PairedCluster
    private var stored: (tenure: Tenure, hasRebooted: Bool)?
    private var memory: FencingMachine.Memory?
    /// 0 while the process does not run.
    private var session: UInt64 = 0
    private var nextPing = Instant.zero
    private var nextKnetPing = Instant.zero
    private var nextReview = Instant.zero
    /// A datagram carries only its heartbeat's index in this list.
    private var sent: [PairHeartbeat] = []
    /// The results of fence methods, until the process reads them.
    private var peerFenceResult: Bool?
    private var nodeFenceResult: Bool?
    /// The legacy nodes whose ICMP errors the process has yet to read.
    private var echoes: Set<UInt32> = []

    private static let reviewPeriod = Interval.milliseconds(500)

    private var endpoint: Endpoint { Endpoint(IPAddress(ipv4: seat == .first ? 0x0A09_0001 : 0x0A09_0002), 5410) }
    private var hostNode: UInt32? { cluster.shape.node(of: seat) }

    init(_ seat: Seat, proxies: BridgeHost, in cluster: PairedCluster) {
        self.seat = seat
        self.proxies = proxies
        self.cluster = cluster
        proxies.configuration.mayShareHostWithNode = true
        number = cluster.network.hostCount
        cluster.network.bind(endpoint, to: cluster.network.attach(self))
        cluster.network.join(BridgedCluster.legacyGroup, host: number)
        proxies.keepsResumeState = true
    }

    var engineConfiguration: BridgeEngineConfiguration { proxies.configuration }
    var ringSequences: [UInt32: UInt64] { proxies.configuration.totem.storedRingSequences }

    func store(_ tenure: Tenure) -> Bool {
        stored = (tenure, false)
        return true
    }

    func start() {
        guard session == 0 else { return }
        let now = cluster.network.now
        let configuration = proxies.configuration
        let votes = Dictionary(uniqueKeysWithValues: configuration.nodes.map { ($0.id, UInt32(1)) })
        let hello = configuration.legacy.timers.hello
        let delay = max(hello * 3, (configuration.totem.timers.token + configuration.totem.timers.consensus) * 2)
        var rules = StandbyRules(seat: seat, votes: .init(configured: votes), delay: delay, helloPeriod: hello)
        rules.delayAfterRing = hello * 3
        rules.hostNode = hostNode
        rules.peerNode = cluster.shape.node(of: seat.other)
        rules.methods = cluster.canStandbyFence ? 1 : 0
        session = cluster.random.next() | 1
        let standby =
            stored.map {
                StandbyMachine(rules, stored: $0.tenure, hasRebooted: $0.hasRebooted, session: session, at: now)
            } ?? StandbyMachine(rules, session: session, at: now)
        _ = store(standby.tenure)
        let fencing = FencingMachine(
            .init(votes: .init(configured: votes), methods: votes.mapValues { _ in 1 }, delay: delay),
            memory: memory
        )
        cluster.network.bringUp(number)
        if standby.isActive { cluster.noteStart(of: self, "restarts") }
        proxies.start(seed: cluster.random.next(), fencing: fencing, standby: standby, hostNode: hostNode)
        advance(on: cluster.network)
        cluster.network.rearm(number)
    }

    func kill(withHost: Bool) {
        memory = proxies.machine?.fencing.memory ?? memory
        peerFenceResult = nil
        nodeFenceResult = nil
        session = 0
        if withHost {
            stored?.hasRebooted = true
            proxies.forgetResumeState()
        }
        proxies.crash()
        cluster.network.takeDown(number)
    }

    func handOver() {
        guard !cluster.network.isPaused(number) else { return }
        proxies.decide { machine, now, _ in machine.planHandOver(at: now) }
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
            let heartbeat = peer.sent[datagram.loadUnaligned(as: Int.self)]
            var isNews = false
            proxies.decide { machine, now, _ in
                isNews = machine.updateStandby(on: self) { $0.receive(heartbeat, at: now) }
            }
            if isNews { advance(on: network) }
        } else if !proxies.isActive, let address = source.address.ipv4Number {
            proxies.decide { machine, now, _ in
                if viaGroup, cluster.isSound { return machine.overhear(datagram, from: address & 0xFFFF, at: now) }
                machine.overhear(address & 0xFFFF, on: viaGroup ? .legacy : .totem, at: now)
            }
        }
    }

    func advance(on network: VirtualNetwork) {
        guard session != 0 else { return }
        let now = network.now
        nextDeadline = now + StandbyMachine.period
        if nextReview <= now { review(at: now) }
        advancePair()
        followRole()
        if !proxies.isActive, nextPing <= now {
            nextPing = now + .seconds(1)
            for host in cluster.responders { transmit(0, to: host.endpoint) }
        }
        proxies.decide { machine, now, _ in
            machine.brief(from: self, isHealthy: true)
            if let heartbeat = machine.standby?.heartbeat(at: now) { sent.append(heartbeat) }
        }
        transmit(sent.count - 1, to: cluster.bridge(seat.other).endpoint)
    }

    private func review(at now: Instant) {
        nextReview = now + Self.reviewPeriod
        let ring = hostNode.flatMap { cluster.ring(of: Int($0) - 1) }
        if nextKnetPing <= now, proxies.held[.totem]?.isEmpty == false {
            nextKnetPing = now + cluster.ringTimers.token / 4
            for node in cluster.pingers(of: proxies.number) { proxies.notePing(from: node) }
        }
        var surroundings = Surroundings(ring: ring?.members, lastHeard: proxies.lastHeard, hasLink: PerSide(both: true))
        surroundings.ringVotes = hostNode.map { cluster.ringVotes(of: Int($0) - 1) } ?? [:]
        var attempt: FencingMachine.Attempt?
        proxies.decide { machine, now, effects in
            if let result = nodeFenceResult.take() { machine.fencing.finish(succeeded: result, at: now) }
            attempt = machine.review(surroundings, at: now, into: &effects)
        }
        guard let attempt else { return }
        cluster.fence(Int(attempt.node) - 1, by: "the \(seat) bridge") { [unowned self, asker = session] in
            if session == asker { nodeFenceResult = $0 }
        }
    }

    private func advancePair() {
        var silence: Interval?
        proxies.decide { machine, now, effects in
            if let result = peerFenceResult.take() {
                machine.updateStandby(on: self) { $0.finishFencing(succeeded: result, at: now) }
            }
            let own = cluster.shape.machine(of: seat)
            let targets = machine.checkSending(echoes: echoes, at: now) { cluster.muted.contains(own) }
            echoes = targets.filter { cluster.echoes(from: Int($0) - 1, to: own) }
            let orders = machine.advancePair(to: now, holdsAddresses: false, on: self, into: &effects)
            if orders.fenceMethod != nil { silence = machine.standby?.silence(at: now) }
        }
        guard let silence else { return }
        cluster.fencePeer(of: seat, silentFor: silence) { [unowned self, asker = session] in
            if session == asker { peerFenceResult = $0 }
        }
    }

    private func followRole() {
        guard let standby = proxies.machine?.standby, standby.isActive != proxies.isActive else { return }
        if standby.isActive {
            let isResuming = standby.handedOver(at: cluster.network.now) != nil
            let occasion = isResuming ? "resumes a handover" : standby.tenure.term == 0 ? "starts" : "takes over"
            cluster.noteStart(of: self, occasion)
        }
        proxies.forgetEngine()
        let seed = cluster.random.next()
        proxies.decide { machine, now, effects in _ = machine.followRole(at: now, on: self, seed: seed, into: &effects)
        }
    }

    private func transmit(_ value: Int, to target: Endpoint) {
        withUnsafeBytes(of: value) { cluster.network.transmit($0, from: endpoint, host: number, to: target) }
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
