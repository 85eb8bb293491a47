import EngineKit
import TotemWire
import WireFormat

@testable import RingRelay

/// The engines of a cluster of three, without daemons, on a network that a test can block and record.
struct Relays {
    struct Datagram {
        var route: BlockedPath
        var bytes: [UInt8]
    }

    static let nodes = (1...3).map { RelayNode(id: UInt32($0), address: IPAddress(ipv4: 0x0A53_0000 + UInt32($0))) }
    static let port: UInt16 = 5408

    var engines: [UInt32: RelayEngine] = [:]
    var events: [UInt32: [RelayEvent]] = [:]
    /// What each node has on its disk.
    var records: [UInt32: RelayCompletion] = [:]
    /// Everything that was sent between relays.
    var sent: [Datagram] = []
    var blocked: Set<BlockedPath> = []
    /// Nodes whose relay neither sends nor reads what follows the first 17 bytes of a greeting.
    var outdated: Set<UInt32> = []
    var isOverKnet = true
    var now = Instant(nanoseconds: 1_000_000_000)
    private var incarnations: UInt64 = 0
    private var queue: [Datagram] = []

    mutating func start(_ node: UInt32, nodes: [RelayNode] = Relays.nodes, inheritsDaemon: Bool = false) {
        incarnations += 1
        var configuration = RelayConfiguration(node: node, nodes: nodes, relayPort: Self.port)
        (configuration.links, configuration.isOverKnet, configuration.incarnation) = (2, isOverKnet, incarnations)
        (configuration.completion, configuration.inheritsDaemon) = (records[node] ?? RelayCompletion(), inheritsDaemon)
        (engines[node], events[node]) = (RelayEngine(configuration), [])
        call(node) { $0.start(at: $1, into: &$2) }
    }

    /// Starts the relays one after the other, as in an upgrade.
    mutating func upgrade(_ nodes: UInt32...) {
        for node in nodes {
            start(node)
            run(for: .seconds(1))
        }
    }

    mutating func call(_ node: UInt32, _ body: (inout RelayEngine, Instant, inout RelayEffects) -> Void) {
        perform(node, body)
        while !queue.isEmpty { deliver(queue.removeFirst()) }
    }

    private mutating func perform(_ node: UInt32, _ body: (inout RelayEngine, Instant, inout RelayEffects) -> Void) {
        guard var engine = engines[node] else { return }
        var effects = RelayEffects(capacity: 0)
        body(&engine, now, &effects)
        engines[node] = engine
        for effect in effects.effects {
            switch effect {
            case .event(let event):
                events[node, default: []].append(event)
                if case .completion(let completion) = event { records[node] = completion }
            case .transmit(let range, .relay(let target, let path)):
                let datagram = Datagram(
                    route: BlockedPath(from: node, to: target, path: path),
                    bytes: effects.bytes(range)
                )
                sent.append(datagram)
                if !blocked.contains(datagram.route) { queue.append(datagram) }
            case .transmit: break
            }
        }
    }

    private mutating func deliver(_ datagram: Datagram) {
        let route = datagram.route
        let isOutdated = outdated.contains(route.from) || outdated.contains(route.to)
        perform(route.to) { engine, now, effects in
            datagram.bytes.prefix(isOutdated ? GreetingExtension.offset : .max).withUnsafeBytes {
                if case .direct(let link) = route.path {
                    engine.receiveProbe($0, from: route.from, link: link, at: now, into: &effects)
                } else {
                    engine.receiveFromRelay(
                        $0,
                        from: Self.nodes[Int(route.from) - 1].address,
                        on: route.path,
                        at: now,
                        into: &effects
                    )
                }
            }
        }
    }

    /// Replays captured datagrams.
    mutating func replay(_ datagrams: [Datagram]) {
        queue += datagrams
        while !queue.isEmpty { deliver(queue.removeFirst()) }
    }

    mutating func run(for span: Interval) {
        let end = now + span
        while now < end {
            now = now + .milliseconds(50)
            for node in engines.keys.sorted() {
                let record = records[node] ?? RelayCompletion()
                call(node) { engine, now, effects in
                    engine.noteRecord(record, isOnDisk: true, at: now, into: &effects)
                    engine.advance(to: now, into: &effects)
                }
            }
        }
    }

    /// Delivers to `node` a corosync 2 hold cancel from the address of `other`, with `sender` in its header.
    mutating func hearOld(_ node: UInt32, from other: UInt32, naming sender: UInt32? = nil, port: UInt16 = 5405) throws
    {
        var message = HoldCancel<Corosync2>()
        message.header.type = TotemMessageKind.holdCancel.rawValue
        message.header.setSender(sender ?? other)
        let address = Self.nodes[Int(other) - 1].address
        message.ring = AddressedRingID(representative: TotemIPAddress(nodeID: other, address), sequence: 4)
        let bytes = try message.bytes()
        call(node) { engine, now, effects in
            bytes.withUnsafeBytes { engine.receiveOld($0, from: Endpoint(address, port), at: now, into: &effects) }
        }
    }

    /// Where the relay of `node` sends a packet of its daemon for `other`.
    mutating func destination(from node: UInt32, to other: UInt32) throws -> RelayDestination? {
        var message = HoldCancel<Corosync3>()
        message.header.type = TotemMessageKind.holdCancel.rawValue
        message.ring = RingID(representative: node, sequence: 4)
        var effects = RelayEffects()
        try message.bytes().withUnsafeBytes { engines[node]?.receiveFromDaemon($0, to: other, at: now, into: &effects) }
        guard case .transmit(_, let destination) = effects.effects.last else { return nil }
        return destination
    }

    /// Whether the relay of `node` last requested its routing rules.
    func intercepts(_ node: UInt32) -> Bool? {
        events[node]?.compactMap { if case .intercepts(let intercepts) = $0 { intercepts } else { nil } }.last
    }

    func findings(_ node: UInt32) -> PeerFindings? { engines[node]?.findings(at: now) }

    var phases: [RelayCompletion.Phase] { engines.keys.sorted().compactMap { engines[$0]?.completion.phase } }

    /// The number of greetings that `node` received on the relays' port.
    func greetings(of node: UInt32) -> Int { sent.count { $0.route.to == node && $0.route.path == .relayPort } }
}
