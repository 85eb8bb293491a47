import Captures
import WireFormat

/// One line per packet.
public struct TextRenderer {
    /// The format of the second column, with the letters of tshark's `-t`.
    public enum TimeColumn: String, CaseIterable, Sendable {
        /// Seconds since the first frame.
        case relative = "r"
        /// The time of day, without and with the date. All are in UTC, except that `isLocal` makes the first two local.
        case absolute = "a", absoluteWithDate = "ad", utc = "u", utcWithDate = "ud"
        /// Seconds since the previous frame, and since the previous displayed frame.
        case delta = "d", deltaDisplayed = "dd"
        /// Seconds since 1970-01-01 00:00 UTC.
        case epoch = "e"
    }

    /// The time of the packet that was shown last.
    private final class Memory {
        var time: Int64?
    }

    private let times: TimeColumn
    private let isLocal: Bool
    private let memory = Memory()

    public init(times: TimeColumn = .relative) {
        self.init(times: times, isLocal: false)
    }

    /// With `isLocal`, `absolute` and `absoluteWithDate` are in the local time zone.
    public init(times: TimeColumn, isLocal: Bool) {
        self.times = times
        self.isLocal = isLocal && (times == .absolute || times == .absoluteWithDate)
    }

    /// Appends a line for `packet` to `text`: frame, time since the first frame, source and destination, dialect,
    /// message and detail, and the file where there are several.
    public func append(_ packet: Dissection, to text: inout TextBuffer) {
        @inline(always)
        func write(_ line: inout TextWriter) {
            appendPlace(of: packet, to: &line)
            append(packet.content.sourceEndpoint, or: packet.content.source, packet.endpointNames, to: &line)
            line.append(" → ")
            append(packet.content.destinationEndpoint, or: packet.content.destination, packet.endpointNames, to: &line)
            appendMessage(of: packet, to: &line)
        }
        text.write(atMost: Self.placeRoom + 2 * EndpointNames.room &+ messageRoom(of: packet), write)
        if packet.isOfSeveralInputs || packet.isOfSeveralInterfaces { insertOrigin(of: packet, into: &text) }
    }

    /// A source or destination, as far as it is known.
    @inline(always)
    private func append(
        _ endpoint: Endpoint?,
        or address: IPAddress?,
        _ names: EndpointNames,
        to line: inout TextWriter
    ) {
        if let endpoint { names.append(endpoint, to: &line) } else { line = appending(address, to: line) }
    }

    @inline(never)
    private func appending(_ address: IPAddress?, to line: TextWriter) -> TextWriter {
        var line = line
        if let address { line.append(address) } else { line.append("?") }
        return line
    }

    /// The maximum length of frame number and time, including the separator before the addresses.
    private static var placeRoom: Int { TextWriter.Limit.number + TextWriter.Limit.seconds + 32 }

    /// The maximum number of bytes that `appendMessage` writes.
    @inline(__always)
    private func messageRoom(of packet: Dissection) -> Int {
        let remarks =
            packet.problems.byteCount &+ packet.notes.byteCount &+ 5 &* (packet.problems.count &+ packet.notes.count)
        return TextWriter.Limit.name + 32 &+ packet.detail.count &+ remarks
    }

    /// Frame and time since the first frame.
    @inline(__always)
    private func appendPlace(of packet: Dissection, to line: inout TextWriter) {
        line.append(packet.frame, columns: 6)
        line.append(byte: UInt8(ascii: " "))
        if _fastPath(times == .relative) {
            line.append(seconds: packet.relativeTime)
        } else {
            line = appendingTime(of: packet, to: line)
        }
        line.append("  ")
    }

    @inline(never)
    private func appendingTime(of packet: Dissection, to line: TextWriter) -> TextWriter {
        var line = line
        switch times {
        case .relative: line.append(seconds: packet.relativeTime)
        case .epoch: line.append(seconds: packet.time)
        case .delta: line.append(seconds: packet.timeSincePrevious)
        case .deltaDisplayed:
            line.append(seconds: packet.time &- (memory.time ?? packet.time))
            memory.time = packet.time
        case .absolute, .utc, .absoluteWithDate, .utcWithDate:
            var text = TextBuffer()
            let time = isLocal ? CalendarTime(local: packet.time) : CalendarTime(nanoseconds: packet.time)
            if times == .absoluteWithDate || times == .utcWithDate {
                text.append(dateOf: time)
                text.append(" ")
            }
            text.append(timeOf: time)
            text.withBytes { line.append($0) }
        }
        return line
    }

    /// Dialect, message, detail, problems and notes, and the end of the line.
    @inline(__always)
    private func appendMessage(of packet: Dissection, to line: inout TextWriter) {
        line.append("  ")
        if let dialect = packet.dialect { line.append(name: dialect.name) } else { line.append("-") }
        line.append("  ")
        line.append(name: packet.message)
        if packet.detail.count > 0 {
            line.append("  ")
            packet.detail.withBytes { line.append(phrase: $0) }
        }
        for index in 0..<packet.problems.count {
            line.append("  !! ")
            packet.problems.withBytes(at: index) { line.append($0) }
        }
        for index in 0..<packet.notes.count {
            line.append("  [")
            packet.notes.withBytes(at: index) { line.append(phrase: $0) }
            line.append("]")
        }
        line.append("\n")
    }

    /// File and interface, before the end of the line.
    @inline(never)
    private func insertOrigin(of packet: Dissection, into text: inout TextBuffer) {
        text.removeLast()
        append(packet.fileName, to: &text)
        if packet.isOfSeveralInterfaces { append(packet.interfaceName, to: &text) }
        text.append("\n")
    }

    /// Appends the packet's file or interface.
    private func append(_ origin: String?, to text: inout TextBuffer) {
        guard let origin else { return }
        text.append("  <")
        text.append(foreign: origin)
        text.append(">")
    }
}

extension TextBuffer {
    mutating func append(source content: Decapsulation) {
        if let endpoint = content.sourceEndpoint {
            append(endpoint)
        } else if let address = content.source {
            append(address)
        } else {
            append("?")
        }
    }

    mutating func append(destination content: Decapsulation) {
        if let endpoint = content.destinationEndpoint {
            append(endpoint)
        } else if let address = content.destination {
            append(address)
        } else {
            append("?")
        }
    }
}
