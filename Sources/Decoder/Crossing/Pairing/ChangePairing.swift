/// Pairs the joins, departures and votes of native members with those of their proxies.
struct ChangePairing {
    /// A change that waits for its counterpart.
    private struct Pending {
        var passage: Passage
        var member: Member
        /// The proxy that has to follow, if it existed then.
        var proxy: Member?
    }

    private let shared: Circumstances
    private var pending: [Pending] = []
    /// Proxies that have left before their nodes, which may yet be declared dead.
    private var earlyDepartures: [(proxy: Member, native: Member)] = []
    /// The nodes whose two members have different votes.
    private var unequalVotes: Set<UInt32> = []

    private static let limit = 4 * Roster.nodeLimit
    /// A proxy that was refused tries again within a minute.
    private static let longestJoin = 90.0
    /// A native member that is back in the ring within this many seconds need not have left every proxy's ring.
    private static let briefAbsence = 5.0

    init(_ shared: Circumstances) { self.shared = shared }

    private var roster: Roster { shared.roster }

    mutating func process(_ observation: Observation, at now: Mark) {
        switch observation {
        case .joined(let member): member.role == .proxy ? proxyJoined(member) : nativeJoined(member)
        case .departed(let member): member.role == .proxy ? proxyDeparted(member) : nativeDeparted(member)
        case .votes(let member): compareVotes(of: member.node)
        case .expectedVotes(let member, let votes, let former): setExpected(votes, former: former, by: member, at: now)
        case .resumed, .opened, .closed, .message: break
        }
    }

    private func passage(_ subject: Passage.Subject, of member: Member, at mark: Mark?) -> Passage {
        let isProxy = member.role == .proxy
        return Passage(
            subject: subject,
            node: member.node,
            side: isProxy ? member.side.other : member.side,
            original: isProxy ? nil : mark,
            copy: isProxy ? mark : nil,
            outcome: .lost
        )
    }

    private mutating func expect(_ passage: Passage, of member: Member) {
        if pending.count == Self.limit { shared.passages.append(pending.removeFirst().passage.doubted(.backlog)) }
        pending.append(Pending(passage: passage, member: member, proxy: roster.twin(of: member)))
    }

    private mutating func take(_ node: UInt32, _ side: Side, where isWanted: (Passage.Subject) -> Bool) -> Pending? {
        pending.firstIndex { $0.passage.node == node && $0.passage.side == side && isWanted($0.passage.subject) }
            .map { pending.remove(at: $0) }
    }

    // MARK: Joins and departures

    private mutating func nativeJoined(_ member: Member) {
        if member.side == .ring,
            let index = pending.firstIndex(where: {
                $0.passage.subject == .departure && $0.member.side == .ring && $0.member.node == member.node
            }), let end = pending[index].member.end, end.how != .left,
            member.start.seconds(since: end.mark) < Self.briefAbsence
        {
            shared.passages.append(pending.remove(at: index).passage.doubted(.superseded))
            return
        }
        guard member.hasJoined, roster.hasNatives(on: member.side.other) else { return }
        // Its proxy is there already if the capture could not show the node before, as on the bridge's own host.
        let isReturn = pending.contains { $0.passage.subject == .departure && $0.member.node == member.node }
        guard isReturn || roster.twin(of: member) == nil else { return }
        expect(passage(.join, of: member, at: member.start), of: member)
    }

    private mutating func proxyJoined(_ proxy: Member) {
        let own = passage(.join, of: proxy, at: proxy.start)
        if let join = take(proxy.node, proxy.side.other, where: { $0 == .join }) {
            shared.passages.append(join.passage.resulting(in: .crossed, copy: proxy.start))
        } else if proxy.hasJoined {
            // The node was there before the bridge, or before this side.
            shared.passages.append(
                roster.twin(of: proxy) == nil ? own.doubted(.nodeAbsent) : own.resulting(in: .crossed)
            )
        }
    }

    private mutating func nativeDeparted(_ member: Member) {
        guard let end = member.end else { return }
        guard end.how != .unseen else { return loseSight(of: member) }
        if let join = take(member.node, member.side, where: { $0 == .join }) {
            shared.passages.append(join.passage.doubted(roster.bridgeActivity == nil ? .noBridge : .superseded))
        }
        // Silence has no frame of its own.
        let departure = passage(.departure, of: member, at: end.how == .silent ? member.lastHeard : end.mark)
        if let index = earlyDepartures.firstIndex(where: { $0.native === member }) {
            let proxy = earlyDepartures.remove(at: index).proxy
            shared.passages.append(departure.resulting(in: .crossed, copy: proxy.end?.mark))
        } else if let proxy = roster[member.side.other, member.node], proxy.end?.mark.frame ?? .max >= end.mark.frame {
            if member.role == .unknown { return shared.passages.append(departure.doubted(.roleUnknown)) }
            expect(departure, of: member)
        }
    }

    /// Gives up on the changes of a member's node.
    private mutating func loseSight(of member: Member) {
        let side = member.role == .proxy ? member.side.other : member.side
        while let change = take(member.node, side, where: { _ in true }) {
            shared.passages.append(change.passage.doubted(.sideMissing))
        }
        guard let index = earlyDepartures.firstIndex(where: { $0.native === member }) else { return }
        let proxy = earlyDepartures.remove(at: index).proxy
        shared.passages.append(passage(.departure, of: proxy, at: proxy.end?.mark).doubted(.nodeAbsent))
    }

    private mutating func proxyDeparted(_ proxy: Member) {
        guard let end = proxy.end else { return }
        guard end.how != .unseen else { return loseSight(of: proxy) }
        if let departure = take(proxy.node, proxy.side.other, where: { $0 == .departure }) {
            shared.passages.append(departure.passage.resulting(in: .crossed, copy: end.mark))
        } else if end.how == .alone {
            return
        } else if let native = roster.twin(of: proxy), earlyDepartures.count < Self.limit {
            earlyDepartures.append((proxy, native))
        } else {
            shared.passages.append(passage(.departure, of: proxy, at: end.mark).doubted(.nodeAbsent))
        }
    }

    // MARK: Votes

    /// The node's members, if both have known roles and votes.
    private func voters(_ node: UInt32) -> (passage: Passage, proxy: Member, copied: UInt32)? {
        guard let member = roster[.legacy, node], member.isPresent, let twin = roster.twin(of: member) else {
            return nil
        }
        let (native, proxy) = member.role == .proxy ? (twin, member) : (member, twin)
        guard native.role == .native, proxy.role == .proxy, let votes = native.votes, let copy = proxy.votes else {
            return nil
        }
        var result = passage(.votes(votes.count), of: native, at: votes.mark)
        result.copy = copy.mark
        return (result, proxy, copy.count)
    }

    private mutating func compareVotes(of node: UInt32) {
        guard case (var result, let proxy, let copied)? = voters(node) else { return }
        guard result.subject == .votes(copied) else {
            unequalVotes.insert(node)
            return
        }
        unequalVotes.remove(node)
        // Votes that the proxy has brought along are no answer to a change, and have no delay.
        let native = roster.twin(of: proxy)?.votes
        if native?.isChange != true || native?.mark.frame ?? 0 < proxy.start.frame { result.original = nil }
        shared.passages.append(result.resulting(in: .crossed))
    }

    /// Returns nil while the proxy may still follow.
    private func verdict(onVotesOf node: UInt32) -> Passage? {
        guard case (var result, let proxy, let copied)? = voters(node), let original = result.original,
            let copy = result.copy,
            shared.hasHadTime(proxy, since: original), shared.hasHadTime(proxy, since: copy)
        else { return nil }
        if copied == 0 { return result.doubted(.votesWithheld) }
        if roster.hasHole(on: proxy.side, of: node, between: original, and: proxy.lastHeard), proxy.side == .ring {
            return result.doubted(.packetsMissing)
        }
        guard copy.frame < original.frame else { return result.resulting(in: .altered) }
        result.copy = nil
        return result
    }

    private mutating func setExpected(_ votes: UInt32, former: UInt32?, by member: Member, at now: Mark) {
        let own = passage(.expectedVotes(votes), of: member, at: now)
        let side = own.side
        let isSetting = { (subject: Passage.Subject) in if case .expectedVotes = subject { true } else { false } }
        if member.role == .proxy {
            // The ring does not tell the bridge which node has asked, so any proxy may pass it on.
            guard let index = pending.firstIndex(where: { $0.passage.side == side && isSetting($0.passage.subject) })
            else { return shared.passages.append(own.doubted(.nodeAbsent)) }
            let change = pending.remove(at: index).passage
            shared.passages.append(change.resulting(in: change.subject == own.subject ? .crossed : .altered, copy: now))
        } else if votes != former, votes != roster.conditions[side.other].expectedVotes, roster.twin(of: member) != nil
        {
            while let index = pending.firstIndex(where: { $0.passage.side == side && isSetting($0.passage.subject) }) {
                shared.passages.append(pending.remove(at: index).passage.doubted(.superseded))
            }
            expect(own, of: member)
        }
    }

    // MARK: Time

    mutating func advance() {
        pending = pending.filter { change in
            // It has turned out to be a proxy, or its proxy has nobody left to tell.
            if change.member.role == .proxy || !roster.hasNatives(on: change.member.side.other) { return false }
            guard let result = verdict(on: change) else { return true }
            shared.passages.append(result)
            return false
        }
        earlyDepartures = earlyDepartures.filter { proxy, native in
            guard let end = proxy.end?.mark, native.lastHeard.seconds(since: end) > Circumstances.settling else {
                return true
            }
            shared.passages.append(passage(.departure, of: proxy, at: end).doubted(.nodeStayed))
            return false
        }
        for node in unequalVotes.sorted() {
            let result = verdict(onVotesOf: node)
            if let result { shared.passages.append(result) }
            if result != nil || voters(node) == nil { unequalVotes.remove(node) }
        }
    }

    /// Returns nil while the counterpart may still come.
    private func verdict(on change: Pending) -> Passage? {
        guard let mark = change.passage.original else { return nil }
        if change.passage.subject == .join {
            guard let bridge = roster.bridgeActivity,
                min(
                    bridge.last.seconds(since: mark),
                    bridge.last.seconds(since: bridge.first),
                    roster.timeInSight(of: change.member.side.other, since: mark)
                )
                    > Self.longestJoin
            else { return nil }
            return change.passage
        }
        guard let proxy = change.proxy, proxy.isPresent else { return change.passage.doubted(.superseded) }
        let since = change.passage.subject == .departure ? change.member.end?.mark ?? mark : mark
        guard shared.hasHadTime(proxy, since: since) else { return nil }
        // No ring was seen to go on without the node.
        let isPresumed = change.member.side == .ring && change.member.end?.how == .silent
        return isPresumed ? change.passage.doubted(.sideMissing) : change.passage
    }

    mutating func finish() {
        advance()
        let doubt: Passage.Doubt = roster.bridgeActivity == nil ? .noBridge : .captureEnds
        shared.passages += pending.map { $0.passage.doubted(doubt) }
        shared.passages += earlyDepartures.map {
            passage(.departure, of: $0.proxy, at: $0.proxy.end?.mark).doubted(.nodeStayed)
        }
        shared.passages += unequalVotes.sorted().compactMap { voters($0)?.passage.doubted(.captureEnds) }
        pending = []
        earlyDepartures = []
        unequalVotes = []
    }
}
