import Glibc

/// One direction of a libqb IPC connection: a ring buffer in shared memory (`lib/ringbuffer.c` of libqb).
///
/// The header file holds the write and read positions, the size, two paths, a semaphore that counts the chunks, and the
/// flow control word. The data file holds chunks: a word with the length, a magic word, and the message, padded to
/// whole words. Positions count 32-bit words.
final class QBRing {
    private static let pathLength = 4096
    private static let semaphoreOffset = 16 + 2 * pathLength
    private static let flowControlOffset = semaphoreOffset + MemoryLayout<sem_t>.size
    private static let headerLength = flowControlOffset + 4
    private static let liveChunk: UInt32 = 0xA1A1_A1A1
    private static let deadChunk: UInt32 = 0xD0D0_D0D0

    private let header: UnsafeMutableRawPointer
    private let data: Int32
    private let words: Int

    /// Opens the ring that the daemon calls `name`, in the file system at `root`.
    init(_ name: String, root: String) throws(RunFailure) {
        // libqb before 1.0.4 names the ring, and later ones give its path.
        let base = root + (name.hasPrefix("/") ? name : "/dev/shm/qb-" + name)
        let file = open(base + "-header", O_RDWR | O_CLOEXEC)
        let data = open(base + "-data", O_RDWR | O_CLOEXEC)
        defer { close(file) }
        let words = Int(lseek(data, 0, SEEK_END)) / 4
        var sizeInHeader: UInt32 = 0
        guard lseek(file, 0, SEEK_END) >= Self.headerLength, pread(file, &sizeInHeader, 4, 8) == 4, words > 4,
            sizeInHeader == words,
            let header = mmap(nil, Self.headerLength, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0), header != MAP_FAILED
        else {
            close(data)
            throw RunFailure(
                .laboratory,
                "cannot open the IPC ring buffer \(name); the CPG client needs libqb 1 or 2 with shared memory"
            )
        }
        self.header = header
        self.data = data
        self.words = words
    }

    deinit {
        munmap(header, Self.headerLength)
        close(data)
    }

    private var semaphore: UnsafeMutablePointer<sem_t> {
        (header + Self.semaphoreOffset).assumingMemoryBound(to: sem_t.self)
    }
    private var writePosition: Int { Int(header.load(as: UInt32.self)) % words }
    private var readPosition: Int { Int(header.load(fromByteOffset: 4, as: UInt32.self)) % words }

    /// Whether the daemon asks its client not to send.
    var isThrottled: Bool { header.load(fromByteOffset: Self.flowControlOffset, as: UInt32.self) != 0 }

    /// Appends a message. False if there is no room for it yet.
    func write(_ message: [UInt8]) -> Bool {
        let position = writePosition
        let needed = Self.words(holding: message.count)
        let used = (position - readPosition + words) % words
        guard used + needed + 4 < words else { return false }
        store([UInt8](words: [UInt32(message.count), Self.liveChunk]) + message, at: position)
        header.storeBytes(of: UInt32((position + needed) % words), as: UInt32.self)
        sem_post(semaphore)
        return true
    }

    /// Removes the oldest message, if there is one.
    func read() throws(RunFailure) -> [UInt8]? {
        guard sem_trywait(semaphore) == 0 else { return nil }
        let position = readPosition
        let head = load(8, at: position)
        let length = Int(head.word(at: 0))
        guard head.word(at: 4) == Self.liveChunk, Self.words(holding: length) < words else {
            throw RunFailure(
                .laboratory,
                "the IPC ring buffer has an unknown layout; the CPG client needs libqb 1 or 2"
            )
        }
        let message = load(length, at: (position + 2) % words)
        store([UInt8](words: [0, Self.deadChunk]), at: position)
        header.storeBytes(
            of: UInt32((position + Self.words(holding: length)) % words),
            toByteOffset: 4,
            as: UInt32.self
        )
        return message
    }

    private static func words(holding length: Int) -> Int { 2 + (length + 3) / 4 }

    private func store(_ bytes: [UInt8], at position: Int) {
        let first = min(bytes.count, (words - position) * 4)
        bytes.withUnsafeBytes { buffer in
            guard let start = buffer.baseAddress else { return }
            _ = pwrite(data, start, first, position * 4)
            if first < buffer.count { _ = pwrite(data, start + first, buffer.count - first, 0) }
        }
    }

    private func load(_ count: Int, at position: Int) -> [UInt8] {
        let first = min(count, (words - position) * 4)
        return [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            guard let start = buffer.baseAddress else { return }
            memset(start, 0, count)
            _ = pread(data, start, first, position * 4)
            if first < count { _ = pread(data, start + first, count - first, 0) }
            initialized = count
        }
    }
}

extension [UInt8] {
    /// The words in this machine's byte order.
    init(words: [UInt32]) { self = words.withUnsafeBytes { Array($0) } }

    /// The words as corosync's IPC structures have them, each aligned to eight bytes.
    init(aligned words: [UInt32]) { self.init(words: words.flatMap { [$0, 0] }) }

    /// The text in a character array of this length.
    init(text: String, length: Int) { self = Array((text.utf8 + [UInt8](repeating: 0, count: length)).prefix(length)) }

    /// The word at a byte offset; 0 beyond the end.
    func word(at offset: Int) -> UInt32 {
        offset + 4 <= count ? withUnsafeBytes { $0.loadUnaligned(fromByteOffset: offset, as: UInt32.self) } : 0
    }
}
