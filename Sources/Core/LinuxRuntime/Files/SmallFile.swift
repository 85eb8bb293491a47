import Glibc

/// Files that are read and replaced whole.
package enum SmallFile {
    /// Two configuration files of the largest size fit, with room for escapes.
    private static let limit = 32 << 20

    /// The content of the file at `path`.
    package static func read(_ path: String) throws(SystemCallError) -> [UInt8] {
        let number = open(path, O_RDONLY | O_CLOEXEC)
        guard number >= 0 else { throw SystemCallError("read \(path)", code: errno) }
        defer { close(number) }
        var bytes = [UInt8]()
        var buffer = [UInt8](repeating: 0, count: 4096)
        while bytes.count <= limit {
            let count = Glibc.read(number, &buffer, buffer.count)
            guard count >= 0 else { throw SystemCallError("read \(path)", code: errno) }
            if count == 0 { return bytes }
            bytes += buffer[..<count]
        }
        throw SystemCallError("read \(path)", code: EFBIG)
    }

    /// Atomically replaces the file at `path` with one of mode 0600, and creates its directory if needed. With
    /// `isDurable` it blocks, possibly for a long time, until the file would survive a host reset.
    package static func replace(_ path: String, with bytes: [UInt8], isDurable: Bool = false) throws(SystemCallError) {
        try RuntimeDirectory.make(containing: path)
        var template = Array("\(path).XXXXXX".utf8CString)
        let number = mkstemp(&template)
        guard number >= 0 else { throw SystemCallError("write \(path)", code: errno) }
        defer { close(number) }
        guard write(bytes, to: number), !isDurable || fsync(number) == 0, rename(template, path) == 0 else {
            let code = errno
            unlink(template)
            throw SystemCallError("write \(path)", code: code)
        }
        guard isDurable else { return }
        let directory = open(FilePaths.directory(of: path), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { close(directory) }
        guard directory >= 0, fsync(directory) == 0 else { throw SystemCallError("write \(path) to disk", code: errno) }
    }

    /// False, with errno set, if not all of `bytes` were written.
    package static func write(_ bytes: some Collection<UInt8>, to descriptor: Int32) -> Bool {
        var rest = Array(bytes)[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            guard count > 0 else { return false }
            rest = rest.dropFirst(count)
        }
        return true
    }
}
