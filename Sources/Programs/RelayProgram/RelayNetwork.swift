import ClusterTransport
import Configuration
import LinuxRuntime
import WireFormat

/// One of the networks of a ring, over which a relay speaks with old nodes and with other relays.
///
/// One socket is bound to the node's own address and old port: there old nodes and relays reach it. One is the relay's own, from which
/// everything to other hosts leaves, because the port tells old nodes from relays. With multicast there is a third one, which only receives.
final class RelayNetwork {
    /// Receives what is sent to the old port; nil after the commit.
    private(set) var old: DatagramSocket?
    /// Receives what old nodes send to all; nil with udpu, and while no interface has the node's address.
    private(set) var group: (socket: DatagramSocket, interface: Int32)?
    /// Sends everything, and receives what is sent to the relays' port.
    let relay: DatagramSocket
    let network: TotemNetwork
    /// Addresses of the other nodes, by their place among them.
    private let others: [IPAddress]
    private let recorder: PacketRecorder
    private var outgoing = SendBatch(joinsEqual: true)

    /// Opens the relay's own socket at `address`; `others` are the addresses of the other nodes.
    init(_ network: TotemNetwork, at address: IPAddress, relayPort: UInt16, others: [IPAddress], recorder: PacketRecorder) throws {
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

    func closeOldPort() { (old, group) = (nil, nil) }

    /// Whether it should be in a group, and is not.
    var lacksGroup: Bool { old != nil && network.group != nil && group == nil }

    /// Joins the group on the interface that has the node's address now: a recreated interface is in no group. Returns the socket if it
    /// is new.
    func renewGroup() -> DatagramSocket? {
        guard old != nil, let address = network.group else { return nil }
        let interface = try? NetworkInterface.holding(relay.local.address).interface
        guard interface?.index != group?.interface else { return nil }
        group = interface.flatMap { interface in
            (try? DatagramSocket.receivingGroup(Endpoint(address, network.port), on: interface)).map { ($0, interface.index) }
        }
        return group?.socket
    }

    /// Datagrams that the kernel refused.
    var failed: UInt64 { outgoing.failed }

    /// Sends `datagram` to the old node number `index`; it leaves with `flush` at the latest.
    func send(_ datagram: UnsafeRawBufferPointer, toOld index: Int) {
        let target = Endpoint(others[index], network.port)
        recorder.sent(datagram, from: relay.local, to: target)
        outgoing.add(datagram, to: target, through: relay)
    }

    /// Sends `datagram` to the relay of node number `index`; it leaves with `flush` at the latest.
    func send(_ datagram: UnsafeRawBufferPointer, toRelay index: Int, atOldPort: Bool) {
        outgoing.add(datagram, to: Endpoint(others[index], atOldPort ? network.port : relay.local.port), through: relay)
    }

    /// Sends what was gathered.
    func flush() {
        if !outgoing.isEmpty { outgoing.flush(through: relay) }
    }
}
