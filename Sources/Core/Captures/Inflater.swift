import CZlib

/// Decompresses a gzip file (RFC 1952) with any number of members, incrementally.
final class Inflater: FileInflater {
    static let magic: [UInt8] = [0x1F, 0x8B]

    private static let inputSize = 1 << 16
    /// `windowBits` of zlib for the largest window and a gzip header (zlib.h, inflateInit2).
    private static let gzipWindowBits: Int32 = 15 + 16

    private let name: String
    private let stream: UnsafeMutablePointer<z_stream>
    private let input: UnsafeMutableRawBufferPointer
    private var isBetweenMembers = true
    private var hasEnded = false

    /// An inflater for the file `name`, whose first bytes have already been read into `beginning`.
    init(name: String, beginning: UnsafeRawBufferPointer) throws(CaptureError) {
        self.name = name
        stream = .allocate(capacity: 1)
        stream.initialize(to: z_stream())
        input = .allocate(byteCount: max(Self.inputSize, beginning.count), alignment: 16)
        guard inflateInit2_(stream, Self.gzipWindowBits, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK
        else {
            throw CaptureError(path: name, reason: "not enough memory to decompress it")
        }
        input.copyMemory(from: beginning)
        setInput(beginning.count)
    }

    deinit {
        inflateEnd(stream)
        stream.deallocate()
        input.deallocate()
    }

    private func setInput(_ count: Int) {
        stream.pointee.next_in = input.baseAddress?.assumingMemoryBound(to: UInt8.self)
        stream.pointee.avail_in = UInt32(count)
    }

    func inflate(
        into room: UnsafeMutableRawBufferPointer,
        read: (UnsafeMutableRawBufferPointer) throws(CaptureError) -> Int
    ) throws(CaptureError) -> Int {
        while !hasEnded {
            if stream.pointee.avail_in == 0 {
                let count = try read(input)
                guard count > 0 else {
                    hasEnded = true
                    if isBetweenMembers { break }
                    throw CaptureError(path: name, reason: "the compressed data is truncated")
                }
                setInput(count)
            }
            if isBetweenMembers {
                // Like gzip, ignore trailing garbage after the last member.
                guard stream.pointee.next_in.pointee == Self.magic[0] else {
                    hasEnded = true
                    break
                }
                isBetweenMembers = false
            }
            stream.pointee.next_out = room.baseAddress?.assumingMemoryBound(to: UInt8.self)
            stream.pointee.avail_out = UInt32(room.count)
            let code = CZlib.inflate(stream, Z_NO_FLUSH)
            let count = room.count - Int(stream.pointee.avail_out)
            switch code {
            case Z_STREAM_END:
                isBetweenMembers = true
                inflateReset(stream)
            case Z_OK, Z_BUF_ERROR: break
            default:
                hasEnded = true
                let reason = stream.pointee.msg.map { String(cString: $0) } ?? "no memory"
                throw CaptureError(path: name, reason: "the compressed data is damaged: \(reason)")
            }
            if count > 0 { return count }
        }
        return 0
    }
}
