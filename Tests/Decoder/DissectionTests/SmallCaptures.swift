import Captures
import Dissection
import TestSupport
import TotemSecurity
import WireFormat

/// The captures in `Tests/Captures`, and their `decode` output.
enum SmallCaptures {
    static func path(_ name: String) -> String { "\(TestSupport.folder)/../Tests/Captures/\(name)" }

    /// Calls `body` with every packet of the files, merged by time.
    static func dissect(_ names: [String], keys: [SecurityKey] = [], _ body: (Dissection) throws -> Void) throws {
        let readers = try names.map { try PacketReader(path: $0.hasPrefix("/") ? $0 : path($0)) }
        let source: any PacketSource = readers.count == 1 ? readers[0] : MergedPackets(readers)
        var dissector = PacketDissector(source: source, keys: keys)
        let dissection = Dissection()
        while let packet = try source.next() {
            dissector.dissect(packet, into: dissection)
            try body(dissection)
        }
    }

    /// The lines without frame, time, addresses and file: only dialect, message and summary.
    static func lines(_ names: String..., keys: [SecurityKey] = []) throws -> [String] {
        var lines: [String] = []
        try dissect(names, keys: keys) { packet in
            var text = TextBuffer()
            TextRenderer().append(packet, to: &text)
            var line = String(decoding: text.bytes, as: UTF8.self).dropLast()
            for _ in 0..<2 { line = line.drop { $0 != " " }.drop { $0 == " " } }
            // Two spaces follow the addresses.
            if let end = line.firstRange(of: "  ") { line = line[end.upperBound...] }
            if names.count > 1, let file = line.firstRange(of: "  <") { line = line[..<file.lowerBound] }
            lines.append(String(line))
        }
        return lines
    }
}
