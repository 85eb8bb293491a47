import EngineKit
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

/// Totem processors and their deliveries. Every multicast is copied to every other processor. Each one's application
/// simulates the services: after a regular configuration it sends one `sync` message, and is synchronised once those of
/// all members have arrived.
final class RingNetwork {
    /// What a processor delivered, in order.
    enum Delivery: Hashable, CustomStringConvertible {
        case message(from: UInt32, text: String)
        case transitional(TotemRingID, members: [UInt32])
        case regular(TotemRingID, members: [UInt32])

        var description: String {
            switch self {
            case .message(let from, let text): "\(from):\(text.prefix(24))(\(text.utf8.count))"
            case .transitional(let ring, let members): "T\(ring)\(members)"
            case .regular(let ring, let members): "R\(ring)\(members)"
            }
        }
    }

    private struct Synchronisation {
        var ring: TotemRingID
        var heard: Set<UInt32> = []
        var mustSpeak = true
    }

    private let cluster: EngineCluster<TotemNode<Corosync3>>
    private var synchronisations: [UInt32: Synchronisation] = [:]
    let configuration: TotemConfiguration
    var messageSequenceStart: UInt32 = 0

    /// What every processor, dead ones included, delivered.
    private(set) var history: [UInt32: [Delivery]] = [:]
    private(set) var storedSequences: [UInt32: UInt64] = [:]
    private(set) var refusals: [TotemRefusal] = []
    private(set) var duplicates: [Endpoint] = []
    /// Called with every datagram that is sent.
    var observer: ([UInt8]) -> Void = { _ in }
    private(set) var datagramsSent = 0

    init(
        nodes: [UInt32],
        seed: UInt64,
        networkMTU: Int = 1410,
        configure: (inout TotemConfiguration) -> Void = { _ in }
    ) {
        var configuration = TotemConfiguration(nodeID: 0, nodes: nodes)
        configuration.timers = TotemTimers(token: .milliseconds(1000))
        configuration.networkMTU = networkMTU
        configure(&configuration)
        self.configuration = configuration
        let network = VirtualNetwork(seed: seed, start: .zero)
        cluster = EngineCluster(on: network) { destination, _, host in
            switch destination {
            case .everyone, .members: nodes.filter { $0 != nodes[host] }.map(Self.endpoint)
            case .node(let node): [Self.endpoint(node)]
            }
        }
        for node in nodes { _ = cluster.addHost(at: [Self.endpoint(node)]) }
        setLoss(0)
        cluster.observer = { [unowned self] host, event, effects in observe(event, of: nodes[host], effects) }
        cluster.program = { [unowned self] host, node, now, effects in synchronise(nodes[host], &node, now, &effects) }
        network.tap = { [unowned self] _, _, _, datagram in
            datagramsSent += 1
            observer(Array(datagram))
        }
    }

    static func endpoint(_ id: UInt32) -> Endpoint { Endpoint(IPAddress(ipv4: 0x0A4D_0200 | id), 5405) }

    private func host(_ id: UInt32) -> Int {
        guard let host = configuration.nodes.firstIndex(of: id) else {
            preconditionFailure("node \(id) is not configured")
        }
        return host
    }

    func node(_ id: UInt32) -> TotemNode<Corosync3>? { cluster[host(id)] }

    // MARK: Commands

    func start(_ ids: UInt32...) {
        for id in ids {
            var own = configuration
            own.nodeID = id
            own.storedRingSequence = storedSequences[id] ?? 0
            var node = TotemNode<Corosync3>(configuration: own, seed: 0)
            node.messageSequenceStart = messageSequenceStart
            synchronisations[id] = nil
            cluster.start(node, on: host(id))
            cluster.command(host(id)) { node, now, effects in node.start(at: now, into: &effects) }
        }
    }

    func crash(_ id: UInt32) { cluster.crash(host(id)) }

    func leave(_ id: UInt32) {
        cluster.command(host(id)) { node, now, effects in node.leave(at: now, into: &effects) }
        crash(id)
    }

    /// Delivers a datagram to `target`.
    func inject(_ bytes: [UInt8], from source: UInt32, to target: UInt32) {
        cluster.deliver(bytes, from: Self.endpoint(source), to: host(target))
    }

    /// Sends `text` from `id`; false when the queue has no room.
    @discardableResult
    func send(_ text: String, from id: UInt32) -> Bool {
        let bytes = Array(text.utf8)
        return cluster.command(host(id)) { node, now, effects in
            bytes.withUnsafeBytes { (try? node.send($0, group: "a", at: now, into: &effects)) != nil }
        } ?? true
    }

    // MARK: Links

    /// Sets the loss rate of all links, 0...1.
    func setLoss(_ loss: Double) {
        cluster.network.setProfile(LinkProfile(loss: loss, delay: .microseconds(20), jitter: .microseconds(10)))
    }

    /// Partitions `ids` from the other processors.
    func isolate(_ ids: [UInt32]) { cluster.network.isolate(Set(ids.map(host))) }

    /// Lets only those datagrams to `target` pass for which `condition` holds.
    func restrict(to target: UInt32, _ condition: @escaping (UnsafeRawBufferPointer) -> Bool) {
        let host = host(target)
        cluster.network.rule = { _, receiver, datagram in receiver != host || condition(datagram) }
    }

    /// Heals all partitions and stops packet loss.
    func heal() {
        cluster.network.heal()
        cluster.network.rule = nil
        setLoss(0)
    }

    // MARK: Time

    var now: Instant { cluster.now }

    /// Runs until `condition` holds or `limit` has passed, and returns whether it holds.
    @discardableResult
    func run(_ limit: Interval, until condition: (RingNetwork) -> Bool = { _ in false }) -> Bool {
        cluster.run(atMost: limit) { condition(self) }
    }

    /// Whether exactly `ids` form one operational ring.
    func isRing(_ ids: [UInt32]) -> Bool {
        guard let ring = ids.first.flatMap({ cluster[host($0)]?.ring }) else { return false }
        return ids.allSatisfy { id in
            guard let node = cluster[host(id)] else { return false }
            return node.state == .operational && node.members == ids.sorted() && node.ring == ring
                && !node.isWaitingForSynchronisation
        }
    }

    /// Messages that `id` delivered, in order.
    func messages(of id: UInt32) -> [Delivery] {
        (history[id] ?? []).filter { if case .message = $0 { true } else { false } }
    }

    // MARK: Events

    private func observe(_ event: TotemEvent, of id: UInt32, _ effects: borrowing TotemEffects) {
        switch event {
        case .membership(let membership):
            if membership.isTransitional {
                history[id, default: []].append(.transitional(membership.ring, members: membership.members))
            } else {
                history[id, default: []].append(.regular(membership.ring, members: membership.members))
                synchronisations[id] = Synchronisation(ring: membership.ring)
            }
        case .message(let from, let group, let payload, _):
            let text = String(decoding: effects.bytes(payload), as: UTF8.self)
            if effects.bytes(group) == Array("sync".utf8) {
                if text == synchronisations[id]?.ring.description { synchronisations[id]?.heard.insert(from) }
            } else {
                history[id, default: []].append(.message(from: from, text: text))
            }
        case .storeRingSequence(let sequence): storedSequences[id] = sequence
        case .refused(let refusal): refusals.append(refusal)
        case .duplicateIdentity(let source): duplicates.append(source)
        case .state, .tokenSent: break
        }
    }

    private func synchronise(
        _ id: UInt32,
        _ node: inout TotemNode<Corosync3>,
        _ now: Instant,
        _ effects: inout TotemEffects
    ) {
        guard let synchronisation = synchronisations[id] else { return }
        if synchronisation.mustSpeak {
            synchronisations[id]?.mustSpeak = false
            let text = Array(synchronisation.ring.description.utf8)
            text.withUnsafeBytes { try? node.send($0, group: "sync", at: now, into: &effects) }
        }
        if synchronisation.heard == Set(node.members) {
            synchronisations[id] = nil
            node.completeSynchronisation()
        }
    }
}
