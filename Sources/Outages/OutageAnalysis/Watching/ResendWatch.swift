import WireFormat

/// Finds the hosts that stop in a ring without pings, from the tokens of udp and udpu, readable or not.
///
/// While the token is stuck, every running node keeps resending the one that it sent last. On a node, the tokens of
/// that node and of its predecessor therefore alternate. Several in a row from one of them show that the other one does
/// not run.
struct ResendWatch {
    struct Lapse {
        /// The address that sent nothing, and then a token.
        var address: IPAddress
        /// The other host's tokens meanwhile.
        var tokens: Period
        var end: Moment
    }

    private(set) var lapses = Bounded<Lapse>()
    private var run: (host: Int, tokens: Period)?
    /// For each host, its latest packet, and the one before its latest pause.
    private var heard = [(last: Int64, beforePause: Int64)](repeating: (0, 0), count: 256)

    /// A host that sends nothing for this long has let at least one resend of the token pass.
    private static let pause = 400 * Span.millisecond

    mutating func process(_ route: TrafficWatch.Route, isToken: Bool, at now: Moment) {
        // The addresses of a host on redundant rings usually end alike. If they do not, no run is found.
        let host = Int(UInt8(truncatingIfNeeded: route.source.ipv6Numbers?.low ?? UInt64(route.source.ipv4Number ?? 0)))
        if now.time - heard[host].last >= Self.pause { heard[host].beforePause = heard[host].last }
        heard[host].last = now.time
        guard isToken else { return }
        guard route.source != route.destination else { return run = nil }
        guard run?.host != host else { return run?.tokens.extend(to: now) ?? () }
        defer { run = (host, Period(now)) }
        // A token that follows a resend at once answers it: the earlier ones were lost.
        guard let tokens = run?.tokens, tokens.duration >= Self.pause,
            now.time - tokens.last.time > TokenWatch.answerLimit,
            (1...tokens.first.time + Self.pause).contains(heard[host].beforePause),
            tokens.first.time - heard[host].beforePause < Threshold.heardBefore
        else { return }
        lapses.append(Lapse(address: route.source, tokens: tokens, end: now))
    }
}

private enum Threshold {
    /// A host that was silent for longer than this before the resends began was idle or gone, and did not lapse.
    static let heardBefore = 3 * Span.second
}
