import Configuration
import EngineKit
import LinuxRuntime
import Logging
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

/// The udp or udpu transport of one Totem processor: the sockets of its networks, the redundant ring protocol that
/// chooses between them, and the security envelopes of its packets.
final class RingTransport: TotemTransport {
    private let networks: [TotemSockets]
    private let ports: [UInt16]
    private let sealer: EnvelopeSealer?
    private let opener: EnvelopeOpener?
    private let generation: TotemGeneration
    private let logger: Logger
    private let report: (NetworkChange) -> Void

    private var ring: RedundantRing
    private var effects = RedundantRing.Output()
    /// The effects being executed, while `effects` collects the new ones.
    private var current = RedundantRing.Output()
    /// The packets read in this turn of the event loop.
    private var receptions: [RingReception] = []
    private var salts = SaltSource()
    private var sealed: [UInt8] = []
    private var refusals = RefusalLog()
    /// Whether packets are queued for `flush`.
    private var hasGathered = false
    /// The network that carried the latest token.
    private var tokenNetwork = 0

    /// Datagrams that failed authentication.
    private(set) var unconfirmed: UInt64 = 0

    /// Opens the sockets of processor `id` and registers them with the event loop.
    init(
        _ id: UInt32,
        _ totem: NodeConfiguration.Totem,
        registry: EventLoop.Registry,
        recorder: PacketRecorder?,
        tokenBase: UInt64,
        logger: Logger,
        report: @escaping (NetworkChange) -> Void
    ) throws {
        let security = totem.security
        sealer = try security.map { try EnvelopeSealer($0.scheme, key: $0.key) }
        opener = sealer.map { EnvelopeOpener(for: $0) }
        self.logger = logger
        generation = totem.generation
        self.report = report
        var configuration = totem.redundantRing
        configuration.nodeID = id
        ring = RedundantRing(configuration: configuration)
        var networks: [TotemSockets] = []
        for (number, network) in totem.networks.enumerated() {
            let peers = Self.endpoints(of: totem.peers, on: number, network.port)
            guard let local = peers[id] else { continue }
            let sockets = try TotemSockets(
                totem.generation,
                local: local,
                interface: try NetworkInterface.holding(local.address).interface,
                group: network.group.map { Endpoint($0, network.port) },
                hops: network.hops,
                peers: peers,
                nodeID: id,
                isSealed: security?.scheme.needsKey ?? false,
                recorder: recorder
            )
            try registry.watch(sockets.node.descriptor, as: MemberToken.node(of: number).moved(by: tokenBase))
            if let group = sockets.group {
                try registry.watch(group.descriptor, as: MemberToken.group(of: number).moved(by: tokenBase))
            }
            networks.append(sockets)
        }
        self.networks = networks
        ports = totem.networks.map(\.port)
    }

    /// Replaces the processors of the ring.
    func setPeers(_ peers: [NodeConfiguration.Peer]) {
        for (number, sockets) in networks.enumerated() {
            sockets.setPeers(Self.endpoints(of: peers, on: number, ports[number]))
        }
    }

    private static func endpoints(of peers: [NodeConfiguration.Peer], on network: Int, _ port: UInt16) -> [UInt32:
        Endpoint]
    {
        Dictionary(
            peers.map { ($0.id, Endpoint($0.addresses[network], port)) },
            uniquingKeysWith: { first, _ in first }
        )
    }

    /// When `advance` must be called next.
    var nextDeadline: Instant? { ring.nextDeadline }

    /// Datagrams that the kernel accepted.
    var sent: UInt64 { networks.reduce(0) { $0 + $1.sent } }
    /// Datagrams that the kernel refused.
    var failed: UInt64 { networks.reduce(0) { $0 + $1.failed } }

    /// Each network: whether it is faulty, and its problem counter.
    var networkStates: [NetworkState] {
        networks.indices.map { .network(isFaulty: ring.isFaulty($0), problems: UInt64(ring.problemCount(of: $0))) }
    }

    // MARK: Receiving

    /// Reads the socket registered as `token`, or all sockets if there are two networks. As in the daemons, the
    /// multicasts of every network are read before anything that may be a token
    /// (docs/protocol/totem-redundant-ring.md#faulty-networks), and the pending packets of both networks are counted
    /// together.
    func receive(_ token: EventLoop.Token, at now: Instant, _ receiver: Receiver) {
        guard let (number, viaGroup) = MemberToken.network(of: token), networks.indices.contains(number) else { return }
        if networks.count == 1 {
            networks[number].receive(viaGroup: viaGroup, inOrder: true) {
                handleDatagram($0, from: $1, over: number, viaGroup: $2, at: now, receiver)
            }
        } else {
            for (number, sockets) in networks.enumerated() {
                sockets.receiveMulticasts {
                    handleDatagram($0, from: $1, over: number, viaGroup: $2, at: now, receiver)
                }
            }
            for (number, sockets) in networks.enumerated() {
                sockets.receive(viaGroup: false, inOrder: false) {
                    handleDatagram($0, from: $1, over: number, viaGroup: $2, at: now, receiver)
                }
            }
        }
        ring.monitor(receptions, at: now, into: &effects)
        receptions.removeAll(keepingCapacity: true)
        carryOut(at: now, receiver)
    }

    private func handleDatagram(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        over number: Int,
        viaGroup: Bool,
        at now: Instant,
        _ receiver: Receiver
    ) {
        var plain = datagram
        if let opener {
            guard let opened = opener.open(datagram) else {
                unconfirmed += 1
                guard let others = refusals.admit(at: now) else { return }
                return logger.warning(
                    "refused a datagram from \(source) \(reason(datagram)) (\(others) more suppressed)"
                )
            }
            plain = opened
        }
        let reception = ring.receive(plain, from: source, over: number, at: now, into: &effects)
        if reception.passesUp { receiver(plain, source, Arrival(interface: number, viaGroup: viaGroup)) }
        receptions.append(reception)
        carryOut(at: now, receiver)
    }

    /// Why a datagram could not be opened. The key is not to blame if the sender speaks another generation's protocol.
    private func reason(_ datagram: UnsafeRawBufferPointer) -> String {
        let speech = DetectedProtocol(datagram)
        let isOther: Bool =
            switch speech {
            case .corosync3, .knet: true
            case .corosync1: generation == .corosync2
            case .corosync2: generation != .corosync2
            case .encrypted, .unknown: false
            }
        return isOther
            ? "that speaks \(speech), but this ring runs \(generation.name): they cannot form one ring"
            : "that failed authentication"
    }

    /// Runs the timers that are due.
    func advance(to now: Instant, _ receiver: Receiver) {
        ring.advance(to: now, into: &effects)
        carryOut(at: now, receiver)
    }

    private func carryOut(at now: Instant, _ receiver: Receiver) {
        while !effects.isEmpty {
            swap(&effects, &current)
            for effect in current.effects {
                switch effect {
                case .transmit(let range, let destination):
                    current.withBytes(range) {
                        send($0, to: .node(destination.node), over: RingInterfaces(destination.interface), nil)
                    }
                case .event(let event): handle(event, receiver)
                }
            }
            current.removeAll()
        }
    }

    private func handle(_ event: RedundantRingEvent, _ receiver: Receiver) {
        switch event {
        case .token(let range, let source, let interface):
            current.withBytes(range) { receiver($0, source, Arrival(interface: interface)) }
        case .problem(let interface, let token, let count, let threshold):
            logger.info("network \(interface) missed token \(token): problem \(count) of \(threshold)")
        case .problemForgotten(let interface, let count): logger.info("network \(interface) has \(count) problems left")
        case .faulty(let interface):
            logger.error("network \(interface) is faulty")
            report(.network(interface, isFaulty: true))
        case .recovered(let interface):
            logger.notice("network \(interface) has recovered")
            report(.network(interface, isFaulty: false))
        case .refused(let error, let source): logger.warning("refused: a ring test from \(source): \(error)")
        }
    }

    // MARK: Sending

    /// Queues a packet of the processor. `members` is the ring's membership, or nil during a membership change.
    func send(_ datagram: UnsafeRawBufferPointer, to destination: TotemDestination, members: [UInt32]?, at now: Instant)
    {
        send(datagram, to: destination, over: ring.interfaces(for: destination, at: now, into: &effects), members)
    }

    private func send(
        _ datagram: UnsafeRawBufferPointer,
        to destination: TotemDestination,
        over interfaces: RingInterfaces,
        _ members: [UInt32]?
    ) {
        hasGathered = true
        if case .node = destination {
            tokenNetwork = networks.indices.first { interfaces.contains(number: $0) } ?? tokenNetwork
        }
        guard let sealer else {
            for number in networks.indices where interfaces.contains(number: number) {
                networks[number].send(datagram, to: destination, members: members)
            }
            return
        }
        sealed.removeAll(keepingCapacity: true)
        do throws(EnvelopeSealer.Failure) {
            try sealer.seal(datagram, salt: EnvelopeSalt(using: &salts), into: &sealed)
        } catch {
            return logger.error("cannot send a packet: \(error)")
        }
        for number in networks.indices where interfaces.contains(number: number) {
            sealed.withUnsafeBytes { networks[number].send($0, to: destination, members: members) }
        }
    }

    /// Sends the queued packets. The token's network comes last, because with passive replication the preceding
    /// messages may use the other network.
    func flush() {
        guard hasGathered else { return }
        hasGathered = false
        for number in networks.indices where number != tokenNetwork { networks[number].flush() }
        networks[tokenNetwork].flush()
    }

    /// Reports the ring's new membership.
    func membersChanged(to members: [UInt32]) { ring.membersChanged(to: members) }

    /// Re-enables every network. openais has no automatic recovery.
    func reenable(at now: Instant, _ receiver: Receiver) {
        ring.reenable(into: &effects)
        carryOut(at: now, receiver)
    }
}
