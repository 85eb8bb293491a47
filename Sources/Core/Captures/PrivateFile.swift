import Glibc

/// A capture file that only its owner can read.
enum PrivateFile {
    /// Returns the descriptor of a new file; `-` is the standard output. An existing file is replaced and not
    /// truncated, because somebody else may own it or have it open.
    static func create(_ path: String) throws(CaptureError) -> Int32 {
        func checked(_ result: Int32) throws(CaptureError) -> Int32 {
            guard result >= 0 else { throw CaptureError(path: path, reason: String(cString: strerror(errno))) }
            return result
        }
        var status = stat()
        if path == "-" {
            _ = try checked(fstat(STDOUT_FILENO, &status))
            if status.st_mode & S_IFMT == S_IFREG { _ = try checked(fchmod(STDOUT_FILENO, 0o600)) }
            return try checked(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0))
        }
        if lstat(path, &status) == 0 {
            guard status.st_mode & S_IFMT == S_IFREG else {
                throw CaptureError(path: path, reason: "is not a regular file; choose another name, or - for a pipe")
            }
            _ = try checked(unlink(path))
        }
        return try checked(open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600))
    }
}
