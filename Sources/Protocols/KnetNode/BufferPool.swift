/// Memory for messages that are put together, which is used again. All peers of a host share it, and an idle host has none.
struct BufferPool: Sendable {
    /// Buffers that are kept: a ring's members send one after the other.
    private static let limit = 4

    private var buffers: [[UInt8]] = []
    private var isInUse = false

    mutating func take() -> [UInt8] {
        isInUse = true
        return buffers.popLast() ?? []
    }

    mutating func give(_ buffer: consuming [UInt8]) {
        if buffers.count < Self.limit { buffers.append(buffer) }
    }

    /// Gives the memory back when none was taken since the last call.
    mutating func releaseUnused() {
        if !isInUse { buffers = [] }
        isInUse = false
    }
}
