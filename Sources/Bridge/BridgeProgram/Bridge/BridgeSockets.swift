import BridgeConfiguration
import Bridging
import ClusterTransport
import CmanNode
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import Sides
import TotemNode
import TotemWire
import WireFormat

/// The sockets of a bridge: one per group address, and one per proxy, which sends the proxy's packets from its own
/// address and receives its unicasts. Packets between Totem proxies bypass the sockets (`HandOver`). With knet, Totem
/// proxies have links instead (`KnetProxies`).
final class BridgeSockets {
    /// Datagram counters.
    struct Counters: Sendable {
        var received: UInt64 = 0
        var sent: UInt64 = 0
        var sendFailures: UInt64 = 0
        var truncated: UInt64 = 0
        /// Passed between Totem proxies in memory, and not included in the other counters.
        var handedOver: UInt64 = 0
    }

    private let legacyInterface: NetworkInterface
    private let totemInterface: NetworkInterface
    private let legacyGroup: DatagramSocket
    private let totemGroup: DatagramSocket?
    private let hops: Int
    private var endpoints: PerSide<[UInt32: Endpoint]>
    private let totemPort: UInt16
    /// Nodes among `endpoints` that are not bridged.
    private var furtherNodes: [UInt32: IPAddress] = [:]
    private let registry: EventLoop.Registry
    private let recorder: PacketRecorder?
    private let generation: TotemGeneration
    /// The security envelopes of the Totem proxies' packets; nil without encryption or authentication, and with knet.
    private let envelopes: RingEnvelopes?
    /// The Totem proxies' transport, if the ring uses knet.
    private let knet: KnetProxies?
    /// Nil if the Totem proxies use only one network.
    let secondAddresses: SecondAddresses?
    private let secondPort: UInt16?
    /// The sockets on the second network of a redundant ring; nil with knet.
    private let second: SecondNetwork?
    /// With two networks, the node to which each Totem proxy sends the token.
    private var successors: [UInt32: UInt32] = [:]
    private var proxies = PerSide<[UInt32: DatagramSocket]>(both: [:])

    private let handOver = HandOver()
    private var incoming = ReceiveBatch()
    private var multicasts = ReceiveBatch()
    private var outgoing = SendBatch()
    /// The socket whose datagrams `outgoing` holds.
    private var sender: DatagramSocket?
    private var receivedCount: UInt64 = 0
    /// The count of refused datagrams when all groups were last rejoined.
    private var knownFailures: UInt64 = 0

    private static let legacyGroupToken = BridgeToken.legacyGroup.token
    private static let totemGroupToken = BridgeToken.totemGroup.token

    /// Opens the group sockets of `settings`.
    init(
        _ settings: BridgeSettings,
        interfaces: PerSide<NetworkInterface>,
        registry: EventLoop.Registry,
        recorder: PacketRecorder?,
        logger: Logger
    ) throws {
        legacyInterface = interfaces.legacy
        totemInterface = interfaces.totem
        self.registry = registry
        self.recorder = recorder
        legacyGroup = try settings.openLegacyGroup(on: legacyInterface)
        secondAddresses = try SecondAddresses(settings)
        let secondNetwork = settings.corosyncConf.networks.dropFirst().first
        secondPort = secondNetwork?.port
        if let secondAddresses, let secondNetwork, settings.corosyncConf.knet == nil {
            second = try SecondNetwork(secondNetwork, secondAddresses, registry: registry, recorder: recorder)
        } else {
            second = nil
        }
        hops = settings.corosyncConf.hops
        knet = settings.corosyncConf.knet.map {
            KnetProxies($0, settings.totemSecurity, recorder: recorder, logger: logger)
        }
        generation = settings.corosyncConf.generation
        envelopes = knet == nil ? try settings.totemSecurity.map { try RingEnvelopes($0, logger: logger) } : nil
        totemPort = settings.corosyncConf.port
        let totemPort = totemPort
        let totemInterface = totemInterface
        totemGroup = try settings.corosyncConf.multicast.map { group throws(SystemCallError) in
            try DatagramSocket.receivingGroup(Endpoint(group, totemPort), on: totemInterface)
        }
        endpoints = PerSide(
            legacy: Dictionary(
                uniqueKeysWithValues: settings.nodes.map {
                    ($0.id, Endpoint($0.legacyAddress, settings.clusterConf.port))
                }
            ),
            totem: Dictionary(
                uniqueKeysWithValues: settings.nodes.map { ($0.id, Endpoint($0.totemAddress, totemPort)) }
            )
        )
        setFurtherNodes(settings.furtherNodes)
        try registry.watch(legacyGroup.descriptor, as: Self.legacyGroupToken)
        if let totemGroup { try registry.watch(totemGroup.descriptor, as: Self.totemGroupToken) }
    }

    /// Replaces the ring's nodes that are not bridged.
    func setFurtherNodes(_ nodes: [UInt32: IPAddress]) {
        for node in furtherNodes.keys { endpoints.totem[node] = nil }
        furtherNodes = nodes
        for (node, address) in nodes { endpoints.totem[node] = Endpoint(address, totemPort) }
        knet?.setLinks(Dictionary(uniqueKeysWithValues: endpoints.totem.map { ($0, [$1] + secondLink(of: $0)) }))
    }

    private func secondLink(of node: UInt32) -> [Endpoint] {
        guard let address = secondAddresses?.byNode[node], let secondPort else { return [] }
        return [Endpoint(address, secondPort)]
    }

    /// The number of datagrams that the kernel has refused, and the latest error with its target.
    typealias SendFailures = (count: UInt64, latest: SystemCallError?)

    var sendFailures: SendFailures {
        (outgoing.failed + (second?.failed ?? 0), outgoing.lastError ?? second?.lastError)
    }
    var knetSendFailures: SendFailures { knet?.sendFailures ?? (0, nil) }

    /// Whether the proxy of `node` on `side` has an open socket.
    func isOpen(_ node: UInt32, on side: SideID) -> Bool { proxies[side][node] != nil }

    var counters: Counters {
        Counters(
            received: receivedCount + (knet?.received ?? second?.received ?? 0),
            sent: outgoing.sent + (knet?.sent ?? second?.sent ?? 0),
            sendFailures: outgoing.failed + handOver.lost + (knet?.failed ?? second?.failed ?? 0),
            truncated: incoming.truncated + multicasts.truncated,
            handedOver: handOver.count
        )
    }

    /// Where the proxy of `node` on `side` is reached.
    func endpoint(of node: UInt32, on side: SideID) -> Endpoint? { endpoints[side][node] }

    /// The addresses that `node` has on `side`, one on each network.
    func addresses(of node: UInt32, on side: SideID) -> [(address: IPAddress, interface: NetworkInterface)] {
        guard let first = endpoints[side][node]?.address else { return [] }
        guard side == .totem else { return [(first, legacyInterface)] }
        guard let secondAddresses, let other = secondAddresses.byNode[node] else { return [(first, totemInterface)] }
        return [(first, totemInterface), (other, secondAddresses.interface)]
    }

    /// The node and side to which `address` belongs.
    func owner(of address: IPAddress) -> (node: UInt32, side: SideID)? {
        for side in SideID.allCases {
            if let node = endpoints[side].first(where: { $0.value.address == address })?.key { return (node, side) }
        }
        return secondAddresses?.owners[address].map { ($0, .totem) }
    }

    // MARK: Proxies

    /// Opens the socket of the proxy of `node` on `side`. Its address must already be configured.
    func open(_ node: UInt32, on side: SideID) throws {
        guard endpoint(ofProxy: node, on: side) == nil, let endpoint = endpoints[side][node] else { return }
        if side == .totem, let knet {
            return try knet.open(node, with: registry) { Self.token(node, side, link: $0) }
        }
        let socket = try DatagramSocket.node(
            at: endpoint,
            on: side == .legacy ? legacyInterface : totemInterface,
            hops: side == .legacy ? CmanSockets.hops : hops,
            loops: side == .legacy || totemInterface.isLoopback
        )
        try registry.watch(socket.descriptor, as: Self.token(node, side))
        if side == .totem { try second?.open(node) }
        proxies[side][node] = socket
    }

    /// Flushes the proxy's packets and closes its socket. Packets still pending for it, at the socket or in memory, are
    /// lost.
    func close(_ node: UInt32, on side: SideID) {
        flush()
        sender = nil
        proxies[side][node] = nil
        guard side == .totem else { return }
        knet?.close(node)
        second?.close(node)
        successors[node] = nil
    }

    /// The endpoint of the proxy of `node` on `side`; nil if it has no socket.
    private func endpoint(ofProxy node: UInt32, on side: SideID) -> Endpoint? {
        guard side == .totem, let knet else { return proxies[side][node]?.local }
        return knet.has(node) ? endpoints.totem[node] : nil
    }

    private static func token(_ node: UInt32, _ side: SideID, link: Int = 0) -> EventLoop.Token {
        let socket = UInt64(link) << BridgeToken.linkShift + UInt64(node) << 1 + UInt64(side.rawValue)
        return EventLoop.Token(rawValue: BridgeToken.firstProxy + socket)
    }

    // MARK: Receiving

    /// Reads a batch from the socket that the event loop reported as `token`.
    ///
    /// As in the daemons, pending multicasts are delivered before a Totem token, because its sender sent them first. A
    /// token that is first in its queue had arrived when the loop polled, so the group socket has already been reported
    /// and read.
    ///
    /// `refused` receives the datagrams that fail authentication.
    func receive(
        _ token: EventLoop.Token,
        at now: Instant,
        refused: (UnsafeRawBufferPointer, Endpoint) -> Void,
        _ body: (UnsafeRawBufferPointer, Endpoint, BridgeArrival) -> Void
    ) {
        switch token {
        case Self.legacyGroupToken: receive(from: legacyGroup, .group(side: .legacy), at: now, refused, body)
        case Self.totemGroupToken: receiveMulticasts(at: now, refused, body)
        case _ where second?.watches(token) == true: receiveOverSecond(token, at: now, refused, body)
        default:
            guard token.rawValue >= BridgeToken.firstProxy, let side = SideID(rawValue: UInt8(token.rawValue & 1))
            else {
                return
            }
            let node = UInt32(truncatingIfNeeded: (token.rawValue - BridgeToken.firstProxy) >> 1)
            if side == .totem, let knet {
                let link = Int(token.rawValue >> BridgeToken.linkShift)
                knet.receive(node, link: link, at: now) { dispatch($0, from: $1, .proxy(node, side: side), body) }
            } else if let socket = proxies[side][node] {
                receive(from: socket, .proxy(node, side: side), at: now, refused, body)
            }
        }
    }

    private func receive(
        from socket: DatagramSocket,
        _ arrival: BridgeArrival,
        at now: Instant,
        _ refused: (UnsafeRawBufferPointer, Endpoint) -> Void,
        _ body: (UnsafeRawBufferPointer, Endpoint, BridgeArrival) -> Void
    ) {
        incoming.receive(from: socket)
        receivedCount += UInt64(incoming.count)
        for index in 0..<incoming.count {
            let datagram = incoming.bytes(index)
            let source = incoming.source(index)
            if index > 0 || multicasts.isFull, isToken(datagram, arrival, isSealed: envelopes != nil) {
                receiveMulticasts(at: now, refused, body)
            }
            recorder?.received(datagram, from: source, at: socket.local)
            guard arrival.side == .totem, let envelopes else {
                dispatch(datagram, from: source, arrival, body)
                continue
            }
            if let packet = envelopes.open(datagram, from: source, at: now) {
                dispatch(packet, from: source, arrival, body)
            } else {
                refused(datagram, source)
            }
        }
    }

    private func receiveOverSecond(
        _ token: EventLoop.Token,
        at now: Instant,
        _ refused: (UnsafeRawBufferPointer, Endpoint) -> Void,
        _ body: (UnsafeRawBufferPointer, Endpoint, BridgeArrival) -> Void
    ) {
        second?.receive(token) { datagram, source, proxy in
            let sender = secondAddresses?.owners[source.address].flatMap { endpoints.totem[$0] } ?? source
            guard let packet = envelopes == nil ? datagram : envelopes?.open(datagram, from: source, at: now) else {
                return refused(datagram, sender)
            }
            dispatch(
                packet,
                from: sender,
                proxy.map { .proxy($0, side: .totem, interface: 1) } ?? .group(side: .totem, interface: 1),
                body
            )
        }
    }

    /// Forwards a native member's ring test along the token's path, on the same network, to the next native member
    /// (docs/protocol/totem-redundant-ring.md#faulty-networks).
    private func passOn(
        test datagram: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        from first: UInt32,
        over network: Int
    ) {
        // A test that a node started before it got a proxy would circulate forever.
        guard let test = try? RingTest(reading: datagram, byteOrder: byteOrder),
            !isHandedOver(to: UInt32(bitPattern: test.activator)),
            let proxy = sequence(first: first, next: { self.successors[$0] }).prefix(successors.count).prefix(
                while: isHandedOver(to:)
            )
            .last,
            let native = successors[proxy], !isHandedOver(to: native), let target = endpoints.totem[native]
        else { return }
        seal(datagram) {
            if network == 0 { send($0, proxy, .totem, to: target) } else { second?.send($0, proxy, to: native) }
        }
        flush()
    }

    /// Delivers a datagram, or queues a token behind the packets that proxies have sent to each other.
    private func dispatch(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        _ arrival: BridgeArrival,
        _ body: (UnsafeRawBufferPointer, Endpoint, BridgeArrival) -> Void
    ) {
        if second != nil, case .proxy(let proxy, .totem, let network) = arrival,
            let (_, byteOrder) = RingTest.identify(datagram)
        {
            passOn(test: datagram, byteOrder, from: proxy, over: network)
        } else if !handOver.isEmpty, isToken(datagram, arrival, isSealed: false) {
            handOver.add(datagram, from: source, to: arrival)
        } else {
            body(datagram, source, arrival)
        }
    }

    /// Whether a datagram is a regular or commit token, which must not reach a Totem proxy before earlier packets. With
    /// envelopes every unicast counts as a token: with multicast, almost all unicasts are.
    private func isToken(_ datagram: UnsafeRawBufferPointer, _ arrival: BridgeArrival, isSealed: Bool) -> Bool {
        guard case .proxy(_, .totem, _) = arrival else { return false }
        if isSealed { return true }
        let kind = generation.identify(datagram)?.kind
        return kind == .token || kind == .commitToken
    }

    private func isJoin(_ datagram: UnsafeRawBufferPointer) -> Bool { generation.identify(datagram)?.kind == .join }

    private func receiveMulticasts(
        at now: Instant,
        _ refused: (UnsafeRawBufferPointer, Endpoint) -> Void,
        _ body: (UnsafeRawBufferPointer, Endpoint, BridgeArrival) -> Void
    ) {
        guard let totemGroup else { return }
        // Bounded, because senders could keep the socket busy indefinitely and the token must be forwarded in time.
        for _ in 0..<8 {
            multicasts.receive(from: totemGroup)
            receivedCount += UInt64(multicasts.count)
            for index in 0..<multicasts.count where !isHandedOver(from: multicasts.source(index)) {
                let datagram = multicasts.bytes(index)
                let source = multicasts.source(index)
                recorder?.received(datagram, from: source, at: totemGroup.local)
                if let packet = envelopes == nil ? datagram : envelopes?.open(datagram, from: source, at: now) {
                    body(packet, source, .group(side: .totem))
                } else {
                    refused(datagram, source)
                }
            }
            guard multicasts.isFull else { return }
        }
    }

    /// Whether a proxy sent the datagram, so that the other proxies already have it. The kernel loops back broadcasts,
    /// and all packets on the loopback interface.
    private func isHandedOver(from source: Endpoint) -> Bool { proxies.totem.values.contains { $0.local == source } }

    // MARK: From one Totem proxy to another

    /// Immediate while packets wait to be handed over: the event loop then reads all readable sockets, and `deliver` is
    /// due.
    var nextDeadline: Instant? { handOver.isEmpty ? knet?.nextDeadline : .zero }

    /// When each node last sent any knet datagram, most of which `receive` does not pass on.
    var lastKnetDatagrams: [UInt32: Instant] { knet?.lastDatagrams ?? [:] }

    /// Runs knet's timers, which keep the links up.
    func advance(to now: Instant) { knet?.advance(to: now) }

    /// Delivers the packets between Totem proxies, up to the limit for one turn of the event loop.
    func deliver(_ body: (UnsafeRawBufferPointer, Endpoint, BridgeArrival) -> Void) {
        handOver.run { datagram, source, arrival in
            if case .proxy(let node, let side, _) = arrival, endpoint(ofProxy: node, on: side) == nil { return }
            body(datagram, source, arrival)
        }
    }

    // MARK: Sending

    /// Sends a proxy's datagram. `members` returns the membership of a Totem proxy's ring, or nil during a membership
    /// change.
    func send(_ datagram: UnsafeRawBufferPointer, to destination: BridgeDestination, members: (UInt32) -> [UInt32]?) {
        switch destination {
        // Linux takes the source address for a group socket's packets from the route.
        case .legacy(BridgeDestination.host, .endpoint(let target, _)): send(datagram, through: legacyGroup, to: target)
        case .legacy(let proxy, .group): send(datagram, proxy, .legacy, to: legacyGroup.local)
        case .legacy(let proxy, .endpoint(let target, _)): send(datagram, proxy, .legacy, to: target)
        case .totem(let proxy, .node(let node)):
            if second != nil { successors[proxy] = node }
            if isHandedOver(to: node) { return pass(datagram, proxy, to: node) }
            seal(datagram) { send($0, proxy, toNative: node) }
        case .totem(let proxy, let target):
            if let totemGroup {
                seal(datagram) {
                    send($0, proxy, .totem, to: totemGroup.local)
                    second?.send($0, proxy, to: nil)
                }
                guard proxies.totem.count > 1, let socket = proxies.totem[proxy] else { return }
                handOver.add(datagram, from: socket.local, to: .group(side: .totem), isJoin: isJoin(datagram))
            } else if let knet {
                knet.send(datagram, proxy, to: target)
                for node in knet.proxies where node != proxy { pass(datagram, proxy, to: node) }
            } else if target == .members, let members = members(proxy) {
                send(datagram, proxy, toAll: members)
            } else {
                send(datagram, proxy, toAll: endpoints.totem.keys)
            }
        }
    }

    /// Whether the Totem address of `node` is a proxy's.
    private func isHandedOver(to node: UInt32) -> Bool { endpoint(ofProxy: node, on: .totem) != nil }

    /// A copy for each of `nodes` but the sender; those for native members share one envelope.
    private func send(_ datagram: UnsafeRawBufferPointer, _ proxy: UInt32, toAll nodes: some Sequence<UInt32>) {
        for node in nodes where node != proxy && isHandedOver(to: node) { pass(datagram, proxy, to: node) }
        seal(datagram) { sealed in
            for node in nodes where node != proxy && !isHandedOver(to: node) { send(sealed, proxy, toNative: node) }
        }
    }

    /// Calls `body` with `datagram` in its security envelope, if the ring uses one.
    private func seal(_ datagram: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void) {
        if let envelopes { envelopes.seal(datagram, body) } else { body(datagram) }
    }

    private func send(_ sealed: UnsafeRawBufferPointer, _ proxy: UInt32, toNative node: UInt32) {
        if let knet { return knet.send(sealed, proxy, to: .node(node)) }
        guard let target = endpoints.totem[node] else { return }
        send(sealed, proxy, .totem, to: target)
        second?.send(sealed, proxy, to: node)
    }

    private func pass(_ datagram: UnsafeRawBufferPointer, _ proxy: UInt32, to node: UInt32) {
        guard let target = endpoints.totem[node], let source = endpoint(ofProxy: proxy, on: .totem) else { return }
        // Record the packet as it would have appeared on the wire.
        if let recorder { seal(datagram) { recorder.sent($0, from: source, to: target) } }
        handOver.add(datagram, from: source, to: .proxy(node, side: .totem), isJoin: isJoin(datagram))
    }

    private func send(_ datagram: UnsafeRawBufferPointer, _ node: UInt32, _ side: SideID, to target: Endpoint) {
        if let socket = proxies[side][node] { send(datagram, through: socket, to: target) }
    }

    private func send(_ datagram: UnsafeRawBufferPointer, through socket: DatagramSocket, to target: Endpoint) {
        if sender !== socket {
            flush()
            sender = socket
        }
        recorder?.sent(datagram, from: socket.local, to: target)
        outgoing.add(datagram, to: target, through: socket)
    }

    /// Sends the queued datagrams.
    func flush() {
        if let sender {
            outgoing.flush(through: sender)
            if outgoing.failed != knownFailures { renewMulticasts() }
        }
        second?.flush()
        knet?.flush()
    }

    /// Called after a send failed, because an interface may have been recreated.
    private func renewMulticasts() {
        var isWhole = legacyGroup.renewMulticasts()
        if let totemGroup { isWhole = totemGroup.renewMulticasts() && isWhole }
        for side in SideID.allCases {
            for socket in proxies[side].values { isWhole = socket.renewMulticasts() && isWhole }
        }
        if isWhole { knownFailures = outgoing.failed }
    }
}
