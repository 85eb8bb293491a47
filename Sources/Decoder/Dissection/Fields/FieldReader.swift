import Captures
import WireFormat

/// A value of a field or key in one packet. Its pointers are valid only during the callback.
enum FieldDatum {
    case unsigned(UInt64)
    case signed(Int64)
    /// Nanoseconds.
    case time(Int64)
    case address(IPAddress)
    /// Text of a protocol up to its first NUL.
    case text(UnsafeRawBufferPointer)
    case bytes(UnsafeRawBufferPointer)
    /// A structure, protocol or message that is present.
    case present
}

extension FieldDatum {
    /// Interprets a number according to its format.
    init(_ number: UInt64, _ format: FieldFormat) {
        if case .ipAddress = format {
            self = .address(IPAddress(ipv4: UInt32(truncatingIfNeeded: number)))
        } else {
            self = .unsigned(number)
        }
    }

    /// Interprets a field's bytes according to its format.
    init(_ run: UnsafeRawBufferPointer, _ format: FieldFormat) {
        switch format {
        case .text: self = .text(UnsafeRawBufferPointer(rebasing: run.prefix { $0 != 0 }))
        case .ipAddress: self = IPAddress(networkBytes: run).map { .address($0) } ?? .bytes(run)
        default: self = .bytes(run)
        }
    }
}

/// Looks up values in packets by name. A field is found only if it is in the dissector's `selection`. In steady state
/// it allocates nothing.
struct FieldReader {
    /// Receives a value, and returns whether to continue with the next one.
    typealias Body = (FieldDatum, Style) -> Bool

    /// How a value is to be shown.
    struct Style {
        var format = FieldFormat.decimal
        /// Its width on the wire in bytes; 0 for a derived value.
        var width = 0
    }

    private var scratch = TextBuffer()

    /// The location of a reference's values, in plain words of memory because it is read for every packet.
    enum Source {
        case key(PacketKey)
        /// A field or structure by its number.
        case number(Int32, isInHeaders: Bool)
        case `protocol`(StaticString, number: Int32)
        /// A message by its index in `messages`.
        case message(Int32)
        case nothing
    }

    /// A message to look for: its protocol and name, and the full name that carried messages use.
    private struct MessageName {
        var protocolName: StaticString
        var name: String
        var qualifiedName: String
    }

    private var messages: [MessageName] = []

    /// Where the values of `reference` are, for this reader.
    mutating func source(of reference: FieldReference) -> Source {
        switch reference.target {
        case .key(let key): return .key(key)
        case .field, .group: return reference.number.map { .number($0, isInHeaders: reference.isInHeaders) } ?? .nothing
        case .protocol(let name): return reference.number.map { .protocol(name, number: $0) } ?? .nothing
        case .message(let protocolName, let name, let qualifiedName):
            messages.append(MessageName(protocolName: protocolName, name: name, qualifiedName: qualifiedName))
            return .message(Int32(messages.count - 1))
        }
    }

    /// Passes each value of `source` in `packet` to `body`, in wire order, until `body` returns false.
    @inline(__always)
    mutating func forEachValue(of source: Source, in packet: Dissection, _ body: Body) {
        switch source {
        case .key(let key): read(key, packet, body)
        case .number(let number, let isInHeaders):
            let tree = isInHeaders ? packet.headers : packet.tree
            tree.forEachSelected(number, body)
        case .protocol(let name, let number):
            if packet.isOf(protocol: name) || packet.tree.hasSelected(number) { _ = body(.present, Style()) }
        case .message(let place): read(messages[Int(place)], packet, body)
        case .nothing: return
        }
    }

    private func read(_ message: MessageName, _ packet: Dissection, _ body: Body) {
        if packet.message.isEqual(to: message.name), packet.isOf(protocol: message.protocolName),
            !body(.present, Style())
        {
            return
        }
        for carried in packet.carries where carried.message.isEqual(to: message.qualifiedName) {
            guard body(.present, Style()) else { return }
        }
    }

    static func withDatum<Result>(
        _ value: FieldValue,
        _ format: FieldFormat,
        _ tree: FieldTree,
        _ index: Int,
        _ body: (FieldDatum) -> Result
    ) -> Result {
        switch value {
        case .unsigned(let number): return body(FieldDatum(number, format))
        case .signed(let number): return body(.signed(number))
        case .bytes(let range):
            return tree.withBytes(ofNode: index) {
                body(FieldDatum(UnsafeRawBufferPointer(rebasing: $0[range.range]), format))
            }
        }
    }

    private mutating func read(_ key: PacketKey, _ packet: Dissection, _ body: Body) {
        switch key {
        case .frameNumber, .frame: _ = body(.unsigned(UInt64(packet.frame)), Style())
        case .frameTime, .time: _ = body(.time(packet.time), Style())
        case .frameCalendarTime: built(body) { $0.append(monthAndTime: CalendarTime(nanoseconds: packet.time)) }
        case .frameRelativeTime: _ = body(.time(packet.relativeTime), Style())
        case .frameTimeDelta: _ = body(.time(packet.timeSincePrevious), Style())
        case .frameInterface, .interface: Self.emit(packet.interfaceName, to: body)
        case .frameComment:
            for var comment in packet.comments {
                guard comment.withUTF8({ body(.text(UnsafeRawBufferPointer($0)), Style(format: .text)) }) else {
                    return
                }
            }
        case .file: Self.emit(packet.fileName, to: body)
        case .frameLength: _ = body(.unsigned(UInt64(packet.frameLength.original)), Style())
        case .frameRecordedLength: _ = body(.unsigned(UInt64(packet.frameLength.recorded)), Style())
        case .frameProtocols: built(body) { $0.append(protocolsOf: packet, separator: ":") }
        case .source: if packet.content.source != nil { built(body) { $0.append(source: packet.content) } }
        case .destination:
            if packet.content.destination != nil { built(body) { $0.append(destination: packet.content) } }
        case .protocols:
            for layer in packet.content.protocols { guard Self.emit(layer.name, to: body) else { return } }
            for name in packet.upperProtocols { guard Self.emit(name, to: body) else { return } }
        case .dialect: if let dialect = packet.dialect { _ = Self.emit(dialect.name, to: body) }
        case .alternatives:
            for dialect in packet.alternatives { guard Self.emit(dialect.name, to: body) else { return } }
        case .message: _ = Self.emit(packet.message, to: body)
        case .node: if let node = packet.node { _ = body(.unsigned(UInt64(node)), Style()) }
        case .ring: if let ring = packet.ring { built(body) { $0.append(ring) } }
        case .length:
            if packet.content.kind == .datagram { _ = body(.unsigned(UInt64(packet.content.length)), Style()) }
        case .carriedMessage:
            for carried in packet.carries { guard Self.emit(carried.message, to: body) else { return } }
        case .carriedSender:
            for carried in packet.carries { guard body(.unsigned(UInt64(carried.sender)), Style()) else { return } }
        case .summary: built(body) { packet.appendSummary(to: &$0) }
        case .problems: emit(packet.problems, to: body)
        case .notes: emit(packet.notes, to: body)
        case .ipSource, .ipv6Source:
            _ = Self.emit(packet.content.source, of: key == .ipSource ? .ipv4 : .ipv6, to: body)
        case .ipDestination, .ipv6Destination:
            _ = Self.emit(packet.content.destination, of: key == .ipDestination ? .ipv4 : .ipv6, to: body)
        case .ipAddress, .ipv6Address:
            let family: IPAddress.Family = key == .ipAddress ? .ipv4 : .ipv6
            if Self.emit(packet.content.source, of: family, to: body) {
                _ = Self.emit(packet.content.destination, of: family, to: body)
            }
        case .udpSourcePort, .tcpSourcePort:
            if key.hasPorts(packet.content) { _ = body(.unsigned(UInt64(packet.content.sourcePort)), Style()) }
        case .udpDestinationPort, .tcpDestinationPort:
            if key.hasPorts(packet.content) { _ = body(.unsigned(UInt64(packet.content.destinationPort)), Style()) }
        case .udpPort, .tcpPort:
            guard key.hasPorts(packet.content), body(.unsigned(UInt64(packet.content.sourcePort)), Style()) else {
                return
            }
            _ = body(.unsigned(UInt64(packet.content.destinationPort)), Style())
        }
    }

    private static func emit(_ address: IPAddress?, of family: IPAddress.Family, to body: Body) -> Bool {
        guard let address, address.family == family else { return true }
        return body(.address(address), Style(format: .ipAddress))
    }

    private static func emit(_ text: StaticString, to body: Body) -> Bool {
        body(.text(UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)), Style(format: .text))
    }

    private static func emit(_ text: String?, to body: Body) {
        guard var text else { return }
        text.withUTF8 { _ = body(.text(UnsafeRawBufferPointer($0)), Style(format: .text)) }
    }

    private func emit(_ list: TextList, to body: Body) {
        for index in 0..<list.count {
            guard list[index].withUnsafeBytes({ body(.text($0), Style(format: .text)) }) else { return }
        }
    }

    private mutating func built(_ body: Body, _ build: (inout TextBuffer) -> Void) {
        scratch.removeAll()
        build(&scratch)
        scratch.bytes.withUnsafeBytes { _ = body(.text($0), Style(format: .text)) }
    }
}

extension PacketKey {
    /// Whether `content` has ports of the key's transport protocol.
    fileprivate func hasPorts(_ content: Decapsulation) -> Bool {
        switch self {
        case .tcpSourcePort, .tcpDestinationPort, .tcpPort: content.kind == .segment
        default: content.kind == .datagram
        }
    }
}

extension StaticString {
    func isEqual(to other: String) -> Bool {
        var other = other
        return other.withUTF8 { $0.elementsEqual(UnsafeBufferPointer(start: utf8Start, count: utf8CodeUnitCount)) }
    }
}

extension Dissection {
    /// Whether the packet itself is of the protocol called `name`.
    func isOf(protocol name: StaticString) -> Bool {
        content.protocols.contains { $0.name.isEqual(to: name) } || upperProtocols.contains { $0.isEqual(to: name) }
    }
}

extension TextBuffer {
    /// The names of the packet's protocols, from the outside in.
    mutating func append(protocolsOf packet: Dissection, separator: StaticString) {
        var isFirst = true
        for layer in packet.content.protocols {
            if !isFirst { append(separator) }
            isFirst = false
            append(layer.name)
        }
        for name in packet.upperProtocols {
            if !isFirst { append(separator) }
            isFirst = false
            append(name)
        }
    }
}
