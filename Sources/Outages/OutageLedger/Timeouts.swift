/// The cluster's token timeout, and the thresholds that follow from it. All are in nanoseconds.
///
/// Most have a floor, because a short timeout makes neither the hosts nor their logs any faster.
package struct Timeouts {
    /// Includes `token_coefficient`.
    package let token: Int64

    /// corosync 3's default, for evidence that shows no other.
    package static let standard = Timeouts(token: 3 * Span.second)

    /// A timeout beyond these comes from damaged input.
    private static let shortest = Span.second / 10
    private static let longest = 3600 * Span.second

    package init(token: Int64) { self.token = min(max(token, Self.shortest), Self.longest) }

    /// `consensus`, by default.
    package var consensus: Int64 { token / 5 * 6 }

    /// How long the ring takes to drop a silent node.
    package var detection: Int64 { token + consensus }

    /// Breaks that begin within this time have one cause. knet notices one up to a ping interval later than the other.
    package var together: Int64 { max(4 * Span.second, token / 3) }

    /// The signs of one fault begin within this time of each other: packets show it at once, and logs after a timeout.
    package var onset: Int64 { max(15 * Span.second, token + together) }

    /// Trouble that pauses for longer than this starts a new period.
    package var pause: Int64 { max(30 * Span.second, detection) }

    /// How long one gathering can last, with a second round of the consensus timeout.
    package var gathering: Int64 { max(60 * Span.second, detection + consensus) }

    /// How long after a fault the cluster may still be fencing, and moving resources.
    package var recovery: Int64 { 120 * Span.second + detection }

    /// A working ring passes the token within this time. Its representative holds an idle one for a fifth of the
    /// timeout.
    package var idleRotation: Int64 { max(3 * Span.second, token / 4) }

    /// A node that runs knet pings within this time: four times in a token timeout.
    package var pingGap: Int64 { max(2 * Span.second, token / 3) }

    /// knet brings a working link up within this time, after two pongs.
    package var linksUp: Int64 { max(4 * Span.second, token / 2) }

    /// A node that has started is in the ring within this time, when knet has brought up its last link.
    package var rejoining: Int64 { max(8 * Span.second, token + 2 * Span.second) }

    /// A ring that needs a silent node has lost its token after this time.
    package var tokenLoss: Int64 { max(6 * Span.second, token) }

    /// A node waits for the commit token, and sends no joins, for at most this time.
    package var commitWait: Int64 { max(8 * Span.second, token) }

    /// An idle ring whose timeouts do not fit breaks again within this time.
    package var idleBreak: Int64 { max(10 * Span.second, token) }

    /// A ring that cannot settle gathers again within this time.
    package var nextRound: Int64 { max(15 * Span.second, detection) }

    /// A node that was restarted with a wrong nodelist disturbs the ring within this time.
    package var unrestAfterStart: Int64 { max(20 * Span.second, detection) }
}
