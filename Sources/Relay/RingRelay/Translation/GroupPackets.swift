import TotemWire
import WireFormat

/// Translates the totempg packets that mcasts carry. They are the same in both formats, except for messages of group
/// `sync`.
struct GroupPackets: Sendable {
    /// The result of translating a packet.
    enum Outcome: Sendable {
        /// The same bytes.
        case same
        /// The translated bytes.
        case changed([UInt8])
        /// Cannot be translated until the sender's previous packet arrives. The daemons request both again.
        case withheld
    }

    /// Identifies a packet.
    struct Origin {
        var sender: UInt32
        /// The sender's own packet number.
        var number: Int32
        /// Sequence number of its ring.
        var ring: UInt64
        /// Whether it is a message of an old ring that recovery brings.
        var isRecovered: Bool
    }

    private var traces: [UInt32: SenderTrace] = [:]
    private var cuts = CutMessages()
    private var header = ProcessGroupPacket()

    /// The other form of `packet`, which has form `form`. Throws `WireError` or `TranslationError`.
    mutating func translate(
        _ packet: UnsafeRawBufferPointer,
        from form: RingForm,
        _ byteOrder: ByteOrder,
        of origin: Origin,
        _ names: inout NameTable
    ) throws -> Outcome {
        var reader = WireReader(packet, byteOrder: byteOrder)
        // Leave anything that is not a totempg packet for the receivers to reject. Both directions must agree on
        // that, or an old node's retransmission of a packet that has passed unchanged would be refused.
        guard (try? header.visit(&reader)) != nil, header.lengthsAreSound(in: .corosync2) else { return .same }
        var end = SenderTrace.End.ordinary
        var changes: [(index: Int, bytes: [UInt8])] = []
        var start = header.data.start
        for index in header.messageLengths.indices {
            let piece = UnsafeRawBufferPointer(rebasing: packet[start..<start + Int(header.messageLengths[index])])
            start += piece.count
            let isRest = index == 0 && header.continuation != 0
            let isCut = index == header.messageLengths.count - 1 && header.fragmented != 0
            var text = BothForms<[UInt8]>(addressed: [], numbered: [])
            if isRest {
                switch traces[origin.sender]?.end(of: origin.number &- 1, fragment: header.continuation) ?? .unknown {
                case .unknown:
                    if !origin.isRecovered, piece.count < SyncText.sizeLimit,
                        traces[origin.sender, default: SenderTrace()].withholds(origin.number)
                    {
                        return .withheld
                    }
                    continue
                case .ordinary: continue
                case .cut(let number):
                    guard let earlier = cuts.text(sender: origin.sender, number: number) else { continue }
                    text = earlier
                }
            } else if !SyncText.canBegin(piece, isCut: isCut, byteOrder) {
                continue
            }
            text[form] += piece
            // Its first bytes may only have looked like those of a message of group `sync`.
            guard text[form].count <= SyncText.sizeLimit,
                text[form].withUnsafeBytes({ SyncText.canBegin($0, isCut: true, byteOrder) })
            else { continue }
            let bytes: [UInt8]
            if let known = cuts.counterpart(
                of: piece,
                form,
                sender: origin.sender,
                number: origin.number,
                isRest: isRest
            ) {
                bytes = known
            } else {
                bytes = Array(
                    try SyncText.translate(text[form], from: form, byteOrder, &names).dropFirst(text[form.other].count)
                )
            }
            text[form.other] += bytes
            if isRest || isCut {
                var both = BothForms<[UInt8]>(addressed: bytes, numbered: bytes)
                both[form] = Array(piece)
                cuts.remember(both, text: text, sender: origin.sender, number: origin.number, isRest: isRest)
            }
            if isCut { end = .cut(number: origin.number) }
            changes.append((index, bytes))
        }
        traces[origin.sender, default: SenderTrace()].note(
            origin.number,
            ring: origin.ring,
            fragment: header.fragmented,
            end
        )
        // corosync 3 drops a packet that has the padding of corosync 2.4.3 and earlier.
        return changes.isEmpty && start == packet.count ? .same : .changed(try assemble(packet, changes, byteOrder))
    }

    /// Records a recovery packet, which lies between two packets of its sender without continuing them.
    mutating func passOn(_ origin: Origin) {
        traces[origin.sender, default: SenderTrace()].passOn(origin.number, ring: origin.ring)
    }

    /// `packet`, whose header was read, with other bytes in place of some messages, and without padding.
    private mutating func assemble(
        _ packet: UnsafeRawBufferPointer,
        _ changes: [(index: Int, bytes: [UInt8])],
        _ byteOrder: ByteOrder
    ) throws -> [UInt8] {
        var data: [UInt8] = []
        var start = header.data.start
        var next = changes[...]
        for index in header.messageLengths.indices {
            let length = Int(header.messageLengths[index])
            if let change = next.first, change.index == index {
                data += change.bytes
                header.messageLengths[index] = UInt16(truncatingIfNeeded: change.bytes.count)
                next.removeFirst()
            } else {
                data += packet[start..<start + length]
            }
            start += length
        }
        return try header.bytes(byteOrder: byteOrder, payload: data)
    }
}
