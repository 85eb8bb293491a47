import EngineKit
import TotemWire
import WireFormat

/// Receiving, in the order of libknet's checks (docs/protocol/knet.md#receiving).
extension KnetNode {
    public mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: Arrival,
        at now: Instant,
        into effects: inout Output
    ) {
        // Move the buffer out, so that `self` can be mutated while the bytes are read.
        var room: [UInt8] = []
        swap(&room, &opened)
        if security.hasKey, room.count < datagram.count {
            room = [UInt8](repeating: 0, count: max(2048, datagram.count))
        }
        room.withUnsafeMutableBytes { room in
            guard let packet = security.open(datagram, to: room) else {
                return effects.report(.refused(.unconfirmed, from: source))
            }
            do throws(KnetRefusal) {
                try handlePacket(packet, from: source, datagramSize: datagram.count, at: now, into: &effects)
            } catch {
                effects.report(.refused(error, from: source))
            }
        }
        swap(&room, &opened)
    }

    private mutating func handlePacket(
        _ bytes: UnsafeRawBufferPointer,
        from source: Endpoint,
        datagramSize: Int,
        at now: Instant,
        into effects: inout Output
    ) throws(KnetRefusal) {
        let packet: KnetPacket
        do throws(WireError) { packet = try KnetPacket(reading: bytes, byteOrder: .host) } catch {
            throw .malformed(error)
        }
        guard let peer = peers.firstIndex(where: { $0.id == packet.node }) else { throw .unknownHost(packet.node) }
        switch packet.body {
        case .data(let data):
            guard let link = peers[peer].links.firstIndex(where: { $0.endpoint == source }) else {
                throw .wrongLink(host: packet.node)
            }
            if peers[peer][link].receiveData(isKnown: peers[peer].hasSeenRestart, at: now) {
                effects.report(.linkUp(host: packet.node, link: UInt8(link)))
            }
            try handleData(
                data,
                UnsafeRawBufferPointer(rebasing: bytes[data.payload.range]),
                from: peer,
                into: &effects
            )
        case .ping(let ping):
            let link = try self.link(ping.link, of: peer, at: source)
            if peers[peer].window.note(ping) { peers[peer].reassembly.removeAll(to: &buffers) }
            answer(ping, of: peer, link, at: now, into: &effects)
        case .pong(let ping):
            let link = try self.link(ping.link, of: peer, at: source)
            peers[peer].hasAnswered(ping.sequence)
            let roundTrip = now - ping.sendingTime
            let isKnown = peers[peer].hasSeenRestart
            if peers[peer][link].receivePong(roundTrip: roundTrip, isKnown: isKnown, at: now) {
                effects.report(.linkUp(host: packet.node, link: UInt8(link)))
            }
        case .pmtud(var probe):
            let link = try self.link(probe.link, of: peer, at: source)
            let size = datagramSize + PacketSizes.networkHeaders(source.address.family)
            if size > peers[peer].links[link].settings.interfaceMTU { probe.size = PathDiscovery.refusal }
            transmit(.pmtudReply(probe), to: peer, link, into: &effects)
        case .pmtudReply(let probe):
            let link = try self.link(probe.link, of: peer, at: source)
            search(peer, link, at: now, into: &effects) { $0.answered(probe.size, at: now, interval: $1) }
        }
    }

    /// The link that a packet of `peer` from `source` names.
    private func link(_ number: UInt8, of peer: Int, at source: Endpoint) throws(KnetRefusal) -> Int {
        guard Int(number) < peers[peer].links.count, peers[peer].links[Int(number)].endpoint == source else {
            throw .wrongLink(host: peers[peer].id)
        }
        return Int(number)
    }

    private mutating func handleData(
        _ data: KnetData,
        _ payload: UnsafeRawBufferPointer,
        from peer: Int,
        into effects: inout Output
    ) throws(KnetRefusal) {
        // Drop data from a peer that cannot be answered.
        guard peers[peer].isReachable else { return }
        peers[peer].window.noteData()
        guard peers[peer].window.lookUp(data.sequence) == nil else { return }
        let host = peers[peer].id
        guard let compression = KnetCompression(rawValue: data.compression) else {
            throw .compressed(host: host, by: data.compression)
        }
        if data.isFragment {
            let newest = peers[peer].window.highest ?? data.sequence
            switch peers[peer].reassembly.add(payload, data, newest: newest, buffers: &buffers) {
            case .incomplete: return
            case .invalid: throw .contradictoryFragment(host: host)
            case .complete(let message):
                message.withUnsafeBytes { deliver($0, compression, from: host, into: &effects) }
                buffers.give(message)
            }
        } else {
            deliver(payload, compression, from: host, into: &effects)
        }
        peers[peer].window.deliver(data.sequence, mark: 0)
    }

    private func deliver(
        _ message: UnsafeRawBufferPointer,
        _ compression: KnetCompression,
        from host: UInt16,
        into effects: inout Output
    ) {
        let range = effects.keep(message)
        effects.report(
            compression == .none ? .received(range, from: host) : .compressed(range, by: compression, from: host)
        )
    }
}
