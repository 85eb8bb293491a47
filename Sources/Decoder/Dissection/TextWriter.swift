import Captures
import TotemWire
import WireFormat

/// Writes text into the room that `TextBuffer.write(atMost:)` has reserved. Only debug builds check bounds, so the
/// caller must compute the room from the maximum lengths of numbers and names.
struct TextWriter {
    /// Where the next byte goes.
    private(set) var place: UnsafeMutablePointer<UInt8>
    /// The end of the reserved room.
    private let end: UnsafeMutablePointer<UInt8>
    private let table: DigitTable

    /// The maximum lengths of formatted values.
    enum Limit {
        /// A number of 64 bits with its sign.
        static let number = 20
        /// A time or duration: sign, seconds, point, nine decimals.
        static let seconds = 31
        static let ring = 32
        static let address = IPAddress.textLimit
        /// A protocol, dialect or message of Totem; longer names go through `TextBuffer.append`.
        static let name = 64
    }

    /// A writer into `room` bytes from `place` on.
    @inline(__always)
    init(_ place: UnsafeMutablePointer<UInt8>, room: Int, _ table: DigitTable) {
        self.place = place
        self.table = table
        end = place + room
    }

    /// Bytes that can still be written.
    @inline(__always)
    var room: Int { end - place }

    /// Advances past `count` bytes that were written at `place`.
    @inline(__always)
    mutating func advance(_ count: Int) {
        assert(count <= room)
        place += count
    }

    @inline(__always)
    mutating func append(byte: UInt8) {
        assert(room >= 1)
        place.pointee = byte
        place += 1
    }

    /// Appends a constant text. A literal compiles to direct stores.
    @inline(__always)
    mutating func append(_ text: StaticString) {
        append(text.utf8Start, text.utf8CodeUnitCount)
    }

    @inline(__always)
    mutating func append(_ bytes: UnsafeRawBufferPointer) {
        guard let start = bytes.baseAddress else { return }
        assert(bytes.count <= room)
        UnsafeMutableRawPointer(place).copyMemory(from: start, byteCount: bytes.count)
        place += bytes.count
    }

    /// Appends a name that is not known at compile time. Most are short, and copying two overlapping words is faster
    /// than a call.
    @inline(__always)
    mutating func append(name: StaticString) {
        append(short: name.utf8Start, name.utf8CodeUnitCount)
    }

    /// Appends `count` bytes; optimised for up to 16.
    @inline(__always)
    mutating func append(short start: UnsafePointer<UInt8>, _ count: Int) {
        assert(count <= room)
        let source = UnsafeRawPointer(start)
        let target = UnsafeMutableRawPointer(place)
        if count >= 8, count <= 16 {
            Self.copyEnds(UInt64.self, source, target, count)
        } else if count >= 4, count < 8 {
            Self.copyEnds(UInt32.self, source, target, count)
        } else if count >= 2, count < 4 {
            Self.copyEnds(UInt16.self, source, target, count)
        } else {
            target.copyMemory(from: source, byteCount: count)
        }
        place += count
    }

    /// Appends a part of a line; optimised for 16 to 64 bytes.
    @inline(__always)
    mutating func append(phrase bytes: UnsafeRawBufferPointer) {
        guard let source = bytes.baseAddress, bytes.count >= 16, bytes.count <= 64 else { return append(bytes) }
        assert(bytes.count <= room)
        if bytes.count >= 32 {
            Self.copyEnds(SIMD32<UInt8>.self, source, place, bytes.count)
        } else {
            Self.copyEnds(SIMD16<UInt8>.self, source, place, bytes.count)
        }
        place += bytes.count
    }

    /// Copies the first and the last word of `count` bytes, which must be between one and two words long.
    @inline(__always)
    private static func copyEnds<Word: BitwiseCopyable>(
        _: Word.Type,
        _ source: UnsafeRawPointer,
        _ target: UnsafeMutableRawPointer,
        _ count: Int
    ) {
        let last = count &- MemoryLayout<Word>.size
        let head = source.loadUnaligned(as: Word.self)
        let tail = source.loadUnaligned(fromByteOffset: last, as: Word.self)
        target.storeBytes(of: head, as: Word.self)
        target.storeBytes(of: tail, toByteOffset: last, as: Word.self)
    }

    @inline(__always)
    mutating func append(_ start: UnsafePointer<UInt8>, _ count: Int) {
        assert(count <= room)
        UnsafeMutableRawPointer(place).copyMemory(from: start, byteCount: count)
        place += count
    }

    /// A name in quotes, which needs no escapes.
    @inline(__always)
    mutating func append(quoted name: StaticString) {
        append(byte: UInt8(ascii: "\""))
        append(name: name)
        append(byte: UInt8(ascii: "\""))
    }

    // MARK: Numbers

    /// Digits are stored as whole words, so this many bytes after the room may be overwritten.
    static let overrun = 8

    /// The leading digits of a number, below 1000.
    @inline(__always)
    private mutating func append(firstGroup number: UInt32) {
        let text = table.firstGroup(number)
        UnsafeMutableRawPointer(place).storeBytes(of: text.littleEndian, as: UInt32.self)
        advance(Int(text >> 24))
    }

    /// Three digits.
    @inline(__always)
    private mutating func append(group number: UInt32) {
        UnsafeMutableRawPointer(place).storeBytes(of: table.group(number).littleEndian, as: UInt32.self)
        advance(3)
    }

    /// Nine digits.
    @inline(__always)
    private mutating func append(threeGroups number: UInt32) {
        let millions = number / 1_000_000
        let thousands = number / 1000
        append(group: millions)
        append(group: thousands &- millions &* 1000)
        append(group: number &- thousands &* 1000)
    }

    @inline(__always)
    mutating func append(_ number: UInt32) {
        append(UInt64(number))
    }

    @inline(always)
    mutating func append(_ number: UInt64) {
        let short = UInt32(truncatingIfNeeded: number)
        guard number >= 1000 else { return append(firstGroup: short) }
        let thousands = short / 1000
        if number < 1_000_000 {
            append(firstGroup: thousands)
        } else if _fastPath(number < 1_000_000_000) {
            let millions = short / 1_000_000
            append(firstGroup: millions)
            append(group: thousands &- millions &* 1000)
        } else {
            place = appending(long: number)
            return
        }
        append(group: short &- thousands &* 1000)
    }

    @inline(__always)
    mutating func append(_ number: Int64) {
        if number < 0 { append(byte: UInt8(ascii: "-")) }
        append(number.magnitude)
    }

    @inline(__always)
    mutating func append(_ number: Int) {
        append(Int64(number))
    }

    /// Appends a number, padded with spaces to `columns` bytes. `columns` must not exceed 8.
    @inline(__always)
    mutating func append(_ number: Int, columns: Int) {
        assert(columns <= 8 && room >= 8)
        let start = place
        append(number)
        UnsafeMutableRawPointer(place).storeBytes(of: 0x2020_2020_2020_2020, as: UInt64.self)
        if place - start < columns { place = start + columns }
    }

    /// Writes a number of more than nine digits, and returns its end. A mutating call would force the writer out of
    /// registers.
    @inline(never)
    private func appending(long number: UInt64) -> UnsafeMutablePointer<UInt8> {
        var writer = self
        writer.append(number / 1_000_000_000)
        writer.append(threeGroups: UInt32(truncatingIfNeeded: number % 1_000_000_000))
        return writer.place
    }

    /// Appends a number, padded with leading zeros to `width` digits.
    mutating func append(magnitude number: UInt64, width: Int) {
        var limit: UInt64 = 10
        var digits = 1
        // 2^64 has 20 digits.
        while digits < 20, number >= limit {
            digits += 1
            limit &*= 10
        }
        for _ in 0..<max(0, width - digits) { append(byte: UInt8(ascii: "0")) }
        append(number)
    }

    /// A time or duration in nanoseconds as seconds with nine decimals.
    @inline(__always)
    mutating func append(seconds nanoseconds: Int64) {
        if nanoseconds < 0 { append(byte: UInt8(ascii: "-")) }
        let magnitude = nanoseconds.magnitude
        let seconds = magnitude / 1_000_000_000
        append(seconds)
        append(byte: UInt8(ascii: "."))
        append(threeGroups: UInt32(truncatingIfNeeded: magnitude &- seconds &* 1_000_000_000))
    }

    /// A ring: representative and sequence number.
    @inline(__always)
    mutating func append(_ ring: RingID) {
        append(ring.representative)
        append(byte: UInt8(ascii: "."))
        append(ring.sequence)
    }

    // MARK: Hexadecimal

    private static let hexadecimal: StaticString = "0123456789abcdef"

    /// `00` to `ff`.
    private static let hexadecimalPairs: StaticString = """
        000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f\
        404142434445464748494a4b4c4d4e4f505152535455565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f\
        808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebf\
        c0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaebecedeeeff0f1f2f3f4f5f6f7f8f9fafbfcfdfeff
        """

    /// `0x` and at least `width` digits.
    mutating func append(hexadecimal number: UInt64, width: Int) {
        append("0x")
        append(hexadecimalDigits: number, width: width)
    }

    /// At least `width` digits, without a prefix.
    mutating func append(hexadecimalDigits number: UInt64, width: Int = 1) {
        var digits = max(width, (UInt64.bitWidth - number.leadingZeroBitCount + 3) / 4)
        while digits > 0 {
            digits -= 1
            append(byte: Self.hexadecimal.utf8Start[Int(truncatingIfNeeded: number >> UInt64(4 * digits) & 15)])
        }
    }

    /// Two hexadecimal digits.
    @inline(__always)
    mutating func append(hexadecimalByte byte: UInt8) {
        append(Self.hexadecimalPairs.utf8Start + 2 &* Int(byte), 2)
    }

    /// Two hexadecimal digits per byte.
    mutating func append(hexadecimalOf run: UnsafeRawBufferPointer) {
        assert(2 * run.count <= room)
        var done = 0
        while done &+ 8 <= run.count {
            let bytes = SIMD8<UInt16>(
                truncatingIfNeeded: run.loadUnaligned(fromByteOffset: done, as: SIMD8<UInt8>.self)
            )
            let nibbles =
                UInt16(1).littleEndian == 1 ? bytes &>> 4 | (bytes & 15) &<< 8 : (bytes &>> 4) &<< 8 | bytes & 15
            // Adding six sets the fifth bit of a nibble of ten or more, which becomes a letter.
            let letters = ((nibbles &+ 0x0606) &>> 4) & 0x0101
            UnsafeMutableRawPointer(place).storeBytes(of: nibbles &+ 0x3030 &+ letters &* 39, as: SIMD8<UInt16>.self)
            place += 16
            done &+= 8
        }
        for byte in run[done...] { append(hexadecimalByte: byte) }
    }

    // MARK: Addresses

    @inline(__always)
    mutating func append(_ address: IPAddress) {
        if let number = address.ipv4Number { append(ipv4: number) } else { append(ipv6: address) }
    }

    /// Dotted decimal.
    @inline(__always)
    mutating func append(ipv4 number: UInt32) {
        append(firstGroup: number >> 24)
        append(byte: UInt8(ascii: "."))
        append(firstGroup: number >> 16 & 255)
        append(byte: UInt8(ascii: "."))
        append(firstGroup: number >> 8 & 255)
        append(byte: UInt8(ascii: "."))
        append(firstGroup: number & 255)
    }

    @inline(never)
    private mutating func append(ipv6 address: IPAddress) {
        assert(IPAddress.textLimit <= room)
        place += address.writeText(to: place)
    }
}
