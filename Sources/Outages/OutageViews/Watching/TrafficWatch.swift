import Captures
import Dissection
import OutageLedger
import TotemSecurity
import WireFormat

/// Follows what each address sends, from headers, sizes and times, so that it works without the key too.
package struct TrafficWatch {
    package enum Transport: String {
        case knet, udpu, udp
    }

    package enum Protection: Equatable {
        case none
        case opened(SecurityScheme, key: String?)
        /// No key fits.
        case unreadable
    }

    /// The sender's configuration, as far as its packets show it.
    package struct Profile {
        package var protection: Protection
        package var dialect: Dialect?
        package var transport: Transport?
        package var port: UInt16
        /// The length of its shortest packet, which over knet is a ping or a pong.
        package var shortest: Int
        /// The packets since the configuration last changed.
        package var packets: Period
    }

    /// A time in which an address sent nothing.
    package struct Gap {
        /// The packets around it; nil at the start and at the end of the recording.
        package var before: Moment?
        package var after: Moment?
        /// The pings that went to it meanwhile.
        package var pings: Period?
        /// How many more pongs it sent on its return than it was asked for then: answers to pings that had queued up.
        var queuedAnswers = 0
        /// The sequence number of its ring before and after.
        var ringBefore: UInt64?
        var ringAfter: UInt64?
    }

    /// Counts the different sizes of packets in a time.
    fileprivate struct Variety {
        let within: Int64
        let enough: Int
        var since: Int64 = 0
        var bits: UInt64 = 0

        /// Returns whether there have been enough.
        mutating func process(_ length: Int, at now: Moment) -> Bool {
            if now.time - since > within {
                since = now.time
                bits = 0
            }
            bits |= 1 << UInt64(length / 16 % 61)
            guard bits.nonzeroBitCount >= enough else { return false }
            bits = 0
            return true
        }
    }

    package struct Sender {
        package let address: IPAddress
        /// Nil if it never sent.
        package var profile: Profile?
        package var first: Moment?
        package var last: Moment?
        package var ring: UInt64?
        /// When it kept sending joins, as it does while it waits for a node.
        var gatherings = Bounded<Period>()
        /// When it sent unreadable packets of many sizes at once, as the services of a new ring do.
        var bursts = Bounded<Period>()
        /// Its latest run of unreadable packets of one length to all nodes. A ring's representative sends merge detects
        /// in this pattern.
        var beacon: (length: Int, packets: Period)?
        /// The same for each short length, also between packets of other lengths, as in a busy ring; or its readable
        /// merge detects.
        var rhythms: [(length: Int, packets: Period)] = []
        /// When it last sent a packet to itself from the token's socket, as a node does that is alone.
        package var lastOwnToken: Int64?
        var closedGaps = Bounded<Gap>()
        fileprivate var pings: Period?
        fileprivate var recentPings: Period?
        /// Whether it has been in a ring since its latest join.
        fileprivate var hasSettled = false
        /// When a large packet was last sent to it.
        fileprivate var lastLarge: Int64 = 0
        /// The latest short packet to it, and the length of those that it has answered at once with the same length: of
        /// pings.
        fileprivate var lastShort: (time: Int64, length: Int) = (0, 0)
        fileprivate var pingLength = 0
        fileprivate var returned: Int64?
        fileprivate var run: (length: Int, period: Period, beats: Int)?
        fileprivate var sizes = Variety(within: TrafficWatch.burst, enough: 7)
        /// A busy host spreads a burst out.
        fileprivate var slowSizes = Variety(within: DaemonTime.reaction, enough: 9)

        package var gaps: [Gap] { closedGaps.all + [Gap(before: last, pings: pings, ringBefore: ring)] }

        /// The packets that may be the merge detects of a ring that lasts until `end`.
        func announcements(until end: Moment) -> [(length: Int, packets: Period)] {
            rhythms.filter { $0.packets.isBeacon(until: end) }
        }
    }

    package struct Route: Hashable {
        package var source: IPAddress
        package var destination: IPAddress

        var reversed: Route { Route(source: destination, destination: source) }
    }

    package struct Flow {
        /// Indices into `senders`; no receiver for multicast.
        package let sender: Int
        package let receiver: Int?
        package var packets: Period
        /// The latest time in which its unreadable tokens stayed longer than usual, as they do while they ask for
        /// messages.
        var longTokens: Period?
        /// When it last carried a token, or over knet anything unreadable that is longer than a ping.
        package var lastData: Int64 = 0
        fileprivate var shortestToken = Int.max
        fileprivate var growingToken = 0
        fileprivate var tokenRun: Period?
    }

    package private(set) var senders: [Sender] = []
    package private(set) var flows: [Flow] = []
    private(set) var routes: [Route: Int] = [:]
    private(set) var omittedPackets = 0
    private var indices: [IPAddress: Int] = [:]
    private var lastGathering = Int64.min

    private static let limit = 16_384
    /// A shorter silence is never kept, and a longer one than `longGap` always is.
    private static let shortGap = 1200 * Span.millisecond
    static let longGap = 5 * Span.second
    /// Joins follow each other every 50 ms. A gathering that misses nobody is over long before this.
    static let longGathering = 800 * Span.millisecond
    /// The packets that form a ring follow each other within this time.
    private static let burst = 300 * Span.millisecond
    /// A ping of knet with a salt, padding and SHA-512.
    private static let longestPing = 112
    /// A token of corosync 2 with a salt, padding and MD5.
    private static let shortestUnreadableToken = 116
    /// A merge detect of corosync 2 with MD5 alone. Shorter packets, such as hold cancels, announce no ring.
    private static let shortestBeacon = 103
    /// A merge detect of corosync 2 with a salt, padding and SHA-512.
    private static let longestBeacon = 200

    package subscript(address: IPAddress?) -> Sender? { address.flatMap { indices[$0] }.map { senders[$0] } }

    /// `Flow.lastData`, or 0 for a route that was never used.
    package func lastData(of route: Route) -> Int64 { routes[route].map { flows[$0].lastData } ?? 0 }

    package func knows(_ address: IPAddress?) -> Bool { address.map { indices[$0] != nil } ?? false }

    /// Whether unreadable packets without a header are knet's. Those of openais and corosync 1 look the same, but use
    /// other sockets.
    var unreadableIsKnet: Bool {
        !senders.contains {
            $0.profile.map { $0.protection == .unreadable && $0.dialect != .corosync2 && $0.transport != .knet }
                ?? false
        }
    }

    package var omitted: Int { senders.reduce(omittedPackets) { $0 + $1.closedGaps.omitted + $1.gatherings.omitted } }

    private mutating func index(of address: IPAddress) -> Int {
        if let known = indices[address] { return known }
        indices[address] = senders.count
        senders.append(Sender(address: address))
        return senders.count - 1
    }

    /// The flow of `route`, which is added if there is room.
    @discardableResult
    mutating func flow(_ route: Route, at now: Moment) -> Int? {
        if let known = routes[route] { return known }
        guard flows.count < Self.limit else {
            omittedPackets += 1
            return nil
        }
        var packets = Period(now)
        packets.count = 0
        let sender = index(of: route.source)
        let receiver = route.destination.isMulticastOrBroadcast ? nil : index(of: route.destination)
        flows.append(Flow(sender: sender, receiver: receiver, packets: packets))
        routes[route] = flows.count - 1
        return flows.count - 1
    }

    /// Processes a packet, and returns whether it is unreadable but has the size of a ping or pong.
    package mutating func process(_ packet: Dissection, _ kind: PacketKind, _ route: Route) -> Bool {
        let now = Moment(packet)
        guard let flow = flow(route, at: now) else { return false }
        flows[flow].packets.extend(to: now)
        let index = flows[flow].sender
        let length = packet.content.length
        noteReturn(of: index, at: now)
        noteProfile(of: index, packet, kind, receiver: flows[flow].receiver)
        let mayBePing = kind == .unreadable && Self.mayBePing(length, of: senders[index].profile)
        if let receiver = flows[flow].receiver, length > 1000 { senders[receiver].lastLarge = now.time }
        if mayBePing, let receiver = flows[flow].receiver { notePingLength(length, from: index, to: receiver, at: now) }
        if kind == .pong || mayBePing, isJustBack(index, now) {
            senders[index].closedGaps.changeLast { $0.queuedAnswers += 1 }
        }
        if kind == .ping || mayBePing {
            // An unreadable one that follows a packet of its receiver at once is a pong.
            if let receiver = flows[flow].receiver {
                notePing(
                    to: receiver,
                    at: now,
                    mayBePong: mayBePing && now.time - (senders[receiver].last?.time ?? 0) < Self.burst
                )
            }
        } else if kind == .join {
            noteJoins(Period(now), of: index)
        } else if kind == .mcast {
            senders[index].hasSettled = true
        } else if kind == .token {
            flows[flow].lastData = now.time
        } else if kind == .mergeDetect {
            noteRhythm(length, of: index, at: now)
        } else if kind == .unreadable {
            if route.source != route.destination { noteSize(length, of: index, at: now) }
            // Only over knet do tokens and joins share a route.
            let isToken = flows[flow].receiver != nil && !Self.isFromOwnSocket(packet.content)
            let isKnet = senders[index].profile?.transport == .knet
            if isToken, !isKnet || length > Self.longestPing { flows[flow].lastData = now.time }
            if isToken, packet.dialect == .corosync2 {
                noteToken(length, of: flow, at: now)
            } else {
                noteRun(length, of: index, at: now, mayAlternate: !isKnet)
            }
            if isToken, isKnet, let ping = senders[index].profile?.shortest {
                noteGrowth(length, after: ping, of: flow, at: now)
            }
        }
        if route.source == route.destination {
            if !Self.isFromOwnSocket(packet.content) {
                senders[index].lastOwnToken = now.time
                senders[index].hasSettled = true
                senders[index].run = nil
            }
        } else if kind == .unreadable, flows[flow].receiver == nil || Self.isFromOwnSocket(packet.content) {
            noteBeacon(length, of: index, at: now)
        }
        if let ring = packet.ringSequence(kind) {
            if senders[index].returned != nil {
                senders[index].closedGaps.changeLast { $0.ringAfter = $0.ringAfter ?? ring }
            }
            senders[index].ring = ring
        }
        return mayBePing
    }

    /// What `process` has returned for a packet that an earlier capture has too.
    func mayBePing(_ packet: Dissection, _ kind: PacketKind) -> Bool {
        kind == .unreadable && Self.mayBePing(packet.content.length, of: self[packet.content.source]?.profile)
    }

    /// Whether an unreadable unicast is a token, or over knet anything longer than a ping.
    func isData(_ packet: Dissection) -> Bool {
        !Self.isFromOwnSocket(packet.content)
            && (packet.content.length > Self.longestPing || self[packet.content.source]?.profile?.transport != .knet)
    }

    private static func mayBePing(_ length: Int, of profile: Profile?) -> Bool {
        length <= longestPing && profile?.transport == .knet && length == profile?.shortest
    }

    /// Whether the kernel chose the source port. Transport udp sends from the port below its own.
    private static func isFromOwnSocket(_ content: Decapsulation) -> Bool {
        content.destinationPort &- content.sourcePort > 1
    }

    private func isJustBack(_ index: Int, _ now: Moment) -> Bool {
        senders[index].returned.map { now.time - $0 <= Self.burst } ?? false
    }

    private mutating func noteReturn(of index: Int, at now: Moment) {
        defer {
            senders[index].last = now
            senders[index].pings = nil
        }
        let last = senders[index].last
        if let last {
            let length = now.time - last.time
            guard length >= Self.shortGap,
                length >= Self.longGap || senders[index].pings?.count ?? 0 >= 2 || lastGathering > last.time
            else { return }
        } else {
            senders[index].first = now
        }
        var gap = Gap(before: last, after: now, pings: senders[index].pings, ringBefore: senders[index].ring)
        // Pings that waited for ARP leave together, and are answered together.
        if let recent = senders[index].recentPings, now.time - recent.last.time <= Self.burst {
            gap.queuedAnswers = -recent.count
        }
        senders[index].closedGaps.append(gap)
        senders[index].returned = now.time
    }

    private mutating func notePingLength(_ length: Int, from sender: Int, to receiver: Int, at now: Moment) {
        let question = senders[sender].lastShort
        if question.length == length, now.time - question.time < Threshold.promptPong {
            senders[sender].pingLength = length
            senders[receiver].pingLength = length
        }
        senders[receiver].lastShort = (now.time, length)
    }

    private mutating func notePing(to index: Int, at now: Moment, mayBePong: Bool) {
        if !mayBePong, senders[index].pings?.extend(to: now) == nil { senders[index].pings = Period(now) }
        if let recent = senders[index].recentPings, now.time - recent.first.time <= Self.burst {
            senders[index].recentPings?.extend(to: now)
        } else {
            senders[index].recentPings = Period(now)
        }
        if isJustBack(index, now) { senders[index].closedGaps.changeLast { $0.queuedAnswers -= 1 } }
    }

    private mutating func noteProfile(of index: Int, _ packet: Dissection, _ kind: PacketKind, receiver: Int?) {
        let now = Moment(packet)
        let content = packet.content
        // Too little of it was recorded to try the key that fits the sender's other packets.
        if kind == .unreadable, packet.isCut, senders[index].profile.map({ $0.protection != .unreadable }) == true {
            return
        }
        var protection = kind == .unreadable ? Protection.unreadable : .none
        if kind != .unreadable, let envelope = packet.envelope, envelope.scheme.needsKey {
            protection = .opened(envelope.scheme, key: envelope.keyName)
        }
        // The answer to a probe of the path MTU is shorter than a ping, by one block of the cipher. With SHA-1 or MD5
        // no ping is so short.
        let known = senders[index].profile?.shortest
        let hasProbeAnswerLength = content.length == 48 || content.length == 52 || (content.length == 64 && known == 80)
        let isProbeAnswer = kind == .unreadable && hasProbeAnswerLength
        let fresh = Profile(
            protection: protection,
            dialect: packet.dialect,
            port: content.destinationPort,
            shortest: isProbeAnswer ? .max : content.length,
            packets: Period(now)
        )
        var profile = senders[index].profile ?? fresh
        // After a restart only the size of its first ping may show a new configuration.
        let hasNewPing =
            senders[index].returned == now.time && kind == .unreadable && profile.transport == .knet
            && content.length <= Self.longestPing
            && !isProbeAnswer
        if profile.protection != protection || profile.port != fresh.port
            || (packet.dialect ?? profile.dialect) != profile.dialect
            || hasNewPing
        {
            profile = fresh
        }
        profile.packets.extend(to: now)
        profile.dialect = packet.dialect ?? profile.dialect
        let probeWindow = content.length + 16 == senders[index].pingLength ? Self.longGap : Self.burst
        // A host that gets large packets all the time may seem to answer probes all the time. Its peer's pings show the
        // size of its own.
        let isLikePeers = receiver.flatMap { senders[$0].profile?.shortest } == content.length
        if !isProbeAnswer, isLikePeers || now.time - senders[index].lastLarge > probeWindow {
            profile.shortest = min(profile.shortest, content.length)
        }
        if receiver == nil {
            profile.transport = .udp
        } else if kind == .ping || kind == .pong {
            profile.transport = .knet
        } else if Self.isFromOwnSocket(content) {
            profile.transport = .udpu
        } else if content.sourcePort != content.destinationPort {
            profile.transport = .udp
        } else if kind == .unreadable, profile.transport == nil, packet.dialect != .corosync2 {
            profile.transport = .knet
        }
        senders[index].profile = profile
    }

    private mutating func noteToken(_ length: Int, of flow: Int, at now: Moment) {
        // Redundant rings test a faulty ring with shorter packets.
        guard length >= Self.shortestUnreadableToken else { return }
        senders[flows[flow].sender].hasSettled = true
        flows[flow].shortestToken = min(flows[flow].shortestToken, length)
        guard length > flows[flow].shortestToken else { return flows[flow].tokenRun = nil }
        if flows[flow].tokenRun?.extend(to: now) == nil {
            flows[flow].tokenRun = Period(now)
        }
        if let run = flows[flow].tokenRun, run.count >= 20 { flows[flow].longTokens = run }
    }

    /// Over knet, tokens are mixed with messages. But the shortest token is three blocks longer than a ping, and a
    /// retransmit list that is never served lets it grow block by block.
    private mutating func noteGrowth(_ length: Int, after ping: Int, of flow: Int, at now: Moment) {
        guard length - 48 != ping else {
            flows[flow].growingToken = length
            flows[flow].tokenRun = nil
            return
        }
        let known = flows[flow].growingToken
        guard known > 0, length == known || length == known + 16 || length == known + 32 else { return }
        flows[flow].growingToken = length
        if flows[flow].tokenRun?.extend(to: now) == nil { flows[flow].tokenRun = Period(now) }
        if let run = flows[flow].tokenRun, run.count >= 20, length - 48 - 6 * 16 >= ping {
            flows[flow].longTokens = run
        }
    }

    private mutating func noteRhythm(_ length: Int, of index: Int, at now: Moment) {
        senders[index].rhythms.removeAll { now.time - $0.packets.last.time >= Self.longGap }
        guard let place = senders[index].rhythms.firstIndex(where: { $0.length == length }) else {
            return senders[index].rhythms.append((length, Period(now)))
        }
        if now.time - senders[index].rhythms[place].packets.last.time > ClockTime.copies {
            senders[index].rhythms[place].packets.extend(to: now)
        }
    }

    private mutating func noteBeacon(_ length: Int, of index: Int, at now: Moment) {
        if (Self.shortestBeacon...Self.longestBeacon).contains(length) { noteRhythm(length, of: index, at: now) }
        guard length >= Self.shortestBeacon else { return senders[index].beacon = nil }
        guard let beacon = senders[index].beacon, beacon.length == length,
            now.time - beacon.packets.last.time < Self.longGap
        else {
            return senders[index].beacon = (length, Period(now))
        }
        // Copies for other receivers count once.
        if now.time - beacon.packets.last.time > ClockTime.copies {
            senders[index].beacon?.packets.extend(to: now)
        }
    }

    private mutating func noteJoins(_ joins: Period, of index: Int) {
        if let last = senders[index].gatherings.all.last, joins.first.time - last.last.time < Self.longGathering,
            !senders[index].hasSettled
        {
            senders[index].gatherings.changeLast { $0.extend(to: joins.last) }
        } else {
            senders[index].gatherings.append(joins)
        }
        lastGathering = joins.last.time
        senders[index].hasSettled = false
    }

    private mutating func noteSize(_ length: Int, of index: Int, at now: Moment) {
        let isQuick = senders[index].sizes.process(length, at: now)
        let isSlow = senders[index].slowSizes.process(length, at: now)
        guard isQuick || isSlow else { return }
        senders[index].bursts.note(now, pause: DaemonTime.reaction)
        senders[index].hasSettled = true
    }

    /// A node that gathers sends only joins, all of one size, every 50 or 60 ms. Tokens are not that regular. Redundant
    /// rings may alternate, so that each carries every other join.
    private mutating func noteRun(_ length: Int, of index: Int, at now: Moment, mayAlternate: Bool) {
        guard var run = senders[index].run, run.length == length,
            now.time - run.period.last.time <= Threshold.joinGap
        else {
            return senders[index].run = (length, Period(now), 0)
        }
        // Copies for other receivers count once. Tokens of a busy ring follow each other faster than that, and so never
        // add up.
        guard now.time - run.period.last.time >= ClockTime.copies else {
            senders[index].run?.period.last = now
            return
        }
        let interval = (now.time - run.period.last.time) / Span.millisecond
        if Threshold.joinBeat.contains(interval) || (mayAlternate && Threshold.alternateBeat.contains(interval)) {
            run.beats += 1
        }
        run.period.extend(to: now)
        senders[index].run = run
        if run.period.duration >= Self.longGathering, run.beats * 2 > run.period.count {
            noteJoins(run.period, of: index)
        }
    }
}

extension Period {
    /// Whether these packets come at the pace of merge detects, and go on until `end`.
    func isBeacon(until end: Moment) -> Bool {
        count >= 4 && duration >= DaemonTime.steadyTraffic && duration > Int64(count) * Threshold.beaconPace
            && end.time - last.time < DaemonTime.beaconGap
    }
}

private enum Threshold {
    /// The milliseconds between two joins: corosync's `join` timeout of 50, on a host that may be busy.
    static let joinBeat: ClosedRange<Int64> = 44...75
    /// The same where two rings take turns.
    static let alternateBeat: ClosedRange<Int64> = 94...130
    /// A pong follows its ping within this time on a local network.
    static let promptPong = 10 * Span.millisecond
    /// Joins come every 50 ms, so a run of them survives two that are lost.
    static let joinGap = 170 * Span.millisecond
    /// Merge detects come every 200 ms, and joins much faster.
    static let beaconPace = 150 * Span.millisecond
}
