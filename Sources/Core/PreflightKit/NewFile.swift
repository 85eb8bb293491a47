import Configuration
import Glibc
import Reporting

/// Writes a file atomically.
public enum NewFile {
    /// Writes `text` to `path`, over an existing file only with `replaces`. A file that is made from the one at
    /// `source` is readable by others only if that one is.
    public static func write(_ text: String, to path: String, replaces: Bool, madeFrom source: String? = nil)
        throws(ConfigurationError)
    {
        try refuse(path, ifItIsOneOf: source.map { [$0] } ?? [])
        try write(text, to: path, replaces: replaces, isPrivate: source.map { isPrivate($0) } ?? false)
    }

    /// The same, with permissions that the caller chooses.
    package static func write(_ text: String, to path: String, replaces: Bool, isPrivate: Bool)
        throws(ConfigurationError)
    {
        try check(path, replaces: replaces)
        // A temporary file first, so that a full disk leaves the old file as it was.
        let temporary = "\(path).\(getpid())"
        let permissions: mode_t = isPrivate ? 0o600 : 0o644
        do {
            try write(text, toNew: temporary, mode: permissions)
            guard rename(temporary, path) == 0 else { throw Failure() }
        } catch {
            let reason = String(cString: strerror(errno))
            unlink(temporary)
            let place = ConfigurationPlace(file: path)
            throw ConfigurationError(
                place,
                "cannot be written: \(reason)",
                remedy: "check the directory, its permissions and its free space"
            )
        }
    }

    /// Throws if `write` would refuse to replace `path`.
    package static func check(_ path: String, replaces: Bool) throws(ConfigurationError) {
        let place = ConfigurationPlace(file: path)
        var status = stat()
        guard lstat(path, &status) == 0 else { return }
        guard stat(path, &status) != 0 || status.st_mode & S_IFMT == S_IFREG else {
            throw ConfigurationError(place, "is not a regular file", remedy: "choose another name")
        }
        guard replaces else {
            throw ConfigurationError(
                place,
                "already exists",
                remedy: "choose another name, or overwrite it with --force"
            )
        }
    }

    /// Refuses `path` if it is the same file as one of `others`, by any name or link, or would be once both are
    /// created.
    package static func refuse(_ path: String, ifItIsOneOf others: [String]) throws(ConfigurationError) {
        guard let file = Identity(path), let other = others.first(where: { Identity($0) == file }) else { return }
        throw ConfigurationError(
            ConfigurationPlace(file: path),
            "is the same file as \(other), which this command also uses and never overwrites",
            remedy: "write to another file"
        )
    }

    /// A regular file, or a name in a directory if there is no such file yet.
    private struct Identity: Equatable {
        var device: dev_t
        var inode: ino_t
        var name: Substring = ""

        init?(_ path: String) {
            var status = stat()
            if stat(path, &status) == 0 {
                guard status.st_mode & S_IFMT == S_IFREG else { return nil }
            } else {
                let start = path.lastIndex(of: "/").map { path.index(after: $0) } ?? path.startIndex
                guard stat("\(path[..<start]).", &status) == 0 else { return nil }
                name = path[start...]
            }
            device = status.st_dev
            inode = status.st_ino
        }
    }

    /// A system call failed, and errno has the reason.
    private struct Failure: Error {}

    /// The new file may belong to another group than `source`, so permission for the group alone is not passed on.
    private static func isPrivate(_ source: String) -> Bool {
        var status = stat()
        return stat(source, &status) != 0 || status.st_mode & 0o044 != 0o044
    }

    private static func write(_ text: String, toNew path: String, mode: mode_t) throws(Failure) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        guard descriptor >= 0 else { throw Failure() }
        let bytes = Array(text.utf8)
        let isWritten = Glibc.write(descriptor, bytes, bytes.count) == bytes.count && fsync(descriptor) == 0
        let code = errno
        close(descriptor)
        errno = code
        guard isWritten else { throw Failure() }
    }
}
