import Captures
import TotemWire
import WireFormat

// Dissects a knet packet, and the corosync 3 message that it completes.
extension TotemDissector {
    /// The longest message of corosync over knet (KNET_MAX_PACKET_SIZE).
    static let knetMessageLimit = 65_536
    /// Receivers drop a packet for any further link (docs/protocol/knet.md#links).
    private static let knetLinkLimit: UInt8 = 8

    /// A packet of knet, without any envelope.
    mutating func dissectKnet(
        _ bytes: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        into result: Dissection
    ) {
        result.upperProtocols.append(KnetPacket.protocolName)
        if result.interest.contains(.layers) { result.layers.add(.knet, bytes) }
        let byteOrder = KnetPacket.byteOrder(of: bytes)
        var packet = KnetPacket()
        do throws(WireError) {
            if result.wantsFields {
                result.tree.beginProtocol(KnetPacket.protocolName, at: 0)
                var dissector = WireDissector(bytes, byteOrder: byteOrder, sink: result.tree)
                defer { endProtocol(at: dissector.offset, into: result) }
                try packet.visit(&dissector)
            } else {
                var reader = WireReader(bytes, byteOrder: byteOrder)
                try packet.visit(&reader)
            }
        } catch {
            if let kind = KnetPacketKind(rawValue: bytes[1]) { result.message = kind.name }
            result.problems.add { $0.append(error.description) }
            return
        }
        result.message = packet.kind.name
        result.node = UInt32(packet.node)
        if let link = packet.body.link, link >= Self.knetLinkLimit {
            result.problems.add("out of bounds: link is ", Int(link), ", but knet has only the links 0 to 7")
        }
        switch packet.body {
        case .data(let data): dissect(data, of: packet.node, bytes, from: source, to: destination, into: result)
        case .ping(let ping):
            if result.content.problem == nil {
                knet.note(ping, from: packet.node, at: source.address, to: destination.address)
            }
            if result.interest.contains(.facts) { result.facts.record(ping) }
            append(ping, into: result)
        case .pong(let pong):
            if result.interest.contains(.facts) { result.facts.record(pong) }
            append(pong, into: result)
        case .pmtud(let probe), .pmtudReply(let probe):
            result.detail.append("link ")
            result.detail.append(probe.link)
            result.detail.append(" size ")
            result.detail.append(probe.size)
        }
    }

    private func append(_ ping: KnetPing, into result: Dissection) {
        result.detail.append("link ")
        result.detail.append(ping.link)
        result.detail.append(" seq ")
        result.detail.append(ping.sequence)
        if ping.timed == 0 { result.detail.append(" untimed") }
    }

    private mutating func dissect(
        _ data: KnetData,
        of node: UInt16,
        _ bytes: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        into result: Dissection
    ) {
        let payload = UnsafeRawBufferPointer(rebasing: bytes[data.payload.range])
        guard result.content.problem == nil else {
            // The packet is truncated, so only the start of a message can be dissected.
            if data.isFragment || data.compression != 0 {
                append(data, into: result)
            } else {
                dissectMessage(payload, data, isCopy: isCopy, into: result)
            }
            return
        }
        guard !result.repeatsContent else {
            // The receiver got this packet only once, so the defragmenter must also see it only once.
            return data.isFragment
                ? append(data, into: result) : dissectMessage(payload, data, isCopy: true, into: result)
        }
        let abandoned = knet.abandoned
        switch knet.add(data, payload, from: node, at: source.address, to: destination.address, mark: result.frame) {
        case .whole:
            dissectMessage(payload, data, isCopy: false, into: result)
        case .complete(let fragments):
            result.notes.add {
                $0.append("reassembled from ")
                $0.append(fragments)
                $0.append(" knet fragments")
            }
            let message = knet.message
            if result.interest.contains(.facts) { result.facts.earlierFragmentBytes = message.count - payload.count }
            message.withUnsafeBytes { dissectMessage($0, data, isCopy: false, into: result) }
        case .incomplete:
            append(data, into: result)
        case .repeated(let frame):
            result.note(.copy, of: frame)
            if data.isFragment {
                append(data, into: result)
            } else {
                dissectMessage(payload, data, isCopy: true, into: result)
            }
            result.notes.add {
                $0.append("duplicate knet packet: repeats frame ")
                $0.append(frame)
            }
        case .repeatedFragment:
            append(data, into: result)
            result.notes.add { $0.append("duplicate knet fragment") }
        case .invalid:
            append(data, into: result)
            result.problems.add {
                $0.append("fragment ")
                $0.append(data.fragmentSequence)
                $0.append(" of ")
                $0.append(data.fragmentCount)
                $0.append(" is invalid, or inconsistent with the other fragments")
            }
        }
        if knet.abandoned > abandoned {
            result.notes.add {
                $0.append(knet.abandoned - abandoned)
                $0.append(" incomplete knet messages discarded")
            }
        }
    }

    /// Summarises a fragment of a message.
    private func append(_ data: KnetData, into result: Dissection) {
        result.detail.append("seq ")
        result.detail.append(data.sequence)
        guard data.isFragment else { return }
        result.detail.append(" fragment ")
        result.detail.append(data.fragmentSequence)
        result.detail.append(" of ")
        result.detail.append(data.fragmentCount)
    }

    /// Dissects a complete message. Receivers drop duplicates, so these carry nothing.
    private mutating func dissectMessage(
        _ message: UnsafeRawBufferPointer,
        _ data: KnetData,
        isCopy: Bool,
        into result: Dissection
    ) {
        var message = message
        if data.compression != 0 {
            guard let inflated = inflate(message, data, into: result) else { return append(data, into: result) }
            message = inflated
        }
        guard Corosync3.byteOrder(of: message) != nil else {
            append(data, into: result)
            result.notes.add { $0.append("carries no corosync data") }
            return
        }
        if result.wantsFields { result.tree.markLastFieldAsDissected() }
        beginBytes(message, data.compression == 0 ? nil : .decompressed, into: result)
        self.isCopy = isCopy
        defer { self.isCopy = false }
        dissect(messages.corosync3.place, message, into: result)
    }

    private func inflate(_ message: UnsafeRawBufferPointer, _ data: KnetData, into result: Dissection)
        -> UnsafeRawBufferPointer?
    {
        let name = KnetCompression(rawValue: data.compression)?.name
        guard let method = MessageInflater.Method(rawValue: data.compression) else {
            result.notes.add {
                $0.append("compressed with ")
                if let name { $0.append(name) } else { $0.append(data.compression) }
                $0.append(", which is not supported")
            }
            return nil
        }
        if let inflated = inflater.inflate(message, method) { return inflated }
        result.problems.add {
            $0.append("cannot be decompressed with ")
            $0.append(name ?? "the stated method")
            $0.append(", or is too long")
        }
        return nil
    }
}

extension KnetPacket.Body {
    fileprivate var link: UInt8? {
        switch self {
        case .data: nil
        case .ping(let ping), .pong(let ping): ping.link
        case .pmtud(let probe), .pmtudReply(let probe): probe.link
        }
    }
}
