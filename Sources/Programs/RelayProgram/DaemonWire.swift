import ClusterTransport
import EngineKit
import WireFormat

/// How a relay talks to the corosync beside it: in the name of every other node, from that node's address.
///
/// Packets go both ways as corosync 3 has them in its ring, whatever the transport puts around them.
protocol DaemonWire: AnyObject {
    /// A packet of the daemon, and the node that it is for, by its place among the others.
    typealias Receiver = (UnsafeRawBufferPointer, Int) -> Void

    /// The sockets, bound to the addresses of the other nodes, one node's behind each other; the daemon's packets come in there.
    var sockets: [DatagramSocket] { get }

    /// When `advance` must be called next; nil while nothing is due.
    var nextDeadline: Instant? { get }

    /// Datagrams that the kernel refused.
    var failed: UInt64 { get }

    /// Reads what the daemon sent to socket number `number`.
    func receive(_ number: Int, at now: Instant, _ receiver: Receiver)

    /// Gives the daemon a packet of node number `index`; it leaves with `flush` at the latest.
    func deliver(_ packet: UnsafeRawBufferPointer, inNameOf index: Int, at now: Instant)

    /// Lets every timer that is due expire.
    func advance(to now: Instant)

    /// Sends the pings now that are due by `limit`.
    func pingAhead(until limit: Instant, at now: Instant)

    /// From now on the nodes speak for themselves, or the relay speaks for them again.
    func setSilent(_ isSilent: Bool, at now: Instant)

    /// The relay is back after a time in which nobody answered the daemon.
    func resume(at now: Instant)

    /// Sends what was gathered.
    func flush()
}

/// Datagrams of udpu: packets as they are.
final class UDPUDaemonWire: DaemonWire {
    let sockets: [DatagramSocket]
    private let daemon: Endpoint
    private var incoming = ReceiveBatch()
    private var outgoing = SendBatch(joinsEqual: true)

    /// Talks to `daemon` through `sockets`.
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
        // Which node a packet is from it says itself; from one socket messages and the token behind them leave at once.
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
