import Glibc

/// The bytes of a capture file, decompressed if necessary. The caller sees a sliding window, so memory use does not
/// depend on the size of the file. Data from a pipe is passed on as soon as it arrives.
final class CaptureStream {
    /// The name of the file in error messages.
    let name: String
    /// Whether reading may block because the input is not a regular file.
    let mayWait: Bool
    /// The size of the file on disk, if known.
    let fileSize: Int?

    private let descriptor: Int32
    private var inflater: (any FileInflater)?
    private var buffer: UnsafeMutableRawBufferPointer
    private var start = 0
    private var end = 0
    /// Bytes that were dropped from the front of `buffer`.
    private var dropped = 0
    /// Bytes that were read from the file itself.
    private(set) var fileOffset = 0

    /// The initial size of the buffer. It grows to fit the longest record.
    private static let pieceSize = 1 << 17

    /// Opens the file `path`; `-` is the standard input.
    init(path: String) throws(CaptureError) {
        let isStandardInput = path == "-"
        name = isStandardInput ? "standard input" : path
        descriptor = isStandardInput ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw CaptureError(path: name, reason: String(cString: strerror(errno))) }
        var status = stat()
        let isRegular = fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        mayWait = !isRegular
        fileSize = isRegular ? Int(status.st_size) : nil
        buffer = .allocate(byteCount: Self.pieceSize, alignment: 16)
        _ = try hold(Compression.magicSize)
        if let inflater = try Compression.inflater(name: name, beginning: bytes(held)) {
            self.inflater = inflater
            end = start
        }
    }

    deinit {
        buffer.deallocate()
        close(descriptor)
    }

    /// The offset of the next unread byte.
    var offset: Int { dropped + start }
    /// The number of buffered bytes.
    var held: Int { end - start }

    /// Buffers the next `count` bytes. Returns false if the file ends first.
    @inline(__always)
    func hold(_ count: Int) throws(CaptureError) -> Bool {
        held >= count ? true : try fillUp(to: count)
    }

    @inline(never)
    private func fillUp(to count: Int) throws(CaptureError) -> Bool {
        while held < count {
            guard try fill(for: count) else { return false }
        }
        return true
    }

    /// The next `count` bytes, which must be buffered. They are valid until `hold` or `skip` is called.
    @inline(__always)
    func bytes(_ count: Int) -> UnsafeRawBufferPointer {
        precondition(count >= 0 && count <= held)
        return UnsafeRawBufferPointer(start: buffer.baseAddress.map { $0 + start }, count: count)
    }

    /// Advances past `count` buffered bytes. Their memory stays valid until `hold` or `skip` is called.
    func advance(_ count: Int) {
        start += count
    }

    /// Skips `count` bytes. Returns false if the file ends first.
    func skip(_ count: Int) throws(CaptureError) -> Bool {
        var rest = count
        while rest > held {
            rest -= held
            start = end
            guard try fill(for: 1) else { return false }
        }
        start += rest
        return true
    }

    /// Reads more data. Returns false at the end of the file.
    private func fill(for count: Int) throws(CaptureError) -> Bool {
        makeRoom(for: count)
        let room = UnsafeMutableRawBufferPointer(rebasing: buffer[end...])
        let added =
            if let inflater {
                try inflater.inflate(into: room) { (input) throws(CaptureError) in try readFile(into: input) }
            } else {
                try readFile(into: room)
            }
        end += added
        return added > 0
    }

    private func makeRoom(for count: Int) {
        guard start > 0 || count > buffer.count else { return }
        let held = UnsafeRawBufferPointer(rebasing: buffer[start..<end])
        if count > buffer.count {
            let larger = UnsafeMutableRawBufferPointer.allocate(byteCount: count + Self.pieceSize, alignment: 16)
            larger.copyMemory(from: held)
            buffer.deallocate()
            buffer = larger
        } else {
            buffer.copyMemory(from: held)
        }
        dropped += start
        end -= start
        start = 0
    }

    private func readFile(into room: UnsafeMutableRawBufferPointer) throws(CaptureError) -> Int {
        while true {
            let count = read(descriptor, room.baseAddress, room.count)
            if count >= 0 {
                fileOffset += count
                return count
            }
            guard errno == EINTR else { throw CaptureError(path: name, reason: String(cString: strerror(errno))) }
        }
    }
}
