import BridgeDecisions
import BridgeStandby
import Bridging
import CmanNode
import CmanWire
import EngineKit
import Sides
import TotemNode
import UpgradeModel
import VirtualNetworking
import WireFormat

/// The bridge's host. It holds the proxies' addresses, and keeps stored state for the next bridge process.
package final class BridgeHost: SimulatedHost {
    /// How long it takes to probe for an address and to announce it.
    private static let probing = Interval.milliseconds(600)
    private static let urgentProbing = Interval.milliseconds(90)

    /// Its number on the network.
    package let number: Int
    /// The bridge while its process runs.
    private(set) var machine: BridgeMachine?
    /// When this process last received a datagram of each node itself.
    private(set) var lastHeard: [UInt32: Instant] = [:]
    /// Addresses that are held.
    package private(set) var held: [SideID: Set<UInt32>] = [.legacy: [], .totem: []]
    /// The last HELLO that this process has received from each address.
    private(set) var lastHellos: [IPAddress: (hello: CmanHello, time: Instant)] = [:]
    /// The configuration of the next process, including all that this one stores.
    package var configuration: BridgeEngineConfiguration
    /// Called with each event of the bridge.
    package var observer: (BridgeEvent) -> Void = { _ in }
    /// Called with the proxy and side of each datagram that the bridge sends.
    package var sendObserver: (UInt32, SideID) -> Void = { _, _ in }
    /// Called with each datagram that a legacy proxy sends, and its destination.
    package var legacyObserver: (UnsafeRawBufferPointer, Endpoint) -> Void = { _, _ in }
    /// How many datagrams the process may send on a side before it is killed, not counting pings; nil for no limit.
    package var datagramLimit: (side: SideID, datagrams: Int)?
    /// Schedules the answer to `acquireAddress`, which `finishProbing` gives: node, side, and how long probing takes.
    package var answer: (UInt32, SideID, Interval) -> Void = { _, _, _ in }

    /// Whether a crash kills only the process, so that the next one finds its `ResumeState`. Otherwise the host
    /// reboots.
    package var keepsResumeState = false

    /// Whether the journal can be written. Otherwise a kill loses the queued messages.
    package var keepsJournal = true
    /// The stored frames of the journal.
    package var journal: [UInt8] = []
    /// What the next process finds in its fencing file, if it has one.
    package var fencingMemory: FencingMachine.Memory?

    /// Unowned, because the network owns its hosts.
    private unowned let network: VirtualNetwork
    private let transport: RingTransport
    private var pending: [SideID: Set<UInt32>] = [.legacy: [], .totem: []]
    /// Cached, because the network reads it several times per datagram.
    private var engineDeadline: Instant?
    /// Set once kernels have replaced the bridge for good.
    private var standIns: StandIns?
    private var resumeBytes: [UInt8] = []
    private var checkpointBytes: [UInt8] = []
    private var progress: MessageProgress?
    private var journalWriter = JournalWriter()
    private var stamp: UInt64 = 0
    private var resumeRevision: UInt64?
    private var resumeTime = Instant.zero
    private var effects = BridgeEffects(capacity: 4096)

    /// A host on `network` whose process does not run yet.
    package init(on network: VirtualNetwork, configuration: BridgeEngineConfiguration, transport: RingTransport) {
        self.network = network
        self.configuration = configuration
        self.transport = transport
        number = network.hostCount
        _ = network.attach(self)
        network.join(BridgedCluster.legacyGroup, host: number, loopback: true)
        if transport.kind == .udp { network.join(RingTransport.group, host: number, loopback: true) }
        network.takeDown(number)
    }

    package var nextDeadline: Instant? { standIns?.nextDeadline ?? engineDeadline }

    /// The engine of a process that runs, and is no standby.
    package var engine: BridgeEngine? { isActive ? machine?.engine : nil }

    var isActive: Bool { machine?.isActive == true }

    /// Starts a process of a bridge that neither fences nor has a standby.
    package func start(seed: UInt64) {
        let votes = Dictionary(uniqueKeysWithValues: configuration.nodes.map { ($0.id, $0.votes) })
        let fencing = FencingMachine(
            .init(votes: .init(configured: votes), methods: [:], delay: .zero),
            memory: fencingMemory
        )
        start(seed: seed, fencing: fencing, standby: nil, hostNode: nil)
    }

    func start(seed: UInt64, fencing: FencingMachine, standby: StandbyMachine?, hostNode: UInt32?) {
        guard standIns == nil else { return }
        var configuration = configuration
        if standby?.isActive != false, var state = ResumeState(bytes: resumeBytes) {
            state.checkpointBytes = checkpointBytes
            state.progress = progress
            _ = journal.withUnsafeBytes { state.adopt(journal: $0, stamp: stamp) }
            configuration.resumeMembers(of: state, age: network.now - resumeTime)
        }
        resumeRevision = nil
        machine = BridgeMachine(
            engine: BridgeEngine(configuration: configuration, seed: seed),
            fencing: fencing,
            standby: standby,
            rules: BridgeMachine.Rules(configuration, hostNode: hostNode)
        )
        lastHellos = [:]
        lastHeard = [:]
        network.bringUp(number)
        decide { machine, now, effects in machine.start(at: now, into: &effects) }
    }

    /// Stops the bridge, and replaces `proxies` with kernel nodes.
    func replace(with proxies: [CmanNode], isAccusation: @escaping (UnsafeRawBufferPointer) -> Bool) {
        standIns = StandIns(for: proxies, host: number, on: network, isAccusation: isAccusation)
        machine = nil
        engineDeadline = nil
        network.rearm(number)
    }

    /// Kills the process. The next one starts without addresses.
    package func crash() {
        releaseAddresses()
        machine = nil
        engineDeadline = nil
        network.takeDown(number)
    }

    /// The bridge is about to change its role.
    func forgetEngine() {
        releaseAddresses()
        forgetResumeState()
        resumeRevision = nil
        lastHeard = [:]
    }

    private func releaseAddresses() {
        for side in [SideID.legacy, .totem] {
            for node in held[side] ?? [] { network.release(endpoint(node, side), of: number) }
            held[side] = []
            pending[side] = []
        }
    }

    /// The end of probing for the address of `node` on `side`.
    package func finishProbing(_ node: UInt32, _ side: SideID) {
        guard pending[side]?.remove(node) != nil else { return }
        if let holder = network.holder(of: endpoint(node, side)), holder != number, network.isUp(holder) {
            command { engine, now, effects in
                engine.addressRefused(node, on: side, holder: "host \(holder)", at: now, into: &effects)
            }
        } else {
            network.bind(endpoint(node, side), to: number)
            held[side]?.insert(node)
            command { engine, now, effects in engine.addressHeld(node, on: side, at: now, into: &effects) }
        }
    }

    private func endpoint(_ node: UInt32, _ side: SideID) -> Endpoint {
        side == .legacy ? BridgedCluster.legacyEndpoint(node) : RingTransport.endpoint(of: node)
    }

    /// Gives the bridge a command and carries out its effects. Does nothing while the process is not running.
    package func command(_ body: (inout BridgeEngine, Instant, inout BridgeEffects) -> Void) {
        decide { machine, now, effects in
            if machine.isActive { body(&machine.engine, now, &effects) }
        }
    }

    /// The same for all of the bridge's decisions.
    func decide(_ body: (inout BridgeMachine, Instant, inout BridgeEffects) -> Void) {
        guard var machine = self.machine.take() else { return }
        body(&machine, network.now, &effects)
        for case .event(.note(let note)) in effects.effects { machine.record(note, at: network.now) }
        fencingMemory = machine.fencing.memory
        if keepsResumeState, machine.isActive { storeResumeState(of: &machine.engine) }
        guard carryOut(by: machine.engine) else { return crash() }
        engineDeadline = machine.isActive ? ask(&machine.engine) { $0.nextDeadline } : nil
        self.machine = machine
        network.rearm(number)
    }

    func notePing(from node: UInt32) { lastHeard[node] = network.now }

    func forgetResumeState() { resumeBytes = [] }

    private func storeResumeState(of engine: inout BridgeEngine) {
        let isRevised = resumeRevision != engine.resumeRevision
        if isRevised {
            let state = engine.resumeState
            resumeBytes = state.bytes
            checkpointBytes = state.checkpointBytes
            stamp = ResumeState.stamp(of: resumeBytes, checkpoint: checkpointBytes)
        }
        // Much smaller than a real bridge's limit, so that runs begin their journal afresh too.
        if resumeRevision == nil || journal.count > 1 << 18 || !keepsJournal {
            (journal, journalWriter) = ([], JournalWriter())
        }
        if keepsJournal, isRevised || journal.isEmpty || !effects.isEmpty {
            engine.record(in: &journalWriter, effects: effects, stamp: stamp)
            journalWriter.withFrame { journal += $0 }
        }
        progress = engine.progress
        resumeRevision = engine.resumeRevision
        if !engine.isResuming { resumeTime = network.now }
    }

    package func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        viaGroup: Bool,
        on network: VirtualNetwork
    ) {
        standIns?.receive(datagram, from: source, to: destination, viaGroup: viaGroup, on: network)
        let side: SideID = destination.port == RingTransport.port ? .totem : .legacy
        if side == .legacy, case .hello = CmanPacket(shapeOf: datagram).body,
            case .hello(let hello)? = (try? CmanPacket(reading: datagram))?.body
        {
            lastHellos[source.address] = (hello, network.now)
        }
        if let node = source.address.ipv4Number.map({ $0 & 0xFFFF }), held[side]?.contains(node) == false {
            lastHeard[node] = network.now
        }
        // With two bridges, each proxy's address is a group of the network too.
        let isForAll = destination == BridgedCluster.legacyGroup || destination == RingTransport.group
        let arrival: BridgeArrival =
            isForAll ? .group(side: side) : .proxy((destination.address.ipv4Number ?? 0) & 0xFFFF, side: side)
        command { engine, now, effects in
            engine.receive(datagram, from: source, arrival: arrival, at: now, into: &effects)
        }
    }

    package func advance(on network: VirtualNetwork) {
        standIns?.advance(on: network)
        command { engine, now, effects in engine.advance(to: now, into: &effects) }
    }

    /// Carries out the engine's effects. Returns false if the process is killed before all are done.
    private func carryOut(by engine: BridgeEngine) -> Bool {
        defer { effects.removeAll() }
        for effect in effects.effects {
            if case .transmit(let range, let destination) = effect, isKilled(before: range, to: destination) {
                return false
            }
            switch effect {
            case .transmit(let range, to: .legacy(let proxy, let destination)):
                sendObserver(proxy, .legacy)
                let target: Endpoint =
                    if case .endpoint(let endpoint, _) = destination { endpoint } else { BridgedCluster.legacyGroup }
                effects.withBytes(range) {
                    legacyObserver($0, target)
                    network.transmit($0, from: BridgedCluster.legacyEndpoint(proxy), host: number, to: target)
                }
            case .transmit(let range, to: .totem(let proxy, let destination)):
                sendObserver(proxy, .totem)
                let members = transport.kind == .udp ? [] : engine.ringMembers(of: proxy) ?? transport.nodeIDs
                effects.withBytes(range) {
                    transport.transmit($0, to: destination, from: proxy, members: members, host: number, on: network)
                }
            case .event(let event):
                carryOut(event, by: engine)
                observer(event)
            }
        }
        return true
    }

    /// Whether the process is killed before it sends `range` to `destination`, because it has reached its datagram
    /// limit.
    private func isKilled(before range: ByteRange, to destination: BridgeDestination) -> Bool {
        guard let rest = datagramLimit else { return false }
        switch (destination, rest.side) {
        case (.legacy, .legacy):
            if case .listenResp = effects.withBytes(range, { CmanPacket(shapeOf: $0).body }) { return false }
        case (.totem, .totem): break
        default: return false
        }
        datagramLimit = rest.datagrams == 0 ? nil : (rest.side, rest.datagrams - 1)
        return rest.datagrams == 0
    }

    private func carryOut(_ event: BridgeEvent, by engine: BridgeEngine) {
        switch event {
        case .acquireAddress(let node, let side):
            pending[side]?.insert(node)
            answer(node, side, engine.isResuming ? Self.urgentProbing : Self.probing)
        case .releaseAddress(let node, let side):
            pending[side]?.remove(node)
            held[side]?.remove(node)
            network.release(endpoint(node, side), of: number)
        case .storeRingSequence(let proxy, let sequence): configuration.totem.storedRingSequences[proxy] = sequence
        case .storeReliableSequence(let sender, let sequence):
            configuration.reliableSequences[sender] = sequence
            configuration.reliableDigests[sender] = engine.digest(of: sequence, from: sender)
        case .storeJoin(let join): configuration.unfinishedJoin = join
        case .alarm, .note, .stopped, .refusedPacket, .reloadOrdered: break
        }
    }
}
