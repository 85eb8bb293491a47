import WireFormat

/// Follows the encrypted token of corosync 2, which is known by its socket, from sizes and times.
struct UnreadableTokenWatch {
    /// A period in which the token was held although a node had requested it.
    struct Wait {
        var from: Moment
        var to: Moment
        /// The routes of the tokens before and after the wait.
        var before: TrafficWatch.Route
        var after: TrafficWatch.Route

        var duration: Int64 { to.time - from.time }
    }

    private(set) var waits = Bounded<Wait>()
    /// The tokens that were longer than the one before, because their sender had added to the retransmit list.
    private(set) var requests = Bounded<(sender: IPAddress, moment: Moment)>()
    private var last: (route: TrafficWatch.Route, length: Int)?
    private var shortest = Int.max
    /// The first hold cancel since the latest token.
    private var call: Moment?
    private var tokensSinceCall = 0

    /// A token that was called for arrives sooner than this, unless a node delays it.
    private static let longWait = 150 * Span.millisecond

    var omitted: Int { waits.omitted + requests.omitted }

    /// A hold cancel is two cipher blocks shorter than a token.
    mutating func processMessage(length: Int, at now: Moment) {
        if call == nil, length == shortest - 32 {
            call = now
            tokensSinceCall = 0
        }
    }

    mutating func processToken(_ route: TrafficWatch.Route, length: Int, at now: Moment) {
        defer {
            last = (route, length)
            shortest = min(shortest, length)
        }
        guard let last else { return }
        // Each entry of the retransmit list has 34 bytes. A commit token is longer than a token with four of them.
        if last.length == shortest, length > shortest, length - shortest <= 144 { requests.append((route.source, now)) }
        guard let since = call else { return }
        if now.time - since.time >= Self.longWait {
            waits.append(Wait(from: since, to: now, before: last.route, after: route))
        }
        // The representative answers a call by sending the token, whether or not it still has it.
        tokensSinceCall += 1
        if now.time - since.time >= Self.longWait || tokensSinceCall > 1 || route.source == last.route.destination {
            call = nil
        }
    }
}
