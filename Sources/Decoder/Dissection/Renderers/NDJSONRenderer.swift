import Captures
import WireFormat

/// One JSON object per packet, on one line. The keys, their order and their meaning are a stable interface:
/// docs/analysis/decoding.md.
public struct NDJSONRenderer {
    private let fields = JSONFieldWriter()

    public init() {}

    /// Appends the packet's object and a newline to `text`.
    public mutating func append(_ packet: Dissection, to text: inout TextBuffer) {
        let limits = TextWriter.Limit.self
        let placeRoom = limits.number + limits.seconds + 32
        // Names of protocols, dialects and messages, and numbers; none needs escapes.
        let names = packet.content.protocols.count + packet.upperProtocols.count + packet.alternatives.count + 2
        let identityRoom = names * (limits.name + 3) + 2 * limits.number + limits.ring + 128
        if !packet.isOfSeveralInputs, packet.interface == nil, let source = packet.content.sourceEndpoint,
            let destination = packet.content.destinationEndpoint
        {
            // The common case is written in one step.
            @inline(always)
            func write(_ line: inout TextWriter) {
                appendPlace(of: packet, to: &line)
                append(source, destination, packet.endpointNames, to: &line)
                appendIdentity(of: packet, to: &line)
            }
            text.write(atMost: placeRoom + 2 * EndpointNames.room + 64 + identityRoom, write)
        } else {
            text.write(atMost: placeRoom) { appendPlace(of: packet, to: &$0) }
            append(",\"file\":", packet.fileName, to: &text)
            append(",\"interface\":", packet.interfaceName, to: &text)
            appendAddresses(of: packet, to: &text)
            text.write(atMost: identityRoom) { appendIdentity(of: packet, to: &$0) }
        }
        if !packet.carries.isEmpty { appendCarried(by: packet, to: &text) }
        text.append("],\"fields\":")
        fields.append(packet.tree, nodes: 0..<packet.ownNodes, to: &text)
        text.append(",\"summary\":\"")
        packet.appendSummary(to: &text, escaped: true)
        guard packet.hasRemarks else { return text.append("\",\"problems\":[],\"notes\":[]}\n") }
        text.append("\",\"problems\":")
        append(packet.problems, to: &text)
        text.append(",\"notes\":")
        append(packet.notes, to: &text)
        text.append("}\n")
    }

    /// Frame and time.
    @inline(__always)
    private func appendPlace(of packet: Dissection, to line: inout TextWriter) {
        line.append("{\"frame\":")
        line.append(packet.frame)
        line.append(",\"time\":")
        line.append(seconds: packet.time)
    }

    /// Appends the source and destination of a packet with ports.
    @inline(__always)
    private func append(_ source: Endpoint, _ destination: Endpoint, _ names: EndpointNames, to line: inout TextWriter)
    {
        line.append(",\"source\":\"")
        names.append(source, to: &line)
        line.append("\",\"destination\":\"")
        names.append(destination, to: &line)
        line.append("\"")
    }

    /// Appends the source and destination, if there are any.
    private func appendAddresses(of packet: Dissection, to text: inout TextBuffer) {
        if let source = packet.content.sourceEndpoint, let destination = packet.content.destinationEndpoint {
            text.write(atMost: 2 * EndpointNames.room + 64) {
                append(source, destination, packet.endpointNames, to: &$0)
            }
        } else {
            text.append(",\"source\":")
            append(optional: packet.content.source != nil, to: &text) { $0.append(source: packet.content) }
            text.append(",\"destination\":")
            append(optional: packet.content.destination != nil, to: &text) { $0.append(destination: packet.content) }
        }
    }

    /// Appends the messages that the packet completes above the outer protocol.
    private func appendCarried(by packet: Dissection, to text: inout TextBuffer) {
        for (index, carried) in packet.carries.enumerated() {
            if index > 0 { text.append(",") }
            text.append("{\"message\":\"")
            text.append(carried.message)
            text.append("\",\"sender\":")
            text.append(carried.sender)
            text.append(",\"fields\":")
            fields.append(packet.tree, nodes: carried.contentNodes, to: &text)
            text.append("}")
        }
    }

    /// Appends protocols, dialect, message, node, ring and length. The carried messages follow them.
    @inline(__always)
    private func appendIdentity(of packet: Dissection, to line: inout TextWriter) {
        line.append(",\"protocols\":[")
        var isFirst = true
        if packet.content.protocols == .ethernetDatagram {
            line.append("\"eth\",\"ip\",\"udp\"")
            isFirst = false
        } else {
            for layer in packet.content.protocols {
                if !isFirst { line.append(byte: UInt8(ascii: ",")) }
                isFirst = false
                line.append(quoted: layer.name)
            }
        }
        for name in packet.upperProtocols {
            if !isFirst { line.append(byte: UInt8(ascii: ",")) }
            isFirst = false
            line.append(quoted: name)
        }
        line.append("],\"dialect\":")
        if let dialect = packet.dialect { line.append(quoted: dialect.name) } else { line.append("null") }
        line.append(",\"alternatives\":[")
        isFirst = true
        for dialect in packet.alternatives {
            if !isFirst { line.append(byte: UInt8(ascii: ",")) }
            isFirst = false
            line.append(quoted: dialect.name)
        }
        line.append("],\"message\":")
        line.append(quoted: packet.message)
        line.append(",\"node\":")
        if let node = packet.node { line.append(node) } else { line.append("null") }
        line.append(",\"ring\":")
        if let ring = packet.ring {
            line.append(byte: UInt8(ascii: "\""))
            line.append(ring)
            line.append(byte: UInt8(ascii: "\""))
        } else {
            line.append("null")
        }
        line.append(",\"length\":")
        if packet.content.sourceEndpoint != nil { line.append(packet.content.length) } else { line.append("null") }
        line.append(",\"carries\":[")
    }

    /// Appends a member unless its value is nil. Names may contain any character.
    private func append(_ key: StaticString, _ name: String?, to text: inout TextBuffer) {
        guard var name else { return }
        text.append(key)
        name.withUTF8 { text.append(quotedForeign: UnsafeRawBufferPointer($0)) }
    }

    private func append(optional isPresent: Bool, to text: inout TextBuffer, _ body: (inout TextBuffer) -> Void) {
        guard isPresent else { return text.append("null") }
        text.append("\"")
        body(&text)
        text.append("\"")
    }

    private func append(_ list: TextList, to text: inout TextBuffer) {
        guard !list.isEmpty else { return text.append("[]") }
        text.append("[")
        for index in 0..<list.count {
            if index > 0 { text.append(",") }
            list.withBytes(at: index) { text.append(quoted: $0) }
        }
        text.append("]")
    }
}
