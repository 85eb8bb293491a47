import ClusterTransport
import EngineKit
import WireFormat

/// The relay's connection to the local corosync, to which it speaks for every other node from that node's address.
///
/// In both directions the packets are corosync 3 Totem packets, without the transport's framing.
protocol DaemonWire: AnyObject {
    /// Receives a packet of the daemon, and the index of its target among the other nodes.
    typealias Receiver = (UnsafeRawBufferPointer, Int) -> Void

    /// The sockets that receive the daemon's packets. They are bound to the other nodes' addresses, and grouped by
    /// node.
    var sockets: [DatagramSocket] { get }

    /// When `advance` must be called next; nil while nothing is due.
    var nextDeadline: Instant? { get }

    /// Datagrams that the kernel refused.
    var failed: UInt64 { get }

    /// Reads the daemon's packets from socket `number`.
    func receive(_ number: Int, at now: Instant, _ receiver: Receiver)

    /// Queues a packet for the daemon from the node at `index`. It is sent no later than `flush`.
    func deliver(_ packet: UnsafeRawBufferPointer, inNameOf index: Int, at now: Instant)

    /// Runs the timers that are due.
    func advance(to now: Instant)

    /// Sends the pings that are due by `limit` ahead of time.
    func pingAhead(until limit: Instant, at now: Instant)

    /// Stops or resumes speaking for the other nodes.
    func setSilent(_ isSilent: Bool, at now: Instant)

    /// Call after a period in which the relay did not answer the daemon.
    func resume(at now: Instant)

    /// Sends the queued packets.
    func flush()
}

/// The udpu wire, which carries the packets without framing.
final class UDPUDaemonWire: DaemonWire {
    let sockets: [DatagramSocket]
    private let daemon: Endpoint
    private var incoming = ReceiveBatch()
    private var outgoing = SendBatch(joinsEqual: true)

    init(to daemon: Endpoint, through sockets: [DatagramSocket]) {
        self.daemon = daemon
        self.sockets = sockets
    }

    var nextDeadline: Instant? { nil }
    var failed: UInt64 { outgoing.failed }

    func receive(_ number: Int, at now: Instant, _ receiver: Receiver) {
        incoming.receive(from: sockets[number])
        for datagram in 0..<incoming.count where incoming.source(datagram).address == daemon.address {
            receiver(incoming.bytes(datagram), number)
        }
    }

    func deliver(_ packet: UnsafeRawBufferPointer, inNameOf index: Int, at now: Instant) {
        // A packet names its own sender, so one socket suffices. Messages and the following token then leave in one
        // batch.
        outgoing.add(packet, to: daemon, through: sockets[0])
    }

    func advance(to now: Instant) {}

    func pingAhead(until limit: Instant, at now: Instant) {}

    func setSilent(_ isSilent: Bool, at now: Instant) {}

    func resume(at now: Instant) {}

    func flush() {
        if !outgoing.isEmpty { outgoing.flush(through: sockets[0]) }
    }
}
