import EngineKit
import TotemSecurity
import TotemWire
import WireFormat

/// The recipients of a message.
public enum KnetTarget: Sendable, Hashable {
    /// One host.
    case host(UInt16)
    /// Every other host.
    case all
}

extension KnetNode {
    /// Sends a message of 1 to 65536 bytes to the reachable hosts of the target. Returns false if none is reachable, or
    /// if the length is invalid.
    @discardableResult
    public mutating func send(
        _ message: UnsafeRawBufferPointer,
        to target: KnetTarget,
        at now: Instant,
        into effects: inout Output
    ) -> Bool {
        guard 1...KnetFragments.messageLimit ~= message.count, let size = chooseRoutes(for: target) else {
            return false
        }
        sequence = sequence == .max ? 1 : sequence + 1
        announceSequenceIfDue(at: now, into: &effects)
        let count = (message.count + size - 1) / size
        var data = KnetData()
        data.sequence = sequence
        data.broadcast = target == .all ? 1 : 0
        data.fragmentCount = UInt8(count)
        packets.removeAll(keepingCapacity: true)
        for index in 0..<count {
            if count > 1 { data.fragmentSequence = UInt8(index + 1) }
            let fragment = UnsafeRawBufferPointer(
                rebasing: message[index * size..<min(message.count, (index + 1) * size)]
            )
            // All hosts get the same bytes, so encrypt them once.
            guard
                let packet = writer.write(
                    KnetPacket(node: hostID, .data(data)),
                    fragment,
                    security.active,
                    into: &effects
                )
            else {
                return false
            }
            packets.append(packet)
        }
        // Keep one host's fragments together, so that the kernel can send them as one segmented datagram.
        for peer in peers.indices where target.includes(peers[peer].id) {
            var route = peers[peer].route
            while route != 0 {
                let link = route.trailingZeroBitCount
                route &= route - 1
                for packet in packets { transmit(packet, to: peer, link, into: &effects) }
            }
        }
        return true
    }

    /// Chooses the links for a message to `target`. Returns the smallest payload size among them; nil if there is no
    /// link.
    private mutating func chooseRoutes(for target: KnetTarget) -> Int? {
        var size: Int?
        for peer in peers.indices where target.includes(peers[peer].id) {
            peers[peer].chooseRoute(linkMode)
            var route = peers[peer].route
            while route != 0 {
                let own = dataSize(of: peers[peer].links[route.trailingZeroBitCount])
                route &= route - 1
                size = min(own, size ?? own)
            }
        }
        return size
    }

    /// Bytes of data in packets over `link`.
    func dataSize(of link: KnetLink) -> Int {
        PacketSizes.dataSize(mtu: link.discovery.mtu, link.endpoint.address.family, security.active)
    }

    /// Sends a packet over one link.
    mutating func transmit(
        _ body: KnetPacket.Body,
        _ payload: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0),
        to peer: Int,
        _ link: Int,
        into effects: inout Output
    ) {
        guard let packet = writer.write(KnetPacket(node: hostID, body), payload, security.active, into: &effects) else {
            return
        }
        transmit(packet, to: peer, link, into: &effects)
    }

    private func transmit(_ packet: ByteRange, to peer: Int, _ link: Int, into effects: inout Output) {
        effects.transmit(packet, to: KnetDestination(link: UInt8(link), endpoint: peers[peer].links[link].endpoint))
    }
}

extension KnetTarget {
    func includes(_ host: UInt16) -> Bool {
        switch self {
        case .host(let one): one == host
        case .all: true
        }
    }
}
