import CLinuxNet
import Glibc

/// Listening Unix sockets, with at most one program per path.
package enum UnixListener {
    /// Listens at `path`, for this user only (mode 0600). A stale socket is replaced. A live one is an error, whose
    /// message names its owner as `program`.
    package static func open(_ path: String, of program: String) throws(SystemCallError) -> FileDescriptor {
        let other = linuxnet_unix_connect(path)
        if other >= 0 {
            close(other)
            throw SystemCallError("listen at \(path): another \(program) answers there", code: EADDRINUSE)
        }
        // A file that is not a socket also gives ECONNREFUSED.
        var found = stat()
        if -other == ECONNREFUSED, lstat(path, &found) == 0, found.st_mode & S_IFMT == S_IFSOCK { unlink(path) }
        return FileDescriptor(owning: try SystemCallError.check(linuxnet_unix_listen(path), "listen at \(path)"))
    }
}
