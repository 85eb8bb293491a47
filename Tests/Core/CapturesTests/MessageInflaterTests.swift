import Captures
import Testing

@Suite struct MessageInflaterTests {
    private static let message = Array(String(repeating: "Totem test packet ", count: 40).utf8)

    /// The output of Python's `zlib.compress`.
    private static let compressed: [UInt8] = [
        0x78, 0x9C, 0x0B, 0xC9, 0x2F, 0x49, 0xCD, 0x55, 0x28, 0x49, 0x2D, 0x2E, 0x51, 0x28, 0x48, 0x4C,
        0xCE, 0x4E, 0x2D, 0x51, 0x08, 0x19, 0x15, 0x19, 0x15, 0x19, 0xB2, 0x22, 0x00, 0xBB, 0xEB, 0x09,
        0x38,
    ]

    /// The output of `zstd --no-check`.
    private static let frame: [UInt8] = [
        0x28, 0xB5, 0x2F, 0xFD, 0x60, 0xD0, 0x01, 0xCD, 0x00, 0x00, 0x90, 0x54, 0x6F, 0x74, 0x65, 0x6D,
        0x20, 0x74, 0x65, 0x73, 0x74, 0x20, 0x70, 0x61, 0x63, 0x6B, 0x65, 0x74, 0x20, 0x01, 0x00, 0x76,
        0x55, 0x35, 0xC3,
    ]

    private func inflate(_ inflater: MessageInflater, _ bytes: [UInt8], _ method: MessageInflater.Method = .zlib)
        -> [UInt8]?
    {
        bytes.withUnsafeBytes { bytes in inflater.inflate(bytes, method).map { Array($0) } }
    }

    @Test func messagesComeOutOneAfterTheOther() {
        let inflater = MessageInflater(limit: 65_536)
        for _ in 0..<3 { #expect(inflate(inflater, Self.compressed) == Self.message) }
        #expect(inflate(inflater, Self.compressed + [1, 2, 3]) == Self.message)
    }

    @Test func halfAMessageIsNone() {
        let inflater = MessageInflater(limit: 65_536)
        for count in 0..<Self.compressed.count {
            #expect(inflate(inflater, Array(Self.compressed.prefix(count))) == nil)
        }
        #expect(inflate(inflater, Self.compressed) == Self.message)
    }

    @Test func aDamagedMessageIsNone() {
        let inflater = MessageInflater(limit: 65_536)
        for index in Self.compressed.indices {
            var damaged = Self.compressed
            damaged[index] ^= 0x10
            #expect(inflate(inflater, damaged) == nil, "byte \(index)")
        }
    }

    @Test func aMessageAboveTheLimitIsNone() {
        #expect(inflate(MessageInflater(limit: Self.message.count), Self.compressed) == Self.message)
        #expect(inflate(MessageInflater(limit: Self.message.count - 1), Self.compressed) == nil)
        #expect(inflate(MessageInflater(limit: 0), Self.compressed) == nil)
        #expect(inflate(MessageInflater(limit: Self.message.count), Self.frame, .zstd) == Self.message)
        #expect(inflate(MessageInflater(limit: Self.message.count - 1), Self.frame, .zstd) == nil)
        #expect(inflate(MessageInflater(limit: 0), Self.frame, .zstd) == nil)
    }

    /// A sender compresses a message into one frame of the current format.
    @Test func framesOfZstandardComeOut() {
        let inflater = MessageInflater(limit: 65_536)
        for _ in 0..<3 { #expect(inflate(inflater, Self.frame, .zstd) == Self.message) }
        for count in 0..<Self.frame.count { #expect(inflate(inflater, Array(Self.frame.prefix(count)), .zstd) == nil) }
        #expect(inflate(inflater, Self.frame + Self.frame, .zstd) == nil)
        #expect(inflate(inflater, Self.frame + [0], .zstd) == nil)
        // Version 0.7, and a skippable frame.
        #expect(inflate(inflater, [0x27] + Self.frame.dropFirst(), .zstd) == nil)
        #expect(inflate(inflater, [0x50, 0x2A, 0x4D, 0x18, 0, 0, 0, 0], .zstd) == nil)
        #expect(inflate(inflater, Self.compressed, .zstd) == nil && inflate(inflater, Self.frame, .zlib) == nil)
        #expect(
            inflate(inflater, Self.frame, .zstd) == Self.message && inflate(inflater, Self.compressed) == Self.message
        )
    }

    /// Whatever the input claims, the output never exceeds the limit, and the inflater remains usable.
    @Test func damagedFramesDoNoHarm() {
        let inflater = MessageInflater(limit: 2000)
        for index in Self.frame.indices {
            for bit in 0..<8 {
                var damaged = Self.frame
                damaged[index] ^= 1 << UInt8(bit)
                #expect((inflate(inflater, damaged, .zstd)?.count ?? 0) <= 2000)
            }
        }
        #expect(inflate(inflater, Self.frame, .zstd) == Self.message)
    }
}
