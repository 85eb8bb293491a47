import ClusterLogs
import Foundation
import TestSupport
import Testing

let second: Int64 = 1_000_000_000
/// 2026-12-26 14:00:00 UTC.
let start: Int64 = 1_798_293_600 * second

func reader(_ change: (inout LogReader) -> Void = { _ in }) -> LogReader {
    var reader = LogReader()
    reader.now = Int(start / second) + 86400
    change(&reader)
    return reader
}

extension LogReader {
    func read(_ files: KeyValuePairs<String, String>) throws -> ClusterLog {
        try read(files: files.map { ($0.key, Array($0.value.utf8)) })
    }
}

extension ClusterLog {
    func hasRemark(_ text: String) -> Bool { remarks.contains { $0.contains(text) } }

    var nodes: [String: UInt32?] { Dictionary(uniqueKeysWithValues: hosts.map { ($0.name, $0.node) }) }
}

/// The log formats in which a corosync message can appear.
enum Format: CaseIterable {
    case standardError, logFile, syslog, rsyslog, rfc5424, journalPrecise, journalISO, journalFull, journalUnix, json,
        prettyJSON

    var hasFraction: Bool {
        [.standardError, .rsyslog, .rfc5424, .journalPrecise, .journalUnix, .json, .prettyJSON].contains(self)
    }
    var hasZone: Bool { [.rsyslog, .rfc5424, .journalISO, .journalUnix, .json, .prettyJSON].contains(self) }

    /// `zone` is in minutes east of UTC; `time` is a whole number of milliseconds.
    func line(_ message: String, host: String, at time: Int64, zone: Int = 0) -> String {
        var (seconds, parts) = (Int(time / second) + zone * 60, tm())
        gmtime_r(&seconds, &parts)
        func format(_ pattern: String) -> String {
            var buffer = [CChar](repeating: 0, count: 64)
            let count = strftime(&buffer, 64, pattern, &parts)
            return buffer.prefix(count).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
        }
        let fraction = String(format: ".%06d", Int(time % second / 1000))
        let (hours, minutes) = (
            (zone < 0 ? "-" : "+") + String(format: "%02d", abs(zone) / 60), String(format: "%02d", abs(zone) % 60)
        )
        let (tagged, iso) = ("\(host) corosync[814]:   \(message)\n", format("%FT%T"))
        let fields = [
            "__REALTIME_TIMESTAMP": "\(time / 1000)", "_HOSTNAME": host, "SYSLOG_IDENTIFIER": "corosync",
            "MESSAGE": "  \(message)",
        ].sorted { $0.key < $1.key }.map { "\"\($0.key)\" : \"\($0.value)\"" }
        return switch self {
        case .standardError: "\(format("%b %d %T"))\(fraction.prefix(4)) notice  \(message)\n"
        case .logFile: "\(format("%b %d %T")) [814] \(host) corosync notice  \(message)\n"
        case .syslog: "\(format("%b %e %T")) \(tagged)"
        case .rsyslog: "\(iso)\(fraction)\(hours):\(minutes) \(tagged)"
        case .rfc5424: "<29>1 \(iso)\(fraction)\(hours):\(minutes) \(host) corosync 814 - -   \(message)\n"
        case .journalPrecise: "\(format("%b %d %T"))\(fraction) \(tagged)"
        case .journalISO: "\(iso)\(hours)\(minutes) \(tagged)"
        case .journalFull: "\(format("%a %F %T")) CST \(tagged)"
        case .journalUnix: "\(time / second)\(fraction) \(tagged)"
        case .json: "{\(fields.joined(separator: ","))}\n"
        case .prettyJSON: "{\n\t\(fields.joined(separator: ",\n\t"))\n}\n"
        }
    }
}

/// The log of `node`, which starts alone at `time` and then sees a ring of nodes 1 to `count` every minute.
func history(of node: Int, among count: Int, from time: Int64 = start, rings: Int = 3) -> [(
    time: Int64, message: String
)] {
    var lines: [(time: Int64, message: String)] = [
        (time, "[MAIN  ] Corosync Cluster Engine 3.1.7 starting up"),
        (time, "[TOTEM ] A new membership (\(String(node, radix: 16)).5) was formed. Members joined: \(node)"),
    ]
    for ring in 1...rings {
        let formed = time + Int64(ring) * 60 * second + 250_000_000
        lines.append((formed, "[TOTEM ] A new membership (1.\(String(5 + 4 * ring, radix: 16))) was formed. Members"))
        lines.append((formed, "[QUORUM] Members[\(count)]: \((1...count).map(String.init).joined(separator: " "))"))
    }
    return lines
}

func logText(of node: Int, among count: Int = 2, _ format: Format = .syslog, zone: Int = 0, ahead: Int64 = 0) -> String
{
    history(of: node, among: count).map {
        format.line($0.message, host: "host\(node)", at: $0.time + ahead, zone: zone)
    }.joined()
}

extension TemporaryFolder {
    /// Writes a file, creating its parent directories.
    func put(_ name: String, _ text: String) throws {
        try FileManager.default.createDirectory(
            at: URL(fileURLWithPath: "\(path)/\(name)").deletingLastPathComponent(),
            withIntermediateDirectories: true
        )
        try write(name, text)
    }

    func shell(_ command: String) throws {
        let process = try Process.run(URL(fileURLWithPath: "/bin/sh"), arguments: ["-ec", "cd '\(path)'; \(command)"])
        process.waitUntilExit()
        try #require(process.terminationStatus == 0, "\(command)")
    }

    func read(_ names: String..., with settings: LogReader = reader { $0.year = 2026 }) throws -> ClusterLog {
        try settings.read(names.map { LogInput(path: "\(path)/\($0)") })
    }
}
