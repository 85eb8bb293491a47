import ClusterTransport
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import RingRelay
import TotemSecurity
import TotemWire
import WireFormat

/// The sockets of a relay, and the security envelopes around its packets: those of every network, and those of the `DaemonWire`.
final class RelaySockets {
    /// Where a datagram came in.
    enum Way {
        case old
        /// From another relay.
        case relay(isAtOldPort: Bool)
        /// From the relay of a node, at the daemon's port of a link.
        case probe(from: UInt32, link: UInt8)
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
    private let probes: LinkProbes
    private let registry: EventLoop.Registry
    private let relayPort: UInt16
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
    private var oldPortFailure: SystemCallError?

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
    private static let firstProbeToken: UInt64 = 16
    private static let firstNodeToken: UInt64 = 32
    /// Tokens from this one on are not those of sockets.
    static let firstFreeToken: UInt64 = 1 << 32

    /// Opens the sockets beside node `node`, but for those of the old port, and has them watched. With `isSilent` the other nodes speak to
    /// the daemon themselves.
    init(
        _ settings: RelaySettings,
        beside node: RelaySettings.Node,
        isSilent: Bool,
        registry: EventLoop.Registry,
        recorder: RelayRecorder
    ) throws {
        self.recorder = recorder
        self.registry = registry
        relayPort = settings.relayPort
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
                    try DatagramSocket(takingOver: Endpoint($0, $1), role: settings.isTrial ? .node : .otherHost)
                }
            }
        } catch let error as SystemCallError where error.code == EPERM {
            throw RelayError.notPrivileged
        }
        let ends = zip(node.links, settings.newPorts).map { Endpoint($0, $1) }
        daemonEnd = ends[0]
        probes = LinkProbes(ends: ends, others: others, relayPort: relayPort, registry: registry, firstToken: Self.firstProbeToken)
        if let knet = settings.knet {
            daemon = try KnetDaemonWire(to: ends, of: node.id, for: others, through: sockets, knet, envelope, isSilent: isSilent)
        } else {
            daemon = UDPUDaemonWire(to: ends[0], through: sockets)
        }
        for (number, network) in networks.enumerated() { try watch(network.relay, Self.firstRelayToken, number) }
        for (index, socket) in sockets.enumerated() { try watch(socket, Self.firstNodeToken, index) }
    }

    private func watch(_ socket: DatagramSocket?, _ firstToken: UInt64, _ number: Int) throws(SystemCallError) {
        guard let socket else { return }
        socket.noteArrivals()
        try registry.watch(socket.descriptor, as: EventLoop.Token(rawValue: firstToken + UInt64(number)))
    }

    // MARK: The old port

    /// Opens or closes the old port on every network.
    func setOldPort(isOpen: Bool) throws(SystemCallError) {
        oldPortFailure = nil
        for (number, network) in networks.enumerated() where (network.old != nil) != isOpen {
            guard isOpen else {
                network.closeOldPort()
                latest = nil
                continue
            }
            do throws(SystemCallError) {
                try watch(network.openOldPort(), Self.firstOldToken, number)
                try watch(network.renewGroup(), Self.firstGroupToken, number)
            } catch {
                oldPortFailure = error
                throw error
            }
        }
    }

    /// Joins the old nodes' groups again on interfaces that have been recreated.
    func renewGroups() {
        // Nothing must keep a replaced socket open.
        latest = nil
        for (number, network) in networks.enumerated() { try? watch(network.renewGroup(), Self.firstGroupToken, number) }
    }

    var lacksGroup: Bool { networks.contains(where: \.lacksGroup) }

    /// What keeps a socket from being open.
    var problem: String? {
        if let oldPortFailure { return "the old port is closed: \(oldPortFailure)" }
        if let failure = probes.failure { return "the direct path cannot be tested: \(failure)" }
        guard let network = networks.first(where: \.lacksGroup), let group = network.network.group else { return nil }
        return "the relay cannot join the group \(group): check the interface of \(network.relay.local.address)"
    }

    // MARK: Time

    /// When `advance` must be called next.
    var nextDeadline: Instant? { daemon.nextDeadline }

    /// Lets every timer that is due expire.
    func advance(to now: Instant) { daemon.advance(to: now) }

    /// Sends the pings now that are due by `limit`; they leave with `flush`.
    func pingAhead(until limit: Instant, at now: Instant) { daemon.pingAhead(until: limit, at: now) }

    /// From now on the other nodes speak to the daemon themselves, or the relay does it for them again.
    func setAside(_ isAside: Bool, at now: Instant) {
        daemon.setSilent(isAside, at: now)
        if isAside { probes.close() }
    }

    /// The relay is back after a time in which nobody answered the daemon.
    func resume(at now: Instant) { daemon.resume(at: now) }

    // MARK: Receiving

    /// Reads what waits at the socket that is watched under `token`, and hands out the packets of the ring, and greetings, in it.
    func receive(_ token: EventLoop.Token, at now: Instant, _ body: (UnsafeRawBufferPointer, Endpoint, Way) -> Void) {
        switch token.rawValue {
        case Self.firstRelayToken..<Self.firstGroupToken:
            read(networks[Int(token.rawValue - Self.firstRelayToken)].relay)
            for index in 0..<incoming.count
            where !open(incoming.bytes(index), { body($0, incoming.source(index), .relay(isAtOldPort: false)) }) {
                refusals.relay += 1
            }
        case Self.firstGroupToken..<Self.firstOldToken:
            guard let group = networks[Int(token.rawValue - Self.firstGroupToken)].group else { return }
            receiveOld(group.socket, body)
        case Self.firstOldToken..<Self.firstProbeToken:
            guard let socket = networks[Int(token.rawValue - Self.firstOldToken)].old else { return }
            receiveOld(socket, body)
        case Self.firstProbeToken..<Self.firstNodeToken:
            let link = UInt8(token.rawValue - Self.firstProbeToken)
            probes.receive(link: Int(link)) { datagram, node in
                if !open(datagram, { body($0, daemonEnd, .probe(from: node, link: link)) }) { refusals.relay += 1 }
            }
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
            let (datagram, source) = (incoming.bytes(index), incoming.source(index))
            // A relay that takes this node for an old one uses the old format.
            if source.port == relayPort, envelope != nil || RelayEngine.isBetweenRelays(datagram),
                open(datagram, { body($0, source, .relay(isAtOldPort: true)) })
            {
                continue
            }
            recorder.old.received(datagram, from: source, at: socket.local)
            // corosync 3 has no envelope over udpu.
            let isBare = mayHaveCorosync3 && Corosync3.byteOrder(of: datagram) != nil
            guard let plain = isBare ? datagram : opener.open(datagram) else {
                refusals.old += 1
                continue
            }
            body(plain, source, .old)
        }
    }

    /// Takes a datagram of another relay out of the upgraded nodes' envelope. False if their key does not confirm it.
    private func open(_ datagram: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void) -> Bool {
        guard let envelope else {
            body(datagram)
            return true
        }
        return opened.withUnsafeMutableBytes { room in
            guard let plain = envelope.open(datagram, to: room) else { return false }
            body(plain)
            return true
        }
    }

    // MARK: Sending

    /// Sends a datagram of the engine; it leaves with `flush` at the latest.
    func send(_ datagram: UnsafeRawBufferPointer, to destination: RelayDestination, at now: Instant) throws {
        switch destination {
        case .old(let id):
            guard let index = index(of: id) else { return }
            try sendOld(datagram) { datagram in for network in networks { network.send(datagram, toOld: index) } }
        case .relay(let id, .direct(let link)):
            guard let index = index(of: id) else { return }
            try sendRelay(datagram) { probes.send($0, to: index, link: link) }
        case .relay(let id, let path):
            guard let index = index(of: id) else { return }
            let atOldPort = path == .oldPort
            try sendRelay(datagram) { datagram in for network in networks { network.send(datagram, toRelay: index, atOldPort: atOldPort) } }
        case .successor(let id, let isOld, let network):
            guard let index = index(of: id), networks.indices.contains(network) else { return }
            if isOld {
                try sendOld(datagram) { networks[network].send($0, toOld: index) }
            } else {
                try sendRelay(datagram) { networks[network].send($0, toRelay: index, atOldPort: false) }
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
