import FoundationEssentials
import Glibc
import LinuxRuntime

/// The files that the driver puts on a node.
enum NodeFiles {
    /// Replaces the file at `path` in one step, durably. An existing file keeps its owner and mode, and a link stays a
    /// link.
    static func write(_ bytes: [UInt8], to path: String, mode: mode_t) throws {
        guard (try? SmallFile.read(path)) != bytes else { return }
        var target = path
        var status = stat()
        if let resolved = realpath(path, nil) {
            target = String(cString: resolved)
            free(resolved)
        }
        let exists = stat(target, &status) == 0
        try FileManager.default.createDirectory(
            atPath: FilePaths.directory(of: target),
            withIntermediateDirectories: true
        )
        let temporary = "\(target).ringbridge-new"
        try SmallFile.replace(temporary, with: bytes, isDurable: true)
        // A key that others could read must not stay so.
        let wanted = exists && mode & 0o077 != 0 ? status.st_mode & 0o777 : mode
        guard chmod(temporary, wanted) == 0, !exists || chown(temporary, status.st_uid, status.st_gid) == 0,
            rename(temporary, target) == 0
        else { throw SystemCallError("write \(path)", code: errno) }
        try flush(directory: FilePaths.directory(of: target))
    }

    /// Deletes the file at `path`, if there is one.
    static func remove(_ path: String) throws {
        guard unlink(path) == 0 || errno == ENOENT else { throw SystemCallError("delete \(path)", code: errno) }
    }

    /// Makes the directory's entries survive a reset.
    static func flush(directory path: String) throws {
        let directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { close(directory) }
        guard directory >= 0, fsync(directory) == 0 else { throw SystemCallError("write \(path) to disk", code: errno) }
    }

    /// A new directory in memory that only root can read.
    static func privateDirectory() throws(SystemCallError) -> String {
        var template = Array("/run/ringbridge-check.XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw SystemCallError("create a directory in /run", code: errno) }
        return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    static func text(of path: String) -> String? {
        (try? SmallFile.read(path)).map { String(decoding: $0, as: UTF8.self) }
    }

    /// The first word of a variable.
    static func variable(_ name: String, in text: String) -> String? {
        assignment(of: name, in: text).map { String($0.prefix { !$0.isWhitespace }) }
    }

    static func words(of name: String, in text: String) -> [String] {
        assignment(of: name, in: text)?.split(whereSeparator: \.isWhitespace).map(String.init) ?? []
    }

    /// The last assignment of `name` in a file of shell variables, without its quotes.
    private static func assignment(of name: String, in text: String) -> String? {
        let lines = text.split(whereSeparator: \.isNewline).map { $0.drop(while: \.isWhitespace) }
        let line = lines.last { $0.hasPrefix("\(name)=") }
        return line.map { String($0.dropFirst(name.count + 1).filter { $0 != "\"" && $0 != "'" }) }
    }
}
