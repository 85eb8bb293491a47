import OutageLedger
import WireFormat

/// Finds the hosts that do not receive the answers to their ARP requests. Linux repeats a request once a second until
/// it has an answer.
struct ARPWatch {
    /// By requester and target, the requests that were repeated although they had been answered.
    private(set) var repeats: [TrafficWatch.Route: Bounded<Period>] = [:]
    private var latest: [TrafficWatch.Route: (request: Moment, isAnswered: Bool)] = [:]

    private static let limit = 16_384

    var omitted: Int { repeats.values.reduce(0) { $0 + $1.omitted } }

    mutating func process(_ message: ARPMessage, at now: Moment) {
        guard message.isRequest else {
            latest[TrafficWatch.Route(source: message.target, destination: message.sender)]?.isAnswered = true
            return
        }
        let route = TrafficWatch.Route(source: message.sender, destination: message.target)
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

/// An ARP packet for IPv4 over Ethernet (RFC 826).
struct ARPMessage {
    var sender: IPAddress
    var target: IPAddress
    var isRequest: Bool

    /// The packet that begins at `start`.
    init?(_ bytes: UnsafeRawBufferPointer, at start: Int) {
        guard bytes.count - start >= 28, bytes[start + 4] == 6, bytes[start + 5] == 4,
            let sender = IPAddress(networkBytes: bytes[start + 14..<start + 18]),
            let target = IPAddress(networkBytes: bytes[start + 24..<start + 28])
        else { return nil }
        self.sender = sender
        self.target = target
        isRequest = bytes[start + 7] == 1
    }
}

private enum Threshold {
    /// One request is recorded on several interfaces within this time.
    static let sameRequest = 10 * Span.millisecond
    /// The kernel's timer for a repeated request, which is more often late than early.
    static let retry = (HostTime.arpRetry / 10 * 9)...(HostTime.arpRetry / 10 * 13)
}
