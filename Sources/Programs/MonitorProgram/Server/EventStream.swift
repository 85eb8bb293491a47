import Reporting
import StatusAPI

/// What a client is told of a program's events: all that are known, and from then on each one as it happens, as server-sent events
/// (https://html.spec.whatwg.org/multipage/server-sent-events.html).
struct EventStream {
    /// The last picture that was looked at.
    private var picture: UInt64 = 0
    /// The last event that was told, and the beginning of the process that it is of.
    private var process: Int64 = 0
    private var event: UInt64 = 0

    /// A stream after the event that a client had last, by its id; nil for one that comes for the first time.
    init(after id: String?) {
        let parts = id?.split(separator: ".", maxSplits: 1) ?? []
        guard parts.count == 2, let process = Int64(parts[0]), let event = UInt64(parts[1]) else { return }
        (self.process, self.event) = (process, event)
    }

    /// What `picture` has that was not told yet; empty when that is nothing.
    mutating func news(of picture: StatusWatch.Picture) -> String {
        guard picture.number != self.picture else { return "" }
        self.picture = picture.number
        guard let status = picture.status else { return "event: status\ndata: {\"answers\":false}\n\n" }
        let began = Int64(exactly: ((status.summary.process?.started ?? 0) * 1000).rounded()) ?? 0
        // A program that begins anew counts anew.
        if began != process { (process, event) = (began, 0) }
        var text = ""
        for new in status.summary.events where new.number > event {
            event = new.number
            text += "id: \(process).\(event)\ndata: \(Self.json(new))\n\n"
        }
        return text + "event: status\ndata: {\"answers\":true,\"problems\":\(status.problems.count)}\n\n"
    }

    /// All events that `picture` has, as one JSON object.
    static func list(of picture: StatusWatch.Picture) -> String {
        "{\"events\":[\((picture.status?.summary.events ?? []).map(json).joined(separator: ","))]}\n"
    }

    /// An event as JSON, on one line.
    private static func json(_ event: StatusEvent) -> String {
        // Only a time that JSON cannot express fails, and the event came out of JSON.
        (try? JSON.line(event)).map { String($0.dropLast()) } ?? "{}"
    }
}
