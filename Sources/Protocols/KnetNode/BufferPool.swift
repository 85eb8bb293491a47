/// Reusable buffers for reassembly. All peers of a host share the pool, and an idle host holds no buffers.
struct BufferPool: Sendable {
    /// A few buffers are enough, because the members of a ring send in turn.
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

    /// Frees the buffers if none was used since the last call.
    mutating func releaseUnused() {
        if !isInUse { buffers = [] }
        isInUse = false
    }
}
