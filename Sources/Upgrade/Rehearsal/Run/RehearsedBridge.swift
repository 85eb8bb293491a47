import Bridging
import ClusterServices
import CmanNode
import EngineKit
import Sides
import Simulation
import TotemNode
import WireFormat

/// Simulates the nodes of a bridge.yaml: the native members of both sides, and the bridge between them. The addresses
/// are placeholders, which neither identify nor order the nodes.
final class RehearsedBridge: RehearsedCluster {
    /// The process id of a native processor's CPG client.
    private static let pid: UInt32 = 100
    /// The size of the cman-on-Totem header (docs/protocol/cman-on-totem.md#header).
    private static let headerSize = 16
    /// The largest message that both protocols carry in one packet, and that is safe for kernel cman.
    private static let longest = CmanNode.unsafePayloads.lowerBound - 1
    /// A fenced node stays down for longer than its peers need to notice.
    private static let reboot = Interval.seconds(45)
    /// The delay after which systemd restarts a killed bridge.
    private static let restart = Interval.milliseconds(100)

    let network: VirtualNetwork
    let timeouts: RehearsalTimeouts
    private(set) var changes: [Change] = []

    private let configuration: BridgeEngineConfiguration
    private let transport: RingTransport
    private let legacy: EngineCluster<CmanNode>
    private let totem: EngineCluster<ClusterProcessor>
    private let bridge: BridgeHost
    private let ids: [UInt32]
    private let totemVotes: [UInt32]
    private let port: UInt8

    private var isNew: [Bool]
    /// Nodes that start as soon as the bridge has released their address.
    private var waiting: Set<Int> = []
    private var leaving: Set<Int> = []
    /// When each fenced node restarts.
    private var rebooting: [Int: Instant] = [:]
    private var answers: [(node: UInt32, side: SideID, time: Instant)] = []
    private var wasQuorate: [Bool]
    private var storedRingSequences: [UInt32: UInt64] = [:]
    private var messages: MessageRecord
    private var random: RandomSource

    /// All nodes start out stopped. Those in `upgraded` are already on the new side.
    init(_ files: BridgeFiles, upgraded: Set<Int>, seed: UInt64) {
        var random = RandomSource(seed: seed)
        let network = VirtualNetwork(seed: random.next())
        self.network = network
        self.random = random
        timeouts = files.timeouts
        ids = files.engine.nodes.map(\.id)
        totemVotes = files.totemVotes
        port = files.port
        let transport = RingTransport(kind: .udpu, nodeIDs: ids)
        self.transport = transport
        configuration = files.engine
        isNew = ids.indices.map(upgraded.contains)
        wasQuorate = ids.map { _ in false }
        messages = MessageRecord(nodes: ids)
        legacy = EngineCluster(on: network, groups: [BridgedCluster.legacyGroup]) { destination, _, _ in
            if case .endpoint(let endpoint, _) = destination { [endpoint] } else { [BridgedCluster.legacyGroup] }
        }
        let ids = ids
        totem = EngineCluster(on: network) { destination, engine, host in
            transport.targets(of: destination, from: ids[host], members: engine.members)
        }
        bridge = BridgeHost(on: network, configuration: files.engine, transport: transport)
        for id in ids { _ = legacy.addHost(at: [BridgedCluster.legacyEndpoint(id)]) }
        for id in ids { _ = totem.addHost(at: [RingTransport.endpoint(of: id)]) }
        for (index, id) in ids.enumerated() {
            network.release(BridgedCluster.legacyEndpoint(id), of: legacy.hosts[index].number)
            network.release(RingTransport.endpoint(of: id), of: totem.hosts[index].number)
        }
        bridge.answer = { [unowned self] node, side, delay in answers.append((node, side, network.now + delay)) }
        legacy.observer = { [unowned self] host, event, effects in observe(event, effects, host) }
        totem.observer = { [unowned self] host, event, effects in observe(event, effects, host) }
    }

    // MARK: Actions

    func run(for interval: Interval) {
        let end = network.now + interval
        while let next = (answers.map(\.time) + rebooting.values).min(), next <= end {
            network.run(until: max(next, network.now)) { _ in }
            let due = answers.filter { $0.time <= network.now }
            answers.removeAll { $0.time <= network.now }
            for answer in due { bridge.finishProbing(answer.node, answer.side) }
            for (node, time) in rebooting.sorted(by: { $0.key < $1.key }) where time <= network.now {
                rebooting[node] = nil
                start(node)
            }
        }
        network.run(until: end) { _ in }
        for node in leaving.sorted() where hasLeft(node) { crash(node) }
        for node in waiting.sorted() { start(node) }
    }

    private func hasLeft(_ node: Int) -> Bool {
        legacy[node]?.state == .left || totem[node]?.state == .left
    }

    func start(_ node: Int) {
        startGateway()
        guard legacy[node] == nil, totem[node] == nil, rebooting[node] == nil else { return }
        let side: SideID = isNew[node] ? .totem : .legacy
        // The operator waits until the bridge has released the address.
        guard bridge.held[side]?.contains(ids[node]) != true else {
            waiting.insert(node)
            return
        }
        waiting.remove(node)
        wasQuorate[node] = false
        messages.begin(node)
        if isNew[node] {
            totem.start(processor(node), on: node)
            totem.command(node) { [port] engine, now, effects in
                engine.start(at: now, into: &effects)
                engine.join(group: "cman.\(port)", pid: Self.pid, at: now, into: &effects)
            }
        } else {
            legacy.start(member(node), on: node)
            legacy.command(node) { engine, now, effects in engine.join(at: now, into: &effects) }
        }
    }

    private func member(_ node: Int) -> CmanNode {
        let settings = configuration.nodes[node]
        var member = CmanConfiguration(
            clusterName: configuration.clusterName,
            nodeName: settings.name,
            addresses: settings.legacyAddresses
        )
        member.wantedNodeID = settings.id
        member.votes = UInt8(clamping: settings.votes)
        member.expectedVotes = configuration.expectedVotes
        member.configVersion = configuration.legacy.configVersion
        member.twoNode = configuration.legacy.twoNode
        member.timers = configuration.legacy.timers
        member.listeningPorts = [port]
        return CmanNode(configuration: member, seed: random.next())
    }

    private func processor(_ node: Int) -> ClusterProcessor {
        var processor = ProcessorConfiguration(nodeID: ids[node], nodes: ids)
        processor.totem.timers = configuration.totem.timers
        processor.totem.storedRingSequence = storedRingSequences[ids[node]] ?? 0
        processor.configurationVersion = configuration.totem.configurationVersion
        processor.quorum = VoteQuorumConfiguration(
            votes: totemVotes[node],
            expectedVotes: configuration.totem.expectedVotes ?? configuration.expectedVotes,
            options: configuration.totem.quorumOptions
        )
        return ClusterProcessor(configuration: processor, seed: random.next())
    }

    func isRunning(_ node: Int) -> Bool {
        legacy[node] != nil || totem[node] != nil || waiting.contains(node) || rebooting[node] != nil
    }

    func leave(_ node: Int) {
        leaving.insert(node)
        legacy.command(node) { engine, now, effects in engine.leave(removed: false, at: now, into: &effects) }
        totem.command(node) { engine, now, effects in engine.leave(at: now, into: &effects) }
    }

    func switchSoftware(_ node: Int) { isNew[node].toggle() }

    func hasNewSoftware(_ node: Int) -> Bool { isNew[node] }

    func crash(_ node: Int) {
        leaving.remove(node)
        waiting.remove(node)
        messages.end(node)
        if legacy[node] != nil {
            legacy.crash(node)
            network.release(BridgedCluster.legacyEndpoint(ids[node]), of: legacy.hosts[node].number)
        }
        if totem[node] != nil {
            totem.crash(node)
            network.release(RingTransport.endpoint(of: ids[node]), of: totem.hosts[node].number)
        }
    }

    func restartGateway(beside node: Int) {
        loseGateway(beside: node)
        run(for: Self.restart)
        startGateway()
    }

    func loseGateway(beside node: Int) { bridge.crash() }

    private func startGateway() {
        guard bridge.engine == nil else { return }
        answers.removeAll()
        bridge.start(seed: random.next())
    }

    private func hosts(of node: Int) -> Set<Int> { [legacy.hosts[node].number, totem.hosts[node].number] }

    func setFrozen(_ isFrozen: Bool, _ node: Int) {
        for host in hosts(of: node) { if isFrozen { network.pause(host) } else { network.resume(host) } }
    }

    func isolate(_ nodes: Set<Int>) {
        network.isolate(nodes.reduce(into: []) { $0.formUnion(hosts(of: $1)) })
    }

    /// Two legacy clusters never merge: the smaller one is fenced, and its nodes restart.
    func fenceIsolatedNodes() {
        run(for: timeouts.loss)
        let natives = ids.indices.filter { legacy[$0] != nil }
        let settled = natives.filter { legacy[$0]?.state == .member }
        let rank = { [ids] (node: Int) in
            self.legacyMembers(node).count + (self.legacy[node]?.quorum.isQuorate == true ? ids.count : 0)
        }
        let survivors = settled.max { rank($0) < rank($1) }.map { Set(legacyMembers($0)) } ?? []
        for node in natives {
            let belongs =
                settled.contains(node) && Set(legacyMembers(node)) == survivors && survivors.contains(ids[node])
            guard !belongs else { continue }
            crash(node)
            rebooting[node] = network.now + Self.reboot
        }
    }

    func send(from node: Int, length: Int) {
        let label = messages.next(from: node)
        let payload = label.payload(length: min(length, Self.longest))
        messages.send(label, at: network.now)
        let isWhole = isWhole
        if legacy[node] != nil ? sendToLegacy(payload, node) : sendToRing(payload, node) {
            messages.accept(label, isWhole: isWhole)
        }
    }

    private func sendToLegacy(_ payload: [UInt8], _ node: Int) -> Bool {
        legacy.command(node) { [port] engine, now, effects in
            payload.withUnsafeBytes { bytes in
                do throws(CmanSendError) {
                    _ = try engine.send(bytes, from: port, to: port, node: 0, at: now, into: &effects)
                    return true
                } catch {
                    return false
                }
            }
        } ?? false
    }

    private func sendToRing(_ payload: [UInt8], _ node: Int) -> Bool {
        let source = (0..<4).map { UInt8(truncatingIfNeeded: ids[node] >> (8 * UInt32($0))) }
        let message = [port, port, 0, 0, 0, 0, 0, 0] + source + [0, 0, 0, 0] + payload
        return totem.command(node) { [port] engine, now, effects in
            message.withUnsafeBytes { bytes in
                do throws(TotemSendError) {
                    try engine.send(bytes, group: "cman.\(port)", from: Self.pid, at: now, into: &effects)
                    return true
                } catch {
                    return false
                }
            }
        } ?? false
    }

    // MARK: State

    func isQuorate(_ node: Int) -> Bool { wasQuorate[node] }

    private func legacyMembers(_ node: Int) -> [UInt32] {
        legacy[node]?.members.filter { $0.state == .member }.map(\.id) ?? []
    }

    var isWhole: Bool {
        let running = ids.indices.filter(isRunning)
        let expected = running.map { ids[$0] }
        return running.allSatisfy { node in
            if let engine = legacy[node] { return engine.state == .member && legacyMembers(node) == expected }
            guard let engine = totem[node] else { return false }
            return engine.isSynchronised && engine.members == expected
        }
    }

    func messageViolations(expectsAll: Bool) -> [Violation] { messages.violations(expectsAll: expectsAll) }

    // MARK: Engines

    private func note(_ ids: [UInt32], lostBy host: Int) {
        for id in ids {
            guard let node = self.ids.firstIndex(of: id) else { continue }
            changes.append(Change(node: host, kind: .lost(node), time: network.now))
        }
    }

    private func note(isQuorate: Bool, _ host: Int) {
        if wasQuorate[host], !isQuorate { changes.append(Change(node: host, kind: .lostQuorum, time: network.now)) }
        wasQuorate[host] = isQuorate
    }

    private func observe(_ event: CmanEvent, _ effects: borrowing Effects<CmanDestination, CmanEvent>, _ host: Int) {
        switch event {
        case .memberDown(let member, _): note([member.id], lostBy: host)
        case .quorum(let quorum): note(isQuorate: quorum.isQuorate, host)
        case .message(let message):
            messages.deliver(
                effects.withBytes(message.payload) { MessageLabel(payload: $0) },
                to: host,
                at: network.now
            )
        default: break
        }
    }

    private func observe(
        _ event: ProcessorEvent,
        _ effects: borrowing Effects<TotemDestination, ProcessorEvent>,
        _ host: Int
    ) {
        switch event {
        case .membership(let membership): note(membership.left, lostBy: host)
        case .quorum(let quorum): note(isQuorate: quorum.isQuorate, host)
        case .storeRingSequence(let sequence): storedRingSequences[ids[host]] = sequence
        case .message(_, let sender, let payload):
            guard sender.node != ids[host] else { return }
            let label = effects.withBytes(payload) { bytes in
                bytes.count < Self.headerSize
                    ? nil : MessageLabel(payload: UnsafeRawBufferPointer(rebasing: bytes[Self.headerSize...]))
            }
            messages.deliver(label, to: host, at: network.now)
        default: break
        }
    }
}
