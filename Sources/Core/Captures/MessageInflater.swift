import CZlib
import CZstd

/// Decompresses individually compressed messages, such as knet's (docs/protocol/knet.md#data). The output size is
/// bounded, and the buffer is reused.
public final class MessageInflater {
    /// The compression method, by knet's number.
    public enum Method: UInt8, Sendable, Hashable {
        /// RFC 1950.
        case zlib = 1
        /// RFC 8878.
        case zstd = 7
    }

    /// The maximum size of a decompressed message, in bytes.
    public let limit: Int

    private let stream: UnsafeMutablePointer<z_stream>
    /// Created on first use.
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

    /// Decompresses `bytes` with `method`. The result is valid until the next call, and is nil if the input is
    /// incomplete or the message exceeds the limit. Like knet, it ignores bytes after the end of a zlib stream
    /// (docs/protocol/knet.md#data).
    public func inflate(_ bytes: UnsafeRawBufferPointer, _ method: Method) -> UnsafeRawBufferPointer? {
        switch method {
        case .zlib: inflate(bytes)
        case .zstd: inflateFrame(bytes)
        }
    }

    /// Decompresses a zlib message.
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

    /// Accepts exactly one frame, as senders produce. libzstd would also accept several frames, and its legacy formats.
    private func inflateFrame(_ bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        guard bytes.starts(with: Self.zstdMagic),
            ZSTD_findFrameCompressedSize(bytes.baseAddress, bytes.count) == bytes.count
        else {
            return nil
        }
        if zstd == nil { zstd = ZSTD_createDCtx() }
        // The output serves as the window, so a frame that claims a larger window allocates no memory.
        let count = ZSTD_decompressDCtx(zstd, output.baseAddress, limit, bytes.baseAddress, bytes.count)
        guard ZSTD_isError(count) == 0 else { return nil }
        return UnsafeRawBufferPointer(rebasing: output[..<count])
    }

    private static let zstdMagic: [UInt8] = [0x28, 0xB5, 0x2F, 0xFD]
}
