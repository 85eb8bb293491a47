import Glibc
import LinuxRuntime

/// A temporary file without a name, so that the passwords in a CIB are gone however this process ends.
final class PrivateFile {
    /// A path by which a child of this process, but no other user, can open the file.
    let path: String
    private let descriptor: FileDescriptor

    init(_ text: String = "") throws(ClusterTool.Failure) {
        let directory = getenv("TMPDIR").map { String(cString: $0) } ?? "/tmp"
        var name = Array("\(directory)/ringbridge-XXXXXX".utf8CString)
        let number = mkstemp(&name)
        guard number >= 0 else { throw Self.failure("create a file in \(directory)") }
        unlink(name)
        _ = fcntl(number, F_SETFD, FD_CLOEXEC)
        descriptor = FileDescriptor(owning: number)
        // /proc may belong to another PID namespace, where this process has another id than getpid() returns.
        var process = [UInt8](repeating: 0, count: 32)
        let length = process.withUnsafeMutableBytes {
            readlink("/proc/self", $0.assumingMemoryBound(to: CChar.self).baseAddress!, $0.count)
        }
        path = "/proc/\(String(decoding: process.prefix(max(length, 0)), as: UTF8.self))/fd/\(number)"
        guard length > 0 else { throw Self.failure("read /proc/self") }
        var text = text
        let isWritten = text.withUTF8 { bytes in
            var offset = 0
            while offset < bytes.count, let start = bytes.baseAddress {
                let count = write(number, start + offset, bytes.count - offset)
                guard count > 0 else { return false }
                offset += count
            }
            return true
        }
        guard isWritten else { throw Self.failure("write a copy of the CIB to \(directory)") }
    }

    /// Its first `limit` bytes.
    func text(limit: Int) -> String {
        let size = min(Int(lseek(descriptor.number, 0, SEEK_END)), limit)
        guard size > 0 else { return "" }
        return String(unsafeUninitializedCapacity: size) { max(pread(descriptor.number, $0.baseAddress, size, 0), 0) }
    }

    private static func failure(_ operation: String) -> ClusterTool.Failure {
        ClusterTool.Failure(SystemCallError(operation, code: errno).description)
    }
}
