import Configuration
import EngineKit
import Glibc
import HostRuntime
import RingRelay
import TotemSecurity
import TotemWire
import WireFormat

/// The sockets of a relay, and the security envelopes around its packets: those of every network, and those of the `DaemonWire`.
final class RelaySockets {
    /// Where a datagram came in.
    enum Way {
        case old
        case relay
        /// From the daemon beside the relay, for a node.
        case daemon(to: UInt32)
    }

    /// Why datagrams were not taken.
    struct Refusals: Sendable {
        /// The key of the old nodes does not confirm them.
        var old: UInt64 = 0
        /// The key of the upgraded nodes does not confirm them.
        var relay: UInt64 = 0
    }

    private let networks: [RelayNetwork]
    /// The other nodes, by id.
    private let others: [RelaySettings.Node]
    private let daemon: any DaemonWire
    private let mayHaveCorosync3: Bool
    private let recorder: RelayRecorder
    /// Where the daemon is, on its first link.
    private let daemonEnd: Endpoint
    private let sealer: EnvelopeSealer
    private let opener: EnvelopeOpener
    private let envelope: KnetEnvelope?

    private var incoming = ReceiveBatch()
    private var salts = SaltSource()
    private var sealed: [UInt8] = []
    private var opened: [UInt8]

    private(set) var refusals = Refusals()

    /// When the latest datagram that was read came to this host, in nanoseconds since 1970; nil before one has.
    var arrival: Int64? { latest?.latestArrival }
    /// The socket that was read last.
    private var latest: DatagramSocket?

    /// Datagrams that the kernel refused.
    var failed: UInt64 { networks.reduce(daemon.failed) { $0 + $1.failed } }

    // Of each network one, and behind them one of each node's socket of the `DaemonWire`. The lowest comes first: what relays pass on stands
    // before an old node's token, and so do multicasts.
    private static let firstRelayToken: UInt64 = 0
    private static let firstGroupToken: UInt64 = 4
    private static let firstOldToken: UInt64 = 8
    private static let firstNodeToken: UInt64 = 16

    /// Opens the sockets beside node `node` and has them watched.
    init(_ settings: RelaySettings, beside node: RelaySettings.Node, registry: EventLoop.Registry, recorder: RelayRecorder) throws {
        self.recorder = recorder
        let others = settings.nodes.filter { $0.id != node.id }
        self.others = others
        networks = try settings.oldNetworks.enumerated().map { number, network in
            try RelayNetwork(
                network,
                at: node.addresses[number],
                relayPort: settings.relayPort,
                others: others.map { $0.addresses[number] },
                recorder: recorder.old
            )
        }
        mayHaveCorosync3 = settings.mayHaveCorosync3
        sealer = try EnvelopeSealer(settings.oldSecurity.scheme, key: settings.oldSecurity.key)
        opener = EnvelopeOpener(for: sealer)
        envelope = try settings.newSecurity.map { try KnetEnvelope($0.scheme, key: $0.key) }
        opened = [UInt8](repeating: 0, count: envelope == nil ? 0 : 65_536)
        let sockets: [DatagramSocket]
        do {
            // Those of one node behind each other.
            sockets = try others.flatMap { other in
                try zip(other.links, settings.newPorts).map {
                    try DatagramSocket(bindingTo: Endpoint($0, $1), role: settings.isTrial ? .node : .otherHost)
                }
            }
        } catch let error as SystemCallError where error.code == EPERM {
            throw RelayError.notPrivileged
        }
        let ends = zip(node.links, settings.newPorts).map { Endpoint($0, $1) }
        daemonEnd = ends[0]
        if let knet = settings.knet {
            daemon = try KnetDaemonWire(to: ends, of: node.id, for: others, through: sockets, knet, envelope)
        } else {
            daemon = UDPUDaemonWire(to: ends[0], through: sockets)
        }
        for socket in sockets + networks.flatMap({ [$0.old, $0.relay, $0.group].compactMap(\.self) }) { socket.noteArrivals() }
        for (number, network) in networks.enumerated() {
            try registry.watch(network.relay.descriptor, as: EventLoop.Token(rawValue: Self.firstRelayToken + UInt64(number)))
            try registry.watch(network.old.descriptor, as: EventLoop.Token(rawValue: Self.firstOldToken + UInt64(number)))
            guard let group = network.group else { continue }
            try registry.watch(group.descriptor, as: EventLoop.Token(rawValue: Self.firstGroupToken + UInt64(number)))
        }
        for (index, socket) in sockets.enumerated() {
            try registry.watch(socket.descriptor, as: EventLoop.Token(rawValue: Self.firstNodeToken + UInt64(index)))
        }
    }

    // MARK: Time

    /// When `advance` must be called next.
    var nextDeadline: Instant? { daemon.nextDeadline }

    /// Lets every timer that is due expire.
    func advance(to now: Instant) { daemon.advance(to: now) }

    /// Sends the pings now that are due by `limit`; they leave with `flush`.
    func pingAhead(until limit: Instant, at now: Instant) { daemon.pingAhead(until: limit, at: now) }

    /// From now on the other nodes speak to the daemon themselves, or the relay does it for them again.
    func setAside(_ isAside: Bool, at now: Instant) { daemon.setSilent(isAside, at: now) }

    /// The relay is back after a time in which nobody answered the daemon.
    func resume(at now: Instant) { daemon.resume(at: now) }

    // MARK: Receiving

    /// Reads what waits at the socket that is watched under `token`, and hands out the packets of the ring, and greetings, in it.
    func receive(_ token: EventLoop.Token, at now: Instant, _ body: (UnsafeRawBufferPointer, Endpoint, Way) -> Void) {
        switch token.rawValue {
        case Self.firstRelayToken..<Self.firstGroupToken:
            read(networks[Int(token.rawValue - Self.firstRelayToken)].relay)
            for index in 0..<incoming.count { open(incoming.bytes(index)) { body($0, incoming.source(index), .relay) } }
        case Self.firstGroupToken..<Self.firstOldToken:
            guard let group = networks[Int(token.rawValue - Self.firstGroupToken)].group else { return }
            receiveOld(group, body)
        case Self.firstOldToken..<Self.firstNodeToken:
            receiveOld(networks[Int(token.rawValue - Self.firstOldToken)].old, body)
        default:
            let place = Int(token.rawValue - Self.firstNodeToken)
            guard place < daemon.sockets.count else { return }
            latest = daemon.sockets[place]
            daemon.receive(place, at: now) { packet, index in
                recorder.daemon.received(packet, from: daemonEnd, at: Endpoint(others[index].address, daemonEnd.port))
                body(packet, Endpoint(others[index].address, 0), .daemon(to: others[index].id))
            }
        }
    }

    private func read(_ socket: DatagramSocket) {
        latest = socket
        incoming.receive(from: socket)
    }

    private func receiveOld(_ socket: DatagramSocket, _ body: (UnsafeRawBufferPointer, Endpoint, Way) -> Void) {
        read(socket)
        for index in 0..<incoming.count {
            let datagram = incoming.bytes(index)
            recorder.old.received(datagram, from: incoming.source(index), at: socket.local)
            // corosync 3 has no envelope over udpu.
            let isBare = mayHaveCorosync3 && Corosync3.byteOrder(of: datagram) != nil
            guard let plain = isBare ? datagram : opener.open(datagram) else {
                refusals.old += 1
                continue
            }
            body(plain, incoming.source(index), .old)
        }
    }

    /// Takes a datagram of another relay out of the upgraded nodes' envelope.
    private func open(_ datagram: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void) {
        guard let envelope else { return body(datagram) }
        opened.withUnsafeMutableBytes { room in
            if let plain = envelope.open(datagram, to: room) { body(plain) } else { refusals.relay += 1 }
        }
    }

    // MARK: Sending

    /// Sends a datagram of the engine; it leaves with `flush` at the latest.
    func send(_ datagram: UnsafeRawBufferPointer, to destination: RelayDestination, at now: Instant) throws {
        switch destination {
        case .old(let id):
            guard let index = index(of: id) else { return }
            try sendOld(datagram) { datagram in for network in networks { network.send(datagram, toOld: index) } }
        case .relay(let id):
            guard let index = index(of: id) else { return }
            try sendRelay(datagram) { datagram in for network in networks { network.send(datagram, toRelay: index) } }
        case .successor(let id, let isOld, let network):
            guard let index = index(of: id), networks.indices.contains(network) else { return }
            if isOld {
                try sendOld(datagram) { networks[network].send($0, toOld: index) }
            } else {
                try sendRelay(datagram) { networks[network].send($0, toRelay: index) }
            }
        case .daemon(let id):
            guard let index = index(of: id) else { return }
            recorder.daemon.sent(datagram, from: Endpoint(others[index].address, daemonEnd.port), to: daemonEnd)
            daemon.deliver(datagram, inNameOf: index, at: now)
        }
    }

    /// Puts a datagram into the old nodes' envelope, if it belongs into one.
    private func sendOld(_ datagram: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void) throws {
        guard Corosync3.byteOrder(of: datagram) == nil else { return body(datagram) }
        sealed.removeAll(keepingCapacity: true)
        try sealer.seal(datagram, salt: EnvelopeSalt(using: &salts), into: &sealed)
        sealed.withUnsafeBytes(body)
    }

    /// Puts a datagram into the upgraded nodes' envelope, if they have one.
    private func sendRelay(_ datagram: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void) throws {
        guard let envelope else { return body(datagram) }
        sealed.removeAll(keepingCapacity: true)
        try envelope.seal(datagram, salt: EnvelopeSalt(using: &salts), into: &sealed)
        sealed.withUnsafeBytes(body)
    }

    private func index(of id: UInt32) -> Int? {
        var (low, high) = (0, others.count)
        while low < high {
            let middle = (low + high) / 2
            if others[middle].id < id { low = middle + 1 } else { high = middle }
        }
        return low < others.count && others[low].id == id ? low : nil
    }

    /// Sends what `send` has gathered.
    func flush() {
        daemon.flush()
        for network in networks { network.flush() }
    }
}
