import Glibc
import LinuxRuntime

/// Keeps the `capture` of the previous process, which shows why that has ended.
enum FormerCapture {
    /// A file of this size has no packet.
    private static let headerSize = 24

    /// Renames it to the first free name of `PATH.1`, `PATH.2` and so on. A pipe or a link stays.
    static func setAside(_ path: String) throws(SystemCallError) {
        var found = stat()
        guard lstat(path, &found) == 0, found.st_mode & S_IFMT == S_IFREG, found.st_size > headerSize else { return }
        var number = 1
        while lstat("\(path).\(number)", &found) == 0 { number += 1 }
        guard rename(path, "\(path).\(number)") == 0 else {
            throw SystemCallError("move the former capture \(path) aside", code: errno)
        }
    }
}
