import EngineKit
import WireFormat

/// Tracks the state of the other nodes, and exchanges greetings (keepalives) with their relays.
struct Neighbours: Sendable {
    /// How often relays greet each other on the path that carries the ring.
    private static let period = Interval.milliseconds(500)
    /// The interval for probing all paths.
    private static let probePeriod = Interval.milliseconds(900)
    /// The faster interval, and how long it applies, when a decision is near.
    private static let fastGreeting = (period: Interval.milliseconds(100), span: Interval.seconds(2))
    /// The minimum interval for greeting old nodes, whose kernel or firewall answers with an error. A relay that starts
    /// there greets first.
    private static let oldNodePeriod = Interval.seconds(2)
    /// A relay that has been silent for so long is gone, and an echo of this age proves nothing.
    static let peerTimeout = Interval.seconds(3)
    /// A path that has been silent for so long is blocked.
    static let pathTimeout = Interval.seconds(4)
    /// How long a starting relay waits for the other relays, which may have been bypassed long ago.
    private static let discoveryTimeout = Interval.milliseconds(300)

    let node: UInt32
    let directPaths: [RelayPath]
    /// By node id.
    private(set) var all: [Neighbour]
    /// Id and route of each of `all`, which is all that a packet needs.
    private var routes: [(node: UInt32, state: RelayStanding, path: RelayPath?)]
    private let inheritsDaemon: Bool
    private var greeter: Greeter
    private(set) var bypass: Bypass
    private var recorded: RelayCompletion?
    private var nextGreeting: Instant?
    private var nextProbe = Instant.zero
    private var nextGreetingOfOld = Instant.zero
    private var fastGreetingEnds = Instant.zero
    /// When the daemon last sent while no ring traffic was arriving.
    private var lastDeaf: Instant?
    private var discoveryDeadline: Instant?
    /// The old nodes' wire format, as seen from one of them or reported by another relay. A new relay may have to
    /// forward a token before any old node sends to it.
    private(set) var oldForm: RingForm?

    init(_ configuration: RelayConfiguration) {
        node = configuration.node
        directPaths = configuration.directPaths
        all = configuration.nodes.filter { $0.id != configuration.node }.sorted { $0.id < $1.id }.map {
            Neighbour(node: $0.id, state: configuration.memory?.oldNodes.contains($0.id) == true ? .old : .silent)
        }
        routes = all.map { ($0.node, $0.state, nil) }
        oldForm = configuration.memory?.oldForm.flatMap(RingForm.init(rawValue:))
        inheritsDaemon = configuration.inheritsDaemon
        greeter = Greeter(configuration)
        bypass = Bypass(configuration)
    }

    private func index(of node: UInt32) -> Int? {
        var low = 0
        var high = routes.count
        while low < high {
            let middle = (low + high) / 2
            if routes[middle].node < node { low = middle + 1 } else { high = middle }
        }
        return low < routes.count && routes[low].node == node ? low : nil
    }

    func state(of node: UInt32) -> RelayStanding { index(of: node).map { routes[$0].state } ?? .silent }

    func route(to node: UInt32) -> RelayPath? { index(of: node).flatMap { routes[$0].path } }

    func isVerified(_ node: UInt32) -> Bool { index(of: node).map { all[$0].isVerified } ?? false }

    // MARK: Time

    var nextDeadline: Instant? {
        guard let nextGreeting, let discoveryDeadline else { return nextGreeting }
        return min(nextGreeting, discoveryDeadline)
    }

    mutating func start(at now: Instant, into effects: inout RelayEffects) {
        if bypass.completion.isBypassed || inheritsDaemon {
            effects.report(.intercepts(!bypass.completion.isBypassed))
        } else {
            discoveryDeadline = now + Self.discoveryTimeout
        }
        fastGreetingEnds = now + Self.discoveryTimeout
        greetAll(at: now, into: &effects)
    }

    mutating func advance(to now: Instant, into effects: inout RelayEffects) {
        for index in all.indices where all[index].state == .upgraded && now - all[index].greeted > Self.peerTimeout {
            set(.silent, index, into: &effects)
        }
        if let end = discoveryDeadline, end <= now {
            discoveryDeadline = nil
            effects.report(.intercepts(true))
        }
        review(at: now, into: &effects)
        if let nextGreeting, nextGreeting <= now { greetAll(at: now, into: &effects) }
    }

    /// Greets early if a greeting is due by `limit` and within half a period. Keeps to the schedule while a decision is
    /// near.
    mutating func greetAhead(until limit: Instant, at now: Instant, into effects: inout RelayEffects) {
        // Leave overdue work to `advance`, which runs after the sockets are drained, so that no peer is mistaken for
        // silent.
        guard now >= fastGreetingEnds, let nextGreeting, now < nextGreeting,
            nextGreeting <= min(limit, now + Self.period / 2)
        else { return }
        self.nextGreeting = now
        advance(to: now, into: &effects)
    }

    // MARK: Receiving

    /// Whether the greetings of `node` show that its packets of the ring would arrive.
    func wouldHearAnswer(of node: UInt32, at now: Instant) -> Bool {
        guard let index = index(of: node), all[index].state == .upgraded else { return false }
        let needsOldPort = all[index].session != nil && all.contains { $0.state == .old }
        return !needsOldPort || heard(index, at: now) & RelayPath.oldPort.bit != 0
    }

    /// Records that the daemon is sending while no ring traffic arrives.
    mutating func noteDeafness(at now: Instant) { lastDeaf = now }

    /// Records that `node` has sent a packet as an old node, in `form`.
    mutating func noteOldNode(_ node: UInt32, _ form: RingForm, at now: Instant, into effects: inout RelayEffects) {
        oldForm = form
        guard let index = index(of: node), all[index].state != .old else { return }
        all[index].progress = .mixed
        set(.old, index, into: &effects)
        review(at: now, into: &effects)
    }

    /// A packet for the old port has come from the relays' port of `node`. If no greeting follows, the relays' port is
    /// closed.
    mutating func noteRelay(of node: UInt32, at now: Instant) {
        guard let index = index(of: node), routes[index].state != .upgraded else { return }
        all[index].hinted = now
    }

    /// Handles a greeting from the relay of `node` on `path`. Returns true if the node was not known to be upgraded.
    mutating func receive(
        _ greeting: RelayGreeting,
        _ tail: GreetingExtension,
        from node: UInt32,
        on path: RelayPath,
        at now: Instant,
        into effects: inout RelayEffects
    ) -> Bool {
        guard let index = index(of: node), greeting.node == node, tail.path == path.number else { return false }
        guard greeter.recognises(tail.echo, within: Self.peerTimeout, at: now) else {
            // It may be a replay, so it changes nothing. A live relay can prove itself by answering.
            guard !tail.isAnswer else { return false }
            greet(index, on: .relayPort, answering: tail.stamp, at: now, into: &effects)
            let isOldPortOpen = tail.completion.phase != .committed && bypass.completion.phase != .committed
            if isOldPortOpen { greet(index, on: .oldPort, answering: tail.stamp, at: now, into: &effects) }
            return false
        }
        guard greeting.fingerprint == greeter.fingerprint else {
            if all[index].mismatch == nil { effects.report(.otherConfiguration(node: node)) }
            all[index].mismatch = (all[index].mismatch?.first ?? now, now)
            return false
        }
        let wasUpgraded = all[index].state == .upgraded
        guard let isNews = admit(tail, on: path, index, at: now) else { return false }
        all[index].mismatch = nil
        all[index].greeted = now
        // Another path may have brought a later greeting first.
        if tail.stamp == all[index].session?.stamp { all[index].progress = greeting.progress }
        oldForm = oldForm ?? greeting.oldForm
        if !wasUpgraded { all[index].expectedSince = now }
        set(tail.isLeaving ? .silent : .upgraded, index, into: &effects)
        review(at: now, into: &effects)
        guard !tail.isLeaving else { return false }
        if isNews || !wasUpgraded { greet(index, onAllPaths: true, at: now, into: &effects) }
        return !wasUpgraded
    }

    /// Handles a greeting without a trailer, whose relay is too old to prove anything. Its node stays in the ring, but
    /// holds up the bypass. Returns true if the node was not known to be upgraded.
    mutating func receive(
        outdated greeting: RelayGreeting,
        from node: UInt32,
        at now: Instant,
        into effects: inout RelayEffects
    ) -> Bool {
        guard let index = index(of: node), greeting.node == node, greeting.fingerprint == greeter.fingerprint,
            all[index].session == nil
        else { return false }
        let wasUpgraded = all[index].state == .upgraded
        all[index].greeted = now
        oldForm = oldForm ?? greeting.oldForm
        set(.upgraded, index, into: &effects)
        return !wasUpgraded
    }

    /// Nil if the greeting is a copy; otherwise whether its sender is waiting to learn that it has arrived.
    private mutating func admit(_ tail: GreetingExtension, on path: RelayPath, _ index: Int, at now: Instant) -> Bool? {
        if all[index].session == nil { all[index].session = Neighbour.Session() }
        let isNewProcess = all[index].session?.stamp.incarnation != tail.stamp.incarnation
        let isNewPath = heard(index, at: now) & path.bit == 0
        guard all[index].session?.admit(tail, at: now) == true else { return nil }
        if isNewProcess { all[index].expectedSince = now }
        if tail.stamp.time > all[index].session?.stamp.time ?? 0 {
            all[index].session?.stamp = tail.stamp
            all[index].session?.confirmed = tail.heard
            all[index].session?.completion = tail.completion
            all[index].session?.isRecorded = tail.isRecorded
        }
        return isNewProcess || isNewPath
    }

    private func heard(_ index: Int, at now: Instant) -> UInt16 {
        all[index].session?.heard(since: now - Self.pathTimeout) ?? 0
    }

    private mutating func set(_ state: RelayStanding, _ index: Int, into effects: inout RelayEffects) {
        if all[index].state != state { effects.report(.standing(node: all[index].node, state)) }
        all[index].state = state
        routes[index] = (all[index].node, state, all[index].route(hasOldNodes: all.contains { $0.state == .old }))
    }

    // MARK: Sending greetings

    /// Notifies the other relays that this one is stopping, so that they accept an old corosync on this node at once.
    mutating func leave(at now: Instant, into effects: inout RelayEffects) {
        for index in all.indices where all[index].isVerified {
            for path in [RelayPath.relayPort, .oldPort] {
                greet(index, on: path, isLeaving: true, at: now, into: &effects)
            }
        }
    }

    private mutating func greetAll(at now: Instant, into effects: inout RelayEffects) {
        let greetsFast = now < fastGreetingEnds
        nextGreeting = now + (greetsFast ? Self.fastGreeting.period : Self.period)
        let greetsOld = now >= nextGreetingOfOld
        let probes = greetsFast || now + Self.period / 2 >= nextProbe
        if greetsOld { nextGreetingOfOld = now + Self.oldNodePeriod }
        if probes { nextProbe = now + Self.probePeriod }
        // Two muted relays whose own port is closed have no other way to find each other.
        let searches = greetsOld && lastDeaf.map { now - $0 < Self.peerTimeout } == true
        for index in all.indices {
            let state = all[index].state
            let isHinted = state != .upgraded && all[index].hinted.map { now - $0 < Self.peerTimeout } == true
            if isHinted || searches && state == .silent { greet(index, on: .oldPort, at: now, into: &effects) }
            if greetsOld || all[index].state != .old { greet(index, onAllPaths: probes, at: now, into: &effects) }
        }
    }

    /// Only a known relay is greeted on the daemons' ports, where an old corosync would log the datagram.
    private mutating func greet(_ index: Int, onAllPaths: Bool, at now: Instant, into effects: inout RelayEffects) {
        guard all[index].isVerified else { return greet(index, on: .relayPort, at: now, into: &effects) }
        let isListening = all[index].session?.completion.phase != .committed
        if isListening { greet(index, on: .oldPort, at: now, into: &effects) }
        if onAllPaths || !isListening { greet(index, on: .relayPort, at: now, into: &effects) }
        guard onAllPaths, !bypass.completion.isBypassed else { return }
        for path in directPaths { greet(index, on: path, at: now, into: &effects) }
    }

    private mutating func greet(
        _ index: Int,
        on path: RelayPath,
        answering echo: GreetingExtension.Stamp? = nil,
        isLeaving: Bool = false,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        var tail = GreetingExtension()
        tail.heard = heard(index, at: now)
        tail.echo = echo ?? all[index].session?.stamp ?? tail.echo
        tail.completion = bypass.completion
        tail.isRecorded = recorded == bypass.completion
        tail.isLeaving = isLeaving
        tail.isAnswer = echo != nil
        greeter.greet(all[index].node, on: path, (bypass.progress, oldForm, tail), at: now, into: &effects)
    }

    // MARK: Completion

    /// The node's record has `completion`.
    mutating func noteRecord(
        _ completion: RelayCompletion,
        isOnDisk: Bool,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        recorded = isOnDisk ? completion : nil
        if completion > bypass.completion { review(adopting: completion, at: now, into: &effects) }
    }

    private mutating func review(
        adopting adopted: RelayCompletion? = nil,
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        let before = bypass
        if let adopted { bypass.adopt(adopted) }
        bypass.review(all, at: now)
        if bypass.completion != before.completion {
            for index in all.indices { all[index].expectedSince = now }
            effects.report(.completion(bypass.completion))
        }
        if bypass.progress != before.progress { effects.report(.progress(bypass.progress)) }
        if bypass.completion.isBypassed != before.completion.isBypassed {
            discoveryDeadline = nil
            effects.report(.intercepts(!bypass.completion.isBypassed))
        }
        let isNearEnd =
            bypass.allUpgradedSince != nil && before.allUpgradedSince == nil && !bypass.completion.isBypassed
        guard isNearEnd || bypass.progress != before.progress || bypass.completion != before.completion else { return }
        // The other relays are waiting for this.
        fastGreetingEnds = now + Self.fastGreeting.span
        greetAll(at: now, into: &effects)
    }
}
