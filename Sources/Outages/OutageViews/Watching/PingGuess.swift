import OutageLedger

/// Distinguishes encrypted pings from pongs, which have the same size, as seen on the host at one end of a link.
///
/// That host answers at once. So an outgoing packet right after an incoming one is a pong, and every other outgoing
/// packet is a ping.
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
    /// A packet that left late after `undecided`. It is a pong of a busy host, unless the peer answers it.
    private var lateAnswer: Moment?
    /// Packets sent since an answer was last prompt. Two hosts that ignore each other's pings must not look like a slow
    /// link.
    private var sincePrompt = Self.sincePromptLimit

    private static let sincePromptLimit = 4
    /// On a link that works, a pong can be this late.
    private static let latePong = 2 * Span.second
    /// A pong follows its ping within this time on a local network.
    private static let prompt = 10 * Span.millisecond

    init(shortest: Int = .max) { self.shortest = shortest }

    private var isWorking: Bool { sincePrompt < Self.sincePromptLimit }

    mutating func processIncoming(_ now: Moment) -> [Event] {
        defer { undecided = now }
        guard let late = lateAnswer else { return decide() }
        return now.time - late.time <= Self.prompt ? processPing(late) : processPong(late)
    }

    mutating func processOutgoing(_ now: Moment) -> [Event] {
        let earlier = lateAnswer.map { processPong($0) } ?? []
        let limit = !isWorking ? Self.prompt : ownPing == nil ? Self.latePong : 3 * Self.prompt
        guard let ping = undecided, now.time - ping.time <= limit else { return earlier + processPing(now) }
        if now.time - ping.time <= Self.prompt { return earlier + processPong(now) }
        lateAnswer = now
        return earlier
    }

    private mutating func processPing(_ moment: Moment) -> [Event] {
        let earlier = decide()
        ownPing = moment
        lateAnswer = nil
        sincePrompt += 1
        return earlier + [Event(isOwn: true, moment: moment)]
    }

    private mutating func processPong(_ moment: Moment) -> [Event] {
        guard let ping = undecided else { return [] }
        undecided = nil
        lateAnswer = nil
        sincePrompt = moment.time - ping.time <= Self.prompt ? 0 : sincePrompt + 1
        return [Event(isOwn: false, moment: ping), Event(isOwn: false, moment: moment, answers: ping)]
    }

    /// The undecided packet got no answer: it was a pong, or a ping that this host ignored.
    private mutating func decide() -> [Event] {
        guard let packet = undecided else { return [] }
        undecided = nil
        guard let ping = ownPing, isWorking || packet.time - ping.time <= Self.prompt else {
            return [Event(isOwn: false, moment: packet)]
        }
        if packet.time - ping.time <= Self.prompt { sincePrompt = 0 }
        ownPing = nil
        return [Event(isOwn: true, moment: packet, answers: ping)]
    }
}
