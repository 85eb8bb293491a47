import Captures
import Configuration
import EngineKit
import KnetNode
import LinuxRuntime
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

/// A knet host with its sockets, below one Totem processor (docs/protocol/knet.md#totem-inside-knet).
package final class KnetHost {
    /// Receives an event and, for a received message, its bytes.
    ///
    /// Messages are never passed on compressed: zlib and zstd are inflated, and other methods are refused.
    package typealias Handler = (KnetEvent, UnsafeRawBufferPointer) -> Void

    private var node: KnetNode
    /// One per link, bound to this host's end, because peers check the source address and port.
    private let sockets: [DatagramSocket]
    private var reception = JointReception()
    private let settings: KnetSettings
    private let buffers: KnetPacketBuffers
    private let recorder: PacketRecorder?
    /// The effects of received datagrams and of timers.
    private var effects = KnetNode.Output()
    /// The effects being executed, during which the processor may send.
    private var current = KnetNode.Output()
    /// The effects of sending.
    private var sending = KnetNode.Output()
    /// Needed only if peers compress.
    private lazy var inflater = MessageInflater(limit: 65_536)
    /// A copy of a packet with the target node id filled in.
    private var addressed: [UInt8] = []
    /// When the interface MTUs were last queried, and how many datagrams had been too large by then.
    private var latestMTUCheck: Instant?
    private var knownTooLarge: UInt64 = 0

    /// The interval between MTU queries while an interface refuses packets as too large.
    private static let mtuCheckInterval = Interval.milliseconds(100)

    /// Opens the sockets of host `id` at `ends`, one for each link. `peers` are the other hosts.
    package init(
        _ id: UInt32,
        at ends: [Endpoint],
        peers: [KnetConfiguration.Peer],
        _ settings: KnetSettings,
        _ security: RingSecurity?,
        in buffers: KnetPacketBuffers,
        recorder: PacketRecorder?
    ) throws {
        let envelope = try security.map { try KnetEnvelope($0.scheme, key: $0.key) }
        node = try KnetNode(
            configuration: KnetConfiguration(
                hostID: UInt16(truncatingIfNeeded: id),
                peers: peers,
                links: settings.hostLinks(
                    interfaces: try ends.map { try NetworkInterface.holding($0.address).interface.mtu }
                ),
                linkMode: settings.linkMode,
                security: envelope.map { KnetSecurity(active: $0) } ?? .none
            ),
            salts: SaltSource()
        )
        sockets = try ends.map { end in
            let socket = try DatagramSocket(bindingTo: end, role: .node)
            try socket.keepPacketsWhole()
            return socket
        }
        self.settings = settings
        self.buffers = buffers
        self.recorder = recorder
    }

    /// Registers each link's socket with the event loop, under the token that `token` returns for the link number.
    package func watch(with registry: EventLoop.Registry, as token: (Int) -> EventLoop.Token) throws(SystemCallError) {
        for (link, socket) in sockets.enumerated() { try registry.watch(socket.descriptor, as: token(link)) }
    }

    /// When `advance` must be called next.
    package var nextDeadline: Instant? { node.nextDeadline }

    /// The current state of every link.
    package var status: [KnetLinkStatus] { node.status }

    /// Replaces the other hosts. If it throws, nothing has changed.
    package func setPeers(_ peers: [KnetConfiguration.Peer]) throws(KnetConfiguration.Failure) {
        try node.setPeers(peers)
    }

    /// See `KnetNode.hastenLinks`.
    package func hastenLinks(at now: Instant) { node.hastenLinks(at: now) }

    // MARK: Receiving

    /// Reads the pending datagrams of `link`.
    /// `heard` gets the source of every datagram, including pings and those that are refused.
    package func receive(_ link: Int, at now: Instant, heard: (Endpoint) -> Void = { _ in }, _ handler: Handler) {
        guard sockets.indices.contains(link) else { return }
        if let isWanted = reception.change() { for socket in sockets { socket.receiveTogether(isWanted) } }
        let socket = sockets[link]
        buffers.receive(from: socket) { datagram, source in
            recorder?.received(datagram, from: source, at: socket.local)
            heard(source)
            node.receive(datagram, from: source, arrival: Arrival(), at: now, into: &effects)
        }
        carryOut(handler)
    }

    /// Runs the timers that are due.
    package func advance(to now: Instant, _ handler: Handler) {
        let isPacketRefused = buffers.tooLarge != knownTooLarge
        if latestMTUCheck.map({
            $0 + (isPacketRefused ? Self.mtuCheckInterval : settings.timers.pathMTUInterval) <= now
        }) ?? true {
            checkInterfaceMTUs(at: now)
        }
        node.advance(to: now, into: &effects)
        carryOut(handler)
    }

    /// The MTU of an interface can change at run time.
    private func checkInterfaceMTUs(at now: Instant) {
        latestMTUCheck = now
        knownTooLarge = buffers.tooLarge
        for (link, socket) in sockets.enumerated() {
            // A missing interface is skipped: it will come back with its own MTU.
            guard let interface = try? NetworkInterface.holding(socket.local.address).interface else { continue }
            try? node.setInterfaceMTU(
                settings.packetLimit(interface: interface.mtu),
                ofLink: link,
                at: now,
                into: &effects
            )
        }
    }

    private func carryOut(_ handler: Handler) {
        guard !effects.isEmpty else { return }
        swap(&effects, &current)
        transmit(current)
        for case .event(let event) in current.effects {
            switch event {
            case .received(let message, _): current.withBytes(message) { handler(event, $0) }
            case .compressed(let message, let compression, let host):
                current.withBytes(message) { open($0, compression, from: host, handler) }
            default: handler(event, Self.nothing)
            }
        }
        current.removeAll()
    }

    private static var nothing: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: nil, count: 0) }

    private func open(
        _ message: UnsafeRawBufferPointer,
        _ compression: KnetCompression,
        from host: UInt16,
        _ handler: Handler
    ) {
        if let method = MessageInflater.Method(rawValue: compression.rawValue),
            let inflated = inflater.inflate(message, method)
        {
            handler(.received(ByteRange(start: 0, count: inflated.count), from: host), inflated)
        } else if let source = node.status.first(where: { $0.host == host })?.endpoint {
            handler(.refused(.compressed(host: host, by: compression.rawValue), from: source), Self.nothing)
        }
    }

    // MARK: Sending

    /// Queues a packet of the processor. It is sent no later than the next `flush` of the shared buffers.
    package func send(_ packet: UnsafeRawBufferPointer, to destination: TotemDestination, at now: Instant) {
        switch destination {
        case .everyone, .members: node.send(packet, to: .all, at: now, into: &sending)
        case .node(let id):
            address(packet, to: id)
            addressed.withUnsafeBytes {
                _ = node.send($0, to: .host(UInt16(truncatingIfNeeded: id)), at: now, into: &sending)
            }
        }
        transmit(sending)
        sending.removeAll()
    }

    /// Makes every peer reset its packet state for this host, because another process is about to take over its
    /// identity.
    package func handOver(at now: Instant) {
        node.beginAnew(at: now, into: &sending)
        transmit(sending)
        sending.removeAll()
        buffers.flush()
    }

    /// Copies a packet and puts `id` in its header, by which the daemon recognises a packet for itself.
    private func address(_ packet: UnsafeRawBufferPointer, to id: UInt32) {
        addressed.removeAll(keepingCapacity: true)
        addressed.append(contentsOf: packet)
        addressed.withUnsafeMutableBytes { bytes in
            guard let order = Corosync3.byteOrder(of: UnsafeRawBufferPointer(bytes)),
                var header = try? Corosync3.Header(reading: UnsafeRawBufferPointer(bytes), byteOrder: order)
            else { return }
            header.targetNodeID = id
            var writer = WireWriter(bytes, byteOrder: order)
            try? header.visit(&writer)
        }
    }

    private func transmit(_ effects: borrowing KnetNode.Output) {
        buffers.beginMessages()
        var run: KnetPacketRun?
        for case .transmit(let packet, let destination) in effects.effects {
            if run?.appendIfContiguous(packet, to: destination) ?? false { continue }
            if let run { send(run, effects) }
            run = KnetPacketRun(packet, to: destination)
        }
        if let run { send(run, effects) }
    }

    private func send(_ run: KnetPacketRun, _ effects: borrowing KnetNode.Output) {
        let socket = sockets[Int(run.destination.link)]
        effects.withBytes(run.place) { bytes in
            if let recorder {
                run.forEach(in: bytes) { recorder.sent($0, from: socket.local, to: run.destination.endpoint) }
            }
            buffers.send(run, bytes, through: socket)
        }
    }
}

extension NodeConfiguration.Totem {
    /// The other knet hosts, as host `id` reaches them.
    package func knetPeers(of id: UInt32) -> [KnetConfiguration.Peer] {
        peers.filter { $0.id != id }.map { peer in
            let links = zip(peer.addresses, networks).map { Endpoint($0, $1.port) }
            return KnetConfiguration.Peer(id: UInt16(truncatingIfNeeded: peer.id), links: links)
        }
    }
}
