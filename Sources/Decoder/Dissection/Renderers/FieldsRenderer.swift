import WireFormat

/// Selected fields, one line per packet: tshark's `-T fields`, and CSV.
public struct FieldsRenderer: PacketRenderer {
    public struct Options: Sendable {
        /// Which of several values are shown.
        public enum Occurrence: Sendable {
            case first, last, all
        }

        /// Whether the first line lists the field names.
        public var hasHeader = false
        /// Whether the output begins with the byte order mark of UTF-8.
        public var hasByteOrderMark = false
        /// The separator between fields.
        public var separator = UInt8(ascii: "\t")
        /// The separator between the values of one field.
        public var aggregator = UInt8(ascii: ",")
        public var occurrence = Occurrence.all
        /// The quote character around every field.
        public var quote: UInt8?
        /// Whether quoting and line endings follow RFC 4180.
        public var isCSV = false

        /// tshark's defaults.
        public init() {}

        /// Comma-separated values with a header (RFC 4180).
        public static var csv: Options {
            var options = Options()
            options.hasHeader = true
            options.separator = UInt8(ascii: ",")
            options.isCSV = true
            return options
        }
    }

    /// The fields of `-T csv` if none are selected.
    public static let defaultNames = [
        "frame.number", "frame.time_epoch", "source", "destination", "dialect", "message", "node", "ring", "length",
        "summary", "problems",
        "notes",
    ]

    private let fields: [FieldReference]
    private let sources: [FieldReader.Source]
    private let options: Options
    private var reader: FieldReader
    private var scratch = TextBuffer()

    public init(_ fields: [FieldReference], options: Options = Options()) {
        self.fields = fields
        var reader = FieldReader()
        sources = fields.map { reader.source(of: $0) }
        self.reader = reader
        self.options = options
    }

    public var interest: Interest { [] }

    public var references: [FieldReference] { fields }

    public mutating func begin(to text: inout TextBuffer) {
        if options.hasByteOrderMark { text.append("\u{FEFF}") }
        guard options.hasHeader else { return }
        for (index, field) in fields.enumerated() {
            if index > 0 { text.append(byte: options.separator) }
            text.append(field.name)
        }
        text.append(options.isCSV ? "\r\n" : "\n")
    }

    public mutating func append(_ packet: Dissection, to text: inout TextBuffer) {
        // Values that need no quoting can bypass the scratch buffer.
        let isPlain = options.quote == nil && !options.isCSV && options.occurrence != .last
        var index = 0
        while index < sources.count {
            if isPlain { appendShort(packet, from: &index, to: &text) }
            guard index < sources.count else { break }
            if index > 0 { text.append(byte: options.separator) }
            if isPlain { append(index, packet, to: &text) } else { appendQuoted(index, packet, to: &text) }
            index += 1
        }
        text.append(options.isCSV ? "\r\n" : "\n")
    }

    /// Room for a column of `appendShort`.
    private static let shortRoom = 64

    /// Appends columns up to the first one whose values are long, or many.
    private mutating func appendShort(_ packet: Dissection, from index: inout Int, to text: inout TextBuffer) {
        let separator = options.separator
        let aggregator = options.aggregator
        let wantsMore = options.occurrence == .all
        text.write(atMost: (sources.count - index) * Self.shortRoom) { line in
            while index < sources.count {
                let start = line
                if index > 0 { line.append(byte: separator) }
                var isFirst = true
                var isShort = true
                reader.forEachValue(of: sources[index], in: packet) { datum, style in
                    // Leave room for a comma and the longest short value, so that no column uses the room of later
                    // ones.
                    isShort = start.room - line.room + 1 + TextWriter.Limit.seconds <= Self.shortRoom
                    guard isShort else { return false }
                    if !isFirst { line.append(byte: aggregator) }
                    isFirst = false
                    isShort = line.append(short: datum, style)
                    return isShort && wantsMore
                }
                guard isShort else { return line = start }
                index += 1
            }
        }
    }

    /// Appends the values of a field.
    private mutating func append(_ index: Int, _ packet: Dissection, to text: inout TextBuffer) {
        let aggregator = options.aggregator
        let wantsMore = options.occurrence == .all
        var isFirst = true
        reader.forEachValue(of: sources[index], in: packet) { datum, style in
            if !isFirst { text.append(byte: aggregator) }
            isFirst = false
            text.append(datum, style)
            return wantsMore
        }
    }

    private mutating func appendQuoted(_ index: Int, _ packet: Dissection, to text: inout TextBuffer) {
        scratch.removeAll()
        let options = options
        var isFirst = true
        reader.forEachValue(of: sources[index], in: packet) { datum, style in
            if options.occurrence == .last {
                scratch.removeAll()
            } else if !isFirst {
                scratch.append(byte: options.aggregator)
            }
            if options.isCSV, scratch.count == 0, case .text(let run) = datum, Self.isFormula(run) {
                scratch.append("'")
            }
            isFirst = false
            scratch.append(datum, style)
            return options.occurrence != .first
        }
        // As in tshark, an absent field has no quotes.
        if !isFirst { appendScratch(to: &text) }
    }

    /// Whether a spreadsheet would evaluate this text as a formula. A leading apostrophe prevents that.
    private static func isFormula(_ text: UnsafeRawBufferPointer) -> Bool {
        switch text.first {
        case UInt8(ascii: "="), UInt8(ascii: "+"), UInt8(ascii: "-"), UInt8(ascii: "@"): true
        default: false
        }
    }

    private func appendScratch(to text: inout TextBuffer) {
        var quote = options.quote
        if options.isCSV {
            let separator = options.separator
            let needsQuotes = scratch.bytes.contains {
                $0 == separator || $0 == UInt8(ascii: "\"") || $0 == 10 || $0 == 13
            }
            quote = needsQuotes ? UInt8(ascii: "\"") : nil
        }
        guard let quote else { return text.append(bytes: scratch.bytes) }
        text.append(byte: quote)
        for byte in scratch.bytes {
            if byte == quote { text.append(byte: quote) }
            text.append(byte: byte)
        }
        text.append(byte: quote)
    }
}

extension TextWriter {
    /// Writes a value that is no longer than a timestamp, as `TextBuffer.append` does. Returns false and writes nothing
    /// for other values.
    @inline(__always)
    fileprivate mutating func append(short datum: FieldDatum, _ style: FieldReader.Style) -> Bool {
        switch datum {
        case .unsigned(let number):
            switch style.format {
            case .hexadecimal, .flags: return false
            default: append(number)
            }
        case .signed(let number): append(number)
        case .time(let time): append(seconds: time)
        case .address(let address):
            guard let number = address.ipv4Number else { return false }
            append(ipv4: number)
        case .text, .bytes, .present: return false
        }
        return true
    }
}

extension TextBuffer {
    /// Appends a value without its label. Numbers are decimal, or zero-padded hexadecimal if the field has that format.
    mutating func append(_ datum: FieldDatum, _ style: FieldReader.Style) {
        switch datum {
        case .unsigned(let number):
            switch style.format {
            case .hexadecimal, .flags: append(hexadecimal: number, width: 2 * style.width)
            default: append(number)
            }
        case .signed(let number): append(number)
        case .time(let time): append(seconds: time)
        case .address(let address): append(address)
        case .text(let run): append(foreign: run)
        case .bytes(let run): append(run, style.format)
        case .present: append("1")
        }
    }
}
