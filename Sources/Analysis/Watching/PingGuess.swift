/// Tells encrypted pings from pongs, which have the same size, as seen on the host at one end of a link.
///
/// That host answers at once. So a packet that leaves right after one has come in is a pong, and every other one that leaves is a ping.
struct PingGuess {
    struct Event {
        /// Whether it belongs to a ping of this host.
        var isOwn: Bool
        var moment: Moment
        /// For a pong, its ping.
        var answers: Moment?
    }

    var shortest = Int.max
    private var ownPing: Moment?
    /// The latest incoming packet, until the next packet shows what it was.
    private var undecided: Moment?
    /// Packets sent since an answer was last prompt. Two hosts that ignore each other's pings must not look like a slow link.
    private var sincePrompt = Self.patience

    private static let patience = 4
    private static let prompt = 10 * Span.millisecond

    init(shortest: Int = .max) { self.shortest = shortest }

    private var isWorking: Bool { sincePrompt < Self.patience }

    mutating func takeIncoming(_ now: Moment) -> [Event] {
        defer { undecided = now }
        return decide()
    }

    mutating func takeOutgoing(_ now: Moment) -> [Event] {
        let limit = !isWorking ? Self.prompt : ownPing == nil ? 2 * Span.second : 3 * Self.prompt
        if let ping = undecided, now.time - ping.time <= limit {
            sincePrompt = now.time - ping.time <= Self.prompt ? 0 : sincePrompt + 1
            undecided = nil
            return [Event(isOwn: false, moment: ping), Event(isOwn: false, moment: now, answers: ping)]
        }
        let earlier = decide()
        (ownPing, sincePrompt) = (now, sincePrompt + 1)
        return earlier + [Event(isOwn: true, moment: now)]
    }

    /// The undecided packet got no answer: it was a pong, or a ping that this host ignored.
    private mutating func decide() -> [Event] {
        guard let packet = undecided else { return [] }
        undecided = nil
        guard let ping = ownPing, isWorking || packet.time - ping.time <= Self.prompt else { return [Event(isOwn: false, moment: packet)] }
        if packet.time - ping.time <= Self.prompt { sincePrompt = 0 }
        ownPing = nil
        return [Event(isOwn: true, moment: packet, answers: ping)]
    }
}
