import ClusterTransport
import Configuration
import LinuxRuntime
import WireFormat

/// The Totem proxies' sockets on the second network of a redundant ring (docs/upgrade/bridge.md#two-networks).
///
/// Every packet on the first network is also sent here, and a packet received here is treated as if it had come over
/// the first. Proxies therefore need no per-network state, which they could not maintain while they communicate in
/// memory.
final class SecondNetwork {
    private let addresses: SecondAddresses
    private let network: TotemNetwork
    private let registry: EventLoop.Registry
    private let recorder: PacketRecorder?
    private let group: DatagramSocket?
    private var proxies: [UInt32: DatagramSocket] = [:]
    private var incoming = ReceiveBatch()
    private var outgoing = SendBatch()
    /// The socket whose datagrams `outgoing` holds.
    private var sender: DatagramSocket?
    /// The count of refused datagrams when the group was last rejoined.
    private var knownFailures: UInt64 = 0

    /// Datagrams received.
    private(set) var received: UInt64 = 0
    /// Datagrams that the kernel accepted.
    var sent: UInt64 { outgoing.sent }
    /// Datagrams that the kernel refused.
    var failed: UInt64 { outgoing.failed }
    /// The latest send error.
    var lastError: SystemCallError? { outgoing.lastError }

    private static let groupToken = BridgeToken.secondGroup.token

    /// Opens the group's socket.
    init(_ network: TotemNetwork, _ addresses: SecondAddresses, registry: EventLoop.Registry, recorder: PacketRecorder?)
        throws
    {
        let interface = addresses.interface
        self.addresses = addresses
        self.network = network
        self.registry = registry
        self.recorder = recorder
        group = try network.group.map { try DatagramSocket.receivingGroup(Endpoint($0, network.port), on: interface) }
        if let group { try registry.watch(group.descriptor, as: Self.groupToken) }
    }

    /// Opens the socket of the proxy of `node`. Its address must already be configured.
    func open(_ node: UInt32) throws {
        guard let address = addresses.byNode[node] else { return }
        let socket = try DatagramSocket.node(
            at: Endpoint(address, network.port),
            on: addresses.interface,
            hops: network.hops,
            loops: addresses.interface.isLoopback
        )
        let token = EventLoop.Token(rawValue: BridgeToken.firstOfSecondNetwork + UInt64(node))
        try registry.watch(socket.descriptor, as: token)
        proxies[node] = socket
    }

    /// Flushes, and closes the socket of the proxy of `node`.
    func close(_ node: UInt32) {
        flush()
        sender = nil
        proxies[node] = nil
    }

    /// Whether `token` belongs to one of its sockets.
    func watches(_ token: EventLoop.Token) -> Bool {
        token == Self.groupToken || token.rawValue >= BridgeToken.firstOfSecondNetwork
    }

    /// Calls `body` with each datagram from other hosts at the socket of `token`, its source, and the proxy it is for
    /// (nil for the group).
    func receive(_ token: EventLoop.Token, _ body: (UnsafeRawBufferPointer, Endpoint, UInt32?) -> Void) {
        let proxy = token == Self.groupToken ? nil : UInt32(truncatingIfNeeded: token.rawValue)
        guard let socket = proxy.map({ proxies[$0] }) ?? group else { return }
        incoming.receive(from: socket)
        received += UInt64(incoming.count)
        for index in 0..<incoming.count {
            let source = incoming.source(index)
            if let node = addresses.owners[source.address], proxies[node] != nil { continue }
            recorder?.received(incoming.bytes(index), from: source, at: socket.local)
            body(incoming.bytes(index), source, proxy)
        }
    }

    /// Queues a datagram of `proxy` for `node`, or for the group if that is nil. It is sent no later than `flush`.
    func send(_ datagram: UnsafeRawBufferPointer, _ proxy: UInt32, to node: UInt32?) {
        guard let socket = proxies[proxy], let address = node.map({ addresses.byNode[$0] }) ?? network.group else {
            return
        }
        if sender !== socket {
            flush()
            sender = socket
        }
        let target = Endpoint(address, network.port)
        recorder?.sent(datagram, from: socket.local, to: target)
        outgoing.add(datagram, to: target, through: socket)
    }

    /// Sends the queued datagrams.
    func flush() {
        guard let sender else { return }
        outgoing.flush(through: sender)
        guard failed != knownFailures else { return }
        // The interface may have been recreated.
        if proxies.values.reduce(group?.renewMulticasts() ?? true, { $1.renewMulticasts() && $0 }) {
            knownFailures = failed
        }
    }
}
