import CBzip2

/// Decompresses the XML of Pacemaker's large messages. A few bytes of bzip2 can stand for megabytes, so both the size
/// of a message and the work for a whole capture are limited.
final class PacemakerInflater {
    enum Outcome {
        case text([UInt8])
        /// The message exceeds a limit, which the text names.
        case skipped(StaticString)
        case damaged
    }

    private static let sizeLimit = 8 << 20
    /// bzip2 decodes a whole block of up to 900 kB before it returns the first byte.
    private static let leastCost = 1 << 20
    /// Bytes of output that each byte of input pays for. A CIB shrinks to between a tenth and a fiftieth.
    private static let creditPerByte = 256
    private static let creditLimit = 64 << 20

    private var credit = creditLimit

    /// Decompresses `compressed` to `size` bytes.
    func inflate(_ compressed: UnsafeRawBufferPointer, size: Int) -> Outcome {
        guard size <= Self.sizeLimit else { return .skipped("XML of more than 8 MiB is not decompressed") }
        guard size > 0, let source = compressed.baseAddress, let sourceCount = UInt32(exactly: compressed.count) else {
            return .damaged
        }
        credit = min(credit + compressed.count * Self.creditPerByte, Self.creditLimit)
        let cost = max(size, Self.leastCost)
        guard cost <= credit else { return .skipped("not decompressed: too many highly compressed messages in a row") }
        credit -= cost
        let text = [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            var written = UInt32(size)
            let status = BZ2_bzBuffToBuffDecompress(
                UnsafeMutableRawPointer(buffer.baseAddress)?.assumingMemoryBound(to: CChar.self),
                &written,
                UnsafeMutablePointer(mutating: source.assumingMemoryBound(to: CChar.self)),
                sourceCount,
                0,
                0
            )
            count = status == BZ_OK ? Int(written) : 0
        }
        return text.count == size ? .text(text) : .damaged
    }
}
