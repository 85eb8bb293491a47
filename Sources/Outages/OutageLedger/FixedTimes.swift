// The times that several parts of the analysis rely on, and that no setting of the cluster changes. A time that only
// one file needs is in that file. All are in nanoseconds.

/// How exact the times in the input are.
package enum ClockTime {
    /// Syslog has whole seconds, and clocks that agree within this time are not corrected.
    package static let resolution = Span.second
    /// Two reports of one event are no further apart than this.
    package static let slack = 2 * Span.second
    /// Anything seen this soon after the start of a capture may have begun before it.
    static let captureStart = Span.second
    /// The copies of a packet for several receivers, or on several interfaces, are recorded within this time.
    package static let copies = 20 * Span.millisecond
}

/// Timing of Linux and of hardware.
package enum HostTime {
    /// No host boots faster.
    package static let shortestBoot = 4 * Span.second
    /// Linux repeats an ARP request after this time (`retrans_time_ms`).
    package static let arpRetry = Span.second
    /// Linux gives up on an address after three ARP requests, and retries for the next packet.
    package static let arpRound = 4 * Span.second
    /// Linux sends ICMP errors to one host at most this often (`icmp_ratelimit`).
    package static let icmpInterval = Span.second
    /// ICMP errors that pause for longer than a round of ARP requests have ended.
    package static let icmpSilence = 4 * Span.second
}

/// Timing of corosync that does not depend on the token timeout. For the rest, see `Timeouts`.
package enum DaemonTime {
    /// corosync has formed its first ring this long after its first log line.
    package static let start = 3 * Span.second
    /// corosync has exited, and the other nodes have noticed, this long after it began to stop.
    package static let stop = 5 * Span.second
    /// A running node answers a join, and a ring whose members agree is formed, within this time.
    package static let reaction = Span.second
    /// A ring or a node that stalls for this long has a fault. Shorter delays occur under load.
    package static let longStall = Span.second
    /// Joins and merge detects come several times a second, so they have ended after this silence.
    package static let beaconGap = 2 * Span.second
    /// Packets that go on for this long are no leftover of a start or of a ring change.
    package static let steadyTraffic = 3 * Span.second
}
