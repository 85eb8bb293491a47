import Reporting
import StatusAPI
import StatusQueries

/// Sends a client all known events of a program, and then each new one, as server-sent events
/// (https://html.spec.whatwg.org/multipage/server-sent-events.html).
struct EventStream {
    /// The number of the last snapshot processed.
    private var snapshot: UInt64 = 0
    /// The last event sent: the start time of its process, and its number.
    private var process: Int64 = 0
    private var event: UInt64 = 0

    /// Resumes after the event `id`, which is nil for a new client.
    init(after id: String?) {
        let parts = id?.split(separator: ".", maxSplits: 1) ?? []
        guard parts.count == 2, let process = Int64(parts[0]), let event = UInt64(parts[1]) else { return }
        self.process = process
        self.event = event
    }

    /// The part of `snapshot` that has not been sent yet, which may be empty.
    mutating func unsentText(of snapshot: StatusWatch.Snapshot) -> String {
        guard snapshot.number != self.snapshot else { return "" }
        self.snapshot = snapshot.number
        guard let status = snapshot.status else { return "event: status\ndata: {\"answers\":false}\n\n" }
        let began = Int64(exactly: ((status.summary.process?.started ?? 0) * 1000).rounded()) ?? 0
        // A restarted program numbers its events from 1 again.
        if began != process {
            process = began
            event = 0
        }
        var text = ""
        for new in status.summary.events where new.number > event {
            event = new.number
            text += "id: \(process).\(event)\ndata: \(Self.json(new))\n\n"
        }
        return text + "event: status\ndata: {\"answers\":true,\"problems\":\(status.problems.count)}\n\n"
    }

    /// All events of `snapshot`, as one JSON object.
    static func list(of snapshot: StatusWatch.Snapshot) -> String {
        "{\"events\":[\((snapshot.status?.summary.events ?? []).map(json).joined(separator: ","))]}\n"
    }

    /// An event as JSON, on one line.
    private static func json(_ event: StatusEvent) -> String {
        // Encoding fails only for a time that JSON cannot express, and the event was decoded from JSON.
        (try? JSON.line(event)).map { String($0.dropLast()) } ?? "{}"
    }
}
