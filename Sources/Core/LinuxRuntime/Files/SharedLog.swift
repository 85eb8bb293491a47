import Glibc

/// Bytes in shared memory that survive a crash of the process, and can be appended to or replaced.
///
/// It is written with system calls, because a mapping would end the process when the memory runs out. Two files take
/// turns, so that a replacement is whole before the former content goes.
package final class SharedLog {
    private struct File {
        var name: String
        var number: Int32
    }

    private var files: [File] = []
    /// The bytes in the first file, which is the one in use.
    package private(set) var count = 0

    init(named name: String) throws(SystemCallError) {
        for name in ["\(name)-a", "\(name)-b"] {
            files.append(File(name: name, number: try StateCopy.openShared(name).release()))
        }
    }

    deinit {
        for file in files {
            unlink(file.name)
            close(file.number)
        }
    }

    /// Offers `accept` what an earlier process has left, until it returns true. It may end amid an append.
    package func read(_ accept: (UnsafeRawBufferPointer) -> Bool) {
        for _ in files {
            let length = lseek(files[0].number, 0, SEEK_END)
            if length > 0, let start = mmap(nil, length, PROT_READ, MAP_SHARED, files[0].number, 0), start != MAP_FAILED
            {
                defer { munmap(start, length) }
                if accept(UnsafeRawBufferPointer(start: start, count: length)) { return }
            }
            files.reverse()
        }
    }

    /// Call `replace` first. After an error the log is empty.
    package func append(_ bytes: UnsafeRawBufferPointer) throws(SystemCallError) {
        let written = pwrite(files[0].number, bytes.baseAddress, bytes.count, off_t(count))
        guard written == bytes.count else {
            let error = SystemCallError("write \(files[0].name)", code: written < 0 ? errno : ENOSPC)
            removeAll()
            throw error
        }
        count += written
    }

    /// After an error the log is empty.
    package func replace(with bytes: UnsafeRawBufferPointer) throws(SystemCallError) {
        files.reverse()
        ftruncate(files[0].number, 0)
        count = 0
        try append(bytes)
        ftruncate(files[1].number, 0)
    }

    package func removeAll() {
        for file in files { ftruncate(file.number, 0) }
        count = 0
    }
}
