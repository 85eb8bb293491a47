import WireFormat

/// A cache of formatted endpoints, because a capture has few of them and every packet has two. The table has a fixed
/// size and is indexed by a hash of the address; a collision evicts the older entry.
final class EndpointNames {
    /// The longest text: an IPv6 address of 39 characters in brackets, a colon and a port. This many bytes are always
    /// copied.
    static let room = 48

    private struct Entry {
        var text = InlineArray<48, UInt8>(repeating: 0)
        /// Length of the text.
        var count = 0
        /// An IPv4 endpoint as one number. It never equals the value for an empty slot or for an IPv6 endpoint.
        var number = UInt64.max
        var ipv6: Endpoint?
    }

    private static let size = 256
    private let entries: UnsafeMutablePointer<Entry>
    private var scratch = TextBuffer()

    init() {
        entries = .allocate(capacity: Self.size)
        entries.initialize(repeating: Entry(), count: Self.size)
    }

    deinit {
        entries.deallocate()
    }

    /// Appends `endpoint` as `TextBuffer.append` does; `writer` has room for `room` bytes.
    @inline(__always)
    func append(_ endpoint: Endpoint, to writer: inout TextWriter) {
        let number = endpoint.address.bits ^ UInt64(endpoint.port) << 40
        // An index below `size`: the upper eight bits of the product, which depend on all input bits.
        let entry = entries + Int((number &* 0x9E37_79B9_7F4A_7C15) >> 56)
        if _slowPath(endpoint.address.family != .ipv4 || entry.pointee.number != number) {
            fill(entry, endpoint, number)
        }
        withUnsafePointer(to: &entry.pointee.text) {
            UnsafeMutableRawPointer(writer.place).copyMemory(from: $0, byteCount: Self.room)
        }
        writer.advance(entry.pointee.count)
    }

    @inline(never)
    private func fill(_ entry: UnsafeMutablePointer<Entry>, _ endpoint: Endpoint, _ number: UInt64) {
        guard entry.pointee.ipv6 != endpoint else { return }
        scratch.removeAll()
        scratch.append(endpoint)
        (entry.pointee.number, entry.pointee.ipv6) = endpoint.address.family == .ipv4 ? (number, nil) : (.max, endpoint)
        entry.pointee.count = scratch.count
        for (index, byte) in scratch.bytes.prefix(Self.room).enumerated() { entry.pointee.text[index] = byte }
    }
}
