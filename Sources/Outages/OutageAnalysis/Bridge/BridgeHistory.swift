import Crossing
import OutageLedger
import OutageViews

/// Tells the failures of nodes from those of the bridge. A native member speaks for its node, and a proxy only for the
/// bridge, unless its node has left first.
struct BridgeHistory {
    /// Why a native member has ended.
    enum Ending {
        case left
        /// It announced that it was killed, or had failed.
        case killed
        case died
        case restarted
        /// The other members dropped it while it was sending.
        case expelled
        /// The bridge no longer heard its side.
        case unheard
        /// It has died, or only the bridge and the capture no longer heard it.
        case diedOrUnheard
        /// Its side is out of the capture's sight, so only its proxy shows what became of it.
        case unseen
    }

    /// A time in which the bridge did not do its work.
    struct Outage {
        enum Kind: Equatable {
            /// No proxy sent anything, on either side.
            case silent
            case restarted
            /// Another process went on with the proxies, and no member saw them leave.
            case resumed
            case stopped
            case handedOver
            /// It was missing when the sides needed it, and no member saw it go.
            case absent
            case lost([Side])
        }

        /// The proxies that ended, and the native members that the bridge no longer heard.
        var members: [Member]
        var begin: Moment
        /// When the last of them was back; nil if one never was.
        var recovery: Moment?
        /// Until when further losses belong to it.
        var until: Int64
        var kind = Kind.silent
        /// The message for which the legacy side dropped a proxy that it could reach.
        var ignored: IgnoredMessages.Message?
    }

    let watch: BridgeWatch
    /// The members of each node on both sides, in order.
    let byNode: [UInt32: [Member]]
    private(set) var outages: [Outage] = []
    private var endings: [ObjectIdentifier: Ending] = [:]
    /// The next member of the same node and side, and the node's next native member on either side.
    private var successors: [ObjectIdentifier: Member] = [:]
    private var nextNatives: [ObjectIdentifier: Member] = [:]
    /// The native member that each proxy stands for, and the reverse.
    private var principals: [ObjectIdentifier: Member] = [:]
    private var proxies: [ObjectIdentifier: [Member]] = [:]
    /// The latest native members of the ring that were lost from sight.
    private var unseen: [Member] = []
    /// Native members of the ring that are there at the end.
    private var remaining: [Member] = []

    /// A standby that takes over from a failed bridge waits at least so long (docs/internals/standby-design.md).
    private static let shortestTakeover = 5 * Span.second
    /// Over knet, the ring notices a restart of the bridge only when the links have come up again.
    private static let linkDelay = 15 * Span.second
    /// A bridge that is back on the legacy side renews the votes of its proxies within this time.
    private static let renewal = 3 * Span.second
    /// A bridge that is being stopped sends for at most so long after a proxy has left.
    private static let farewell = 10 * Span.second
    /// The slower side notices a fault within this time.
    static let detection = 45 * Span.second
    /// Only so many neighbours in time are compared, which keeps the cost linear.
    private static let lookback = 64

    init(_ watch: BridgeWatch) {
        self.watch = watch
        byNode = Dictionary(grouping: watch.members.all, by: \.node)
        for members in byNode.values { link(members) }
        let ended = watch.members.all.filter { $0.role != .proxy && $0.end != nil }
            .sorted { $0.lastHeard.frame < $1.lastHeard.frame }
        let hidden = ended.filter { $0.side == .ring && ($0.end?.how == .unseen || hasLeftWithProxy($0)) }
        unseen = hidden.suffix(Self.lookback)
        remaining = watch.members.all.filter { $0.side == .ring && $0.role == .native && $0.isPresent }
        for (index, member) in ended.enumerated() {
            let neighbours = ended[max(0, index - Self.lookback)...].prefix(2 * Self.lookback)
            endings[ObjectIdentifier(member)] = ending(of: member, among: neighbours)
        }
        outages = addingAbsences(to: addingResumptions(to: mergingRenewals(in: findOutages())))
    }

    /// Nil for a proxy, and for a member that is still there.
    func ending(of member: Member) -> Ending? { endings[ObjectIdentifier(member)] }

    func successor(of member: Member) -> Member? { successors[ObjectIdentifier(member)] }

    func nextNative(after member: Member) -> Member? { nextNatives[ObjectIdentifier(member)] }

    func firstProxy(of native: Member) -> Member? { proxies[ObjectIdentifier(native)]?.first }

    func lastProxy(of native: Member) -> Member? { proxies[ObjectIdentifier(native)]?.last }

    /// Whether the capture does not show the side of a proxy's node, at the proxy's end.
    func isLone(_ proxy: Member) -> Bool {
        guard let native = principals[ObjectIdentifier(proxy)] else { return !watch.check.has(proxy.side.other) }
        return ending(of: native) == .unseen
    }

    private mutating func link(_ members: [Member]) {
        var latest: [Side: Member] = [:]
        var native: Member?
        for member in members {
            if let former = latest.updateValue(member, forKey: member.side) {
                successors[ObjectIdentifier(former)] = member
            }
            if member.role == .proxy {
                principals[ObjectIdentifier(member)] = native?.side == member.side ? nil : native
                continue
            }
            if let native { nextNatives[ObjectIdentifier(native)] = member }
            native = member
            if let proxy = latest[member.side.other], proxy.role == .proxy,
                proxy.end?.mark.frame ?? .max > member.start.frame,
                principals[ObjectIdentifier(proxy)].map({ $0.heardAgain != nil && !$0.hasRestarted }) ?? true
            {
                principals[ObjectIdentifier(proxy)] = member
            }
        }
        for member in members {
            guard let native = principals[ObjectIdentifier(member)] else { continue }
            proxies[ObjectIdentifier(native), default: []].append(member)
        }
    }

    // MARK: Nodes

    private func ending(of member: Member, among neighbours: ArraySlice<Member>) -> Ending? {
        guard let (how, mark) = member.end else { return nil }
        switch how {
        case .left, .alone: return .left
        case .failed: return .killed
        case .unseen: return .unseen
        case .restarted where hasLeftWithProxy(member), .dropped where hasLeftWithProxy(member): return .unseen
        case .restarted: return Self.isSilent(member, until: mark) ? .died : .restarted
        case .dropped: return Self.isSilent(member, until: mark) ? .died : .expelled
        case .silent, .unreachable: break
        }
        if hasLeftWithProxy(member) { return .unseen }
        if let report = reportOfLoss(of: member) { return Self.isSilent(member, until: report) ? .died : .expelled }
        guard Self.isSilent(member, until: mark) else { return .unheard }
        let hasCompany = neighbours.contains {
            $0 !== member && $0.side == member.side && !$0.hasRestarted
                && ($0.end?.how == .silent || $0.end?.how == .unreachable)
                && abs(Moment($0.lastHeard).time - Moment(member.lastHeard).time) < PresenceWatch.rollCall
        }
        if member.hasRestarted { return .died }
        // Its peers went on calling it while no bridge ran, so the bridge's hearing is not the question.
        if member.hasIgnoredPackets, wasBridgeSilent(from: member.lastHeard, to: mark) { return .died }
        // A legacy node cannot return from the dead without a join. A prompt answer means unrecorded HELLOs.
        if member.side == .legacy, let again = member.heardAgain {
            if Moment(again).time - Moment(mark).time < Span.second, watch.check.isIndependentOfBridge {
                return .unseen
            }
            if successor(of: member) != nil || !watch.check.isIndependentOfBridge { return .unheard }
        }
        if watch.check.isIndependentOfBridge {
            // A ring's only native member has nobody to send to while the bridge is away.
            let isExcused = member.side == .ring && !member.hasIgnoredPackets
            return isExcused && wasBridgeSilent(from: member.lastHeard, to: mark) ? .unheard : .died
        }
        return hasCompany ? .unheard : .diedOrUnheard
    }

    /// Whether a member of the ring fell silent just as its proxy left cleanly, so that it may have left too.
    private func hasLeftWithProxy(_ member: Member) -> Bool {
        guard member.side == .ring, let own = proxies[ObjectIdentifier(member)] else { return false }
        return own.suffix(Self.lookback).contains { proxy in
            guard let end = proxy.end, end.how == .left else { return false }
            return (0...PresenceWatch.silence).contains(Moment(end.mark).time - Moment(member.lastHeard).time)
        }
    }

    /// When the proxy of a ring's member said that its node had failed, if the bridge went on with a ring out of sight.
    func reportOfLoss(of member: Member) -> Mark? {
        guard member.side == .ring, member.end?.how == .silent, let end = lastProxy(of: member)?.end, end.how == .failed
        else { return nil }
        let hasSurvivor = (unseen + remaining).contains { other in
            guard let proxy = lastProxy(of: other), proxy.start.frame < end.mark.frame else { return false }
            return Moment(proxy.lastHeard).time - Moment(end.mark).time > PresenceWatch.rollCall
        }
        return hasSurvivor ? end.mark : nil
    }

    private static func isSilent(_ member: Member, until mark: Mark) -> Bool {
        Moment(mark).time - Moment(member.lastHeard).time > PresenceWatch.silence
    }

    private func wasBridgeSilent(from first: Mark, to last: Mark) -> Bool {
        silence(from: Moment(first), to: Moment(last)) != nil
    }

    /// The first pause of all proxies that overlaps a time.
    func silence(from first: Moment, to last: Moment) -> Period? {
        let next = watch.presence.silences.all.from(first.time + 1, by: \.last.time).first
        return next.flatMap { $0.first.time < last.time ? $0 : nil }
    }

    // MARK: The bridge

    /// Whether the end of a member is the bridge's doing.
    private func showsOutage(_ member: Member) -> Bool {
        guard let (how, mark) = member.end else { return false }
        guard member.role == .proxy else { return ending(of: member) == .unheard }
        if how == .alone || how == .unseen { return false }
        // It may have left because it was alone.
        if member.side == .ring, how == .left,
            unseen.contains(where: {
                Self.isSilent($0, until: mark) && $0.end?.mark.frame ?? 0 > mark.frame && hasLeftWithProxy($0)
            })
        {
            return false
        }
        if isLone(member) { return how != .left && how != .failed }
        guard let native = principals[ObjectIdentifier(member)] else {
            // It is a witness, or its ring has not come into sight yet.
            return member.side == .legacy && (how == .dropped || how == .silent)
        }
        guard let ending = ending(of: native), ending != .unheard else { return true }
        if reportOfLoss(of: native) == mark { return false }
        // Its node has left too, but only later.
        return Moment(native.lastHeard).time - Moment(mark).time > Span.second
    }

    private func findOutages() -> [Outage] {
        func onset(_ member: Member) -> Moment {
            Moment(member.end.flatMap { $0.how == .left || $0.how == .failed ? $0.mark : nil } ?? member.lastHeard)
        }
        var outages: [Outage] = []
        for member in watch.members.all.filter(showsOutage).sorted(by: { onset($0).frame < onset($1).frame }) {
            let back = successor(of: member).map { Moment($0.start) }
            let until = back?.time ?? Moment(member.end?.mark).time + Self.detection
            guard let last = outages.indices.last, onset(member).time <= outages[last].until else {
                outages.append(Outage(members: [member], begin: onset(member), recovery: back, until: until))
                continue
            }
            outages[last].members.append(member)
            outages[last].until = max(outages[last].until, until)
            if let recovery = outages[last].recovery, back?.time ?? .max > recovery.time {
                outages[last].recovery = back
            }
        }
        for index in outages.indices {
            let previous = index > 0 ? outages[index - 1].until : 0
            classify(&outages[index], after: previous)
        }
        return outages
    }

    /// A proxy leaves the ring and joins again to get its votes back. That is the end of an outage, and not another.
    private func mergingRenewals(in outages: [Outage]) -> [Outage] {
        var merged: [Outage] = []
        for outage in outages {
            guard let last = merged.indices.last, isRenewal(outage, after: merged[last]) else {
                merged.append(outage)
                continue
            }
            merged[last].members += outage.members
            merged[last].until = outage.until
            merged[last].recovery = outage.recovery
        }
        return merged
    }

    private func isRenewal(_ outage: Outage, after previous: Outage) -> Bool {
        guard outage.kind == .stopped, outage.members.allSatisfy({ $0.side == .ring }),
            let recovery = previous.recovery, outage.begin.time - recovery.time < Self.renewal
        else { return false }
        return previous.members.prefix(Self.lookback).contains {
            $0.side == .legacy && $0.role == .proxy && successor(of: $0)?.lastHeard.frame ?? 0 > outage.begin.frame
        }
    }

    /// Whether a bridge ran after the proxies of `outage` had left.
    func hasBridge(after outage: Outage) -> Bool {
        let end = outage.members.map { Moment($0.end?.mark).time }.max() ?? outage.begin.time
        return outage.recovery != nil || watch.presence.lastOfBridge?.time ?? 0 > end + Self.farewell
    }

    /// Adds the resumptions that belong to none of `outages`.
    private func addingResumptions(to outages: [Outage]) -> [Outage] {
        var previous: Int64 = 0
        let seamless = watch.resumptions.all.compactMap { period -> Outage? in
            defer { previous = period.last.time }
            let next = outages.from(period.first.time - PresenceWatch.rollCall, by: \.until).first
            if let next, next.begin.time - Self.linkDelay <= period.last.time { return nil }
            var outage = Outage(members: [], begin: period.first, recovery: period.last, until: period.last.time)
            outage.kind = isHandover(outage, after: previous) ? .handedOver : .resumed
            return outage
        }
        return (outages + seamless).sorted { $0.begin.frame < $1.begin.frame }
    }

    private func hasResumption(_ outage: Outage, after previous: Int64) -> Bool {
        let earliest = max(outage.begin.time - Self.linkDelay, previous)
        return watch.resumptions.all.from(earliest, by: \.last.time).first?.first.time ?? .max <= outage.until
            + Span.second
    }

    /// Adds the absences that lie outside all `outages`.
    private func addingAbsences(to outages: [Outage]) -> [Outage] {
        let absences = watch.presence.absences.all.compactMap { absence -> Outage? in
            let end = absence.end?.time ?? .max
            let latest = outages[..<outages.from(end, by: \.begin.time).startIndex].last
            if let latest, latest.recovery?.time ?? .max > absence.begin.time { return nil }
            let until = absence.end?.time ?? absence.begin.time
            return Outage(members: [], begin: absence.begin, recovery: absence.end, until: until, kind: .absent)
        }
        return (outages + absences).sorted { $0.begin.frame < $1.begin.frame }
    }

    /// In a handover, the proxies go on from another host sooner than a standby could have given up on this one.
    private func isHandover(_ outage: Outage, after previous: Int64) -> Bool {
        // Over knet, the ring notices only when the links to the new host have come up.
        let earliest = max(outage.begin.time - PresenceWatch.rollCall, previous + 1)
        guard let recovery = outage.recovery, outage.members.allSatisfy({ $0.role == .proxy }),
            let move = watch.presence.moves.all.from(earliest, by: \.time).first,
            move.time <= min(recovery.time, outage.begin.time + Self.shortestTakeover + PresenceWatch.rollCall)
        else { return false }
        let pauses = watch.presence.silences.all.from(min(outage.begin.time, move.time - Span.second), by: \.last.time)
        return pauses.prefix { $0.first.time < move.time }.allSatisfy { $0.duration < Self.shortestTakeover }
    }

    /// Whether a proxy fell silent before any packet showed that the cluster has a bridge.
    private func wasOnlyOverheard(_ proxy: Member) -> Bool {
        guard let end = proxy.end?.mark, Self.isSilent(proxy, until: end) else { return false }
        return proxy.lastHeard.frame < watch.presence.firstOfBridge?.frame ?? .max
    }

    /// `previous` is the end of the outage before.
    private func classify(_ outage: inout Outage, after previous: Int64) {
        let proxies = outage.members.filter { $0.role == .proxy }
        let unheard = Set(outage.members.filter { $0.role != .proxy }.map(\.side))
        let firstEnd = outage.members.map { Moment($0.end?.mark) }.min { $0.frame < $1.frame } ?? outage.begin
        // After a cut, the members may drop a proxy only when it is heard again.
        let lead = Moment(time: outage.begin.time - PresenceWatch.rollCall)
        if unheard.isEmpty, proxies.allSatisfy({ $0.end?.how == .left }) {
            outage.kind = proxies.contains(where: \.hasLostLegacySide) ? .lost([.legacy]) : .stopped
        } else if isHandover(outage, after: previous) {
            outage.kind = .handedOver
        } else if let silence = silence(from: outage.begin, to: firstEnd) ?? silence(from: lead, to: firstEnd) {
            outage.kind = .silent
            outage.begin = silence.first
        } else if unheard.isEmpty, proxies.allSatisfy(wasOnlyOverheard) {
            outage.kind = .silent
        } else if unheard.isEmpty,
            proxies.allSatisfy({ $0.end?.how == .restarted }) || hasResumption(outage, after: previous)
        {
            outage.kind = .restarted
        } else {
            // A proxy that leaves voluntarily does so because of its node's side.
            let ofProxies = Set(proxies.map { $0.end?.how == .left ? $0.side.other : $0.side })
            let sides = hasLeftRingFirst(outage) ? [.legacy] : unheard.isEmpty ? ofProxies : unheard
            outage.kind = .lost(Side.allCases.filter(sides.contains))
            outage.ignored = sides == [.legacy] ? ignoredMessage(before: outage, after: previous) : nil
            outage.begin = outage.ignored?.sent ?? outage.begin
        }
    }

    private func ignoredMessage(before outage: Outage, after previous: Int64) -> IgnoredMessages.Message? {
        let dropped = Set(outage.members.filter { $0.side == .legacy && $0.role == .proxy }.map(\.node))
        let recent = watch.ignored.found.all.from(max(previous, outage.begin.time - Self.detection), by: \.sent.time)
        return recent.prefix(Self.lookback).first { $0.sent.time <= outage.begin.time && dropped.contains($0.proxy) }
    }

    /// The bridge hears the ring only through its proxies, so the silence after their departure says nothing.
    private func hasLeftRingFirst(_ outage: Outage) -> Bool {
        let ring = outage.members.filter { $0.side == .ring }
        let departures = ring.filter { $0.role == .proxy }.map(\.end)
        guard let first = departures.compactMap({ $0?.mark }).min(by: { $0.frame < $1.frame }),
            departures.allSatisfy({ $0?.how == .left })
        else { return false }
        return ring.allSatisfy { $0.role == .proxy || !Self.isSilent($0, until: first) }
    }
}
