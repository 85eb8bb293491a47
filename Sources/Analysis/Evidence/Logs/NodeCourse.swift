import ClusterLogs

/// What one node's log has said so far.
struct NodeCourse {
    let host: Host
    let usesKnet: Bool
    var isRunning: Bool?
    var started: LogEvent?
    var last: LogEvent?
    var members: Set<Host>?
    /// Everyone that it has shared a ring with since it started.
    var met: Set<Host> = []
    var isQuorate = false
    var hasLostQuorum = false
    var tokenLost: Moment?
    var views: [View] = []
    var open: [Host: Break] = [:]
    var openLinks: [Host: [UInt8: Break]] = [:]
    /// When it logged that it was still working: a timeout or a new ring.
    var activity: [Moment] = []
    var timeouts: [Moment] = []
    /// When it formed a ring with the same members again, or tried to form one with a node that did not take part.
    var reformations: [Moment] = []
    /// When its new ring had skipped a number. That shows a failed attempt, as with a node that is heard but does not hear.
    var skippedRings: [Moment] = []
    var sequence: UInt64?
    var lastLinkLoss: Int64 = 0
    /// When a link came back.
    var recoveries: [Moment] = []
    /// The node ids (knet) or addresses (udpu) of its nodelist.
    var listed: Set<String> = []
    /// Token warnings in a row, without a timeout or a new ring.
    var warnings = 0
    /// The stalls that those warnings show. They count only if the ring was not just waiting for a node that joins.
    var lateTokens: [Observation] = []
    /// The rings that it formed with the same members again, although no node had lost the token.
    var needlessRings: [LogEvent] = []
    var pauses: [LogEvent] = []
    var retransmits: [LogEvent] = []
    var rejections: [LogEvent] = []
    var deviceLost: LogEvent?
    var faultyRings: [UInt8: LogEvent] = [:]
    var largestMTU = 0
    var settings: [Setting: String] = [:]
}
