import CLZMA

/// The streams of an xz file (xz-file-format.txt of XZ Utils, section 2).
struct XZFrames: CompressedFrames, ~Copyable {
    /// Twice what `xz -9` needs.
    private static let memoryLimit: UInt64 = 130 << 20

    private let name: String
    private let stream = UnsafeMutablePointer<lzma_stream>.allocate(capacity: 1)
    private var isInFrame = false

    init(_ name: String) {
        self.name = name
        stream.initialize(to: lzma_stream())
    }

    deinit {
        lzma_end(stream)
        stream.deallocate()
    }

    mutating func decode(
        _ input: UnsafeRawBufferPointer,
        into output: UnsafeMutableRawBufferPointer
    ) throws(CaptureError) -> (read: Int, written: Int, endsFrame: Bool) {
        if !isInFrame {
            // Null bytes may follow a stream.
            let padding = input.prefix { $0 == 0 }.count
            guard padding == 0 else { return (padding, 0, true) }
            guard lzma_stream_decoder(stream, Self.memoryLimit, 0) == LZMA_OK else {
                throw CaptureError(path: name, reason: "not enough memory to decompress it")
            }
        }
        stream.pointee.next_in = input.baseAddress?.assumingMemoryBound(to: UInt8.self)
        stream.pointee.avail_in = input.count
        stream.pointee.next_out = output.baseAddress?.assumingMemoryBound(to: UInt8.self)
        stream.pointee.avail_out = output.count
        let code = lzma_code(stream, LZMA_RUN)
        guard code != LZMA_MEMLIMIT_ERROR else {
            let remedy = "xz -dc \(name) | ringbridge decode -"
            throw CaptureError(path: name, reason: "decompressing it exceeds the memory limit; run: \(remedy)")
        }
        guard code == LZMA_OK || code == LZMA_STREAM_END else {
            throw CaptureError(path: name, reason: "the compressed data is damaged: error \(code.rawValue) of liblzma")
        }
        isInFrame = code == LZMA_OK
        return (input.count - stream.pointee.avail_in, output.count - stream.pointee.avail_out, !isInFrame)
    }
}
