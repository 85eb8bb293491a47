import Configuration
import EngineKit
import HostRuntime
import KnetNode
import TotemSecurity
import WireFormat

/// knet: the relay is every other host, each with all its links to the daemon beside it.
final class KnetDaemonWire: DaemonWire {
    let sockets: [DatagramSocket]
    private var hosts: [KnetNode] = []
    private let linkCount: Int
    private let daemonID: UInt16
    private var effects = KnetNode.Output()
    private var incoming = ReceiveBatch()
    private var outgoing = SendBatch()
    /// Through whose socket `outgoing` leaves.
    private var current = 0
    private var isSilent = false
    private let ends: [Endpoint]
    private let ports: [PortWatch]
    /// Whether the daemon has its ports, as was found out at that time.
    private var presence = (isThere: false, time: Instant.zero)
    /// For how long a daemon that has spoken is taken to be there: about as long as that of an idle ring is silent.
    private static let presenceLasts = Interval.milliseconds(300)

    /// Speaks for `nodes`, whose sockets are `sockets`, to the daemon of node `id`, which has its end of each link at one of `ends`.
    init(
        to ends: [Endpoint],
        of id: UInt32,
        for nodes: [RelaySettings.Node],
        through sockets: [DatagramSocket],
        _ settings: KnetSettings,
        _ envelope: KnetEnvelope?
    ) throws {
        linkCount = ends.count
        self.sockets = sockets
        self.ends = ends
        ports = ends.map { PortWatch($0) }
        daemonID = UInt16(truncatingIfNeeded: id)
        for socket in sockets { try socket.keepPacketsWhole() }
        // Over the loopback interface larger packets would come through, and fail when the daemons talk to each other.
        let links = settings.hostLinks(interfaces: try ends.map { try NetworkInterface.holding($0.address).interface.mtu })
        for node in nodes {
            let configuration = KnetConfiguration(
                hostID: UInt16(truncatingIfNeeded: node.id),
                peers: [KnetConfiguration.Peer(id: daemonID, links: ends)],
                links: links,
                linkMode: settings.linkMode,
                security: envelope.map { KnetSecurity(active: $0) } ?? .none
            )
            hosts.append(try KnetNode(configuration: configuration, salts: SaltSource()))
        }
    }

    var failed: UInt64 { outgoing.failed }

    var nextDeadline: Instant? {
        guard !isSilent else { return nil }
        var next: Instant?
        for index in hosts.indices {
            guard let deadline = hosts[index].nextDeadline else { continue }
            next = min(deadline, next ?? deadline)
        }
        return next
    }

    func receive(_ number: Int, at now: Instant, _ receiver: Receiver) {
        let index = number / linkCount
        incoming.receive(from: sockets[number])
        guard !isSilent else { return }
        if incoming.count > 0, ends.contains(incoming.source(0)) { presence = (true, now) }
        for datagram in 0..<incoming.count {
            hosts[index].receive(incoming.bytes(datagram), from: incoming.source(datagram), arrival: Arrival(), at: now, into: &effects)
        }
        for case .event(.received(let packet, _)) in effects.effects { effects.withBytes(packet) { receiver($0, index) } }
        transmit(index, at: now)
    }

    func deliver(_ packet: UnsafeRawBufferPointer, inNameOf index: Int, at now: Instant) {
        guard !isSilent else { return }
        hosts[index].send(packet, to: .host(daemonID), at: now, into: &effects)
        transmit(index, at: now)
    }

    func advance(to now: Instant) {
        guard !isSilent else { return }
        for index in hosts.indices {
            guard let deadline = hosts[index].nextDeadline, deadline <= now else { continue }
            hosts[index].advance(to: now, into: &effects)
            transmit(index, at: now)
        }
    }

    func pingAhead(until limit: Instant, at now: Instant) {
        guard !isSilent else { return }
        for index in hosts.indices {
            hosts[index].pingAhead(until: limit, at: now, into: &effects)
            transmit(index, at: now)
        }
    }

    func setSilent(_ isSilent: Bool, at now: Instant) {
        guard isSilent != self.isSilent else { return }
        // In both cases somebody else has spoken, or will speak, with these hosts' ids.
        for index in hosts.indices {
            hosts[index].beginAnew(at: now, into: &effects)
            transmit(index, at: now)
        }
        flush()
        self.isSilent = isSilent
    }

    func resume(at now: Instant) {
        guard !isSilent else { return }
        for index in hosts.indices {
            hosts[index].resume(at: now, into: &effects)
            transmit(index, at: now)
        }
        flush()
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

    /// Where nobody listens the kernel would tell the sender so: the real host, whose knet then takes its links to this host down at once
    /// (kronosnet v1.25, libknet/transport_udp.c, 368-404).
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
