import LinuxRuntime
import TotemNode
import TotemWire
import WireFormat

/// The sockets of one Totem processor on one network.
///
/// With udpu one socket sends and receives everything; peers look at the source address only. With udp there is a
/// second one that receives multicasts, or broadcasts.
package final class TotemSockets {
    /// Sends all of the processor's packets, and receives its unicasts.
    package let node: DatagramSocket
    /// Receives multicasts, with udp.
    package let group: DatagramSocket?

    private let generation: TotemGeneration
    private let nodeID: UInt32
    /// Whether packets are in security envelopes, which hide from this layer whether a packet is a token.
    private let isSealed: Bool
    /// The endpoints of all processors, this one included.
    private var peers: [UInt32: Endpoint] = [:]
    private var others: [Endpoint] = []
    /// The endpoints of `ringMembers` in ring order, from the next member on and without this processor. Cached because
    /// the membership rarely changes.
    private var ringPeers: [Endpoint] = []
    private var ringMembers: [UInt32] = []
    /// Multicasts that have so far been queued only for the next member.
    private var delayed: [SendBatch.Stored] = []
    /// Whether the last multicast is the only queued datagram.
    private var isAlone = false
    private let recorder: PacketRecorder?
    private var reception = JointReception()
    private var incoming = ReceiveBatch()
    private var multicasts = ReceiveBatch()
    private var outgoing = SendBatch(joinsEqual: true)
    /// The count of refused datagrams when the group was last rejoined.
    private var knownFailures: UInt64 = 0

    /// Opens the sockets of processor `nodeID`, which speaks as `generation`, at `local`; `peers` are the endpoints of
    /// all processors, this one included.
    package init(
        _ generation: TotemGeneration,
        local: Endpoint,
        interface: NetworkInterface,
        group: Endpoint?,
        hops: Int,
        peers: [UInt32: Endpoint],
        nodeID: UInt32,
        isSealed: Bool,
        recorder: PacketRecorder?
    ) throws(SystemCallError) {
        // Like the daemons, assume one udp processor per interface and disable multicast loopback, because each looped
        // packet would cost a wakeup. On the loopback interface, no processor would hear anything without it.
        node = try DatagramSocket.node(at: local, on: interface, hops: hops, loops: interface.isLoopback)
        self.group = try group.map { group throws(SystemCallError) in
            try DatagramSocket.receivingGroup(group, on: interface)
        }
        self.generation = generation
        self.nodeID = nodeID
        self.isSealed = isSealed
        self.recorder = recorder
        setPeers(peers)
    }

    /// Replaces the endpoints of the processors.
    package func setPeers(_ peers: [UInt32: Endpoint]) {
        flush()
        self.peers = peers
        others = peers.filter { $0.key != nodeID }.sorted { $0.key < $1.key }.map(\.value)
        ringMembers = []
        ringPeers = []
    }

    /// Datagrams that the kernel accepted.
    package var sent: UInt64 { outgoing.sent }
    /// Datagrams that the kernel refused.
    package var failed: UInt64 { outgoing.failed }

    /// Reads a batch from one of the sockets and calls `body` with the datagrams of other senders. As in the daemons,
    /// pending multicasts are delivered before a token, because its sender sent them first.
    ///
    /// `inOrder` means that the event loop reported this socket, and the group socket before it if that was readable.
    /// The first datagram in the queue had arrived by then, so no multicast sent before it is still pending.
    package func receive(viaGroup: Bool, inOrder: Bool, _ body: (UnsafeRawBufferPointer, Endpoint, Bool) -> Void) {
        if let isWanted = reception.change() {
            node.receiveTogether(isWanted)
            group?.receiveTogether(isWanted)
        }
        if viaGroup { return receiveMulticasts(body) }
        incoming.receive(from: node)
        var token: Token?
        var isFirst = true
        for index in 0..<incoming.count {
            let source = incoming.source(index)
            incoming.eachPart(of: index) { datagram in
                // With envelopes, treat every unicast as a token: almost all unicasts are.
                let kind = isSealed ? (group == nil ? nil : .token) : generation.identify(datagram)?.kind
                if kind != .mcast, let earlier = token {
                    deliver(earlier, inOrder: inOrder, body)
                    token = nil
                }
                if kind == .token {
                    token = Token(datagram: datagram, source: source, isFirst: isFirst)
                } else {
                    deliver(datagram, from: source, viaGroup: false, body)
                }
                isFirst = false
            }
        }
        if let token { deliver(token, inOrder: inOrder, body) }
    }

    /// A token that is held back until the preceding multicasts are delivered.
    private struct Token {
        var datagram: UnsafeRawBufferPointer
        var source: Endpoint
        /// Whether it was the first in the queue.
        var isFirst: Bool
    }

    private func deliver(_ token: Token, inOrder: Bool, _ body: (UnsafeRawBufferPointer, Endpoint, Bool) -> Void) {
        if group != nil, !inOrder || !token.isFirst || multicasts.isFull { receiveMulticasts(body) }
        deliver(token.datagram, from: token.source, viaGroup: false, body)
    }

    /// Reads and delivers the pending multicasts.
    package func receiveMulticasts(_ body: (UnsafeRawBufferPointer, Endpoint, Bool) -> Void) {
        guard let group else { return }
        // Bounded, because senders could keep the socket busy indefinitely and the token must be forwarded in time.
        for _ in 0..<8 {
            multicasts.receive(from: group)
            for index in 0..<multicasts.count {
                let source = multicasts.source(index)
                multicasts.eachPart(of: index) { deliver($0, from: source, viaGroup: true, body) }
            }
            guard multicasts.isFull else { return }
        }
    }

    private func deliver(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        viaGroup: Bool,
        _ body: (UnsafeRawBufferPointer, Endpoint, Bool) -> Void
    ) {
        guard source != node.local else { return }
        recorder?.received(datagram, from: source, at: viaGroup ? group?.local ?? node.local : node.local)
        body(datagram, source, viaGroup)
    }

    /// Sends a datagram. `members` are the members of the ring, or nil while it changes: copies then go to every
    /// processor.
    package func send(_ datagram: UnsafeRawBufferPointer, to destination: TotemDestination, members: [UInt32]?) {
        switch destination {
        case .node(let id):
            // The engine refuses an id that is not configured. A node that was removed from the configuration may still
            // be in the ring; dropping the token for it ends that ring.
            guard let peer = peers[id] else { return }
            if peer != ringPeers.first || !isAlone { sendDelayed() }
            send(datagram, to: peer)
            sendDelayed()
        case .everyone, .members:
            if group == nil, destination == .members, let members { return send(datagram, toRingOf: members) }
            sendDelayed()
            if let group {
                send(datagram, to: group.local)
            } else {
                for peer in others { send(datagram, to: peer) }
            }
        }
    }

    /// Sends a copy to each member of the ring. The next member gets all its copies first, because packets of equal
    /// length for one node pass through the kernel together.
    ///
    /// If a single multicast is followed by the token, the token overtakes the other copies: it reaches those members
    /// at least one hop later per copy, so the ring need not wait for them. In a burst those members could fall behind,
    /// so the order is kept.
    private func send(_ datagram: UnsafeRawBufferPointer, toRingOf members: [UInt32]) {
        if members != ringMembers {
            sendDelayed()
            ringMembers = members
            let next = members.firstIndex { $0 > nodeID } ?? 0
            ringPeers = (members[next...] + members[..<next]).compactMap { $0 == nodeID ? nil : peers[$0] }
        }
        guard let next = ringPeers.first else { return }
        // A flush invalidates the stored copies, so queue them for the other members first.
        if !outgoing.hasRoom(for: datagram.count) { sendDelayed() }
        isAlone = outgoing.isEmpty
        recorder?.sent(datagram, from: node.local, to: next)
        if let stored = outgoing.add(datagram, to: next, through: node) { delayed.append(stored) }
    }

    private func sendDelayed() {
        guard !delayed.isEmpty else { return }
        for peer in ringPeers.dropFirst() {
            for stored in delayed {
                recorder?.sent(outgoing.bytes(of: stored), from: node.local, to: peer)
                outgoing.add(stored, to: peer, through: node)
            }
        }
        delayed.removeAll(keepingCapacity: true)
    }

    private func send(_ datagram: UnsafeRawBufferPointer, to target: Endpoint) {
        recorder?.sent(datagram, from: node.local, to: target)
        outgoing.add(datagram, to: target, through: node)
    }

    /// Sends the queued datagrams.
    package func flush() {
        sendDelayed()
        outgoing.flush(through: node)
        // A send failed: the interface may have been recreated.
        if outgoing.failed != knownFailures, node.renewMulticasts(), group?.renewMulticasts() ?? true {
            knownFailures = outgoing.failed
        }
    }
}
