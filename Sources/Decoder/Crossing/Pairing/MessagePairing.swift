import Dissection

/// Pairs the messages of one node with the copies that its proxy sends.
///
/// The bridge keeps each sender's order, so a copy normally matches the oldest waiting original. Originals that a copy
/// has overtaken, and copies without an original, are kept for a few seconds, in which a later packet may explain them.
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
    }

    private struct Orphan {
        var copy: PortMessage
        /// The latest original that had crossed before it.
        var predecessor: Mark?
        var isSeen: Bool
    }

    /// What the receivers on one port have seen of the sender.
    private struct View {
        var lastCopy: Mark?
        var closed: Mark?
        var opened: Mark?
    }

    /// Identifies a message, apart from its source port.
    private struct Key: Hashable {
        var value: UInt64

        init(_ message: PortMessage) {
            value = message.digest ^ (UInt64(message.target) << 8 | UInt64(message.port))
        }
    }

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
    private var lastPaired: Mark?
    private var views = [View](repeating: View(), count: 256)
    private var proxyDeparture: Mark?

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
    }

    private var proxy: Member? { shared.roster[side.other, node] }

    // MARK: Gaps

    func proxyLeft(at now: Mark) { proxyDeparture = now }

    func proxyClosed(_ port: UInt8, at now: Mark) { views[Int(port)].closed = now }

    func proxyOpened(_ port: UInt8, at now: Mark) { views[Int(port)].opened = now }

    /// The frame in which the receivers saw the sender leave, if they have received nothing from it since.
    private func announcement(on port: UInt8) -> Mark? {
        let view = views[Int(port)]
        let lastCopy = view.lastCopy?.frame ?? 0
        let closed = view.closed.flatMap { $0.frame > lastCopy ? $0 : nil }
        let departure = proxyDeparture.flatMap { $0.frame > lastCopy ? $0 : nil }
        guard let closed, let departure else { return closed ?? departure }
        return closed.frame > departure.frame ? closed : departure
    }

    /// From when the capture must be complete to show that a message neither crossed nor fell into an announced gap.
    private func silenceStart(before message: PortMessage) -> Mark {
        let lastSign = views[Int(message.port)].lastCopy ?? arrival(on: message.port)
        return lastSign.flatMap { $0.frame < message.mark.frame ? $0 : nil } ?? message.mark
    }

    /// The frame in which the receivers last saw the sender arrive.
    private func arrival(on port: UInt8) -> Mark? {
        side == .legacy ? views[Int(port)].opened : proxy.flatMap { $0.hasJoined ? $0.start : nil }
    }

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
            if orphan.isSeen { views[Int(message.port)].lastCopy = orphan.copy.mark }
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
            if count > 1, let gap = announcement(on: copy.port) { ambiguous[key] = gap }
            while let oldest = waiting.first, Key(oldest.message) != key { overtake(oldest, by: copy) }
            if let original = takeOldest() { pair(original.message, copy) }
        } else if let late = overtaken.removeFirst(reach: Self.reach, where: { Key($0.original.message) == key }) {
            pair(late.original.message, copy, as: copy.precedes(late.by) ? .crossed : .reordered)
        } else {
            orphans.append(Orphan(copy: copy, predecessor: lastPaired, isSeen: isSeen))
            if orphans.count > Self.reach, let oldest = orphans.removeFirst() { judge(oldest) }
            // Without its original, a copy does not show which of the waiting messages the gap has swallowed.
            return
        }
        if isSeen { views[Int(copy.port)].lastCopy = copy.mark }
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
        var verdict = verdict(missing: oldest)
        if verdict.outcome == .lost,
            shared.roster.hasHole(
                on: side.other,
                of: node,
                between: silenceStart(before: oldest.message),
                and: copy.mark
            )
        {
            verdict = verdict.doubted(.packetsMissing)
        }
        overtaken.append(Overtaken(original: oldest, by: copy, verdict: verdict))
        _ = takeOldest()
        if overtaken.count > Self.reach, let first = overtaken.removeFirst() { judge(first) }
    }

    private func pair(_ original: PortMessage, _ copy: PortMessage, as outcome: Passage.Outcome = .crossed) {
        let hasSameSource = copy.sourcePort == nil || original.sourcePort ?? original.port == copy.sourcePort
        shared.passages.append(passage(of: original).resulting(in: hasSameSource ? outcome : .altered, copy: copy.mark))
        lastPaired = original.mark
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
        if original.expectation == .noListener { return result.doubted(.noListener) }
        if let gap = announcement(on: message.port) ?? ambiguous[Key(message)] {
            result.announcement = gap
            return result.resulting(in: .lostInGap)
        }
        if shared.listeners.haveLeft(since: message, on: side.other, shared.roster) {
            return result.resulting(in: .noRecipient)
        }
        guard views[Int(message.port)].lastCopy == nil else { return result }
        // Nothing has crossed yet, so it matters whether the receivers knew of the sender.
        guard let proxy else { return result.doubted(.noBridge) }
        guard let arrival = arrival(on: message.port) else {
            return proxy.hasJoined ? result.resulting(in: .lostInGap) : result.doubted(.captureBegins)
        }
        return message.mark.seconds(since: arrival) > Listeners.settling ? result : result.resulting(in: .lostInGap)
    }

    /// The verdict on an original that no later message has overtaken, so that its copy might still come.
    private func verdict(unanswered original: Original, otherwise doubt: Passage.Doubt) -> Passage {
        var result = verdict(missing: original)
        let mark = original.message.mark
        // The sender has returned since the gap, and the message came later still.
        if side == .legacy, let gap = result.announcement, ambiguous[Key(original.message)] == nil,
            let arrival = arrival(on: original.message.port), arrival.frame > gap.frame,
            mark.seconds(since: arrival) > Listeners.settling
        {
            result.announcement = nil
            result.outcome = .lost
        }
        guard result.outcome == .lost else { return result }
        guard let proxy, shared.hasHadTime(proxy, since: mark) else { return result.doubted(doubt) }
        let start = silenceStart(before: original.message)
        let isDoubtful = shared.roster.hasHole(on: side.other, of: node, between: start, and: proxy.lastHeard)
        return isDoubtful ? result.doubted(.packetsMissing) : result
    }

    private func judge(_ skipped: Overtaken) {
        let original = skipped.original.message
        if let orphan = orphans.removeFirst(reach: Self.reach, where: { isAltered(original, into: $0) }) {
            return pair(original, orphan.copy, as: .altered)
        }
        shared.passages.append(skipped.verdict)
    }

    private func judge(_ orphan: Orphan) {
        let copy = orphan.copy
        var result = passage(of: copy)
        result.original = nil
        result.copy = copy.mark
        if let first = recent.elements.last(where: { Key($0) == Key(copy) }) {
            result.original = first.mark
            // The node may have sent the same bytes again.
            let isDoubtful = !shared.roster.isComplete(for: node, on: side, between: first.mark, and: copy.mark)
            return shared.passages.append(isDoubtful ? result.doubted(.packetsMissing) : result.resulting(in: .doubled))
        }
        if let skipped = overtaken.removeFirst(
            reach: Self.reach,
            where: { isAltered($0.original.message, into: orphan) }
        ) {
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
        } else if let predecessor = orphan.predecessor {
            let isDoubtful = !shared.roster.isComplete(for: node, on: side, between: predecessor, and: copy.mark)
            result = isDoubtful ? result.doubted(.packetsMissing) : result.resulting(in: .invented)
        } else {
            result = result.doubted(.captureBegins)
        }
        shared.passages.append(result)
    }

    /// Whether the orphan stands where the copy of `original` belongs, and cannot be that of an unrecorded message.
    private func isAltered(_ original: PortMessage, into orphan: Orphan) -> Bool {
        guard original.mark.frame < orphan.copy.mark.frame, original.mark.frame > orphan.predecessor?.frame ?? 0 else {
            return false
        }
        if let predecessor = orphan.predecessor {
            return shared.roster.isComplete(for: node, on: side, between: predecessor, and: orphan.copy.mark)
        }
        // Nothing has crossed yet, so the bridge may still be sending messages from before the capture.
        return original.length == orphan.copy.length && shared.roster[side, node]?.hasJoined == true
            && shared.roster.isComplete(for: node, on: side, between: original.mark, and: orphan.copy.mark)
            && orphan.copy.mark.seconds(since: original.mark) < Listeners.settling
    }
}
