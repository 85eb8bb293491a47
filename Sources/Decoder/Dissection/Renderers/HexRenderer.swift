import Captures

/// The bytes of packets in hexadecimal and ASCII, like tshark's `-x`: the frame, and separate blocks for reassembled,
/// decrypted or decompressed data.
public struct HexRenderer: PacketRenderer {
    private var before: any PacketRenderer

    /// Shows the bytes of each packet after the output of `before`.
    public init(after before: any PacketRenderer) {
        self.before = before
    }

    public var needsFrames: Bool { true }

    public mutating func begin(to text: inout TextBuffer) { before.begin(to: &text) }

    public mutating func end(to text: inout TextBuffer) { before.end(to: &text) }

    public mutating func append(_ packet: Dissection, to text: inout TextBuffer) {
        before.append(packet, to: &text)
        let blocks = packet.tree.runs.indices.filter { Self.title(of: packet.tree.runs[$0].origin, packet) != nil }
        if !packet.headers.runs.isEmpty {
            packet.headers.withBytes(ofRun: 0) { bytes in
                if !blocks.isEmpty { Self.append(title: "Frame", bytes.count, to: &text) }
                Self.append(bytes, to: &text)
            }
        }
        for index in blocks {
            packet.tree.withBytes(ofRun: index) { bytes in
                guard let title = Self.title(of: packet.tree.runs[index].origin, packet) else { return }
                Self.append(title: title, bytes.count, to: &text)
                Self.append(bytes, to: &text)
            }
        }
        text.append("\n")
    }

    /// The heading for derived bytes; nil for bytes that appear unchanged in the frame.
    private static func title(of origin: ByteRun.Origin, _ packet: Dissection) -> StaticString? {
        switch origin {
        case .datagram: packet.content.fragments > 1 ? "Payload reassembled from IP fragments" : nil
        case .decrypted: "Decrypted"
        case .decompressed: "Decompressed"
        case .reassembled: "Reassembled message"
        case .frame, .part: nil
        }
    }

    private static func append(title: StaticString, _ count: Int, to text: inout TextBuffer) {
        text.append(title)
        text.append(" (")
        text.append(count)
        text.append(" bytes):\n")
    }

    /// The bytes in a row.
    private static var rowLength: Int { 16 }
    /// The longest row: an offset of 64 bits, four columns for each byte, four spaces and the end of the line.
    private static var rowRoom: Int { 16 + 4 * rowLength + 5 }

    static func append(_ bytes: UnsafeRawBufferPointer, to text: inout TextBuffer) {
        text.write(atMost: (bytes.count / rowLength + 1) * rowRoom) { writer in
            var rows = writer
            let whole = bytes.count - bytes.count % rowLength
            for start in stride(from: 0, to: whole, by: rowLength) {
                appendRow(bytes.loadUnaligned(fromByteOffset: start, as: SIMD16<UInt8>.self), at: start, to: &rows)
            }
            if whole < bytes.count {
                var last = SIMD16<UInt8>.zero
                for index in whole..<bytes.count { last[index - whole] = bytes[index] }
                appendRow(last, count: bytes.count - whole, at: whole, to: &rows)
            }
            writer = rows
        }
    }

    /// Appends the first `count` of `bytes` as a row.
    @inline(always)
    private static func appendRow(
        _ bytes: SIMD16<UInt8>,
        count: Int = rowLength,
        at offset: Int,
        to row: inout TextWriter
    ) {
        // The offset has at least four digits, and always whole bytes.
        var shift = 16
        while offset >> shift > 0 { shift += 8 }
        while shift > 0 {
            shift &-= 8
            row.append(hexadecimalByte: UInt8(truncatingIfNeeded: offset &>> shift))
        }
        row.append(" ")
        for index in 0..<count {
            row.append(" ")
            row.append(hexadecimalByte: bytes[index])
        }
        for _ in count..<rowLength { row.append("   ") }
        row.append("   ")
        let words = unsafeBitCast(bytes, to: SIMD2<UInt64>.self)
        assert(row.room >= rowLength)
        let characters = SIMD2<UInt64>(printable(words.x), printable(words.y))
        UnsafeMutableRawPointer(row.place).storeBytes(of: characters, as: SIMD2<UInt64>.self)
        row.advance(count)
        row.append("\n")
    }

    /// Eight bytes, with a full stop for each that is not printable ASCII. A mask of SIMD would compile to a slow loop.
    @inline(always)
    private static func printable(_ word: UInt64) -> UInt64 {
        let ones: UInt64 = 0x0101_0101_0101_0101
        let low = word & (ones &* 0x7F)
        // The upper bit of a byte is set by adding 0x60 from the space on, and by adding 1 only for DEL.
        let marks = (low &+ ones &* 0x60) & ~(low &+ ones) & ~word
        let mask = ((marks >> 7) & ones) &* 0xFF
        return (word & mask) | ((ones &* UInt64(UInt8(ascii: "."))) & ~mask)
    }
}
