import Dissection
import Glibc
import Masking
import Reporting
import TotemWire
import WireFormat

/// Formats names and values for findings and tables.
package struct Wording {
    package var dialect: Dialect?
    package var names: [Host: String] = [:]
    package var addresses: [Host: [IPAddress]] = [:]
    /// The nodes whose ids follow only from the order of their names or addresses.
    package var guessedNodes: Set<UInt32> = []
    /// Whether rgmanager and fenced do the work of Pacemaker.
    package var isOfCman = false
    /// If false, only the order of events is known, and no duration may be given.
    package var hasTimes = true
    /// Whether a node's name follows its id.
    package var showsNames = true

    package init(dialect: Dialect?) { self.dialect = dialect }

    /// Whether nodes have no ids but IPv4 addresses as numbers.
    private var isOf2005: Bool { dialect == .totem2005 }

    /// `node 3`, `node 3 (alpha)`, or its address where there are no ids.
    package func node(_ id: UInt32) -> String { isOf2005 ? IPAddress(ipv4: id).description : "node \(label(id))" }

    private func label(_ id: UInt32) -> String {
        guard showsNames, let name = names[.node(id)] else { return number(id) }
        return "\(number(id)) (\(name.visible))"
    }

    package func number(_ id: UInt32) -> String { id.text(guessed: guessedNodes) }

    /// `nodes 1 and 2`.
    package func nodes(_ ids: [UInt32]) -> String { hosts(ids.map(Host.node)) }

    package func host(_ host: Host) -> String {
        switch host {
        case .node(let id): node(id)
        case .address(let address): address.description
        case .name(let name): name.visible
        }
    }

    package func hosts(_ hosts: [Host]) -> String {
        let ids = hosts.compactMap(\.node)
        guard hosts.count > 1, ids.count == hosts.count, !isOf2005 else {
            return hosts.isEmpty ? "no node" : Phrase.list(hosts.map(host))
        }
        return "nodes " + Phrase.list(ids.map { ids.count > 4 ? number($0) : label($0) })
    }

    /// A ring id as corosync logs it: hexadecimal since corosync 3, and before that with the representative's address.
    package func ringInLogs(_ ring: RingID) -> String? {
        if dialect == .corosync3 {
            return "\(String(ring.representative, radix: 16)).\(String(ring.sequence, radix: 16))"
        }
        return addresses[.node(ring.representative)]?.first.map { "\($0):\(ring.sequence)" }
    }

    /// `1.17 (logged as 1.11)`.
    package func ring(_ ring: RingID) -> String {
        "\(ring)" + (ringInLogs(ring).flatMap { $0 == "\(ring)" ? nil : " (logged as \($0))" } ?? "")
    }

    /// The seconds by which local time is ahead of UTC at `time`.
    package static func zoneOffset(at time: Int64) -> Int {
        var seconds = time_t(time / Span.second)
        var parts = tm()
        tzset()
        return localtime_r(&seconds, &parts) == nil ? 0 : parts.tm_gmtoff
    }

    /// `2026-11-22T11:42:29.018424000+01:00`
    package static func localTime(_ time: Int64, offset: Int) -> String {
        func padded(_ number: Int) -> String { (number < 10 ? "0" : "") + "\(number)" }
        let zone = "\(offset < 0 ? "-" : "+")\(padded(abs(offset) / 3600)):\(padded(abs(offset) / 60 % 60))"
        return CalendarTime(nanoseconds: time + Int64(offset) * Span.second).text.dropLast() + zone
    }

    /// `{1,2,3}`.
    package func set(_ ids: [UInt32]) -> String {
        "{" + ids.map { isOf2005 ? IPAddress(ipv4: $0).description : number($0) }.joined(separator: ",") + "}"
    }

    /// A human-readable duration: `1.9 s`, `240 ms`, `85 us`.
    package static func duration(_ nanoseconds: Int64) -> String {
        let magnitude = Double(nanoseconds.magnitude)
        let sign = nanoseconds < 0 ? "-" : ""
        if magnitude >= 1e9 { return "\(sign)\(decimal(magnitude / 1e9, digits: magnitude >= 1e10 ? 0 : 1)) s" }
        if magnitude >= 1e6 { return "\(sign)\(decimal(magnitude / 1e6, digits: magnitude >= 1e7 ? 0 : 1)) ms" }
        return "\(sign)\(decimal(magnitude / 1e3, digits: 0)) us"
    }

    /// A time as seconds with six decimals.
    package static func microseconds(_ nanoseconds: Int64) -> String {
        let rest = String(nanoseconds.magnitude / 1000 % 1_000_000)
        return (nanoseconds < 0 ? "-" : "") + "\(nanoseconds.magnitude / 1_000_000_000)."
            + String(repeating: "0", count: 6 - rest.count)
            + rest
    }

    /// A number with `digits` decimals.
    package static func decimal(_ number: Double, digits: Int) -> String {
        let scale = digits == 0 ? 1.0 : digits == 1 ? 10 : 1000
        guard number >= 0 else { return "-" + decimal(-number, digits: digits) }
        let scaled = Int((number * scale).rounded())
        guard digits > 0 else { return "\(scaled)" }
        let rest = String(scaled % Int(scale))
        return "\(scaled / Int(scale))." + String(repeating: "0", count: max(0, digits - rest.count)) + rest
    }

    /// A log message without Pacemaker's padding, secrets and terminal control characters.
    package static func line(_ text: String) -> String {
        // rsyslog escapes tabs and newlines.
        let hasEscapes = text.utf8.contains(UInt8(ascii: "#"))
        let plain = hasEscapes ? text.replacing("#011", with: " ").replacing("#012", with: " ") : text
        return Secrets.masked(plain.split(whereSeparator: \.isWhitespace).joined(separator: " ")).visible
    }

    /// Untrusted text without secrets and terminal control characters.
    package static func text(_ bytes: [UInt8]) -> String {
        var text = TextBuffer()
        bytes.withUnsafeBytes { text.append(foreign: $0) }
        return Secrets.masked(String(decoding: text.bytes, as: UTF8.self))
    }
}
