import ClusterLogs
import OutageLedger
import OutageViews
import Reporting

/// The distinct errors and warnings among some lines, with repeats folded into counts.
struct ErrorDigest {
    /// Errors come before warnings. Within each, those that began nearest to the given time, or else first, lead.
    let lines: [String]

    init(_ events: some Sequence<LogEvent>, _ roster: Roster, around time: Int64? = nil) {
        var distinct: [LogEvent] = []
        var indices: [UInt64: Int] = [:]
        var seen: Set<Citation> = []
        for event in events
        where event.level > .info && event.kind.isWorthListing && seen.insert(Citation(event)).inserted {
            let wording = LogEvent.wording(of: event.text.utf8)
            if let index = indices[wording] {
                distinct[index].count += event.count
            } else {
                indices[wording] = distinct.count
                distinct.append(event)
            }
        }
        func distance(_ event: LogEvent) -> Int64 { abs(event.time - (time ?? 0)) }
        distinct.sort { ($1.level, distance($0)) < ($0.level, distance($1)) }
        let omitted = distinct.count - Incident.listLimit
        lines =
            distinct.prefix(Incident.listLimit).map { event in
                let repeats = event.count > 1 ? "\(event.count) times, first at " : ""
                return "\(event.level) on \(roster.shortName(of: roster[event]).visible): \(Wording.line(event.text)) "
                    + "(\(repeats)\(Citation(event).text))"
            } + (omitted > 0 ? ["and \(omitted) more, which `--timeline` lists"] : [])
    }
}
