import Captures
import Crossing
import Dissection
import TotemSecurity

/// The two uses that the demonstration makes of `ringbridge decode`.
enum Decoding {
    static func printNDJSON(of capture: String) throws {
        var renderer: any PacketRenderer = NDJSONRenderer()
        try read(capture, keys: [], interest: renderer.interest) { renderer.append($0, to: &$1) }
    }

    /// Returns whether the verdict is good.
    static func checkCrossing(in capture: String, key: String?) throws -> Bool {
        let keys = try key.map { [try SecurityKeyFile.load(path: $0).key] } ?? []
        let crossing = CrossingOutput(options: [], bridge: BridgeDescription())
        try read(capture, keys: keys, interest: CrossingCheck.interest, process: crossing.process)
        var summary = TextBuffer()
        try crossing.end(to: &summary)
        flush(&summary)
        return crossing.verdict == .good
    }

    private static func read(
        _ capture: String,
        keys: [SecurityKey],
        interest: Interest,
        process: (Dissection, inout TextBuffer) -> Void
    ) throws {
        let reader = try PacketReader(path: capture)
        var dissector = PacketDissector(source: reader, keys: keys)
        dissector.interest = interest
        let dissection = Dissection()
        var text = TextBuffer()
        while let packet = try reader.next() {
            dissector.dissect(packet, into: dissection)
            process(dissection, &text)
            flush(&text)
        }
    }

    private static func flush(_ text: inout TextBuffer) {
        print(text.bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }, terminator: "")
        text.removeAll()
    }
}
