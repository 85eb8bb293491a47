import Glibc

/// A packet capture among the logs of a directory or an archive.
public final class FoundCapture: Sendable {
    /// As reports name it; a member of an archive is `ARCHIVE:MEMBER`.
    public let name: String
    /// Where it can be read, any number of times, while this object exists.
    public let path: String
    private let descriptor: Int32?

    /// The magic numbers of pcap in microseconds and nanoseconds, and pcapng's first block type.
    private static let signatures: [[UInt8]] = [
        [0xA1, 0xB2, 0xC3, 0xD4], [0xA1, 0xB2, 0x3C, 0x4D], [0x0A, 0x0D, 0x0D, 0x0A],
    ]

    static func begins(_ head: [UInt8]) -> Bool {
        // A text can begin with pcapng's line ends, but has no null bytes after them.
        signatures.contains { head.starts(with: $0) || head.starts(with: $0.reversed()) } && head.prefix(16).contains(0)
    }

    /// The bytes of a file system that are left to other programs: a tenth, and at most a GiB.
    static func reserve(of size: UInt64) -> UInt64 { min(size / 10, 1 << 30) }

    /// A file that can be read in place.
    init(path: String) {
        name = path
        self.path = path
        descriptor = nil
    }

    /// Copies a stream into a temporary file that has no name, so that no packet outlives the process.
    init(name: String, copying stream: ByteStream) throws(LogError) {
        let directory = getenv("TMPDIR").map { String(cString: $0) } ?? "/var/tmp"
        func failure() -> LogError {
            LogError("it cannot be unpacked into \(directory): \(String(cString: strerror(errno))); set TMPDIR")
        }
        var template = Array("\(directory)/ringbridge-XXXXXX".utf8CString)
        let file = mkstemp(&template)
        guard file >= 0 else { throw failure() }
        unlink(template)
        self.name = name
        path = "/proc/self/fd/\(file)"
        descriptor = file
        while case var block = try stream.nextBlock(), !block.isEmpty {
            var space = statvfs()
            if fstatvfs(file, &space) == 0, case let free = UInt64(space.f_bavail) * UInt64(space.f_frsize),
                free < UInt64(block.count) + Self.reserve(of: UInt64(space.f_blocks) * UInt64(space.f_frsize))
            {
                throw LogError("unpacking it would fill \(directory); set TMPDIR, or unpack the archive elsewhere")
            }
            while !block.isEmpty {
                let count = write(file, block.baseAddress, block.count)
                guard count >= 0 || errno == EINTR else { throw failure() }
                block = UnsafeRawBufferPointer(rebasing: block[max(count, 0)...])
            }
        }
    }

    deinit { if let descriptor { close(descriptor) } }
}
