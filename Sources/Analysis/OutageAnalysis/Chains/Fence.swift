import ClusterLogs

/// Something that a log line or a packet says at some time.
struct Sighting {
    var moment: Moment
    /// Who wrote or sent it.
    var host: Host?
    var line: Citation?

    init(_ moment: Moment, by host: Host? = nil) {
        self.moment = moment
        self.host = host
    }

    init(_ event: LogEvent, _ roster: Roster) {
        self.init(Moment(time: event.time), by: roster[event])
        line = Citation(event)
    }

    var time: Int64 { moment.time }
}

/// One attempt to fence a node, from the decision to the node's return.
struct Fence {
    /// How an attempt ended.
    struct Result {
        var sighting: Sighting
        /// What the packets say about it.
        var attempt: FencingWatch.Attempt?
        var report: FencingWatch.Report?
        /// The log's words.
        var text: String?
    }

    let target: Host
    let begin: Int64
    /// Whether the ring still had the node when this began.
    let wasMember: Bool
    var decision: (event: LogEvent, reason: PacemakerEvent.FenceReason)?
    var request: Sighting?
    /// The program that asked, unless it was Pacemaker's controller.
    var client: (name: String, sighting: Sighting)?
    var failure: Result?
    var failures = 0
    var success: Result?
    /// The node's own last words: a watchdog is about to reset it.
    var watchdog: LogEvent?
    /// The node that this one tried to fence at the same time, if both lost their power.
    var rival: Host?
    /// When the host lost its power, as nearly as that is known; nil if it did not.
    var reset: Int64?
    var boot: Sighting?
    var rejoin: Int64?
    /// Whether nothing but the course of a silence suggests it.
    var isPresumed = false
    /// The latest time at which anything was said about it.
    var last: Int64

    /// Whether Pacemaker's controller asked for it.
    var isByController: Bool { request != nil && client == nil }

    init(of target: Host, at time: Int64, wasMember: Bool) {
        self.target = target
        begin = time
        self.wasMember = wasMember
        last = time
    }
}
