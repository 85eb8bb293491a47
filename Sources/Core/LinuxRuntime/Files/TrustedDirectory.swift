import CLinuxNet
import Glibc

/// A directory that root works in although another user may write to it or to its parents. It is held by descriptor,
/// and was reached without following any symbolic link of that user.
package final class TrustedDirectory {
    private let descriptor: FileDescriptor
    /// For messages.
    package let path: String

    private static let linkLimit = 40

    private init(owning number: Int32, path: String) {
        descriptor = FileDescriptor(owning: number)
        self.path = path
    }

    /// Opens `path` relative to `start` or the working directory; nil if it does not exist. Follows only symbolic links
    /// owned by root or by this process's user.
    package static func open(_ path: String, from start: TrustedDirectory? = nil) throws(SystemCallError)
        -> TrustedDirectory?
    {
        let shown = start.map { "\($0.path)/\(path)" } ?? path
        func parts(_ path: String) -> [String] {
            (path.hasPrefix("/") ? ["/"] : []) + path.split(separator: "/").map { String($0) }
        }
        var current = start
        var rest = parts(path)[...]
        var links = 0
        while let name = rest.popFirst() {
            let number = linuxnet_entry_open(current?.descriptor.number ?? AT_FDCWD, name)
            guard number != -ENOENT else { return nil }
            let entry = TrustedDirectory(owning: try SystemCallError.check(number, "open \(shown)"), path: shown)
            let found = try entry.status()
            guard found.st_mode & S_IFMT == S_IFLNK else {
                current = entry
                continue
            }
            guard found.st_uid == 0 || found.st_uid == geteuid() else {
                throw SystemCallError(
                    "open \(shown): the symbolic link \(name) belongs to user \(found.st_uid), not to root",
                    code: EPERM
                )
            }
            var target = [CChar](repeating: 0, count: Int(PATH_MAX))
            let count = readlinkat(number, "", &target, target.count)
            links += 1
            guard count > 0, links <= linkLimit else {
                throw SystemCallError("open \(shown)", code: count > 0 ? ELOOP : errno)
            }
            rest = (parts(String(decoding: target[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)) + rest)[...]
        }
        let number = openat(current?.descriptor.number ?? AT_FDCWD, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard number >= 0 else { throw SystemCallError("open \(shown)", code: errno) }
        return TrustedDirectory(owning: number, path: shown)
    }

    private func status() throws(SystemCallError) -> stat {
        var found = stat()
        guard fstat(descriptor.number, &found) == 0 else { throw SystemCallError("examine \(path)", code: errno) }
        return found
    }

    /// The names of its entries.
    package func names() throws(SystemCallError) -> [String] {
        guard let stream = fdopendir(openat(descriptor.number, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)) else {
            throw SystemCallError("list \(path)", code: errno)
        }
        defer { closedir(stream) }
        var names: [String] = []
        while let entry = readdir(stream) {
            names.append(
                withUnsafeBytes(of: &entry.pointee.d_name) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
            )
        }
        return names.filter { $0 != "." && $0 != ".." }
    }

    /// Creates the subdirectory `name` with the owner and mode of `model`; nil if the name is taken.
    package func create(_ name: String, like model: TrustedDirectory) throws(SystemCallError) -> TrustedDirectory? {
        let shown = "\(path)/\(name)"
        guard mkdirat(descriptor.number, name, 0o700) == 0 else {
            guard errno == EEXIST else { throw SystemCallError("create \(shown)", code: errno) }
            return nil
        }
        let number = openat(descriptor.number, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        guard number >= 0 else { throw SystemCallError("open \(shown)", code: errno) }
        let created = TrustedDirectory(owning: number, path: shown)
        // The other user may have put another directory in its place.
        guard try created.names().isEmpty else { throw SystemCallError("create \(shown)", code: ENOTEMPTY) }
        try Self.copyOwnerAndMode(try model.status(), to: number, shown)
        return created
    }

    /// Moves the entry `name` into `target`. Across file systems it must be a regular file, and the copy is synced
    /// before the original is removed.
    package func move(_ name: String, to target: TrustedDirectory) throws(SystemCallError) {
        guard renameat(descriptor.number, name, target.descriptor.number, name) != 0 else { return }
        let operation = "move \(path)/\(name) to \(target.path)"
        guard errno == EXDEV else { throw SystemCallError(operation, code: errno) }
        let source = openat(descriptor.number, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        guard source >= 0 else { throw SystemCallError(operation, code: errno) }
        defer { close(source) }
        var found = stat()
        guard fstat(source, &found) == 0, found.st_mode & S_IFMT == S_IFREG else {
            throw SystemCallError(operation, code: EXDEV)
        }
        let copy = openat(target.descriptor.number, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard copy >= 0 else { throw SystemCallError(operation, code: errno) }
        defer { close(copy) }
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while case let count = read(source, &buffer, buffer.count), count != 0 {
            guard count > 0, SmallFile.write(buffer[..<count], to: copy) else {
                throw SystemCallError(operation, code: errno)
            }
        }
        try Self.copyOwnerAndMode(found, to: copy, "\(target.path)/\(name)")
        guard fsync(copy) == 0, fsync(target.descriptor.number) == 0, unlinkat(descriptor.number, name, 0) == 0 else {
            throw SystemCallError(operation, code: errno)
        }
    }

    private static func copyOwnerAndMode(_ model: stat, to descriptor: Int32, _ path: String) throws(SystemCallError) {
        guard fchown(descriptor, model.st_uid, model.st_gid) == 0, fchmod(descriptor, model.st_mode & 0o3777) == 0
        else {
            throw SystemCallError("set the owner and mode of \(path)", code: errno)
        }
    }
}
