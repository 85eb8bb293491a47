import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// Replays a captured daemon: `TotemNode` receives the daemon's input at the captured times, and must send the same
/// output.
///
/// The comparison covers the kind and order of packets, all fields except the documented uninitialised ones, and the
/// target of tokens. A timer may expire at any time within a tolerance, because a daemon's timers run late, and drift
/// as they are not reset at the same instants.
///
/// After a period of unknown input, and after a difference, the replay resumes when the daemon's ring is next idle.
public struct TotemReplay<Dialect: TotemDialect>: Sendable {
    public typealias Life = TotemLife
    public typealias Outcome = TotemReplayOutcome
    public typealias Engine = TotemReplayEngine
    /// The number of matching packets, the index after the last event examined, and that event's difference.
    typealias PassageResult = (equal: Int, end: Int, difference: Outcome.Difference?)

    /// Which engine plays the daemon.
    public var engine = Engine.ring

    /// How late or early a timer may be.
    public var tolerance: Interval

    /// Whether every packet went over every network, and a token counted when it had come over all of them.
    private let isActivelyReplicated: Bool

    private var cluster: TotemReplayedCluster<Dialect>
    private let rests: [TotemRest<Dialect>]
    private let losses: [Life.Obscurity]

    private var recording: TotemRecording<Dialect> { cluster.recording }
    private var timers: TotemTimers { cluster.timers }

    /// Replays of the daemons of `recording`, whose actions and logs are `truth`.
    public init(_ recording: TotemRecording<Dialect>, truth: String, tolerance: Interval = .milliseconds(40))
        throws(WireError)
    {
        cluster = try TotemReplayedCluster(recording, truth: truth)
        self.tolerance = tolerance
        isActivelyReplicated = truth.holds("RRP=active")
        rests = recording.rests(hold: cluster.timers.hold)
        losses = recording.losses()
    }

    /// Marks the daemons that were started during the capture, so that their announced start times are not applied to
    /// the time before.
    mutating func remember(started nodes: Set<UInt32>) { cluster.remember(started: nodes) }

    /// Plays one life of one daemon.
    public func run(_ life: Life) throws(WireError) -> Outcome {
        var outcome = Outcome()
        if let obstacle = life.obstacle {
            outcome.reasons = [obstacle]
            return outcome
        }
        let drops = life.drops.map { recording.corrected($0, patience: timers.tokenRetransmit) }
        var events = recording.events(of: life.node, from: life.begin, until: life.end, without: drops)
        // A killed daemon ran at least until its last packet; whether it read later packets is unknown. A daemon that
        // fell silent has crashed.
        if life.end != nil || recording.isSilent(events) {
            while case .received = events.last { events.removeLast() }
        }
        if isActivelyReplicated { events = recording.events(events, behindActiveReplicationOf: life.node, timers) }
        // The first token of a daemon that was already running answers one that is not in the capture, unless the
        // daemon had been holding it.
        if life.begin == nil, case .sent(let packet)? = events.first, case .token(let token) = packet.message,
            token.ring.representativeNodeID != life.node
        {
            events.removeFirst()
        }
        outcome.sent = events.reduce(0) { if case .sent = $1 { $0 + 1 } else { $0 } }
        var cluster = cluster
        try cluster.listen(to: life.node, in: events)
        let obscurities = (life.obscurities + losses).sorted { $0.begin < $1.begin }
        var passage = firstPassage(of: life, events, obscurities)
        while let current = passage {
            let (equal, end, difference) = try search(life, current, cluster)
            outcome.equal += equal
            if let difference { outcome.differences.append(difference) }
            passage = nextPassage(of: life, events, obscurities, from: end)
        }
        if outcome.equal + outcome.differences.count < outcome.sent {
            let reasons = obscurities.filter { obscurity in events.contains { $0.packet.time > obscurity.begin } }.map(
                \.reason
            )
            outcome.reasons = Life.Obscurity.Reason.allCases.filter(reasons.contains).map(\.rawValue)
            if outcome.equal == 0, outcome.reasons.isEmpty {
                outcome.reasons = ["it sent nothing that tells the ring it was in"]
            }
        }
        return outcome
    }

    /// From the daemon's start, or from the beginning of the capture.
    private func firstPassage(
        of life: Life,
        _ events: [TotemRecording<Dialect>.Event],
        _ obscurities: [Life.Obscurity]
    ) -> TotemPassage<Dialect>? {
        guard let first = events.first?.packet.time else { return nil }
        let known = events[..<end(from: first, events, obscurities)]
        if life.begin != nil { return TotemPassage(beginning: .start, events: known) }
        guard let token = Self.firstToken(in: known), let visit = lastVisit(before: known) else {
            return nextPassage(of: life, events, obscurities, from: 0)
        }
        return TotemPassage(beginning: .rest(visit: visit, token: token), events: known)
    }

    /// Starts when the daemon's ring is first idle after event `index`.
    private func nextPassage(
        of life: Life,
        _ events: [TotemRecording<Dialect>.Event],
        _ obscurities: [Life.Obscurity],
        from index: Int
    ) -> TotemPassage<Dialect>? {
        guard index < events.count else { return nil }
        let next = events[index].packet.time
        for rest in rests where rest.visit >= next && recording.members(of: rest.token.ring).contains(life.node) {
            guard !obscurities.contains(where: { $0.begin < rest.visit && rest.visit < $0.end }) else { continue }
            guard let start = events.firstIndex(where: { $0.packet.time > rest.visit }) else { return nil }
            let end = end(from: rest.visit, events, obscurities)
            guard start < end else { continue }
            return TotemPassage(beginning: .rest(visit: rest.visit, token: rest.token), events: events[start..<end])
        }
        return nil
    }

    /// The end of the known input that starts at `begin`.
    private func end(from begin: Instant, _ events: [TotemRecording<Dialect>.Event], _ obscurities: [Life.Obscurity])
        -> Int
    {
        guard let obscurity = obscurities.first(where: { $0.begin >= begin }) else { return events.count }
        return events.firstIndex { $0.packet.time > obscurity.begin } ?? events.count
    }

    private static func firstToken(in events: ArraySlice<TotemRecording<Dialect>.Event>) -> OrfToken<Dialect>? {
        for event in events { if case .token(let token) = event.packet.message { return token } }
        return nil
    }

    /// The representative's last token visit before the capture, inferred from the idle ring's merge detects and
    /// tokens.
    private func lastVisit(before events: ArraySlice<TotemRecording<Dialect>.Event>) -> Instant? {
        for event in events {
            switch event.packet.message {
            case .mergeDetect:
                // The token may have gone round once more since the visit that started the timer.
                return event.packet.time - (timers.merge > timers.hold ? timers.merge - timers.hold : timers.merge)
            case .token: return event.packet.time - timers.hold
            case .holdCancel: return event.packet.time - timers.hold / 2
            default: return nil
            }
        }
        return nil
    }

    /// Replays a passage. A packet is captured before the daemon reads it, so the daemon's actions in between appear
    /// after the packet although they preceded it. After a difference, the passage is replayed with the most recent
    /// packets read later.
    private func search(
        _ life: Life,
        _ passage: TotemPassage<Dialect>,
        _ cluster: TotemReplayedCluster<Dialect>
    ) throws(WireError) -> PassageResult {
        var passage = passage
        let start = try start(of: passage, life, cluster)
        var result = try run(life, passage, from: start, cluster)
        if result.difference != nil, case .start = passage.beginning {
            var other = passage
            other.isAloneFirst = true
            let next = try run(life, other, from: start, cluster)
            if next.end > result.end || next.difference == nil { (passage, result) = (other, next) }
        }
        var attempts = 0
        search: while result.difference != nil {
            for index in passage.sendings(Self.busyLimit, upTo: result.end - 1) {
                for count in 1...Self.unreadLimit {
                    guard attempts < Self.attemptLimit,
                        let other = passage.reading(count, behind: index, within: Self.readingDelay)
                    else {
                        break
                    }
                    attempts += 1
                    let next = try run(life, other, from: start, cluster)
                    if next.end > result.end || next.difference == nil {
                        (passage, result) = (other, next)
                        continue search
                    }
                }
            }
            break
        }
        return result
    }

    /// How long a packet may wait until a daemon reads it.
    private static var readingDelay: Interval { .milliseconds(25) }
    /// How many packets may wait.
    private static var unreadLimit: Int { 3 }
    /// How many packets a daemon may send before it reads them.
    private static var busyLimit: Int { 3 }
    /// How often a passage is played at most.
    private static var attemptLimit: Int { 20 }

    /// The idle ring in which `passage` begins; nil if it begins with the daemon's start.
    private func start(
        of passage: TotemPassage<Dialect>,
        _ life: Life,
        _ cluster: TotemReplayedCluster<Dialect>
    ) throws(WireError) -> TotemReplayStart<Dialect>? {
        guard case .rest(let visit, let token) = passage.beginning else { return nil }
        let history = engine == .ring ? [] : try cluster.history(of: life.node, from: life.begin, until: visit)
        return try TotemReplayStart(
            token: token,
            in: cluster,
            engine: engine,
            configurationVersion: life.configurationVersion,
            history: (life.node, history)
        )
    }

    private func run(
        _ life: Life,
        _ passage: TotemPassage<Dialect>,
        from start: TotemReplayStart<Dialect>?,
        _ cluster: TotemReplayedCluster<Dialect>
    ) throws(WireError) -> PassageResult {
        guard var player = try TotemReplayPlayer(life, passage, from: start, cluster, engine, tolerance) else {
            return (0, passage.events.endIndex, nil)
        }
        return player.run()
    }
}
