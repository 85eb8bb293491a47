import Dissection
import TotemWire
import WireFormat

/// How findings and tables call things.
struct Wording {
    /// Whether nodes have no ids but IPv4 addresses as numbers.
    let isOf2005: Bool

    /// `node 3`, or its address where there are no ids.
    func node(_ id: UInt32) -> String { isOf2005 ? IPAddress(ipv4: id).description : "node \(id)" }

    /// `nodes 1, 2`.
    func nodes(_ ids: [UInt32]) -> String {
        guard ids.count != 1, !isOf2005 else { return ids.map { node($0) }.joined(separator: ", ") }
        return ids.isEmpty ? "no node" : "nodes " + ids.map(\.description).joined(separator: ", ")
    }

    /// `{1,2,3}`.
    func set(_ ids: [UInt32]) -> String {
        "{" + ids.map { isOf2005 ? IPAddress(ipv4: $0).description : "\($0)" }.joined(separator: ",") + "}"
    }

    /// A duration as people say it: `1.9 s`, `240 ms`, `85 us`.
    static func duration(_ nanoseconds: Int64) -> String {
        let magnitude = Double(nanoseconds.magnitude)
        let sign = nanoseconds < 0 ? "-" : ""
        if magnitude >= 1e9 { return "\(sign)\(decimal(magnitude / 1e9, digits: magnitude >= 1e10 ? 0 : 1)) s" }
        if magnitude >= 1e6 { return "\(sign)\(decimal(magnitude / 1e6, digits: magnitude >= 1e7 ? 0 : 1)) ms" }
        return "\(sign)\(decimal(magnitude / 1e3, digits: 0)) us"
    }

    /// A time as seconds with six decimals.
    static func microseconds(_ nanoseconds: Int64) -> String {
        let rest = String(nanoseconds.magnitude / 1000 % 1_000_000)
        return (nanoseconds < 0 ? "-" : "") + "\(nanoseconds.magnitude / 1_000_000_000)." + String(repeating: "0", count: 6 - rest.count)
            + rest
    }

    /// A number with so many decimals.
    static func decimal(_ number: Double, digits: Int) -> String {
        let scale = digits == 0 ? 1.0 : digits == 1 ? 10 : 1000
        let scaled = Int((number * scale).rounded())
        guard digits > 0 else { return "\(scaled)" }
        let rest = String(scaled % Int(scale))
        return "\(scaled / Int(scale))." + String(repeating: "0", count: max(0, digits - rest.count)) + rest
    }

    /// Foreign text without anything that a terminal would obey.
    static func text(_ bytes: [UInt8]) -> String {
        var text = TextBuffer()
        bytes.withUnsafeBytes { text.append(foreign: $0) }
        return String(decoding: text.bytes, as: UTF8.self)
    }
}
