import Captures
import Dissection
import Glibc

/// Buffered text for standard output.
struct StandardOutput {
    /// The reader has closed the pipe.
    struct Closed: Error {}

    private static let pieceSize = 1 << 16

    /// The text that has not been written yet.
    var text = TextBuffer()

    init() {
        // A closed pipe is an error of write(2), not a signal.
        signal(SIGPIPE, SIG_IGN)
        text.reserve(2 * Self.pieceSize)
    }

    var isFull: Bool { text.count >= Self.pieceSize }

    /// Writes the buffer. Throws `Closed` if the reader has closed the pipe.
    mutating func flush() throws {
        defer { text.removeAll() }
        var written = 0
        while written < text.count {
            let count = text.bytes.withUnsafeBytes {
                write(STDOUT_FILENO, $0.baseAddress.map { $0 + written }, $0.count - written)
            }
            if count > 0 {
                written += count
            } else if errno == EPIPE {
                throw Closed()
            } else if errno != EINTR {
                throw CaptureError(path: "standard output", reason: String(cString: strerror(errno)))
            }
        }
    }
}
