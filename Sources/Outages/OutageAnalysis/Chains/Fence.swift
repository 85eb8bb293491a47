import ClusterLogs

/// A log line or a packet that reports an event.
struct Sighting {
    var moment: Moment
    /// The host that wrote or sent it.
    var host: Host?
    var line: Citation?

    init(_ moment: Moment, by host: Host? = nil) {
        self.moment = moment
        self.host = host
    }

    init(_ event: LogEvent, _ roster: Roster) {
        self.init(Moment(time: event.time, frame: event.frame ?? 0), by: roster[event])
        line = Citation(event)
    }

    var time: Int64 { moment.time }
}

/// One attempt to fence a node, from the decision to the node's return.
struct Fence {
    /// How an attempt ended.
    struct Result {
        var sighting: Sighting
        /// The attempt as the packets show it.
        var attempt: FencingWatch.Attempt?
        var report: FencingWatch.Report?
        /// The result text from the log.
        var text: String?
    }

    let target: Host
    let begin: Int64
    /// Whether the node was still a member of the ring when the attempt began.
    var wasMember: Bool
    var decision: (event: LogEvent, reason: PacemakerEvent.FenceReason)?
    var request: Sighting?
    /// The program that asked, unless it was Pacemaker's controller.
    var client: (name: String, sighting: Sighting)?
    var failure: Result?
    var failures = 0
    var agentError: LogEvent?
    var success: Result?
    /// The node's own last message, which announces a watchdog reset.
    var watchdog: LogEvent?
    /// The node that this one tried to fence at the same time, if both lost their power.
    var rival: Host?
    /// When the host lost its power, as nearly as that is known; nil if it did not.
    var reset: Int64?
    var boot: Sighting?
    var rejoin: Int64?
    /// Whether the fence is only inferred from the pattern of a silence.
    var isPresumed = false
    /// The time of the latest report about it.
    var last: Int64

    /// Whether Pacemaker's controller asked for it.
    var isByController: Bool { request != nil && client == nil }

    /// Whether nothing shows how it ended.
    var isPending: Bool { success == nil && failure == nil && reset == nil && boot == nil }

    init(of target: Host, at time: Int64, wasMember: Bool) {
        self.target = target
        begin = time
        self.wasMember = wasMember
        last = time
    }
}
