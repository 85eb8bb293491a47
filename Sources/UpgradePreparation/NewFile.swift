import Configuration
import Glibc
import Reporting

/// Writes a file whole or not at all.
public enum NewFile {
    /// Writes `text` to `path`; a file that is there already only when `replaces` says so. A file that is made from the
    /// one at `source` is readable by others only if that one is.
    public static func write(_ text: String, to path: String, replaces: Bool, madeFrom source: String? = nil) throws(ConfigurationError) {
        let place = ConfigurationPlace(file: path)
        guard replaces || access(path, F_OK) != 0 else {
            throw ConfigurationError(place, "is there already", remedy: "name another file, or replace it with --force")
        }
        // Beside it first, so that a full disk leaves the old file as it was.
        let temporary = "\(path).\(getpid())"
        let permissions: mode_t = source.map { mode(like: $0) } ?? 0o644
        do {
            try write(text, toNew: temporary, mode: permissions)
            guard rename(temporary, path) == 0 else { throw Failure() }
        } catch {
            let reason = String(cString: strerror(errno))
            unlink(temporary)
            throw ConfigurationError(place, "cannot be written: \(reason)", remedy: "check the folder and its free space")
        }
    }

    /// A system call failed; errno tells why.
    private struct Failure: Error {}

    /// The new file may belong to another group than `source`, so permission for the group alone is not passed on.
    private static func mode(like source: String) -> mode_t {
        var status = stat()
        guard stat(source, &status) == 0, status.st_mode & 0o044 == 0o044 else { return 0o600 }
        return 0o644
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
