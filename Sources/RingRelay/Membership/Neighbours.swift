import EngineKit
import WireFormat

/// What a relay hears of the other nodes, and how far the upgrade therefore is.
struct Neighbours: Sendable {
    private struct Neighbour: Sendable {
        var node: UInt32
        var standing = RelayStanding.silent
        /// When its relay was heard last.
        var greeted = Instant.zero
        /// What its relay said.
        var progress = RelayProgress.mixed
        /// Whether its relay has other nodes or addresses, as was reported.
        var hasOtherConfiguration = false
    }

    /// How often relays greet each other.
    private static let period = Interval.milliseconds(500)
    /// How often while they agree to step aside.
    private static let shortPeriod = Interval.milliseconds(100)
    /// How often at most old nodes are greeted, whose kernel or firewall answers with an error. A relay that begins there greets first, and is
    /// answered at once.
    private static let periodOfOld = Interval.seconds(2)
    /// A relay that has been silent for so long is gone.
    private static let patience = Interval.seconds(3)
    /// How long a relay that begins waits for the others before it holds some node to be old.
    private static let introduction = Interval.milliseconds(300)

    private let node: UInt32
    private let fingerprint: UInt64
    private var neighbours: [Neighbour]
    private var nextGreeting: Instant?
    private var nextGreetingOfOld = Instant.zero
    /// Until when nothing is decided: the others may have stepped aside long ago.
    private var introductionEnds: Instant?
    private(set) var progress = RelayProgress.mixed
    /// The form in which old nodes speak, as one of them or another relay has told. A new relay may have to hand on a token before an old
    /// node says anything.
    private(set) var oldForm: RingForm?

    init(_ configuration: RelayConfiguration) {
        node = configuration.node
        fingerprint = configuration.fingerprint
        neighbours = configuration.nodes.filter { $0.id != configuration.node }.sorted { $0.id < $1.id }.map { Neighbour(node: $0.id) }
    }

    var standings: [UInt32: RelayStanding] {
        Dictionary(neighbours.map { ($0.node, $0.standing) }, uniquingKeysWith: { first, _ in first })
    }

    func standing(of node: UInt32) -> RelayStanding { neighbours.first { $0.node == node }?.standing ?? .silent }

    var nextDeadline: Instant? {
        guard let nextGreeting, let introductionEnds else { return nextGreeting }
        return min(nextGreeting, introductionEnds)
    }

    mutating func start(at now: Instant, into effects: inout RelayEffects) {
        introductionEnds = now + Self.introduction
        greetAll(at: now, into: &effects)
    }

    mutating func advance(to now: Instant, into effects: inout RelayEffects) {
        for index in neighbours.indices where neighbours[index].standing == .upgraded && now - neighbours[index].greeted > Self.patience {
            neighbours[index].standing = .silent
            effects.report(.standing(node: neighbours[index].node, .silent))
        }
        if let end = introductionEnds, end <= now {
            introductionEnds = nil
            effects.report(.intercepts(progress != .aside))
        }
        review(at: now, into: &effects)
        if let nextGreeting, nextGreeting <= now { greetAll(at: now, into: &effects) }
    }

    /// Greets now if that is due by `limit`, and within half a period. Who is about to decide something keeps to the times.
    mutating func greetAhead(until limit: Instant, at now: Instant, into effects: inout RelayEffects) {
        // What is overdue is left to `advance`, before which all that waits is read: nobody must be taken for silent.
        guard !isDeciding, let nextGreeting, now < nextGreeting, nextGreeting <= min(limit, now + Self.period / 2) else { return }
        self.nextGreeting = now
        advance(to: now, into: &effects)
    }

    /// Whether it waits for the others, to begin or to step aside.
    private var isDeciding: Bool { progress == .complete || introductionEnds != nil }

    // MARK: Hearing

    /// `node` has spoken as an old node, in `form`.
    mutating func hearOld(_ node: UInt32, _ form: RingForm, at now: Instant, into effects: inout RelayEffects) {
        oldForm = form
        guard let index = neighbours.firstIndex(where: { $0.node == node }), neighbours[index].standing != .old else { return }
        neighbours[index].standing = .old
        neighbours[index].progress = .mixed
        effects.report(.standing(node: node, .old))
        review(at: now, into: &effects)
    }

    /// The relay of `node` has greeted. True when the node was not known to be upgraded.
    mutating func take(_ greeting: RelayGreeting, from node: UInt32, at now: Instant, into effects: inout RelayEffects) -> Bool {
        guard let index = neighbours.firstIndex(where: { $0.node == node }) else { return false }
        guard greeting.node == node, greeting.fingerprint == fingerprint else {
            if !neighbours[index].hasOtherConfiguration { effects.report(.otherConfiguration(node: node)) }
            neighbours[index].hasOtherConfiguration = true
            return false
        }
        neighbours[index].hasOtherConfiguration = false
        let isNew = neighbours[index].standing != .upgraded
        neighbours[index].greeted = now
        neighbours[index].progress = greeting.progress
        oldForm = oldForm ?? greeting.oldForm
        if isNew {
            neighbours[index].standing = .upgraded
            effects.report(.standing(node: node, .upgraded))
        }
        // One that has just begun again decides soon whether its daemon needs it.
        if isNew || greeting.progress.rawValue < progress.rawValue { greet(node, into: &effects) }
        review(at: now, into: &effects)
        return isNew
    }

    // MARK: Greeting

    /// Tells the relay of `node` that this node is upgraded.
    func greet(_ node: UInt32, into effects: inout RelayEffects) {
        var greeting = RelayGreeting()
        (greeting.node, greeting.progress, greeting.fingerprint, greeting.oldForm) = (self.node, progress, fingerprint, oldForm)
        // 17 bytes always find room.
        guard let range = try? effects.keep(&greeting) else { return }
        effects.transmit(range, to: .relay(node))
    }

    private mutating func greetAll(at now: Instant, into effects: inout RelayEffects) {
        nextGreeting = now + (isDeciding ? Self.shortPeriod : Self.period)
        let greetsOld = now >= nextGreetingOfOld
        if greetsOld { nextGreetingOfOld = now + Self.periodOfOld }
        for neighbour in neighbours where greetsOld || neighbour.standing != .old { greet(neighbour.node, into: &effects) }
    }

    // MARK: The end of the upgrade

    private mutating func review(at now: Instant, into effects: inout RelayEffects) {
        let next = reviewedProgress()
        guard next != progress else { return }
        let wasAside = progress == .aside
        progress = next
        effects.report(.progress(next))
        if wasAside || next == .aside {
            introductionEnds = nil
            effects.report(.intercepts(next != .aside))
        }
        // The others wait for it.
        greetAll(at: now, into: &effects)
    }

    private func reviewedProgress() -> RelayProgress {
        guard !neighbours.contains(where: { $0.standing == .old }) else { return .mixed }
        let upgraded = neighbours.filter { $0.standing == .upgraded }
        // Whoever is aside has heard everybody. A node that is down meanwhile changes nothing: it was upgraded.
        if progress == .aside || upgraded.contains(where: { $0.progress == .aside }) { return .aside }
        guard upgraded.count == neighbours.count else { return .mixed }
        return upgraded.allSatisfy { $0.progress != .mixed } && progress == .complete ? .aside : .complete
    }
}
