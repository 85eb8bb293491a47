import Dissection

/// Pairs the messages of one node with the copies that its proxy sends.
///
/// The bridge keeps each sender's order on each port, so a copy normally matches the oldest waiting original. Originals
/// that a copy has overtaken, and copies without an original, are kept for a few seconds, in which a later packet may
/// explain them.
final class MessagePairing {
    private struct Original {
        var message: PortMessage
        var expectation: Listeners.Expectation
        /// Its sender, if that might have been the proxy.
        var unidentified: Member?
    }

    private struct Overtaken {
        var original: Original
        /// The copy of a later message.
        var by: PortMessage
        var verdict: Passage
        var silenceStart: Mark
    }

    private struct Orphan {
        var copy: PortMessage
        /// The originals whose copies came right before and after it on its port.
        var predecessor: Mark?
        var successor: (original: Mark, copy: Mark)?
        var isSeen: Bool
    }

    /// The first original that has crossed on a port, and the latest pair.
    private struct Stream {
        var first: Mark
        var original: PortMessage
        var copy: PortMessage
    }

    /// Identifies a message, apart from its source port.
    private struct Key: Hashable {
        var value: UInt64

        init(_ message: PortMessage) {
            value = message.digest ^ (UInt64(message.target) << 8 | UInt64(message.port))
        }
    }

    var gaps: Gaps

    private let node: UInt32
    /// The side on which the node is native.
    private let side: Side
    private let shared: Circumstances
    private var waiting = Queue<Original>()
    /// How many of `waiting` have each key.
    private var counts: [Key: Int] = [:]
    /// For messages that wait several times over, the gap in which some of them may have been lost.
    private var ambiguous: [Key: Mark] = [:]
    private var overtaken = Queue<Overtaken>()
    private var orphans = Queue<Orphan>()
    /// The latest originals that have crossed.
    private var recent = Queue<PortMessage>()
    /// The latest messages that the ring has carried, and the highest place in its order.
    private var carried = Queue<PortMessage>()
    private var latestOrder: DeliveryOrder?
    private var streams = [Stream?](repeating: nil, count: 256)

    /// The bridge queues up to 16384 messages of a sender.
    private static let waitingLimit = 20_000
    /// How many recent messages are searched for the explanation of one that does not fit.
    private static let reach = 256
    /// In seconds. It covers the HELLO that would reveal a packet missing from the capture.
    private static let grace = 6.0

    init(node: UInt32, side: Side, _ shared: Circumstances) {
        self.node = node
        self.side = side
        self.shared = shared
        gaps = Gaps(node: node, side: side, roster: shared.roster)
    }

    private var proxy: Member? { shared.roster[side.other, node] }

    // MARK: Messages

    /// A damaged recording of an mcast can make the decoder read the next recording of it as new.
    private func isRepetition(_ message: PortMessage) -> Bool {
        guard let order = message.order else { return false }
        if let latestOrder, order <= latestOrder {
            if carried.elements.contains(where: { $0.order == order && Key($0) == Key(message) }) { return true }
        } else {
            latestOrder = order
        }
        carried.append(message)
        if carried.count > Self.reach { _ = carried.removeFirst() }
        return false
    }

    func add(original message: PortMessage, unidentified: Member?) {
        guard !isRepetition(message) else { return }
        let expectation = shared.listeners.expectation(of: message, on: side.other, shared.roster)
        let original = Original(message: message, expectation: expectation, unidentified: unidentified)
        let key = Key(message)
        // The captures of two hosts can have a copy before its original.
        if !orphans.isEmpty, let orphan = orphans.removeFirst(reach: Self.reach, where: { Key($0.copy) == key }) {
            while let oldest = waiting.first, oldest.message.precedes(message),
                oldest.message.mark.frame < orphan.copy.mark.frame
            {
                overtake(oldest, by: orphan.copy)
            }
            if orphan.isSeen { gaps.proxySent(orphan.copy) }
            return pair(message, orphan.copy)
        }
        waiting.insert(original, reach: Self.reach) { message.precedes($0.message) }
        counts[key, default: 0] += 1
        if waiting.count > Self.waitingLimit, let oldest = waiting.first {
            shared.passages.append(verdict(unanswered: oldest, otherwise: .backlog))
            _ = takeOldest()
        }
    }

    /// Whether an original with the same content is waiting.
    func expects(_ copy: PortMessage) -> Bool { counts[Key(copy)] != nil }

    /// `isSeen` is false if the proxy is no member, so that its message ends no gap.
    func add(copy: PortMessage, isSeen: Bool) {
        guard !isRepetition(copy) else { return }
        let key = Key(copy)
        if let count = counts[key] {
            while let oldest = waiting.first, Key(oldest.message) != key { overtake(oldest, by: copy) }
            if count > 1, let oldest = waiting.first, let gap = gaps.announcement(for: oldest.message) {
                ambiguous[key] = gap
            }
            if let original = takeOldest() { pair(original.message, copy) }
        } else if let late = overtaken.removeFirst(reach: Self.reach, where: { Key($0.original.message) == key }) {
            pair(late: late.original.message, copy)
        } else {
            let predecessor = streams[Int(copy.port)].flatMap { copy.precedes($0.copy) ? nil : $0.original.mark }
            orphans.append(Orphan(copy: copy, predecessor: predecessor, isSeen: isSeen))
            if orphans.count > Self.reach, let oldest = orphans.removeFirst() { judge(oldest) }
            // Without its original, a copy does not show which of the waiting messages the gap has swallowed.
            return
        }
        if isSeen { gaps.proxySent(copy) }
    }

    private func takeOldest() -> Original? {
        guard let original = waiting.removeFirst() else { return nil }
        forget(original)
        return original
    }

    private func forget(_ original: Original) {
        let key = Key(original.message)
        guard let index = counts.index(forKey: key) else { return }
        if counts.values[index] > 1 {
            counts.values[index] -= 1
        } else {
            counts.remove(at: index)
            if !ambiguous.isEmpty { ambiguous[key] = nil }
        }
    }

    private func overtake(_ oldest: Original, by copy: PortMessage) {
        let start = silenceStart(before: oldest.message)
        overtaken.append(Overtaken(original: oldest, by: copy, verdict: verdict(missing: oldest), silenceStart: start))
        _ = takeOldest()
        if overtaken.count > Self.reach, let first = overtaken.removeFirst() { judge(first) }
    }

    private func pair(late original: PortMessage, _ copy: PortMessage) {
        guard let stream = streams[Int(copy.port)], !stream.original.precedes(original), !copy.precedes(stream.copy)
        else { return pair(original, copy) }
        let mayBeShifted =
            hasCrossedBefore(original)
            && Side.allCases.contains { shared.roster.hasHole(on: $0, of: node, between: stream.first, and: copy.mark) }
        guard mayBeShifted else {
            return pair(original, copy, as: .reordered)
        }
        shared.passages.append(
            passage(of: original).resulting(in: .notChecked, copy: copy.mark).doubted(.packetsMissing)
        )
    }

    private func pair(_ original: PortMessage, _ copy: PortMessage, as outcome: Passage.Outcome = .crossed) {
        let hasSameSource = copy.sourcePort == nil || original.sourcePort ?? original.port == copy.sourcePort
        shared.passages.append(passage(of: original).resulting(in: hasSameSource ? outcome : .altered, copy: copy.mark))
        let stream = streams[Int(original.port)]
        if stream.map({ !original.precedes($0.original) }) ?? true {
            streams[Int(original.port)] = Stream(first: stream?.first ?? original.mark, original: original, copy: copy)
            orphans.changeEach {
                if $0.successor == nil, $0.copy.port == copy.port, !copy.precedes($0.copy) {
                    $0.successor = (original.mark, copy.mark)
                }
            }
        }
        recent.append(original)
        if recent.count > Self.reach { _ = recent.removeFirst() }
    }

    private func passage(of message: PortMessage) -> Passage {
        Passage(
            subject: .message(port: message.port, target: message.target, length: message.length),
            node: node,
            side: side,
            original: message.mark,
            outcome: .lost
        )
    }

    // MARK: Verdicts

    /// Judges what has waited long enough for an explanation.
    func advance(to now: Mark) {
        while let orphan = orphans.first, now.seconds(since: orphan.copy.mark) > Self.grace {
            _ = orphans.removeFirst()
            judge(orphan)
        }
        while let first = overtaken.first, now.seconds(since: first.by.mark) > Self.grace {
            _ = overtaken.removeFirst()
            judge(first)
        }
        while let oldest = waiting.first, oldest.expectation == .noRecipient,
            now.seconds(since: oldest.message.mark) > Circumstances.patience
        {
            shared.passages.append(verdict(missing: oldest))
            _ = takeOldest()
        }
    }

    func finish() {
        while let orphan = orphans.removeFirst() { judge(orphan) }
        while let first = overtaken.removeFirst() { judge(first) }
        while let oldest = waiting.first {
            shared.passages.append(verdict(unanswered: oldest, otherwise: .captureEnds))
            _ = takeOldest()
        }
    }

    /// The verdict on an original that has no copy, if none can follow.
    private func verdict(missing original: Original) -> Passage {
        let message = original.message
        var result = passage(of: message)
        if shared.roster.conditions[side.other].firstPacket == nil { return result.doubted(.sideMissing) }
        if side == .legacy, shared.roster.isRingOutOfSight(at: message.mark) { return result.doubted(.sideMissing) }
        if original.unidentified?.role == .proxy { return result.doubted(.captureBegins) }
        if original.expectation == .noRecipient {
            let isCertain = shared.roster.hasHeardEverybody(at: message.mark)
            return isCertain ? result.resulting(in: .noRecipient) : result.doubted(.captureBegins)
        }
        if original.unidentified?.role == .unknown { return result.doubted(.roleUnknown) }
        let gap = gaps.announcement(for: message) ?? ambiguous[Key(message)]
        if original.expectation == .noListener { return verdict(withoutListener: message, isInGap: gap != nil) }
        if let gap {
            result.announcement = gap
            return result.resulting(in: .lostInGap)
        }
        if shared.listeners.haveLeft(since: message, on: side.other, shared.roster) {
            return result.resulting(in: .noRecipient)
        }
        guard !gaps.hasCrossed(on: message.port) else { return result }
        // Nothing has crossed yet, so it matters whether the receivers knew of the sender.
        guard proxy != nil else { return result.doubted(.noBridge) }
        guard gaps.hasStart(of: message) else { return result.doubted(.captureBegins) }
        return switch gaps.readiness(for: message) {
        case .absent: result.resulting(in: .lostInGap)
        case .joining: result.doubted(.proxyJoining)
        case .ready: result
        }
    }

    /// A legacy program binds its port without a packet. Only an answer after the message shows that none had done so.
    private func verdict(withoutListener message: PortMessage, isInGap: Bool) -> Passage {
        let result = passage(of: message)
        let receivers = gaps.receivers(of: message)
        if receivers.allSatisfy({ $0.lastUnbound[message.port]?.frame ?? 0 > message.mark.frame }), !receivers.isEmpty {
            return result.resulting(in: .noRecipient)
        }
        let isSuspicious =
            side == .ring && !isInGap && gaps.readiness(for: message) == .ready
            && shared.listeners.hasListener(on: message.port, of: .legacy)
        return result.doubted(isSuspicious ? .listenerUnknown : .noListener)
    }

    /// The verdict on an original that no later message has overtaken, so that its copy might still come.
    private func verdict(unanswered original: Original, otherwise doubt: Passage.Doubt) -> Passage {
        let result = verdict(missing: original)
        let message = original.message
        guard result.isUnexcused else { return result }
        guard let proxy, shared.hasHadTime(proxy, since: message.mark) else {
            let unseen =
                (proxy?.lastHeard.seconds(since: message.mark) ?? 0)
                - shared.roster.timeInSight(of: side.other, since: message.mark)
            return result.doubted(unseen > Roster.longestPause ? .sideMissing : doubt)
        }
        let isDoubtful = mayLackExcuse(for: message, between: silenceStart(before: message), and: proxy.lastHeard)
        return isDoubtful ? result.doubted(.packetsMissing) : result
    }

    private func verdict(on skipped: Overtaken) -> Passage {
        let message = skipped.original.message
        guard skipped.verdict.isUnexcused else { return skipped.verdict }
        var result = skipped.verdict
        var end = skipped.by.mark
        // Other ports go ahead while the bridge asks for a port's listeners.
        if skipped.by.port != message.port {
            guard let heard = proxy?.lastHeard, heard.seconds(since: end) > Circumstances.settling else {
                return result.doubted(.captureEnds)
            }
            result = verdict(missing: skipped.original)
            end = heard
        }
        let isDoubtful = result.isUnexcused && mayLackExcuse(for: message, between: skipped.silenceStart, and: end)
        return isDoubtful ? result.doubted(.packetsMissing) : result
    }

    /// Whether the capture may lack the message's copy, the announcement of a gap, or the end of its listeners.
    private func mayLackExcuse(for message: PortMessage, between first: Mark, and last: Mark) -> Bool {
        func hasHole(_ node: UInt32) -> Bool {
            shared.roster.hasHole(on: side.other, of: node, between: first, and: last)
        }
        let listeners = gaps.receivers(of: message).filter { $0.ports[message.port] != nil }
        return hasHole(node) || (!listeners.isEmpty && listeners.allSatisfy { hasHole($0.node) })
    }

    /// Among messages with the same bytes, one missing packet shifts all later pairs.
    private func hasCrossedBefore(_ message: PortMessage) -> Bool {
        recent.elements.contains { Key($0) == Key(message) }
    }

    private func silenceStart(before message: PortMessage) -> Mark {
        guard hasCrossedBefore(message), let stream = streams[Int(message.port)] else {
            return gaps.silenceStart(before: message)
        }
        return stream.first
    }

    private func judge(_ skipped: Overtaken) {
        if let orphan = orphans.removeFirst(reach: Self.reach, where: { isAltered(skipped, into: $0) }) {
            return pair(skipped.original.message, orphan.copy, as: .altered)
        }
        shared.passages.append(verdict(on: skipped))
    }

    private func judge(_ orphan: Orphan) {
        let copy = orphan.copy
        var result = passage(of: copy)
        result.original = nil
        result.copy = copy.mark
        if let first = recent.elements.last(where: { Key($0) == Key(copy) }) {
            result.original = first.mark
            // The node may have sent the same bytes again. If it is known to do so, that may have been at any time.
            let isRepetitive = recent.elements.count { Key($0) == Key(copy) } > 1
            let start = isRepetitive ? streams[Int(copy.port)]?.first ?? first.mark : first.mark
            let isCertain =
                (!isRepetitive || gaps.hasStart(of: first))
                && shared.roster.isComplete(for: node, on: side, between: start, and: copy.mark)
            return shared.passages.append(isCertain ? result.resulting(in: .doubled) : result.doubted(.packetsMissing))
        }
        if let skipped = overtaken.removeFirst(reach: Self.reach, where: { isAltered($0, into: orphan) }) {
            return pair(skipped.original.message, copy, as: .altered)
        }
        if let original = waiting.removeFirst(reach: Self.reach, where: { isAltered($0.message, into: orphan) }) {
            forget(original)
            return pair(original.message, copy, as: .altered)
        }
        if shared.roster.conditions[side].firstPacket == nil {
            result = result.doubted(.sideMissing)
        } else if side == .ring, shared.roster.hasUnknownGroup {
            result = result.doubted(.groupUnknown)
        } else if orphan.predecessor == nil {
            result = result.doubted(.captureBegins)
        } else {
            result = mayLackOriginal(of: orphan) ? result.doubted(.packetsMissing) : result.resulting(in: .invented)
        }
        shared.passages.append(result)
    }

    private func mayLackOriginal(of orphan: Orphan) -> Bool {
        guard let predecessor = orphan.predecessor else { return true }
        guard let successor = orphan.successor else {
            return !shared.roster.isComplete(for: node, on: side, between: predecessor, and: orphan.copy.mark)
        }
        return shared.roster.hasHole(on: side, of: node, between: predecessor, and: successor.original)
    }

    /// Whether the orphan stands where the copy of `original` belongs.
    private func isInPlace(_ orphan: Orphan, of original: PortMessage) -> Bool {
        guard original.port == orphan.copy.port, original.mark.frame >= orphan.predecessor?.frame ?? 0 else {
            return false
        }
        if let successor = orphan.successor { return original.mark.frame <= successor.original.frame }
        return original.mark.seconds(since: orphan.copy.mark) < Circumstances.simultaneous
    }

    private func isAltered(_ skipped: Overtaken, into orphan: Orphan) -> Bool {
        let original = skipped.original.message
        if isAltered(original, into: orphan) { return true }
        // A gap may have been announced before the capture's first frame.
        let isEarly =
            skipped.verdict.doubt == .captureBegins && skipped.original.expectation == .delivery
            && skipped.original.unidentified?.role != .proxy
        let gap = isEarly ? 0 : skipped.verdict.announcement?.frame
        guard isInPlace(orphan, of: original), let successor = orphan.successor,
            skipped.verdict.outcome == .lost || gap != nil
        else { return false }
        func hasHole(_ side: Side, _ first: Mark?, _ last: Mark) -> Bool {
            first.map { shared.roster.hasHole(on: side, of: node, between: $0, and: last) } ?? true
        }
        // The orphan is innocent only if its own original is missing, and the copy of this one as well.
        let copy = orphan.copy.mark
        let mayBeEarlier =
            hasHole(side, orphan.predecessor, original.mark)
            && (hasHole(side.other, copy, successor.copy) || gap ?? 0 >= copy.frame)
        let mayBeLater =
            hasHole(side, original.mark, successor.original)
            && (hasHole(side.other, skipped.silenceStart, copy) || gap ?? .max <= copy.frame)
        return !mayBeEarlier && !mayBeLater
    }

    /// Whether the orphan is in the place of `original`, and cannot be the copy of an unrecorded message.
    private func isAltered(_ original: PortMessage, into orphan: Orphan) -> Bool {
        guard isInPlace(orphan, of: original) else { return false }
        guard orphan.predecessor == nil else { return !mayLackOriginal(of: orphan) }
        // Nothing has crossed yet, so the bridge may still be sending messages from before the capture.
        guard let opened = shared.roster[side, node]?.lastUnbound[original.port], opened.frame <= original.mark.frame
        else { return false }
        return original.length == orphan.copy.length
            && shared.roster.isComplete(for: node, on: side, between: opened, and: orphan.copy.mark)
            && orphan.copy.mark.seconds(since: original.mark) < Circumstances.settling
    }
}

extension Passage {
    /// Whether a message has no copy, and nothing has shown a good reason.
    fileprivate var isUnexcused: Bool { outcome == .lost || doubt == .listenerUnknown }
}
