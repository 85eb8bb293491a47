import Configuration
import HostRuntime
import WireFormat

/// One of the networks of a ring, over which a relay speaks with old nodes and with other relays.
///
/// One socket is bound to the node's own address and old port: there old nodes reach it. One is the relay's own, from which everything to other
/// hosts leaves, because the port tells old nodes from relays. With multicast there is a third one, which only receives.
final class RelayNetwork {
    /// Receives what old nodes send to this one.
    let old: DatagramSocket
    /// Receives what old nodes send to all; nil with udpu.
    let group: DatagramSocket?
    /// Sends everything, and receives what relays send.
    let relay: DatagramSocket
    private let port: UInt16
    /// Addresses of the other nodes, by their place among them.
    private let others: [IPAddress]
    private let recorder: PacketRecorder
    private var outgoing = SendBatch(joinsEqual: true)

    /// Opens the sockets at `address`; relays have port `relayPort`, and `others` are the addresses of the other nodes.
    init(_ network: TotemNetwork, at address: IPAddress, relayPort: UInt16, others: [IPAddress], recorder: PacketRecorder) throws {
        self.recorder = recorder
        old = try DatagramSocket(bindingTo: Endpoint(address, network.port), role: .node)
        relay = try DatagramSocket(bindingTo: Endpoint(address, relayPort), role: .node)
        group = try network.group.map {
            try DatagramSocket.receivingGroup(Endpoint($0, network.port), on: NetworkInterface.holding(address).interface)
        }
        port = network.port
        self.others = others
    }

    /// Datagrams that the kernel refused.
    var failed: UInt64 { outgoing.failed }

    /// Sends `datagram` to the old node number `index`; it leaves with `flush` at the latest.
    func send(_ datagram: UnsafeRawBufferPointer, toOld index: Int) {
        let target = Endpoint(others[index], port)
        recorder.sent(datagram, from: relay.local, to: target)
        outgoing.add(datagram, to: target, through: relay)
    }

    /// Sends `datagram` to the relay of node number `index`; it leaves with `flush` at the latest.
    func send(_ datagram: UnsafeRawBufferPointer, toRelay index: Int) {
        outgoing.add(datagram, to: Endpoint(others[index], relay.local.port), through: relay)
    }

    /// Sends what was gathered.
    func flush() {
        if !outgoing.isEmpty { outgoing.flush(through: relay) }
    }
}
