import WireFormat

/// Finds the hosts that do not receive the answers to their ARP requests. Linux repeats a request once a second until
/// it has an answer.
struct ARPWatch {
    /// By requester and target, the requests that were repeated although they had been answered.
    private(set) var repeats: [TrafficWatch.Route: Bounded<Period>] = [:]
    private var latest: [TrafficWatch.Route: (request: Moment, isAnswered: Bool)] = [:]

    private static let limit = 16_384

    var omitted: Int { repeats.values.reduce(0) { $0 + $1.omitted } }

    /// Processes the ARP packet (RFC 826) that begins at `start`.
    mutating func process(_ bytes: UnsafeRawBufferPointer, at start: Int, _ now: Moment) {
        guard bytes.count - start >= 28, bytes[start + 4] == 6, bytes[start + 5] == 4,
            let sender = IPAddress(networkBytes: bytes[start + 14..<start + 18]),
            let target = IPAddress(networkBytes: bytes[start + 24..<start + 28])
        else { return }
        guard bytes[start + 7] == 1 else {
            latest[TrafficWatch.Route(source: target, destination: sender)]?.isAnswered = true
            return
        }
        let route = TrafficWatch.Route(source: sender, destination: target)
        if let (request, isAnswered) = latest[route] {
            let interval = now.time - request.time
            guard interval > Threshold.sameRequest else { return }
            if isAnswered, Threshold.retry.contains(interval) {
                repeats[route, default: Bounded(limit: 256)].note(now, pause: HostTime.arpRound)
            }
        }
        if latest.count < Self.limit || latest[route] != nil { latest[route] = (now, false) }
    }
}

private enum Threshold {
    /// One request is recorded on several interfaces within this time.
    static let sameRequest = 10 * Span.millisecond
    /// The kernel's timer for a repeated request, which is more often late than early.
    static let retry = (HostTime.arpRetry / 10 * 9)...(HostTime.arpRetry / 10 * 13)
}
