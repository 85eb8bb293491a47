import Captures
import EngineKit
import LinuxRuntime
import WireFormat

/// Listens passively to this host's incoming traffic for a while.
package enum TrafficSurvey {
    /// Receives a datagram and its source.
    package typealias Listener = (UnsafeRawBufferPointer, Endpoint) -> Void

    /// Calls `listener` with the datagrams that `socket` receives within `time`.
    package static func listen(at socket: DatagramSocket, for time: Interval, _ listener: Listener) {
        var batch = ReceiveBatch()
        let end = MonotonicClock.now() + time
        while PortSurvey.wait(for: socket.descriptor.number, until: end) {
            batch.receive(from: socket)
            for index in 0..<batch.count { listener(batch.bytes(index), batch.source(index)) }
        }
    }

    /// Calls `listener` with copies of the datagrams that reach a daemon's port within `time`, on the interface of its
    /// address. Needs CAP_NET_RAW.
    package static func overhear(_ daemon: Endpoint, for time: Interval, _ listener: Listener) throws(SystemCallError) {
        let type = daemon.address.family == .ipv4 ? EtherType.ipv4 : EtherType.ipv6
        let socket = try PacketSocket(on: NetworkInterface.holding(daemon.address).interface, type: type)
        var decapsulator = Decapsulator()
        let end = MonotonicClock.now() + time
        while PortSurvey.wait(for: socket.descriptor.number, until: end) {
            socket.receive { frame in
                let packet = CapturedPacket(
                    frame: 1,
                    time: 0,
                    linkType: .ethernet,
                    originalLength: frame.count,
                    bytes: frame
                )
                let content = decapsulator.decapsulate(packet)
                guard content.kind == .datagram, content.problem == nil, content.destinationPort == daemon.port,
                    let source = content.sourceEndpoint
                else { return }
                decapsulator.withPayload(of: content, in: packet) { listener($0, source) }
            }
        }
    }
}
