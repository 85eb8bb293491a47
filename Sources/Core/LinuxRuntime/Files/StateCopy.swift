import EngineKit
import Glibc
import Synchronization

/// The storage of a `StateFile`: its file, its memory, and the thread that copies the memory to the file.
///
/// The memory is a file in /dev/shm, which is never frozen and which the next process finds after a crash. Its name
/// combines the state file's inode with a random number stored after the slots, so that neither a copy of the file nor
/// a replacement gets the same memory.
final class StateCopy: Sendable {
    /// Memory shared by both threads. The owner writes whole words, so the copy gets either the old or the new value.
    struct Memory: @unchecked Sendable {
        let start: UnsafeMutableRawPointer
    }

    let memory: Memory
    /// Counts stores.
    let changes = Atomic<UInt64>(0)
    /// Slots that are in use.
    let used = Atomic<Int>(0)

    /// The errno of the latest write, or 0.
    let failure = Atomic<Int32>(0)

    /// The path of the shared memory.
    let name: String
    /// Otherwise the memory is private to the process.
    let isShared = Atomic<Bool>(false)

    private let path: String
    private let file: FileDescriptor
    private let work: WakeUp
    private let done: WakeUp
    private let isClosing = Atomic<Bool>(false)

    private static let memorySize = StateFile.size + StateFile.annexSize
    /// How stale the file can be when the host crashes.
    private static let period = Interval.milliseconds(100)
    /// How long the process waits for the file system when it exits.
    private static let shutdownTimeout = Interval.seconds(1)

    init(path: String) throws(SystemCallError) {
        self.path = path
        var number = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        let refusal = SystemCallError("open state file \(path)", code: errno)
        // The values are in memory, so a file system that has become read-only need not keep the process down.
        let isReadOnly = number < 0 && refusal.code == EROFS
        if isReadOnly { number = open(path, O_RDONLY | O_CLOEXEC) }
        guard number >= 0 else { throw refusal }
        if isReadOnly { failure.store(EROFS, ordering: .relaxed) }
        file = FileDescriptor(owning: number)
        guard flock(number, LOCK_EX | LOCK_NB) == 0 else {
            throw SystemCallError("lock state file \(path): another process is using it", code: errno)
        }
        guard try Self.isOurs(number, path) else {
            throw SystemCallError(
                """
                use state file \(path): it has unexpected content; choose another path, or remove the file if an older version left \
                it behind
                """,
                code: EINVAL
            )
        }
        // Reserve disk space for the whole file.
        let length = off_t(StateFile.size + MemoryLayout<UInt64>.size)
        let isWhole = lseek(number, 0, SEEK_END) >= length
        let result = isReadOnly ? (isWhole ? 0 : EROFS) : posix_fallocate(number, 0, length)
        guard result == 0 else { throw SystemCallError("resize state file \(path)", code: result) }
        work = try WakeUp()
        done = try WakeUp()
        let label = try Self.label(of: number, path)
        var found = stat()
        guard fstat(number, &found) == 0 else { throw SystemCallError("examine state file \(path)", code: errno) }
        name = "/dev/shm/ringbridge-\(found.st_ino)-\(String(label, radix: 16))"
        let shared = Self.sharedMemory(named: name)
        isShared.store(shared != nil, ordering: .relaxed)
        if let shared { memory = Memory(start: shared) } else { memory = Memory(start: try Self.privateMemory()) }
        let magic = memory.start.assumingMemoryBound(to: StateFile.Slot.self)
        if magic.pointee.value != StateFile.magic {
            memset(memory.start, 0, StateFile.size)
            let count = pread(number, memory.start, StateFile.size, 0)
            guard count >= 0 else { throw SystemCallError("read state file \(path)", code: errno) }
            magic.pointee.value = StateFile.magic
        }
    }

    /// Starts the copying thread.
    func begin() throws(SystemCallError) {
        try BackgroundThread.start { [self] in copyUntilClosed() }
    }

    deinit {
        munmap(memory.start, Self.memorySize)
    }

    /// Whether the file is empty, was only partly created, or has this format.
    private static func isOurs(_ number: Int32, _ path: String) throws(SystemCallError) -> Bool {
        var first = StateFile.Slot(kind: 0, node: 0, value: 0)
        let count = pread(number, &first, MemoryLayout<StateFile.Slot>.size, 0)
        guard count >= 0 else { throw SystemCallError("read state file \(path)", code: errno) }
        if count == 0 { return true }
        return count == MemoryLayout<StateFile.Slot>.size && first.kind == 0 && first.node == 0
            && (first.value == 0 || first.value == StateFile.magic)
    }

    /// The random number after the slots, created if it is missing.
    private static func label(of number: Int32, _ path: String) throws(SystemCallError) -> UInt64 {
        var label: UInt64 = 0
        let size = MemoryLayout<UInt64>.size
        guard pread(number, &label, size, off_t(StateFile.size)) == size else {
            throw SystemCallError("read state file \(path)", code: errno)
        }
        if label != 0 { return label }
        label = UInt64.random(in: 1 ... .max)
        guard pwrite(number, &label, size, off_t(StateFile.size)) == size else {
            throw SystemCallError("write state file \(path)", code: errno)
        }
        return label
    }

    /// Opens or creates a file in /dev/shm, where every user may write. Refuses one that another user has put there.
    static func openShared(_ name: String) throws(SystemCallError) -> FileDescriptor {
        let number = open(name, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard number >= 0 else { throw SystemCallError("open \(name)", code: errno) }
        let file = FileDescriptor(owning: number)
        var found = stat()
        guard fstat(number, &found) == 0, found.st_mode & S_IFMT == S_IFREG, found.st_uid == geteuid() else {
            throw SystemCallError("use \(name), which belongs to another user", code: EPERM)
        }
        return file
    }

    /// Memory that outlives the process; nil if it is unavailable.
    private static func sharedMemory(named name: String) -> UnsafeMutableRawPointer? {
        guard let number = try? openShared(name).release() else { return nil }
        defer { close(number) }
        guard posix_fallocate(number, 0, off_t(memorySize)) == 0,
            let start = mmap(nil, memorySize, PROT_READ | PROT_WRITE, MAP_SHARED, number, 0), start != MAP_FAILED
        else { return nil }
        return start
    }

    /// Moves private memory to /dev/shm, at the same address. Only the thread that writes to it may call this.
    func share() throws(SystemCallError) {
        guard !isShared.load(ordering: .relaxed) else { return }
        let number = try Self.openShared(name).release()
        defer { close(number) }
        let size = Self.memorySize
        let result = posix_fallocate(number, 0, off_t(size))
        guard result == 0 else { throw SystemCallError("resize \(name)", code: result) }
        guard pwrite(number, memory.start, size, 0) == size,
            mmap(memory.start, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, number, 0) != MAP_FAILED
        else {
            let error = SystemCallError("write \(name)", code: errno)
            // The next process must not take it for this one's last state.
            unlink(name)
            throw error
        }
        isShared.store(true, ordering: .relaxed)
    }

    private static func privateMemory() throws(SystemCallError) -> UnsafeMutableRawPointer {
        guard let start = mmap(nil, memorySize, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0),
            start != MAP_FAILED
        else {
            throw SystemCallError("allocate memory for the state", code: errno)
        }
        return start
    }

    private func copyUntilClosed() {
        var copied: UInt64?
        while true {
            let isLast = isClosing.load(ordering: .acquiring)
            let present = changes.load(ordering: .acquiring)
            // A failed write is retried: the disk may be full or temporarily unavailable.
            if copied != present {
                let code = write(MemoryLayout<StateFile.Slot>.stride * (used.load(ordering: .acquiring) + 1))
                failure.store(code, ordering: .relaxed)
                copied = code == 0 ? present : nil
            }
            guard !isLast else { break }
            work.wait(atMost: Self.period)
        }
        // The file has the values, so the shared memory is no longer needed.
        if copied != nil, isShared.load(ordering: .relaxed) { unlink(name) }
        flock(file.number, LOCK_UN)
        done.raise()
    }

    /// Returns the errno, or 0.
    private func write(_ size: Int) -> Int32 {
        // A file that was opened read-only is opened again, in case its file system has been repaired.
        let isReadOnly = fcntl(file.number, F_GETFL) & O_ACCMODE == O_RDONLY
        let number = isReadOnly ? open(path, O_WRONLY | O_CLOEXEC) : file.number
        guard number >= 0 else { return errno }
        defer { if isReadOnly { close(number) } }
        let count = pwrite(number, memory.start, size, 0)
        return count == size ? 0 : count < 0 ? errno : ENOSPC
    }

    /// Writes the final copy. If the file system has stalled, the next process finds the values in shared memory.
    func finish() {
        isClosing.store(true, ordering: .releasing)
        work.raise()
        done.wait(atMost: Self.shutdownTimeout)
    }
}
