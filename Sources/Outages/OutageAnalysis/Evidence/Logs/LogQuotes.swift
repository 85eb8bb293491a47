import ClusterLogs
import Masking
import Reporting

/// Makes observations that quote a log line.
struct LogQuotes {
    let roster: Roster
    let wording: Wording

    func quote(_ event: LogEvent) -> String {
        let text = String(Secrets.masked(event.text).drop { $0 == " " }.prefix(200)).visible
        return "\(wording.host(roster[event])) logged \"\(text)\" (\(Citation(event).text))"
    }

    /// It is about the line's writer, unless `hosts` are given.
    func observation(_ sign: Sign, _ event: LogEvent, about hosts: [Host]? = nil, before: Int64 = 0, after: Int64 = 0)
        -> Observation
    {
        let time = Moment(time: event.time).time
        return Observation(
            sign,
            hosts ?? [roster[event]],
            from: Moment(time: time - before),
            until: Moment(time: time + after),
            quote(event)
        )
    }
}
