import Glibc

/// Reads lines from a descriptor without blocking.
package struct LineInput {
    private var pending: [UInt8] = []
    /// Set when the other end has closed.
    package private(set) var isAtEnd = false

    /// The maximum line length. A longer line is dropped entirely and counted.
    package static let limit = 4 << 20
    private var dropped = 0
    /// Whether the rest of an overlong line is still to come.
    private var isSkipping = false

    package init() {}

    /// Reads once from `descriptor`, which is ready, and returns the lines that are complete.
    package mutating func read(from descriptor: Int32) -> [String] {
        var buffer = [UInt8](repeating: 0, count: 65_536)
        let count = Glibc.read(descriptor, &buffer, buffer.count)
        if count <= 0 {
            guard count == 0 || (errno != EAGAIN && errno != EINTR) else { return [] }
            isAtEnd = true
            defer { pending.removeAll() }
            return pending.isEmpty ? [] : [String(decoding: pending, as: UTF8.self)]
        }
        // The bytes already pending contain no newline.
        var searched = pending.count
        pending += buffer[..<count]
        var lines: [String] = []
        var start = 0
        while let end = pending[searched...].firstIndex(of: UInt8(ascii: "\n")) {
            if isSkipping {
                isSkipping = false
            } else if end - start > Self.limit {
                dropped += 1
            } else {
                lines.append(String(decoding: pending[start..<end], as: UTF8.self))
            }
            start = end + 1
            searched = start
        }
        pending.removeFirst(start)
        if pending.count > Self.limit, !isSkipping {
            isSkipping = true
            dropped += 1
        }
        if isSkipping { pending.removeAll() }
        return lines
    }

    /// How many lines were too long since the last call.
    package mutating func takeDropped() -> Int {
        defer { dropped = 0 }
        return dropped
    }
}
