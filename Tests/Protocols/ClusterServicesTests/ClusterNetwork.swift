import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

/// A small network of corosync 3.
typealias ClusterNetwork = DialectNetwork<Corosync3>

/// Complete processors and their events. Every multicast is copied to every other processor.
final class DialectNetwork<Dialect: TotemDialect> {
    /// A message as a processor delivered it.
    struct Delivery: Hashable, CustomStringConvertible {
        var group: String
        var sender: CPGProcess
        var payload: [UInt8]

        var description: String {
            "\(group) \(sender.node)/\(sender.pid) \(String(decoding: payload.prefix(20), as: UTF8.self))"
        }
    }

    private let cluster: EngineCluster<HurriedProcessor>
    private let nodes: [UInt32]
    private let configure: (inout ProcessorConfiguration) -> Void
    private var storedSequences: [UInt32: UInt64] = [:]

    /// Whether newly started processors forward the token before they deliver messages to their services.
    var postponesDelivery = false
    /// Called for every event as it occurs.
    var observer: ((UInt32, ProcessorEvent, borrowing ProcessorEffects) -> Void)?
    /// Each processor's events, oldest first.
    private(set) var events: [UInt32: [ProcessorEvent]] = [:]
    /// The messages among those events.
    private(set) var deliveries: [UInt32: [Delivery]] = [:]

    init(nodes: [UInt32], seed: UInt64, configure: @escaping (inout ProcessorConfiguration) -> Void = { _ in }) {
        self.nodes = nodes
        self.configure = configure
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
    }

    private static func endpoint(_ node: UInt32) -> Endpoint { Endpoint(IPAddress(ipv4: 0x0A4D_0200 | node), 5405) }

    private func host(_ id: UInt32) -> Int {
        guard let host = nodes.firstIndex(of: id) else { preconditionFailure("node \(id) is not configured") }
        return host
    }

    private func observe(_ event: ProcessorEvent, of id: UInt32, _ effects: borrowing ProcessorEffects) {
        observer?(id, event, effects)
        events[id, default: []].append(event)
        if case .storeRingSequence(let sequence) = event { storedSequences[id] = sequence }
        if case .message(let group, let sender, let payload) = event {
            deliveries[id, default: []].append(Delivery(group: group, sender: sender, payload: effects.bytes(payload)))
        }
    }

    subscript(id: UInt32) -> ClusterProcessor? { cluster[host(id)]?.processor }

    // MARK: Commands

    func start(_ ids: UInt32...) {
        for id in ids {
            let processor = ClusterProcessor(of: Dialect.generation, configuration: configuration(of: id), seed: 0)
            cluster.start(HurriedProcessor(processor: processor, postponesDelivery: postponesDelivery), on: host(id))
            perform(id) { $0.start(at: $1, into: &$2) }
        }
    }

    /// The configuration with which processor `id` starts.
    func configuration(of id: UInt32) -> ProcessorConfiguration {
        var configuration = ProcessorConfiguration(nodeID: id, nodes: nodes)
        configuration.totem.timers = TotemTimers(token: .milliseconds(1000))
        for node in nodes { configuration.totem.addresses[node] = [Self.endpoint(node).address] }
        configuration.totem.storedRingSequence = storedSequences[id] ?? 0
        configure(&configuration)
        return configuration
    }

    func crash(_ id: UInt32) { cluster.crash(host(id)) }

    /// Runs `body` on a processor.
    func perform(_ id: UInt32, _ body: (inout ClusterProcessor, Instant, inout ProcessorEffects) -> Void) {
        cluster.command(host(id)) { engine, now, effects in body(&engine.processor, now, &effects) }
    }

    func join(_ group: String, _ id: UInt32, pid: UInt32 = 100) {
        perform(id) { $0.join(group: group, pid: pid, at: $1, into: &$2) }
    }

    /// Sends `payload` from `id`, and returns the reason if that fails.
    @discardableResult
    func send(_ payload: [UInt8], to group: String, from id: UInt32, pid: UInt32 = 100) -> TotemSendError? {
        var failure: TotemSendError?
        perform(id) { processor, now, effects in
            payload.withUnsafeBytes { bytes in
                do throws(TotemSendError) {
                    try processor.send(bytes, group: group, from: pid, at: now, into: &effects)
                } catch {
                    failure = error
                }
            }
        }
        return failure
    }

    @discardableResult
    func send(_ text: String, to group: String, from id: UInt32) -> TotemSendError? {
        send(Array(text.utf8), to: group, from: id)
    }

    // MARK: Links

    /// Sets the loss rate of all links, 0...1.
    func setLoss(_ loss: Double) {
        cluster.network.setProfile(LinkProfile(loss: loss, delay: .microseconds(20), jitter: .microseconds(10)))
    }

    /// Partitions `ids` from the other processors.
    func isolate(_ ids: [UInt32]) { cluster.network.isolate(Set(ids.map(host))) }

    /// Heals all partitions and stops packet loss.
    func heal() {
        cluster.network.heal()
        setLoss(0)
    }

    // MARK: Time

    var now: Instant { cluster.now }

    /// Runs until `condition` holds or `limit` has passed, and returns whether it holds.
    @discardableResult
    func run(_ limit: Interval, until condition: (DialectNetwork) -> Bool = { _ in false }) -> Bool {
        cluster.run(atMost: limit) { condition(self) }
    }

    // MARK: Observations

    /// How often a token was forwarded while messages were awaiting delivery.
    var tokensBeforeDelivery: Int { cluster.hosts.reduce(0) { $0 + ($1.engine?.tokensBeforeDelivery ?? 0) } }

    /// Whether exactly `ids` form one ring with synchronised services.
    func isCluster(_ ids: UInt32...) -> Bool {
        guard let ring = ids.first.flatMap({ self[$0]?.ring }) else { return false }
        return ids.allSatisfy { id in
            guard let processor = self[id] else { return false }
            return processor.state == .operational && processor.members == ids.sorted() && processor.ring == ring
                && processor.isSynchronised
        }
    }

    /// Changes of group `group` as `id` saw them.
    func changes(of group: String, at id: UInt32) -> [CPGMembership] {
        (events[id] ?? []).compactMap { event in
            if case .group(let membership) = event, membership.group == group { membership } else { nil }
        }
    }

    /// The refusals of all processors.
    var refusals: [ProcessorRefusal] { events.keys.sorted().flatMap { refusals(at: $0) } }

    func refusals(at id: UInt32) -> [ProcessorRefusal] {
        (events[id] ?? []).compactMap { if case .refused(let refusal) = $0 { refusal } else { nil } }
    }
}
