import ArgumentParser
import ClusterLogs
import Configuration
import Reporting
import TotemWire

/// The options that select logs, and interpret their timestamps.
struct LogOptions: ParsableArguments {
    @Option(
        name: .customLong("log"),
        help: ArgumentHelp(
            """
            A log file, directory or archive, such as a sosreport; repeatable. NODE is the name or id of the node that \
            wrote it.
            """,
            valueName: "[node=]path"
        ),
        completion: .file()
    )
    var logs: [String] = []

    @Option(
        name: .customLong("log-zone"),
        help: ArgumentHelp(
            "The time zone of log lines without one, such as Europe/Berlin or +01:00; repeatable.",
            valueName: "[node=]zone"
        )
    )
    var zones: [String] = []

    @Option(
        name: .customLong("log-year"),
        help: ArgumentHelp("The year in which logs without a year end.", valueName: "year")
    )
    var year: Int?

    @Option(
        name: .customLong("log-since"),
        help: ArgumentHelp("Ignore log lines and packets before this time (UTC).", valueName: "time")
    )
    var since: String?

    @Option(
        name: .customLong("log-until"),
        help: ArgumentHelp("Ignore log lines and packets after this time (UTC).", valueName: "time")
    )
    var until: String?

    var isEmpty: Bool { logs.isEmpty }

    func validate() throws { _ = try reader() }

    /// The times of `--log-since` and `--log-until`.
    func period() throws -> ClosedRange<Int64> {
        let start = try Self.time(since, of: "--log-since") ?? .min
        return start...max(start, try Self.time(until, of: "--log-until") ?? .max)
    }

    /// Reads the logs of `--log`, and those at `paths`. `configuration` is the path of the cluster's corosync.conf.
    func read(also paths: [String] = [], configuration: String? = nil) throws -> ClusterLog {
        var reader = try self.reader()
        let given: [String] = try configuration.map { [try ConfigurationFile.text(of: $0)] } ?? []
        reader.collectsCaptures = true
        reader.nodelist = { found in (given + found).flatMap(LogOptions.nodelist) }
        do {
            return try reader.read(logs.map(LogInput.init(argument:)) + paths.map { LogInput(path: $0) })
        } catch {
            throw ValidationError(error.description.visible)
        }
    }

    private static func nodelist(in text: String) -> [(node: UInt32, name: String)] {
        var entries: [(node: UInt32, name: String)] = []
        for generation in [TotemGeneration.corosync3, .corosync2] where entries.isEmpty {
            guard
                let conf = try? CorosyncConf(
                    tolerating: text,
                    file: "corosync.conf",
                    generation: generation,
                    knownIDs: [:]
                )
            else {
                continue
            }
            for node in conf.nodes where node.id != 0 {
                for name in node.addresses + [node.name] { entries.append((node.id, name)) }
            }
        }
        return entries
    }

    private func reader() throws -> LogReader {
        var reader = LogReader()
        for argument in zones {
            let parts = argument.split(separator: "=", maxSplits: 1).map(String.init)
            guard let zone = parts.last.flatMap({ LogZone($0) }) else {
                throw ValidationError(
                    """
                    --log-zone \(argument.visible): unknown time zone; give a name in /usr/share/zoneinfo, \
                    or an offset such as +01:00
                    """
                )
            }
            if parts.count == 2 { reader.zoneOfNode[parts[0]] = zone } else { reader.zone = zone }
        }
        if let year, !LogReader.years.contains(year) {
            throw ValidationError(
                "--log-year \(year): give a year from \(LogReader.years.lowerBound) to \(LogReader.years.upperBound)"
            )
        }
        reader.year = year
        reader.since = try Self.time(since, of: "--log-since")
        reader.until = try Self.time(until, of: "--log-until")
        return reader
    }

    static func time(_ text: String?, of option: String) throws -> Int64? {
        guard let text else { return nil }
        guard let time = LogReader.time(text) else {
            throw ValidationError(
                """
                \(option) \(text.visible): give a time such as 2026-12-26, \
                '2026-12-26 14:00' or 2026-12-26T14:00:00+01:00
                """
            )
        }
        return time
    }
}
