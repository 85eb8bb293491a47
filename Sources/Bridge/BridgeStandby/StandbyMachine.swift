import Bridging
import EngineKit
import UpgradeModel

/// Decides which bridge of a pair is active (docs/internals/standby-design.md).
///
/// A value without I/O. The caller calls `advance` once per `period`, and after each heartbeat. After every call it
/// stores `tenure` if that has changed, or else discards the call; then starts or ends the proxies as `isActive` says;
/// and only then sends a heartbeat.
public struct StandbyMachine {
    /// The work on one silence of the active bridge.
    private struct Fence {
        var nextMethod = 0
        var failures = 0
        var notBefore = Instant.zero
        var hasAskedForCheck = false
        /// When a method reported success.
        var succeeded: Instant?
    }

    package static let period = Interval.milliseconds(250)
    /// For how long a heartbeat counts. A longer gap between two calls means that this process was paused.
    package static let lifetime = Interval.seconds(2)
    /// How long a fenced host must stay silent, in case its device reports success without cutting the power.
    private static let verification = Interval.seconds(1)
    private static let firstRetry = Interval.seconds(10)
    private static let mostDoublings = 5
    private static let questionPeriod = Interval.seconds(1)
    /// For how many HELLO periods of silence the legacy members are asked. They drop a proxy within six.
    private static let questionLimit: Int64 = 8

    package var rules: StandbyRules
    package private(set) var tenure: Tenure
    package private(set) var state: StandbyState
    /// The caller keeps it current while this bridge is active.
    package var briefing: Briefing?
    /// The members that the corosync of this host reports; nil unless it answers.
    package var ring: Set<UInt32>?
    package var isRingQuorate = false
    package var hasRingLink = true
    /// See `PairHeartbeat.isCutOff`.
    package var isCutOff = false
    /// See `PairHeartbeat.doubtsLegacySide` and `doubtsRing`.
    package var doubts = PerSide(both: false)
    /// See `PairHeartbeat.isMuted`.
    package var isMuted = false
    /// When the standby last reported each of its `PairHeartbeat.survivors`.
    package private(set) var heardByPeer: [UInt32: Instant] = [:]

    private let session: UInt64
    private var overheard = Overheard()
    private var reachTest: ReachTest
    private var echoTest = EchoTest()
    /// The result of the standby's last test, until this bridge has begun to repeat it.
    private var challenge: [UInt32]?
    /// The latest heartbeat that was no replay.
    private var contact: (heartbeat: PairHeartbeat, time: Instant)?
    /// The latest heartbeat of any kind. Through a one-way cut, none can prove that it is new.
    private var sign: (heartbeat: PairHeartbeat, time: Instant)?
    private var parcel: (state: [UInt8], checkpoint: [UInt8]?, made: Instant)?
    private var termBegan: Instant
    private var earliestStart: Instant
    private var lastAdvance: Instant
    private var majoritySince: Instant?
    /// Since when the other host's corosync has answered, in heartbeats without a gap.
    private var peerRingSince: Instant?
    /// Since when the active bridge has said that it is cut off.
    private var peerCutOffSince: Instant?
    /// Whether the other node has been in the ring of this host during this term.
    private var hasSharedRing = false
    private var nextQuestion = Instant.zero
    private var fence = Fence()
    /// The term that the running fence method is meant to end.
    private var fencedTerm: UInt64?

    /// A bridge on a host that has never run one. `session` is a random number.
    public init(_ rules: StandbyRules, session: UInt64, at now: Instant) {
        self.init(rules, stored: Tenure(), hasRebooted: false, session: session, at: now)
    }

    /// `hasRebooted` says whether the host has booted since `stored` was written.
    package init(_ rules: StandbyRules, stored: Tenure, hasRebooted: Bool, session: UInt64, at now: Instant) {
        self.rules = rules
        self.session = session
        tenure = stored
        termBegan = now
        lastAdvance = now
        reachTest = ReachTest(at: now)
        // A first host that has lost its disk must hear of later terms before it starts.
        earliestStart = now + (stored.isPaired ? rules.retransmissions : Self.lifetime)
        state = stored.holder != rules.seat ? .noContact : stored.hasStarted ? .active : .starting
        // The reboot may have been a fence, after which the other host began the next term.
        if holdsTerm, hasRebooted, tenure.isPaired { begin(tenure.term + 1, at: now) }
    }

    // MARK: Outputs

    public var isActive: Bool { state == .active }

    /// The other bridge's latest heartbeat; nil if that has expired.
    package func peer(at now: Instant) -> PairHeartbeat? {
        contact.flatMap { now - $0.time <= Self.lifetime ? $0.heartbeat : nil }
    }

    /// The ring of the other host's corosync, and since when that has answered.
    package func peerRing(at now: Instant) -> (members: [UInt32], since: Instant)? {
        guard let members = peer(at: now)?.ring, let peerRingSince else { return nil }
        return (members, peerRingSince)
    }

    /// For how long neither the other bridge nor its proxies have been heard.
    package func silence(at now: Instant) -> Interval { now - lastSignOfLife }

    /// Whether the other bridge would start at once if this one ended its term.
    package func canHandOver(at now: Instant) -> Bool {
        holdsTerm && fencedTerm == nil && peer(at: now).map { $0.state == .ready && $0.term == tenure.term } == true
    }

    /// Whether the standby, whichever that is, could swap roles but not take over, because the members have no
    /// majority without the active bridge's node.
    package func needsActiveHost(at now: Instant) -> Bool {
        guard !isActive else { return peer(at: now)?.needsActiveHost == true }
        return state == .ready && majoritySince == nil && !natives(.legacy, now).isEmpty
    }

    /// Whether the administrator's word that the other host is off would start a takeover.
    package func awaitsConfirmation(at now: Instant) -> Bool {
        !holdsTerm && tenure.isPaired && state != .stopped && now - lastSignOfLife > Self.lifetime
    }

    /// The proxies' state from a handover, with an upper bound of its age; nil once it is too old.
    package func handedOver(at now: Instant) -> (state: [UInt8], age: Interval)? {
        parcel.flatMap { now - $0.made <= Self.lifetime ? ($0.state, now - $0.made) : nil }
    }

    /// The checkpoint that belongs to that state.
    package var handedOverCheckpoint: [UInt8]? { parcel?.checkpoint }

    public func heartbeat(at now: Instant) -> PairHeartbeat {
        let outgoing = holdsTerm || peer(at: now)?.term == tenure.term ? nil : handedOver(at: now)
        let survivors = survivors(at: now)
        return PairHeartbeat(
            seat: rules.seat,
            stamp: PairHeartbeat.Stamp(session: session, clock: now.nanoseconds),
            echo: sign?.heartbeat.stamp,
            term: tenure.term,
            isPaired: tenure.isPaired,
            files: rules.files,
            state: state,
            canFence: rules.methods > 0,
            briefing: isActive || outgoing != nil ? briefing : nil,
            parcel: outgoing.map {
                .init(
                    state: $0.state,
                    ageMilliseconds: UInt16(clamping: $0.age.milliseconds),
                    checkpoint: handedOverCheckpoint
                )
            },
            ring: hasRingLink ? ring?.sorted() : nil,
            isCutOff: isActive && isCutOff ? true : nil,
            doubtsLegacySide: isActive && doubts.legacy ? true : nil,
            reached: state == .ready ? reachTest.challenge(at: now) : nil,
            doubtsRing: isActive && doubts.totem ? true : nil,
            isMuted: isMuted ? true : nil,
            needsActiveHost: !isActive && needsActiveHost(at: now) ? true : nil,
            survivors: survivors.isEmpty ? nil : survivors
        )
    }

    /// A host that hangs still answers pings, so of the upgraded nodes this bridge can vouch only for its own.
    private func survivors(at now: Instant) -> [UInt32] {
        guard !isActive else { return [] }
        var heard = overheard.legacyMembers(records, helloPeriod: rules.helloPeriod, at: now)
        if let host = rules.hostNode, ring != nil { heard.insert(host) }
        return heard.filter { records[$0]?.standing == .failed }.sorted()
    }

    /// Whether the active bridge, whichever that is, needs to know `isMuted`.
    package func isRingInDoubt(at now: Instant) -> Bool { isActive ? doubts.totem : peer(at: now)?.doubtsRing == true }

    /// Whether the network drops what this host sends to the ring's port.
    package var missesEchoes: Bool { echoTest.hasFailed }

    /// The legacy members to whose port of the ring this host is to send a datagram now.
    package mutating func takeEchoTargets(at now: Instant) -> Set<UInt32> {
        guard rules.hostNode != nil, rules.peerNode != nil else { return [] }
        let members = Set(records.filter { $0.value == NodeRecord(side: .legacy, standing: .member) }.keys)
        let isRingInDoubt = isRingInDoubt(at: now)
        return echoTest.takeTargets(among: members, isRingInDoubt: isRingInDoubt, at: now)
    }

    /// The legacy members that have just answered the standby, and that this bridge should reach too.
    package mutating func takeChallenge() -> [UInt32]? { challenge.take() }

    /// The legacy members to ask for `ReachTest.requests` HELLOs now.
    package mutating func takeTestedMembers(at now: Instant) -> Set<UInt32> {
        guard state == .ready || state == .noQuorum, let peer = peer(at: now), peer.state == .active else { return [] }
        let period = rules.helloPeriod
        let isRepeating = overheard.lastRetransmission.map { now - $0 < Self.questionPeriod } == true
        let missesProxies =
            records.values.contains(NodeRecord(side: .totem, standing: .member))
            && now - (overheard.lastProxy(records) ?? termBegan) > period + Self.questionPeriod
        let doubt: ReachTest.Doubt? =
            isRepeating ? .retransmission : missesProxies || peer.doubtsLegacySide == true ? .silence : nil
        let members = overheard.legacyMembers(records, helloPeriod: period, at: now)
        return reachTest.begin(with: members, doubt: doubt, helloPeriod: period, at: now) ? members : []
    }

    /// The legacy members to ask for a HELLO now, because a fence waits for them to drop the proxies.
    package mutating func takeWitnesses(at now: Instant) -> [UInt32] {
        let isDue = (rules.delayAfterRing...rules.delayAfterRing + rules.helloPeriod * Self.questionLimit)
            .contains(silence(at: now))
        guard state == .stillHeard, isDue, hasPeerLeftRing, nextQuestion <= now else { return [] }
        nextQuestion = now + Self.questionPeriod
        return natives(.legacy, now).sorted()
    }

    /// The legacy member to ask for a CHECK transition now, which drops the proxies within seconds unless they answer.
    /// Idle kernels would need up to 35 s. The moment is just before the first of them can start a transition itself.
    package mutating func takeChecker(at now: Instant) -> UInt32? {
        let end = rules.helloPeriod * 3
        let isDue = (end - Self.questionPeriod..<end).contains(silence(at: now)) && rules.delayAfterRing <= end
        guard state == .waiting, isDue, !fence.hasAskedForCheck, ring != nil, rules.peerNode != nil else { return nil }
        fence.hasAskedForCheck = true
        let members = natives(.legacy, now)
        guard overheard.countsProxies(members, records, helloPeriod: rules.helloPeriod, at: now) else { return nil }
        // A kernel that has rebooted would obey even while it starts, and crash if it has formed a cluster alone.
        let recent = now - rules.helloPeriod - Self.questionPeriod
        return members.filter { overheard.times.legacy[$0, default: .zero] >= recent }
            .filter { overheard.hellos[$0]?.members != 1 }.min()
    }

    // MARK: Inputs

    /// The address of `node` on `side` has sent a packet. `members` is the count in a HELLO.
    package mutating func overhear(_ node: UInt32, on side: SideID, members: Int? = nil, at now: Instant) {
        overheard.times[side][node] = now
        guard let members else { return }
        overheard.hellos[node] = (members, now)
        reachTest.noteHello(from: node)
    }

    /// The legacy address of `node` has sent a message that its receivers must acknowledge.
    package mutating func overhear(message sequence: UInt16, from node: UInt32, at now: Instant) {
        overheard.noteMessage(sequence, from: node, at: now)
    }

    /// `node` has answered a datagram that `takeEchoTargets` asked for.
    package mutating func noteEcho(from node: UInt32, at now: Instant) { echoTest.noteAnswer(from: node, at: now) }

    /// Handles a heartbeat that has passed authentication.
    public mutating func receive(_ heartbeat: PairHeartbeat, at now: Instant) {
        guard heartbeat.seat != rules.seat, heartbeat.term < Int64.max else { return }
        let stamp = heartbeat.stamp
        if let last = sign?.heartbeat.stamp, last.session == stamp.session, stamp.clock < last.clock { return }
        // The copy that has taken the second network.
        if let sign, sign.heartbeat == heartbeat, now - sign.time < Self.period { return }
        sign = (heartbeat, now)
        // A deaf bridge echoes nothing. Its session and clock show that this is no replay from before the last contact.
        let isNew = contact.map {
            $0.heartbeat.stamp.session == stamp.session && $0.heartbeat.stamp.clock < stamp.clock
        }
        peerCutOffSince = heartbeat.isCutOff == true && isNew == true ? peerCutOffSince ?? now : nil
        guard let echo = heartbeat.echo, echo.session == session,
            ((now - Self.lifetime).nanoseconds...now.nanoseconds).contains(echo.clock)
        else { return }
        if peer(at: now)?.ring == nil { peerRingSince = now }
        if isActive, peer(at: now)?.reached == nil { challenge = heartbeat.reached ?? challenge }
        contact = (heartbeat, now)
        for node in heartbeat.survivors ?? [] where rules.votes.configured[node] != nil { heardByPeer[node] = now }
        // The second host may act on the administrator's word once it is paired, so the first must know by then.
        if rules.seat == .first || heartbeat.isPaired { tenure.isPaired = true }
        if heartbeat.term > tenure.term {
            begin(heartbeat.term, at: now)
            parcel = heartbeat.parcel.map {
                ($0.state, $0.checkpoint, Instant(nanoseconds: echo.clock) - .milliseconds(Int64($0.ageMilliseconds)))
            }
        }
        guard !isActive, heartbeat.term == tenure.term, var news = heartbeat.briefing else { return }
        news.votes = news.votes ?? briefing?.votes
        briefing = news
    }

    /// The votes that the corosync of this host counts. They keep the briefing current while no heartbeat does.
    package mutating func noteRingVotes(_ counted: [UInt32: UInt32], at now: Instant) {
        guard !isActive, peer(at: now)?.briefing?.votes == nil else { return }
        var votes = votes
        votes.note(counted)
        briefing?.votes = votes.seen
    }

    /// Ends this bridge's term, if the other can take over. `proxies` is their state.
    package mutating func handOver(_ proxies: [UInt8], checkpoint: [UInt8]? = nil, at now: Instant) {
        guard isActive, canHandOver(at: now) else { return }
        begin(tenure.term + 1, at: now)
        parcel = (proxies, checkpoint, now)
    }

    /// The process is about to exit, and has no proxies. It keeps its term if no other bridge runs, so that it can
    /// start again alone.
    package mutating func stop(at now: Instant) {
        if holdsTerm, let peer = peer(at: now), peer.state != .stopped { begin(tenure.term + 1, at: now) }
        state = .stopped
    }

    /// This bridge has handed over because it lost the legacy side, so it is not ready until a member answers.
    package mutating func noteLostLegacySide() { reachTest.presumeUnheard() }

    /// The administrator states that the other host is off.
    package mutating func confirm(at now: Instant) {
        if awaitsConfirmation(at: now) { seize(.confirmed, at: now) }
    }

    /// The fence method that `advance` asked for has ended.
    package mutating func finishFencing(succeeded: Bool, at now: Instant) {
        guard fencedTerm.take() == tenure.term else { return }
        if succeeded { fence.succeeded = now } else { noteFailure(at: now) }
    }

    /// Returns the index of the method with which to fence the other host now, if any.
    public mutating func advance(to now: Instant) -> Int? {
        if now - lastAdvance > Self.lifetime { majoritySince = nil }
        lastAdvance = now
        guard state != .active, state != .stopped else { return nil }
        if let succeeded = fence.succeeded, now - succeeded >= Self.verification {
            if lastSignOfLife > succeeded + Self.period { noteFailure(at: now) } else { seize(.fenced, at: now) }
        }
        guard holdsTerm else { return watch(at: now) }
        start(at: now)
        return nil
    }

    // MARK: Terms

    private var holdsTerm: Bool { tenure.holder == rules.seat }
    private var records: [UInt32: NodeRecord] { briefing?.nodes ?? [:] }
    private var votes: PresentVotes {
        var votes = rules.votes
        votes.seen = briefing?.votes ?? [:]
        return votes
    }

    private var lastSignOfLife: Instant { max(sign?.time ?? termBegan, overheard.lastProxy(records) ?? termBegan) }

    private mutating func begin(_ term: UInt64, at now: Instant) {
        tenure.term = term
        tenure.hasStarted = holdsTerm && isActive
        if !tenure.hasStarted, state != .stopped { state = holdsTerm ? .starting : .noContact }
        termBegan = now
        earliestStart = now + rules.retransmissions
        parcel = nil
        majoritySince = nil
        peerCutOffSince = nil
        hasSharedRing = false
        doubts = PerSide(both: false)
        reachTest = ReachTest(at: now)
        challenge = nil
        fence = Fence()
    }

    private mutating func seize(_ standing: NodeRecord.Standing, at now: Instant) {
        // A bridge that is cut off carries no messages.
        let silentSince = min(lastSignOfLife, peerCutOffSince ?? now)
        begin(tenure.term + 1, at: now)
        earliestStart = silentSince + rules.retransmissions
        if let node = rules.peerNode { briefing?.nodes[node]?.standing = standing }
    }

    private mutating func start(at now: Instant) {
        let hasWaited = now >= earliestStart
        // The first term is no takeover: that bridge starts as one without a standby does.
        guard tenure.term == 0 || votes.isMajority(natives(.legacy, now).union(natives(.totem, now))) else {
            state = hasWaited ? .noQuorum : .starting
            if hasWaited, canHandOver(at: now) { begin(tenure.term + 1, at: now) }
            return
        }
        // A later term that cannot be verified, as through a one-way cut, is still a reason to stay out.
        let isOutdated = sign.map { $0.heartbeat.term > tenure.term } ?? false
        tenure.hasStarted = !isOutdated && (hasWaited || handedOver(at: now) != nil)
        state = tenure.hasStarted ? .active : isOutdated ? .noContact : .starting
    }

    private func natives(_ side: SideID, _ now: Instant) -> Set<UInt32> {
        let proxiesEnded = holdsTerm || peer(at: now)?.state == .noQuorum ? termBegan + Self.period : nil
        let period = rules.helloPeriod
        let heard = overheard.natives(on: side, records, proxiesEnded: proxiesEnded, helloPeriod: period, at: now)
        // A host that hangs still answers pings.
        return side == .totem ? heard.intersection(ring ?? heard) : heard
    }

    // MARK: Fencing

    private var hasPeerLeftRing: Bool { rules.peerNode.flatMap { ring?.contains($0) } == false }

    /// Whether the active bridge still sends, but has left it to this host to restore quorum. A bridge that has just
    /// started hears a member within one HELLO period.
    package func hasPeerYielded(at now: Instant) -> Bool {
        guard let peerCutOffSince, let sign, now - sign.time <= Self.lifetime else { return false }
        guard now - peerCutOffSince > rules.helloPeriod + Self.lifetime else { return false }
        if rules.peerNode != nil, ring != nil { return hasSharedRing && hasPeerLeftRing }
        // With a separate host, no ring is common to both. The other must then hear neither this bridge nor a node.
        return peer(at: now) == nil && rules.peerNode.map { sign.heartbeat.ring == [$0] } != false
    }

    private mutating func watch(at now: Instant) -> Int? {
        reachTest.advance(to: now)
        hasSharedRing = hasSharedRing || ring != nil && !hasPeerLeftRing
        let heard = PerSide(legacy: natives(.legacy, now), totem: natives(.totem, now))
        let all = heard.legacy.union(heard.totem)
        majoritySince = votes.isMajority(all.filter { $0 != rules.peerNode }) ? majoritySince ?? now : nil
        if fencedTerm != nil || fence.succeeded != nil {
            state = .fencing
        } else if let peer = peer(at: now), peer.state != .stopped, tenure.isPaired, !hasPeerYielded(at: now) {
            // A firewall must show now, and not only when the other host's vote is gone.
            let hearsAll = records.allSatisfy { $0.value.standing != .member || all.contains($0.key) }
            let hearsEnough = hearsAll ? votes.isMajority(all) : majoritySince != nil && !heard.legacy.isEmpty
            let isReady =
                hearsEnough && !reachTest.isUnheard || peer.doubtsLegacySide == true && reachesMajority(at: now)
            state = peer.files != rules.files ? .differentFiles : isReady ? .ready : .noQuorum
            fence = Fence()
        } else if let obstacle = obstacleToFencing(heard, at: now) {
            state = obstacle
        } else {
            state = .fencing
            fencedTerm = tenure.term
            return min(fence.nextMethod, rules.methods - 1)
        }
        return nil
    }

    /// This count does not rely on the active bridge. It suffices for a role swap, but not for a fence.
    private func reachesMajority(at now: Instant) -> Bool {
        let legacy = overheard.legacyMembers(records, helloPeriod: rules.helloPeriod, at: now)
            .intersection(reachTest.reached)
        let hosts = overheard.ringHosts(records, at: now)
        return !legacy.isEmpty && votes.isMajority(legacy.union(hosts.intersection(ring ?? hosts)))
    }

    private func obstacleToFencing(_ heard: PerSide<Set<UInt32>>, at now: Instant) -> StandbyState? {
        // Only a host that has stored this term, and knows of this bridge, gives the term up when it reboots.
        guard let contact, contact.heartbeat.term == tenure.term, contact.heartbeat.isPaired,
            sign?.heartbeat.state != .stopped
        else { return .noContact }
        guard contact.heartbeat.files == rules.files else { return .differentFiles }
        let hasYielded = hasPeerYielded(at: now)
        let isGone = hasYielded || silence(at: now) >= (hasPeerLeftRing ? rules.delayAfterRing : rules.delay)
        let isHeard = silence(at: now) <= rules.helloPeriod + Self.lifetime
        if !isGone, isHeard, lastSignOfLife > contact.time + Self.lifetime { return .stillHeard }
        guard rules.methods > 0 else { return .manual }
        guard let majoritySince else { return .noQuorum }
        // When a cut heals, the members may be heard before the other bridge is.
        guard isGone, now - majoritySince > rules.helloPeriod + Self.lifetime else { return .waiting }
        let answers = rules.peerNode.map(heard.totem.contains) == true
        let hasLostOneLink = !answers && rules.peerNode.flatMap { ring?.contains($0) } == true
        // Lowered expected votes can give the ring a quorum that is no majority.
        let hasOwnQuorum = isRingQuorate && ring == heard.totem
        let mayRunServices = answers && !hasYielded && (votes.isMajority(heard.totem) || hasOwnQuorum)
        guard !heard.legacy.isEmpty, !mayRunServices, !hasLostOneLink else { return .spared }
        // If only the path between the two hosts has failed, the other has quorum, and its Pacemaker fences this one.
        let isCounted = overheard.countsProxies(heard.legacy, records, helloPeriod: rules.helloPeriod, at: now)
        guard hasYielded || !isCounted else { return .stillHeard }
        return now < fence.notBefore ? .failed : nil
    }

    private mutating func noteFailure(at now: Instant) {
        fence.succeeded = nil
        fence.nextMethod += 1
        guard fence.nextMethod >= rules.methods else { return }
        fence.nextMethod = 0
        fence.notBefore = now + Self.firstRetry * (1 << Int64(min(fence.failures, Self.mostDoublings)))
        fence.failures += 1
    }
}
