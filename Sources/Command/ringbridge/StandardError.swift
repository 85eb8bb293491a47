import Glibc
import Reporting

/// Unbuffered output to standard error.
enum StandardError {
    /// Writes the lines of a message that may quote file names, with their control characters escaped.
    static func report(_ message: String) {
        write(
            message.split(separator: "\n", omittingEmptySubsequences: false).map { "\(String($0).visible)\n" }.joined()
        )
    }

    static func write(_ text: String) {
        var bytes = Array(text.utf8)[...]
        while !bytes.isEmpty {
            let count = bytes.withUnsafeBytes { Glibc.write(STDERR_FILENO, $0.baseAddress, $0.count) }
            guard count > 0 || errno == EINTR else { return }
            bytes = bytes.dropFirst(max(count, 0))
        }
    }
}
