import ClusterLogs
import Reporting

/// The source at which a claim can be checked.
package enum Citation: Hashable {
    case line(file: String, number: Int)
    case frame(Int)

    package init(_ event: LogEvent) {
        self = event.frame.map(Citation.frame) ?? .line(file: event.file, number: event.line)
    }

    package var text: String {
        switch self {
        case .line(let file, let number): "\(file.visible):\(number)"
        case .frame(let number): "frame \(number)"
        }
    }
}

/// A log line or a packet that reports an event.
package struct Sighting {
    package var moment: Moment
    /// The host that wrote or sent it.
    package var host: Host?
    package var line: Citation?

    package init(_ moment: Moment, by host: Host? = nil, line: Citation? = nil) {
        self.moment = moment
        self.host = host
        self.line = line
    }

    package var time: Int64 { moment.time }

    package var source: Citation? { line ?? (moment.frame > 0 ? .frame(moment.frame) : nil) }

    /// The same source, for the time that it speaks of.
    package func dated(_ time: Int64) -> Sighting {
        Sighting(Moment(time: time, frame: moment.frame), by: host, line: line)
    }
}
