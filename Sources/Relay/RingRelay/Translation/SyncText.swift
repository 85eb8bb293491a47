import TotemWire
import WireFormat

/// Translates a message of group `sync`, or a prefix of one, as contiguous bytes.
///
/// These are the only messages above the ring protocol that name a ring (docs/protocol/totem-sync.md#messages), and so
/// the only ones that a relay changes. totempg may split them anywhere; a prefix translates to as many bytes of the
/// other format as it determines.
enum SyncText {
    /// The longest one: a service build of corosync 2 with its group.
    static let sizeLimit = 576

    /// The group header that each begins with: one group of four bytes, `sync`.
    private static let littleEndianGroup: InlineArray<8, UInt8> = [1, 0, 4, 0, 0x73, 0x79, 0x6E, 0x63]
    private static let bigEndianGroup: InlineArray<8, UInt8> = [0, 1, 0, 4, 0x73, 0x79, 0x6E, 0x63]
    private static let groupSize = 8
    /// Where the request header has the size of the message without its group.
    private static let sizeOffset = 16
    private static let ringOffset = 24

    /// The size of the ring id, including the padding before the next field.
    private static func ringSize(_ form: RingForm) -> Int { form == .addressed ? 32 : 16 }

    /// Whether `piece` begins as a message of group `sync` does; when more of it follows (`isCut`), whether it might.
    static func canBegin(_ piece: UnsafeRawBufferPointer, isCut: Bool, _ byteOrder: ByteOrder) -> Bool {
        guard isCut || piece.count >= groupSize else { return false }
        for index in 0..<min(piece.count, groupSize) {
            let expected = byteOrder == .little ? littleEndianGroup[index] : bigEndianGroup[index]
            guard piece[index] == expected else { return false }
        }
        return true
    }

    /// The prefix of the other format that `text`, in `form`, determines. `names` translates the ring id. Throws
    /// `WireError` or `TranslationError`.
    static func translate(
        _ text: [UInt8],
        from form: RingForm,
        _ byteOrder: ByteOrder,
        _ names: inout NameTable
    ) throws -> [UInt8] {
        guard text.count >= ringOffset else { return Array(text.prefix(sizeOffset)) }
        var result = Array(text.prefix(ringOffset))
        let own = ringSize(form)
        let change = ringSize(form.other) - own
        result.withUnsafeMutableBytes { bytes in
            let size = bytes.loadUnaligned(fromByteOffset: sizeOffset, as: UInt32.self)
            let changed =
                (byteOrder == .little ? size.littleEndian : size.bigEndian) &+ UInt32(truncatingIfNeeded: change)
            bytes.storeBytes(
                of: byteOrder == .little ? changed.littleEndian : changed.bigEndian,
                toByteOffset: sizeOffset,
                as: UInt32.self
            )
        }
        guard text.count >= ringOffset + own else { return result }
        switch form {
        case .addressed: result += try Upgrading.ring(ring(in: text, byteOrder), &names).bytes(byteOrder: byteOrder)
        case .numbered: result += try Downgrading.ring(ring(in: text, byteOrder), &names).bytes(byteOrder: byteOrder)
        }
        result += repeatElement(0, count: ringOffset + ringSize(form.other) - result.count)
        return result + text[(ringOffset + own)...]
    }

    private static func ring<Ring: TotemRing>(in text: [UInt8], _ byteOrder: ByteOrder) throws -> Ring {
        try text.withUnsafeBytes {
            try Ring(reading: UnsafeRawBufferPointer(rebasing: $0[ringOffset...]), byteOrder: byteOrder)
        }
    }
}
