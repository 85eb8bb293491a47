import CmanNode
import LinuxRuntime
import WireFormat

/// The sockets of one legacy member on one interface: a receive-only one for the group address, and one that sends
/// everything from the member's own address and receives what is addressed to it. (A socket bound to the group address
/// would send from the interface's primary address.)
package final class CmanSockets {
    /// Sends all of the member's packets, and receives its unicasts.
    package let node: DatagramSocket
    /// Receives broadcasts or multicasts.
    package let group: DatagramSocket

    private let recorder: PacketRecorder?
    private var incoming = ReceiveBatch()
    private var outgoing = SendBatch()
    /// The count of refused datagrams when the group was last rejoined.
    private var knownFailures: UInt64 = 0

    /// The hop limit of multicasts (docs/protocol/cman.md#group-address).
    package static let hops = 10

    /// Opens the sockets of a member at `local`; `group` is the multicast or broadcast address.
    package init(local: Endpoint, interface: NetworkInterface, group: IPAddress, recorder: PacketRecorder?)
        throws(SystemCallError)
    {
        node = try DatagramSocket.node(at: local, on: interface, hops: Self.hops)
        self.group = try DatagramSocket.receivingGroup(Endpoint(group, local.port), on: interface)
        self.recorder = recorder
    }

    /// Datagrams that the kernel accepted.
    package var sent: UInt64 { outgoing.sent }
    /// Datagrams that the kernel refused.
    package var failed: UInt64 { outgoing.failed }

    /// Reads a batch from one of the sockets and calls `body` with the datagrams of other senders.
    package func receive(viaGroup: Bool, _ body: (UnsafeRawBufferPointer, Endpoint) -> Void) {
        let socket = viaGroup ? group : node
        incoming.receive(from: socket)
        for index in 0..<incoming.count {
            let source = incoming.source(index)
            // The kernel loops broadcasts back.
            guard source != node.local else { continue }
            recorder?.received(incoming.bytes(index), from: source, at: socket.local)
            body(incoming.bytes(index), source)
        }
    }

    /// Queues a datagram.
    package func send(_ datagram: UnsafeRawBufferPointer, to destination: CmanDestination) {
        let target =
            switch destination {
            case .group: group.local
            case .endpoint(let endpoint, _): endpoint
            }
        recorder?.sent(datagram, from: node.local, to: target)
        outgoing.add(datagram, to: target, through: node)
    }

    /// Sends the queued datagrams.
    package func flush() {
        outgoing.flush(through: node)
        // A send failed: the interface may have been recreated.
        if outgoing.failed != knownFailures, node.renewMulticasts(), group.renewMulticasts() {
            knownFailures = outgoing.failed
        }
    }
}
