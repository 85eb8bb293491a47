import ClusterTransport
import Configuration
import LinuxRuntime
import WireFormat

/// One of the ring's networks, over which the relay talks to old nodes and other relays.
///
/// One socket is bound to the node's address and the old port, where old nodes and relays reach it. A second, on the
/// relay port, sends all packets to other hosts, because the source port distinguishes relays from old nodes. With
/// multicast, a third socket only receives.
final class RelayNetwork {
    /// Receives what is sent to the old port; nil after the commit.
    private(set) var old: DatagramSocket?
    /// Receives the old nodes' multicasts; nil with udpu, and while no interface has the node's address.
    private(set) var group: (socket: DatagramSocket, interface: Int32)?
    /// Sends everything, and receives what is sent to the relays' port.
    let relay: DatagramSocket
    let network: TotemNetwork
    /// The other nodes' addresses, by index.
    private let others: [IPAddress]
    private let recorder: PacketRecorder
    private var outgoing = SendBatch(joinsEqual: true)

    /// Opens the relay's own socket at `address`; `others` are the addresses of the other nodes.
    init(
        _ network: TotemNetwork,
        at address: IPAddress,
        relayPort: UInt16,
        others: [IPAddress],
        recorder: PacketRecorder
    ) throws {
        self.recorder = recorder
        relay = try DatagramSocket(takingOver: Endpoint(address, relayPort), role: .node)
        self.network = network
        self.others = others
    }

    /// Opens the old port. Returns its socket if that is new.
    func openOldPort() throws(SystemCallError) -> DatagramSocket? {
        guard old == nil else { return nil }
        old = try DatagramSocket(takingOver: Endpoint(relay.local.address, network.port), role: .node)
        return old
    }

    func closeOldPort() {
        old = nil
        group = nil
    }

    /// Whether the multicast group is needed but not joined.
    var lacksGroup: Bool { old != nil && network.group != nil && group == nil }

    /// Joins the group on the interface that has the node's address now: a recreated interface is in no group. Returns
    /// the socket if it is new.
    func renewGroup() -> DatagramSocket? {
        guard old != nil, let address = network.group else { return nil }
        let interface = try? NetworkInterface.holding(relay.local.address).interface
        guard interface?.index != group?.interface else { return nil }
        group = interface.flatMap { interface in
            (try? DatagramSocket.receivingGroup(Endpoint(address, network.port), on: interface)).map {
                ($0, interface.index)
            }
        }
        return group?.socket
    }

    /// Datagrams that the kernel refused.
    var failed: UInt64 { outgoing.failed }

    /// Queues `datagram` for the old node at `index`. It is sent no later than `flush`.
    func send(_ datagram: UnsafeRawBufferPointer, toOld index: Int) {
        let target = Endpoint(others[index], network.port)
        recorder.sent(datagram, from: relay.local, to: target)
        outgoing.add(datagram, to: target, through: relay)
    }

    /// Queues `datagram` for the relay of the node at `index`. It is sent no later than `flush`.
    func send(_ datagram: UnsafeRawBufferPointer, toRelay index: Int, atOldPort: Bool) {
        outgoing.add(datagram, to: Endpoint(others[index], atOldPort ? network.port : relay.local.port), through: relay)
    }

    /// Sends the queued datagrams.
    func flush() {
        if !outgoing.isEmpty { outgoing.flush(through: relay) }
    }
}
