import Captures
import WireFormat

/// Two lines per packet for Elasticsearch's bulk API, like tshark's `-T ek`: the index action, and the document.
///
/// A document has one layer per protocol. A field's key is the protocol and the full name, with underscores. A repeated
/// field is an array. Unlike in tshark's output, numbers are JSON numbers, and the index line has no `_type`, which
/// Elasticsearch 8 rejects.
public struct ElasticRenderer: PacketRenderer {
    private let fields = FlatFieldWriter()
    /// The day of the previous packet, in days since 1970, and its formatted date. Cached, because the day rarely
    /// changes.
    private var day: Int64?
    private var date = TextBuffer()

    private static let nanosecondsPerDay: Int64 = 86_400_000_000_000

    public init() {}

    public var needsFrames: Bool { true }

    public mutating func append(_ packet: Dissection, to text: inout TextBuffer) {
        let day = packet.time / Self.nanosecondsPerDay
        // Before 1970, the truncating division does not distinguish days.
        if day != self.day || packet.time < 0 {
            self.day = day
            date.removeAll()
            date.append(dateOf: CalendarTime(nanoseconds: packet.time))
        }
        text.append("{\"index\":{\"_index\":\"packets-")
        text.append(contentsOf: date)
        appendFrame(of: packet, to: &text)
        fields.append(packet.headers, to: &text)
        fields.append(packet.tree, to: &text)
        appendMeaning(of: packet, to: &text)
        text.append("}}\n")
    }

    /// Appends the end of the index line and the frame layer.
    private func appendFrame(of packet: Dissection, to text: inout TextBuffer) {
        let limits = TextWriter.Limit.self
        let protocolCount = packet.content.protocols.count + packet.upperProtocols.count
        text.write(atMost: 256 + 4 * limits.number + 2 * limits.seconds + protocolCount * (limits.name + 1)) { line in
            line.append("\"}}\n{\"timestamp\":\"")
            line.append(packet.time / 1_000_000)
            line.append("\",\"layers\":{\"frame\":{\"frame_frame_number\":")
            line.append(packet.frame)
            line.append(",\"frame_frame_time_epoch\":\"")
            line.append(seconds: packet.time)
            line.append("\",\"frame_frame_time_relative\":\"")
            line.append(seconds: packet.relativeTime)
            line.append("\",\"frame_frame_len\":")
            line.append(packet.frameLength.original)
            line.append(",\"frame_frame_cap_len\":")
            line.append(packet.frameLength.recorded)
            line.append(",\"frame_frame_protocols\":\"")
            var isFirst = true
            for layer in packet.content.protocols {
                if !isFirst { line.append(byte: UInt8(ascii: ":")) }
                isFirst = false
                line.append(name: layer.name)
            }
            for name in packet.upperProtocols {
                if !isFirst { line.append(byte: UInt8(ascii: ":")) }
                isFirst = false
                line.append(name: name)
            }
            line.append("\"}")
        }
    }

    /// Appends the `ringbridge` layer, which summarises the packet. Members without a value are omitted.
    private func appendMeaning(of packet: Dissection, to text: inout TextBuffer) {
        text.append(",\"ringbridge\":{")
        appendAddresses(of: packet, to: &text)
        let limits = TextWriter.Limit.self
        let names = packet.alternatives.count + 2
        text.write(atMost: 256 + names * (limits.name + 3) + 2 * limits.number + limits.ring) { line in
            if let dialect = packet.dialect {
                line.append("\"ringbridge_dialect\":")
                line.append(quoted: dialect.name)
                line.append(byte: UInt8(ascii: ","))
            }
            if !packet.alternatives.isEmpty {
                line.append("\"ringbridge_alternatives\":")
                append(packet.alternatives, to: &line)
                line.append(byte: UInt8(ascii: ","))
            }
            line.append("\"ringbridge_message\":")
            line.append(quoted: packet.message)
            if let node = packet.node {
                line.append(",\"ringbridge_node\":")
                line.append(node)
            }
            if let ring = packet.ring {
                line.append(",\"ringbridge_ring\":\"")
                line.append(ring)
                line.append(byte: UInt8(ascii: "\""))
            }
            if packet.content.kind == .datagram {
                line.append(",\"ringbridge_length\":")
                line.append(packet.content.length)
            }
        }
        if !packet.carries.isEmpty {
            append(",\"ringbridge_carries_message\":", packet.carries, to: &text) { $1.append(quoted: $0.message) }
            append(",\"ringbridge_carries_sender\":", packet.carries, to: &text) { $1.append($0.sender) }
        }
        text.append(",\"ringbridge_summary\":\"")
        packet.appendSummary(to: &text, escaped: true)
        text.append("\"")
        append(",\"ringbridge_problems\":", packet.problems, to: &text)
        append(",\"ringbridge_notes\":", packet.notes, to: &text)
        text.append("}")
    }

    private func appendAddresses(of packet: Dissection, to text: inout TextBuffer) {
        if let source = packet.content.sourceEndpoint, let destination = packet.content.destinationEndpoint {
            text.write(atMost: 2 * EndpointNames.room + 64) { line in
                line.append("\"ringbridge_source\":\"")
                packet.endpointNames.append(source, to: &line)
                line.append("\",\"ringbridge_destination\":\"")
                packet.endpointNames.append(destination, to: &line)
                line.append("\",")
            }
            return
        }
        if packet.content.source != nil {
            text.append("\"ringbridge_source\":\"")
            text.append(source: packet.content)
            text.append("\",")
        }
        if packet.content.destination != nil {
            text.append("\"ringbridge_destination\":\"")
            text.append(destination: packet.content)
            text.append("\",")
        }
    }

    /// Appends a single name as a string, and several as an array.
    private func append(_ dialects: DialectSequence, to line: inout TextWriter) {
        if dialects.count > 1 { line.append(byte: UInt8(ascii: "[")) }
        for (index, dialect) in dialects.enumerated() {
            if index > 0 { line.append(byte: UInt8(ascii: ",")) }
            line.append(quoted: dialect.name)
        }
        if dialects.count > 1 { line.append(byte: UInt8(ascii: "]")) }
    }

    private func append(_ key: StaticString, _ list: TextList, to text: inout TextBuffer) {
        guard !list.isEmpty else { return }
        append(key, 0..<list.count, to: &text) { $1.append(quoted: list[$0]) }
    }

    /// A member with one value, or with an array of several.
    private func append<Values: RandomAccessCollection>(
        _ key: StaticString,
        _ values: Values,
        to text: inout TextBuffer,
        _ body: (Values.Element, inout TextBuffer) -> Void
    ) {
        text.append(key)
        if values.count > 1 { text.append("[") }
        for (index, value) in values.enumerated() {
            if index > 0 { text.append(",") }
            body(value, &text)
        }
        if values.count > 1 { text.append("]") }
    }
}

extension TextBuffer {
    /// A value as JSON: numbers as numbers, everything else as text.
    mutating func append(json datum: FieldDatum, _ style: FieldReader.Style) {
        switch datum {
        case .unsigned(let number): append(number)
        case .signed(let number): append(number)
        case .time(let time): append(seconds: time)
        case .address(let address):
            append("\"")
            append(address)
            append("\"")
        case .text(let run): append(quotedForeign: run)
        case .bytes(let run):
            append("\"")
            append(run, style.format)
            append("\"")
        case .present: append("true")
        }
    }
}
