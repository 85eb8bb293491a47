import CLinuxNet
import Glibc

/// Unix sockets on which a program of this host answers others, one at each path.
package enum UnixListener {
    /// Listens at `path`, for this user only (mode 0600). A socket that an earlier process left behind is replaced; one that answers is an
    /// error, whose message calls the other program `program`.
    package static func open(_ path: String, of program: String) throws(SystemCallError) -> FileDescriptor {
        let other = linuxnet_unix_connect(path)
        if other >= 0 {
            close(other)
            throw SystemCallError("listen at \(path): another \(program) answers there", code: EADDRINUSE)
        }
        // A file of another kind refuses too.
        var found = stat()
        if -other == ECONNREFUSED, lstat(path, &found) == 0, found.st_mode & S_IFMT == S_IFSOCK { unlink(path) }
        return FileDescriptor(owning: try SystemCallError.check(linuxnet_unix_listen(path), "listen at \(path)"))
    }
}
