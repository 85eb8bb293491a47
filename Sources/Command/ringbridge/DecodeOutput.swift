import ArgumentParser
import Crossing
import Dissection
import OutageAnalysis

/// The output options of `decode`, which follow tshark's.
struct DecodeOutput: ParsableArguments {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case text, fields, csv, json, ndjson, ek, pdml, sequence
    }

    @Option(
        name: .customShort("T"),
        help: ArgumentHelp("The output format; sequence draws arrows between the nodes.", valueName: "format")
    )
    var format = Format.text

    @Flag(name: .customShort("V"), help: "With -T text: show all fields of every packet.")
    var showsFields = false

    @Flag(name: .customShort("x"), help: "With -T text: show the bytes of every packet.")
    var showsBytes = false

    @Option(
        name: .customShort("e"),
        help: ArgumentHelp("A field for -T fields and -T csv; repeatable.", valueName: "field")
    )
    var names: [String] = []

    @Option(
        name: .customShort("E"),
        help: ArgumentHelp(
            """
            For -T fields: header=y, separator=,|/t|/s, occurrence=f|l|a, aggregator=,|/s, quote=d|s|n, bom=y; \
            repeatable.
            """,
            valueName: "key=value"
        )
    )
    var fieldOptions: [String] = []

    @Option(
        name: .customShort("O"),
        help: ArgumentHelp("Like -V, but only for these protocols (comma-separated).", valueName: "protocols")
    )
    var openedProtocols: String?

    @Option(
        name: .customShort("t"),
        help: ArgumentHelp(
            """
            Timestamps: r since the first packet, a or u UTC time, ad or ud with the date, d or dd since the previous \
            packet, e epoch.
            """,
            valueName: "style"
        )
    )
    var times = TextRenderer.TimeColumn.relative

    @Flag(
        name: .customLong("local-time"),
        help: "Show -t a and -t ad in the local time zone, as tshark does. Without -t it implies -t ad."
    )
    var isLocalTime = false

    @Option(
        name: .customShort("w"),
        help: ArgumentHelp("Write the packets to a pcap or .pcapng file instead of printing them.", valueName: "file"),
        completion: .file()
    )
    var file: String?

    @Flag(help: "With -w: write the packets decrypted, for Wireshark, to a file that only you can read.")
    var decrypt = false

    @Flag(name: .customShort("n"), help: "No effect: names are never resolved.")
    var resolvesNothing = false

    @Flag(name: .customShort("l"), help: "No effect: output is flushed whenever input is idle.")
    var flushesLines = false

    @Flag(name: .customShort("q"), help: "Print no packets, only the -z statistics.")
    var isQuiet = false

    @Option(
        name: .customShort("z"),
        help: ArgumentHelp(
            """
            Packet statistics (types, nodes, conversations, carried) or cluster statistics (ring, links, members); \
            repeatable. ring,1 and links,1 print one line per second. crossing checks a bridge's translation instead \
            of printing packets; crossing,all lists every message, and crossing,json prints JSON lines. \
            requirements holds each sender against the protocol's MUSTs; requirements,json prints JSON lines.
            """,
            valueName: "statistics"
        )
    )
    var statistics: [StatisticsChoice] = []

    /// Nil without `-z crossing`.
    var crossingOptions: Set<CrossingOutput.Option>? { statistics.compactMap(\.crossingOptions).last }

    /// Nil without `-z requirements`.
    var requirementsForm: StatisticsChoice.RequirementsForm? { statistics.compactMap(\.requirementsForm).last }

    func validate() throws {
        if requirementsForm == .json, statistics.count > 1 {
            throw ValidationError("-z requirements,json cannot be combined with another -z")
        }
        guard file != nil || !decrypt else {
            throw ValidationError("--decrypt needs -w FILE; to print decrypted packets, --key is enough")
        }
        if let crossingOptions {
            guard format == .text, !showsFields, !showsBytes, openedProtocols == nil else {
                throw ValidationError("-z crossing prints no packets; for JSON, use -z crossing,json")
            }
            guard statistics.count == 1 || !crossingOptions.contains(.json) else {
                throw ValidationError("-z crossing,json cannot be combined with another -z")
            }
        }
        let hasTextOptions = showsFields || showsBytes || openedProtocols != nil
        guard format == .text || !hasTextOptions else {
            throw ValidationError("-V, -O and -x apply only to -T text; -T ndjson has all fields")
        }
        guard !isLocalTime || (format == .text && [.relative, .absolute, .absoluteWithDate].contains(times)) else {
            throw ValidationError("--local-time applies only to -T text with -t a or -t ad")
        }
        for choice in statistics { try choice.validate() }
        switch format {
        case .fields where names.isEmpty:
            throw ValidationError("-T fields needs a field: -e NAME; `ringbridge fields` lists the names")
        case .fields, .csv: break
        default:
            guard names.isEmpty else { throw ValidationError("-e needs -T fields or -T csv") }
        }
        guard fieldOptions.isEmpty || format == .fields else { throw ValidationError("-E needs -T fields") }
        _ = try options()
    }

    /// Returns nil if no packets are printed.
    func makeRenderer(_ catalogue: @autoclosure () -> FieldCatalogue, captureFile: String) throws -> (
        any PacketRenderer
    )? {
        if isQuiet || file != nil || crossingOptions != nil || requirementsForm == .json { return nil }
        switch format {
        case .text:
            let opened = openedProtocols.map { Set($0.split(separator: ",").map(String.init)) }
            let line = TextRenderer(
                times: isLocalTime && times == .relative ? .absoluteWithDate : times,
                isLocal: isLocalTime
            )
            let renderer: any PacketRenderer =
                showsFields || opened != nil ? TreeRenderer(line: line, opened: opened) : line
            return showsBytes ? HexRenderer(after: renderer) : renderer
        case .fields: return FieldsRenderer(try references(names, catalogue()), options: try options())
        case .csv:
            return FieldsRenderer(
                try references(names.isEmpty ? FieldsRenderer.defaultNames : names, catalogue()),
                options: .csv
            )
        case .json: return JSONRenderer()
        case .ndjson: return NDJSONRenderer()
        case .ek: return ElasticRenderer()
        case .pdml: return PDMLRenderer(captureFile: captureFile)
        case .sequence:
            return SequenceRenderer(width: Terminal.width, characters: Terminal.showsUnicode ? .unicode : .ascii)
        }
    }

    private func references(_ names: [String], _ catalogue: FieldCatalogue) throws -> [FieldReference] {
        try names.map { name in
            guard let reference = catalogue.reference(name) else {
                throw ValidationError("-e: there is no field \(name); \(catalogue.advice(for: name))")
            }
            return reference
        }
    }

    /// Parses -E.
    private func options() throws -> FieldsRenderer.Options {
        var options = FieldsRenderer.Options()
        for option in fieldOptions {
            let parts = option.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2 else { throw ValidationError("-E \(option): key=value is expected, as in header=y") }
            switch (parts[0], parts[1]) {
            case ("header", "y"), ("header", "n"): options.hasHeader = parts[1] == "y"
            case ("bom", "y"), ("bom", "n"): options.hasByteOrderMark = parts[1] == "y"
            case ("separator", let value): options.separator = try character(value, option)
            case ("aggregator", let value): options.aggregator = try character(value, option)
            case ("occurrence", "f"): options.occurrence = .first
            case ("occurrence", "l"): options.occurrence = .last
            case ("occurrence", "a"): options.occurrence = .all
            case ("quote", "d"): options.quote = UInt8(ascii: "\"")
            case ("quote", "s"): options.quote = UInt8(ascii: "'")
            case ("quote", "n"): options.quote = nil
            default:
                throw ValidationError(
                    """
                    -E \(option) is none of header=y|n, bom=y|n, separator=CHARACTER, aggregator=CHARACTER, \
                    occurrence=f|l|a, quote=d|s|n
                    """
                )
            }
        }
        return options
    }

    private func character(_ value: String, _ option: String) throws -> UInt8 {
        switch value {
        case "/t": return UInt8(ascii: "\t")
        case "/s": return UInt8(ascii: " ")
        default:
            guard value.utf8.count == 1, let byte = value.utf8.first else {
                throw ValidationError("-E \(option): one character is expected")
            }
            return byte
        }
    }
}

extension TextRenderer.TimeColumn: ExpressibleByArgument {}
