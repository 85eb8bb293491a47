import CZlib
import CZstd

/// Inflates messages that were compressed one by one, as knet's are (docs/protocol/knet.md#data). What a message may become is bounded, and
/// the memory is used again.
public final class MessageInflater {
    /// What a message is compressed with, by knet's number.
    public enum Method: UInt8, Sendable, Hashable {
        /// RFC 1950.
        case zlib = 1
        /// RFC 8878.
        case zstd = 7
    }

    /// The longest message that comes out, in bytes.
    public let limit: Int

    private let stream: UnsafeMutablePointer<z_stream>
    /// Made when the first message needs it.
    private var zstd: OpaquePointer?
    private let output: UnsafeMutableRawBufferPointer

    /// An inflater of messages of at most `limit` bytes.
    public init(limit: Int) {
        self.limit = limit
        stream = .allocate(capacity: 1)
        stream.initialize(to: z_stream())
        output = .allocate(byteCount: max(limit, 1), alignment: 16)
    }

    deinit {
        inflateEnd(stream)
        stream.deallocate()
        ZSTD_freeDCtx(zstd)
        output.deallocate()
    }

    /// The message that was compressed to `bytes` with `method`, valid until the next one is inflated; nil when they are not whole, or when
    /// the message is longer than the limit. Bytes behind what zlib made are left alone, as by knet (docs/protocol/knet.md#data).
    public func inflate(_ bytes: UnsafeRawBufferPointer, _ method: Method) -> UnsafeRawBufferPointer? {
        switch method {
        case .zlib: inflate(bytes)
        case .zstd: inflateFrame(bytes)
        }
    }

    /// The same for zlib.
    public func inflate(_ bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        guard isReady(), let source = bytes.bindMemory(to: UInt8.self).baseAddress else { return nil }
        stream.pointee.next_in = UnsafeMutablePointer(mutating: source)
        stream.pointee.avail_in = UInt32(clamping: bytes.count)
        stream.pointee.next_out = output.bindMemory(to: UInt8.self).baseAddress
        stream.pointee.avail_out = UInt32(clamping: limit)
        let result = CZlib.inflate(stream, Z_FINISH)
        stream.pointee.next_in = nil
        guard result == Z_STREAM_END else { return nil }
        return UnsafeRawBufferPointer(rebasing: output[..<(limit - Int(stream.pointee.avail_out))])
    }

    private func isReady() -> Bool {
        if stream.pointee.state != nil { return inflateReset(stream) == Z_OK }
        return inflateInit_(stream, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK
    }

    /// One frame, as senders make it. The library would also take several, and those of its own versions before the format was settled.
    private func inflateFrame(_ bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        guard bytes.starts(with: Self.zstdMagic), ZSTD_findFrameCompressedSize(bytes.baseAddress, bytes.count) == bytes.count else {
            return nil
        }
        if zstd == nil { zstd = ZSTD_createDCtx() }
        // The window is the output: a frame that claims a larger one takes no memory.
        let count = ZSTD_decompressDCtx(zstd, output.baseAddress, limit, bytes.baseAddress, bytes.count)
        guard ZSTD_isError(count) == 0 else { return nil }
        return UnsafeRawBufferPointer(rebasing: output[..<count])
    }

    private static let zstdMagic: [UInt8] = [0x28, 0xB5, 0x2F, 0xFD]
}
