import ClusterLogs

/// The cluster's token timeout, and the thresholds that follow from it. All are in nanoseconds.
///
/// Most have a floor, because a short timeout makes neither the hosts nor their logs any faster.
struct Timeouts {
    /// Includes `token_coefficient`.
    let token: Int64

    /// corosync 3's default, for evidence that shows no other.
    static let standard = Timeouts(token: 3 * Span.second)

    /// A timeout beyond these comes from damaged input.
    private static let shortest = Span.second / 10
    private static let longest = 3600 * Span.second

    init(token: Int64) { self.token = min(max(token, Self.shortest), Self.longest) }

    /// From corosync.conf, the logs, or knet's pings.
    init(_ analysis: CaptureAnalysis) {
        var stated: [Int64] = []
        var warned: [Int64] = []
        for event in analysis.log.events {
            if case .timeouts(let token?, _) = event.kind { stated.append(Int64(token) * Span.millisecond) }
            // The first warning comes after three quarters of the timeout (`token_warning`).
            if case .tokenLate(let delay) = event.kind { warned.append(Int64(delay) * Span.millisecond / 3 * 4) }
        }
        // knet pings four times in a token timeout.
        let pinged = analysis.links.links.values.filter { $0.pongs >= 3 }.compactMap { Self.median($0.intervals) }
        let fromPings = Self.median(pinged).map { min($0, Self.longest) * 4 }
        self.init(
            token: analysis.cluster?.token ?? Self.median(stated) ?? warned.min() ?? fromPings ?? Self.standard.token
        )
    }

    private static func median(_ values: some Sequence<Int64>) -> Int64? {
        let sorted = values.sorted()
        return sorted.isEmpty ? nil : sorted[(sorted.count - 1) / 2]
    }

    /// `consensus`, by default.
    var consensus: Int64 { token / 5 * 6 }

    /// How long the ring takes to drop a silent node.
    var detection: Int64 { token + consensus }

    /// Breaks that begin within this time have one cause. knet notices one up to a ping interval later than the other.
    var together: Int64 { max(4 * Span.second, token / 3) }

    /// The signs of one fault begin within this time of each other: packets show it at once, and logs after a timeout.
    var onset: Int64 { max(15 * Span.second, token + together) }

    /// Trouble that pauses for longer than this starts a new period.
    var pause: Int64 { max(30 * Span.second, detection) }

    /// How long one gathering can last, with a second round of the consensus timeout.
    var gathering: Int64 { max(60 * Span.second, detection + consensus) }

    /// How long after a fault the cluster may still be fencing, and moving resources.
    var recovery: Int64 { 120 * Span.second + detection }

    /// A working ring passes the token within this time. Its representative holds an idle one for a fifth of the
    /// timeout.
    var idleRotation: Int64 { max(3 * Span.second, token / 4) }

    /// A node that runs knet pings within this time: four times in a token timeout.
    var pingGap: Int64 { max(2 * Span.second, token / 3) }

    /// knet brings a working link up within this time, after two pongs.
    var linksUp: Int64 { max(4 * Span.second, token / 2) }

    /// A ring that needs a silent node has lost its token after this time.
    var tokenLoss: Int64 { max(6 * Span.second, token) }

    /// A node waits for the commit token, and sends no joins, for at most this time.
    var commitWait: Int64 { max(8 * Span.second, token) }

    /// The other nodes miss a daemon that has crashed within this time.
    var crashNoticed: Int64 { max(8 * Span.second, token) }

    /// The other nodes miss a host that has lost its carrier within this time.
    var carrierNoticed: Int64 { max(5 * Span.second, token) }

    /// Nodes that gather for this long have run into the consensus timeout.
    var longRound: Int64 { max(7 * Span.second, consensus) }

    /// One gathering that lasts this long has gone on after its consensus timeout.
    var overlongRound: Int64 { longRound + DaemonTime.reaction }

    /// An idle ring whose timeouts do not fit breaks again within this time.
    var idleBreak: Int64 { max(10 * Span.second, token) }

    /// A ring that cannot settle gathers again within this time.
    var nextRound: Int64 { max(15 * Span.second, detection) }

    /// A node that was restarted with a wrong nodelist disturbs the ring within this time.
    var unrestAfterStart: Int64 { max(20 * Span.second, detection) }
}
