import ClusterTransport
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import RelayConfiguration
import RingRelay
import TotemSecurity
import TotemWire
import WireFormat

/// The sockets of a relay, and the security envelopes around its packets: those of every network, and those of the
/// `DaemonWire`.
final class RelaySockets {
    /// The origin of a datagram.
    enum Way {
        case old
        /// From another relay.
        case relay(isAtOldPort: Bool)
        /// From the relay of a node, at the daemon's port of a link.
        case probe(from: UInt32, link: UInt8)
        /// From the local daemon, for a node.
        case daemon(to: UInt32)
    }

    /// Counts the datagrams that failed authentication.
    struct Refusals: Sendable {
        /// With the old nodes' key.
        var old: UInt64 = 0
        /// With the upgraded nodes' key.
        var relay: UInt64 = 0
    }

    private let networks: [RelayNetwork]
    /// The other nodes, sorted by id.
    private let others: [RelaySettings.Node]
    private let daemon: any DaemonWire
    private let probes: LinkProbes
    private let registry: EventLoop.Registry
    private let relayPort: UInt16
    private let mayHaveCorosync3: Bool
    private let recorder: RelayRecorder
    /// The daemon's endpoint on its first link.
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

    /// The arrival time of the datagram read last, in nanoseconds since 1970; nil before the first one.
    var arrival: Int64? { latest?.latestArrival }
    /// The socket that was read last.
    private var latest: DatagramSocket?

    /// Datagrams that the kernel refused.
    var failed: UInt64 { networks.reduce(daemon.failed) { $0 + $1.failed } }

    // One token of each kind per network, followed by one per socket of the `DaemonWire`. The lowest token is read
    // first, so packets from relays and multicasts come before an old node's Totem token.
    private static let firstRelayToken: UInt64 = 0
    private static let firstGroupToken: UInt64 = 4
    private static let firstOldToken: UInt64 = 8
    private static let firstProbeToken: UInt64 = 16
    private static let firstNodeToken: UInt64 = 32
    /// Tokens from this one on are not those of sockets.
    static let firstFreeToken: UInt64 = 1 << 32

    /// Opens and registers the sockets for `node`, except those of the old port. With `isSilent` the other nodes talk
    /// to the daemon directly.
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
            // Grouped by node.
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
        probes = LinkProbes(
            ends: ends,
            others: others,
            relayPort: relayPort,
            registry: registry,
            firstToken: Self.firstProbeToken
        )
        if let knet = settings.knet {
            daemon = try KnetDaemonWire(
                to: ends,
                of: node.id,
                for: others,
                through: sockets,
                knet,
                envelope,
                isSilent: isSilent
            )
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
        // No reference may keep a replaced socket open.
        latest = nil
        for (number, network) in networks.enumerated() {
            try? watch(network.renewGroup(), Self.firstGroupToken, number)
        }
    }

    var lacksGroup: Bool { networks.contains(where: \.lacksGroup) }

    /// Why a socket is not open.
    var problem: String? {
        if let oldPortFailure { return "the old port is closed: \(oldPortFailure)" }
        if let failure = probes.failure { return "the direct path cannot be tested: \(failure)" }
        guard let network = networks.first(where: \.lacksGroup), let group = network.network.group else { return nil }
        return "the relay cannot join the group \(group): check the interface of \(network.relay.local.address)"
    }

    // MARK: Time

    /// When `advance` must be called next.
    var nextDeadline: Instant? { daemon.nextDeadline }

    /// Runs the timers that are due.
    func advance(to now: Instant) { daemon.advance(to: now) }

    /// Queues the pings that are due by `limit` for the next `flush`.
    func pingAhead(until limit: Instant, at now: Instant) { daemon.pingAhead(until: limit, at: now) }

    /// While the relay is bypassed, the other nodes talk to the daemon directly.
    func setBypassed(_ isBypassed: Bool, at now: Instant) {
        daemon.setSilent(isBypassed, at: now)
        if isBypassed { probes.close() }
    }

    /// Call after a period in which the relay did not answer the daemon.
    func resume(at now: Instant) { daemon.resume(at: now) }

    // MARK: Receiving

    /// Reads the socket registered as `token`, and calls `body` with each Totem packet or relay keepalive.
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
                recorder.daemon.add(packet, from: daemonEnd, to: Endpoint(others[index].address, daemonEnd.port))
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
            let source = incoming.source(index)
            // A relay that considers this node old uses the old format.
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

    /// Opens another relay's datagram with the upgraded nodes' key. Returns false if it fails authentication.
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

    /// Queues a datagram of the engine. It is sent no later than `flush`.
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
            try sendRelay(datagram) { datagram in
                for network in networks { network.send(datagram, toRelay: index, atOldPort: atOldPort) }
            }
        case .successor(let id, let isOld, let network):
            guard let index = index(of: id), networks.indices.contains(network) else { return }
            if isOld {
                try sendOld(datagram) { networks[network].send($0, toOld: index) }
            } else {
                try sendRelay(datagram) { networks[network].send($0, toRelay: index, atOldPort: false) }
            }
        case .daemon(let id):
            guard let index = index(of: id) else { return }
            recorder.daemon.add(datagram, from: Endpoint(others[index].address, daemonEnd.port), to: daemonEnd)
            daemon.deliver(datagram, inNameOf: index, at: now)
        }
    }

    /// Wraps a datagram in the old nodes' envelope, unless it is a corosync 3 packet.
    private func sendOld(_ datagram: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void) throws {
        guard Corosync3.byteOrder(of: datagram) == nil else { return body(datagram) }
        sealed.removeAll(keepingCapacity: true)
        try sealer.seal(datagram, salt: EnvelopeSalt(using: &salts), into: &sealed)
        sealed.withUnsafeBytes(body)
    }

    /// Wraps a datagram in the upgraded nodes' envelope, if they use one.
    private func sendRelay(_ datagram: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void) throws {
        guard let envelope else { return body(datagram) }
        sealed.removeAll(keepingCapacity: true)
        try envelope.seal(datagram, salt: EnvelopeSalt(using: &salts), into: &sealed)
        sealed.withUnsafeBytes(body)
    }

    private func index(of id: UInt32) -> Int? {
        var low = 0
        var high = others.count
        while low < high {
            let middle = (low + high) / 2
            if others[middle].id < id { low = middle + 1 } else { high = middle }
        }
        return low < others.count && others[low].id == id ? low : nil
    }

    /// Sends the queued datagrams.
    func flush() {
        daemon.flush()
        for network in networks { network.flush() }
    }
}
