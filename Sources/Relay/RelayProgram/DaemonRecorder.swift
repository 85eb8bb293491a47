import Captures
import ClusterTransport
import Configuration
import LinuxRuntime
import Logging
import RelayConfiguration
import TotemSecurity
import TotemWire
import WireFormat

/// Records the Totem packets between the relay and its daemon, which the relay has decrypted.
///
/// Without payloads, an mcast ends after its header, as in a capture with a short snapshot length.
final class DaemonRecorder {
    private let flight: FlightRecorder
    /// Nil if the payloads are left out.
    private let whole: PacketRecorder?
    private var frame = DatagramFrame()
    private var content = Decapsulation()
    private var kept: [UInt8] = []

    init(_ flight: FlightRecorder, keepsPayloads: Bool, logger: Logger) throws {
        self.flight = flight
        whole = keepsPayloads ? try PacketRecorder(path: nil, direction: .all, flight: flight, logger: logger) : nil
        content.kind = .datagram
    }

    func add(_ packet: UnsafeRawBufferPointer, from source: Endpoint, to target: Endpoint) {
        if let whole { return whole.sent(packet, from: source, to: target) }
        kept.removeAll(keepingCapacity: true)
        kept.append(contentsOf: packet.prefix(Self.lengthBeforePayload(of: packet)))
        (content.source, content.sourcePort) = (source.address, source.port)
        (content.destination, content.destinationPort) = (target.address, target.port)
        content.identification &+= 1
        let blank = CapturedPacket(
            frame: 0,
            time: WallClock.now(),
            linkType: .rawIP,
            originalLength: 0,
            bytes: UnsafeRawBufferPointer(rebasing: packet.prefix(0))
        )
        frame.withCopy(of: blank, content, payload: kept, missing: packet.count - kept.count) { flight.add($0) }
    }

    /// 0 for a packet that cannot be read, because any part of it may be a payload.
    private static func lengthBeforePayload(of packet: UnsafeRawBufferPointer) -> Int {
        guard let (kind, byteOrder) = try? TotemPacket<Corosync3>.identify(packet) else { return 0 }
        guard kind == .mcast else { return packet.count }
        return (try? Mcast<Corosync3>(reading: packet, byteOrder: byteOrder))?.payload.start ?? 0
    }
}

extension RelaySettings {
    /// Whether the old or the upgraded nodes hide their messages from the network.
    var isEncrypted: Bool { oldSecurity.scheme.cipher != .none || (newSecurity?.scheme.cipher ?? .none) != .none }
}
