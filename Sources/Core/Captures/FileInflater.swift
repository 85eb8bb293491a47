import CLZ4
import CZstd
import WireFormat

/// Decompresses a file incrementally.
protocol FileInflater: AnyObject {
    /// Decompresses into `room` and returns the number of bytes, or 0 at the end of the file. `read` supplies the
    /// compressed bytes, and returns 0 at their end.
    func inflate(
        into room: UnsafeMutableRawBufferPointer,
        read: (UnsafeMutableRawBufferPointer) throws(CaptureError) -> Int
    ) throws(CaptureError) -> Int
}

/// Detects the compression format of a file from its first bytes. libarchive, which unpacks logs, would not verify gzip's
/// checksum, and would hold back the packets of a pipe until it has a full block.
enum Compression {
    static let magicSize = 4

    /// An inflater for the file `name`, which starts with `beginning`; nil unless the file has a supported compression
    /// format.
    static func inflater(name: String, beginning: UnsafeRawBufferPointer) throws(CaptureError) -> (any FileInflater)? {
        if beginning.starts(with: Inflater.magic) { return try Inflater(name: name, beginning: beginning) }
        guard beginning.count >= magicSize else { return nil }
        return switch CaptureNumber(beginning, .little).value {
        // Parallel zstd begins with a skippable frame (RFC 8878, section 3.1.2).
        case ZSTD_MAGICNUMBER, 0x184D_2A50...0x184D_2A5F:
            FrameInflater(name: name, beginning: beginning, try ZstdFrames(name))
        case 0x184D_2204: FrameInflater(name: name, beginning: beginning, try LZ4Frames(name))
        case 0x587A_37FD: FrameInflater(name: name, beginning: beginning, XZFrames(name))
        // The fourth byte is the block size, from 1 to 9.
        case let magic where magic & 0xFF_FFFF == 0x68_5A42:
            FrameInflater(name: name, beginning: beginning, Bzip2Frames(name))
        default: nil
        }
    }
}

/// A format whose files consist of frames.
protocol CompressedFrames: ~Copyable {
    /// Decodes more of `input`. Returns the number of bytes read, the number written to `output`, and whether a frame
    /// has ended.
    mutating func decode(
        _ input: UnsafeRawBufferPointer,
        into output: UnsafeMutableRawBufferPointer
    ) throws(CaptureError) -> (read: Int, written: Int, endsFrame: Bool)
}

/// Inflates a file of any number of frames.
final class FrameInflater<Frames: CompressedFrames & ~Copyable>: FileInflater {
    private static var inputSize: Int { 1 << 16 }

    private let name: String
    private var frames: Frames
    private let input: UnsafeMutableRawBufferPointer
    /// The part of `input` that is not decoded yet.
    private var rest: Range<Int>
    private var isBetweenFrames = true
    /// Whether the last call filled its output, so that more may follow without further input.
    private var hasMore = false

    init(name: String, beginning: UnsafeRawBufferPointer, _ frames: consuming Frames) {
        self.name = name
        self.frames = frames
        input = .allocate(byteCount: max(Self.inputSize, beginning.count), alignment: 16)
        input.copyMemory(from: beginning)
        rest = 0..<beginning.count
    }

    deinit { input.deallocate() }

    func inflate(
        into room: UnsafeMutableRawBufferPointer,
        read: (UnsafeMutableRawBufferPointer) throws(CaptureError) -> Int
    ) throws(CaptureError) -> Int {
        while true {
            if rest.isEmpty, !hasMore {
                rest = 0..<(try read(input))
                guard !rest.isEmpty else {
                    if isBetweenFrames { return 0 }
                    throw CaptureError(path: name, reason: "the compressed data is truncated")
                }
            }
            let step = try frames.decode(UnsafeRawBufferPointer(rebasing: input[rest]), into: room)
            rest = rest.lowerBound + step.read..<rest.upperBound
            isBetweenFrames = step.endsFrame
            hasMore = !step.endsFrame && step.written == room.count
            if step.written > 0 { return step.written }
        }
    }
}

/// Zstandard (RFC 8878). Files that need a window of more than 128 MiB are refused, as by zstd itself.
struct ZstdFrames: CompressedFrames, ~Copyable {
    private let name: String
    private let context: OpaquePointer

    init(_ name: String) throws(CaptureError) {
        guard let context = ZSTD_createDStream() else {
            throw CaptureError(path: name, reason: "not enough memory to decompress it")
        }
        self.name = name
        self.context = context
    }

    deinit { ZSTD_freeDStream(context) }

    mutating func decode(
        _ input: UnsafeRawBufferPointer,
        into output: UnsafeMutableRawBufferPointer
    ) throws(CaptureError) -> (read: Int, written: Int, endsFrame: Bool) {
        var source = ZSTD_inBuffer(src: input.baseAddress, size: input.count, pos: 0)
        var target = ZSTD_outBuffer(dst: output.baseAddress, size: output.count, pos: 0)
        let code = ZSTD_decompressStream(context, &target, &source)
        guard ZSTD_isError(code) == 0 else {
            let reason = String(cString: ZSTD_getErrorName(code))
            guard !reason.contains("too much memory") else {
                let remedy = "zstd -dc --long=31 \(name) | ringbridge decode -"
                throw CaptureError(path: name, reason: "decompressing it exceeds the memory limit; run: \(remedy)")
            }
            throw CaptureError(path: name, reason: "the compressed data is damaged: \(reason)")
        }
        return (source.pos, target.pos, code == 0)
    }
}

/// LZ4 frames (lz4_Frame_format.md of the LZ4 project).
struct LZ4Frames: CompressedFrames, ~Copyable {
    private let name: String
    private let context: OpaquePointer

    init(_ name: String) throws(CaptureError) {
        var context: OpaquePointer?
        guard LZ4F_isError(LZ4F_createDecompressionContext(&context, UInt32(LZ4F_VERSION))) == 0, let context else {
            throw CaptureError(path: name, reason: "not enough memory to decompress it")
        }
        self.name = name
        self.context = context
    }

    deinit { LZ4F_freeDecompressionContext(context) }

    mutating func decode(
        _ input: UnsafeRawBufferPointer,
        into output: UnsafeMutableRawBufferPointer
    ) throws(CaptureError) -> (read: Int, written: Int, endsFrame: Bool) {
        var read = input.count
        var written = output.count
        let code = LZ4F_decompress(context, output.baseAddress, &written, input.baseAddress, &read, nil)
        guard LZ4F_isError(code) == 0 else {
            throw CaptureError(
                path: name,
                reason: "the compressed data is damaged: \(String(cString: LZ4F_getErrorName(code)))"
            )
        }
        return (read, written, code == 0)
    }
}
