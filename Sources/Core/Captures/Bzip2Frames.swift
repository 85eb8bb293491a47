import CBzip2

/// The streams of a bzip2 file. Parallel compressors write more than one.
struct Bzip2Frames: CompressedFrames, ~Copyable {
    private let name: String
    private let stream = UnsafeMutablePointer<bz_stream>.allocate(capacity: 1)
    private var isInFrame = false

    init(_ name: String) {
        self.name = name
        stream.initialize(to: bz_stream())
    }

    deinit {
        BZ2_bzDecompressEnd(stream)
        stream.deallocate()
    }

    mutating func decode(
        _ input: UnsafeRawBufferPointer,
        into output: UnsafeMutableRawBufferPointer
    ) throws(CaptureError) -> (read: Int, written: Int, endsFrame: Bool) {
        if !isInFrame {
            // This frees the previous stream's state, if there is one.
            BZ2_bzDecompressEnd(stream)
            guard BZ2_bzDecompressInit(stream, 0, 0) == BZ_OK else {
                throw CaptureError(path: name, reason: "not enough memory to decompress it")
            }
        }
        stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress?.assumingMemoryBound(to: CChar.self))
        stream.pointee.avail_in = UInt32(input.count)
        stream.pointee.next_out = output.baseAddress?.assumingMemoryBound(to: CChar.self)
        stream.pointee.avail_out = UInt32(output.count)
        let code = BZ2_bzDecompress(stream)
        guard code == BZ_OK || code == BZ_STREAM_END else {
            throw CaptureError(path: name, reason: "the compressed data is damaged: error \(code) of libbz2")
        }
        isInFrame = code == BZ_OK
        return (input.count - Int(stream.pointee.avail_in), output.count - Int(stream.pointee.avail_out), !isInFrame)
    }
}
