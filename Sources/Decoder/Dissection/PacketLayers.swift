/// Copies of a datagram's layers, for code that must also judge the packets that the dissector cannot read.
package struct PacketLayers: Sendable {
    package enum Layer: Int, Sendable {
        /// The UDP payload, unless it is a Totem or knet packet without an envelope.
        case datagram
        /// The knet packet, without its envelope.
        case knet
        /// The Totem message, without its envelope, and after knet's reassembly and decompression.
        case totem
    }

    /// It only grows, so that most packets need no allocation.
    private var bytes: [UInt8] = []
    private var count = 0
    private var ranges = InlineArray<3, Range<Int>>(repeating: 0..<0)

    package func has(_ layer: Layer) -> Bool { !ranges[layer.rawValue].isEmpty }

    /// The bytes are empty if the packet has no such layer.
    package func withBytes<Result>(of layer: Layer, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        bytes.withUnsafeBytes { body(UnsafeRawBufferPointer(rebasing: $0[ranges[layer.rawValue]])) }
    }

    @inline(never)
    mutating func add(_ layer: Layer, _ content: UnsafeRawBufferPointer) {
        let range = count..<count + content.count
        if bytes.count < range.upperBound { bytes += repeatElement(0, count: range.upperBound - bytes.count) }
        bytes.withUnsafeMutableBytes { UnsafeMutableRawBufferPointer(rebasing: $0[range]).copyMemory(from: content) }
        ranges[layer.rawValue] = range
        count = range.upperBound
    }

    mutating func removeAll() {
        count = 0
        ranges = InlineArray(repeating: 0..<0)
    }
}
