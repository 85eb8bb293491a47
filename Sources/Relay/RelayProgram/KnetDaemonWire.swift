import ClusterTransport
import Configuration
import EngineKit
import KnetNode
import RelayConfiguration
import RingRelay
import TotemSecurity
import WireFormat

/// The knet wire: the relay emulates every other host, each with all its links to the local daemon.
final class KnetDaemonWire: DaemonWire {
    let sockets: [DatagramSocket]
    private var peers: [EmulatedKnetPeer]
    private let linkCount: Int
    private var effects = KnetNode.Output()
    private var incoming = ReceiveBatch()
    private var outgoing = SendBatch()
    /// The index of the socket through which `outgoing` is sent.
    private var current = 0
    private let ends: [Endpoint]
    private let ports: [PortWatch]
    /// Whether the daemon has its ports open, and when that was checked.
    private var presence = (isThere: false, time: Instant.zero)
    /// How long the daemon counts as present after its last packet: about the gap between packets on an idle ring.
    private static let presenceLasts = Interval.milliseconds(300)
    /// Assumed for a link whose address is missing.
    private static let ethernetMTU = 1500

    /// Speaks for `nodes`, through `sockets`, to the daemon of node `id`. `ends` are the daemon's endpoints, one per
    /// link.
    init(
        to ends: [Endpoint],
        of id: UInt32,
        for nodes: [RelaySettings.Node],
        through sockets: [DatagramSocket],
        _ settings: KnetSettings,
        _ envelope: KnetEnvelope?,
        isSilent: Bool
    ) throws {
        linkCount = ends.count
        self.sockets = sockets
        self.ends = ends
        ports = ends.map { PortWatch($0) }
        for socket in sockets { try socket.keepPacketsWhole() }
        // Use the real interfaces' MTUs. Larger packets would pass over loopback, but fail once the daemons talk to
        // each other.
        let interfaces = ends.map { (try? NetworkInterface.holding($0.address).interface.mtu) ?? Self.ethernetMTU }
        peers = try nodes.map { node in
            try EmulatedKnetPeer(
                node: node.id,
                daemon: id,
                ends: ends,
                links: settings.hostLinks(interfaces: interfaces),
                linkMode: settings.linkMode,
                security: envelope.map { KnetSecurity(active: $0) } ?? .none,
                isSilent: isSilent,
                salts: SaltSource()
            )
        }
    }

    var failed: UInt64 { outgoing.failed }

    var nextDeadline: Instant? {
        var next: Instant?
        for index in peers.indices {
            guard let deadline = peers[index].nextDeadline else { continue }
            next = min(deadline, next ?? deadline)
        }
        return next
    }

    func receive(_ number: Int, at now: Instant, _ receiver: Receiver) {
        let index = number / linkCount
        incoming.receive(from: sockets[number])
        if incoming.count > 0, ends.contains(incoming.source(0)) { presence = (true, now) }
        for datagram in 0..<incoming.count {
            peers[index].receive(incoming.bytes(datagram), from: incoming.source(datagram), at: now, into: &effects)
        }
        for case .event(.received(let packet, _)) in effects.effects {
            effects.withBytes(packet) { receiver($0, index) }
        }
        transmit(index, at: now)
    }

    func deliver(_ packet: UnsafeRawBufferPointer, inNameOf index: Int, at now: Instant) {
        peers[index].deliver(packet, at: now, into: &effects)
        transmit(index, at: now)
    }

    func advance(to now: Instant) { eachPeer(at: now) { $0.advance(to: now, into: &$1) } }

    func pingAhead(until limit: Instant, at now: Instant) {
        eachPeer(at: now) { $0.pingAhead(until: limit, at: now, into: &$1) }
    }

    func setSilent(_ isSilent: Bool, at now: Instant) {
        eachPeer(at: now) { $0.setSilent(isSilent, at: now, into: &$1) }
        flush()
    }

    func resume(at now: Instant) {
        eachPeer(at: now) { $0.resume(at: now, into: &$1) }
        flush()
    }

    private func eachPeer(at now: Instant, _ body: (inout EmulatedKnetPeer, inout KnetNode.Output) -> Void) {
        for index in peers.indices {
            body(&peers[index], &effects)
            transmit(index, at: now)
        }
    }

    private func transmit(_ index: Int, at now: Instant) {
        defer { effects.removeAll() }
        guard !effects.isEmpty, isDaemonThere(at: now) else { return }
        for case .transmit(let packet, let destination) in effects.effects {
            let number = index * linkCount + Int(destination.link)
            if number != current {
                flush()
                current = number
            }
            effects.withBytes(packet) { _ = outgoing.add($0, to: destination.endpoint, through: sockets[number]) }
        }
    }

    /// Send nothing while corosync's port is closed. We use the peer's source address, so the ICMP port unreachable
    /// would go to the real peer, whose knet would take its links to this host down at once (kronosnet v1.25,
    /// libknet/transport_udp.c, 368-404).
    private func isDaemonThere(at now: Instant) -> Bool {
        if presence.isThere ? now > presence.time + Self.presenceLasts : now != presence.time {
            presence = (ports.allSatisfy(\.isTaken), now)
        }
        return presence.isThere
    }

    func flush() {
        if !outgoing.isEmpty { outgoing.flush(through: sockets[current]) }
    }
}
