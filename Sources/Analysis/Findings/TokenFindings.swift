import Reporting
import TotemWire

/// Where the token stood still, and what was sent again.
struct TokenFindings {
    let analysis: CaptureAnalysis
    let wording: Wording

    func findings() -> [Incident] {
        pauses() + losses() + [retransmissions()].compactMap { $0 }
    }

    /// So many pauses of one node are no chance: it has too little of something.
    private static let manyPauses = 5

    /// Nodes that kept the token.
    private func pauses() -> [Incident] {
        let timed = timedStalls
        let stalls = analysis.tokens.stalls.filter {
            $0.cause == .receiverStoodStill && !timed.contains($0.first.frame) && !endedMembership($0) && !isOnSilentLink($0)
        }
        return Dictionary(grouping: stalls, by: \.receiver).map { node, stalls in
            let worst = stalls.max { $0.duration < $1.duration } ?? stalls[0]
            let usual = analysis.tokens.holdings[node]?.usual ?? 0
            let isAgain = worst.repetitions > 0
            let time = stalls.reduce(0) { $0 + $1.duration }
            return Incident(
                time >= Span.second ? .critical : .warning,
                "token-held",
                at: worst.first.time,
                pauseSummary(of: node, stalls.count, worst: Wording.duration(worst.duration), all: Wording.duration(time)),
                details: [
                    "it got the token with frame \(worst.first.frame), and passed it on with frame \(worst.end?.frame ?? worst.first.frame)"
                        + (isAgain ? "; meanwhile the token was sent again \(worst.repetitions) times" : ""),
                    stalls.count > 1
                        ? "this happened \(stalls.count) times; 99 of 100 times it kept it no longer than \(Wording.duration(usual))" : nil,
                ].compactMap { $0 },
                frames: stalls.prefix(8).flatMap { [$0.first.frame, $0.end?.frame] },
                advice:
                    "look at that host at that time: processor time (is corosync real-time?), swapping, a stuck disk, a paused VM; corosync logs "
                    + "\"not scheduled for\"",
                weight: Double(time) / 1e9
            )
        }
    }

    private func pauseSummary(of node: UInt32, _ count: Int, worst: String, all: String) -> String {
        let name = wording.node(node)
        guard count >= Self.manyPauses else { return "\(name) had the token for \(worst): the pause is in that node, not in the network" }
        return "\(name) is overloaded: \(count) times it kept the token, up to \(worst), together \(all); the network is not the cause"
    }

    /// The frames of stalls that took equally long: a timer ended them, and the token came again over a network that was not recorded.
    private var timedStalls: Set<Int> {
        let stalls = analysis.tokens.stalls.filter { $0.cause == .receiverStoodStill && !$0.isProven }.sorted { $0.duration < $1.duration }
        var frames: Set<Int> = []
        for end in stalls.indices.dropFirst(3) where (stalls[end].duration - stalls[end - 3].duration) * 50 <= stalls[end].duration {
            frames.formUnion(stalls[end - 3...end].map(\.first.frame))
        }
        return frames
    }

    /// Nodes that stood still again and again. When nothing came from them, a token that waited did not get lost either.
    private var slowNodes: Set<UInt32> {
        let timed = timedStalls
        let stalls = analysis.tokens.stalls.filter { $0.cause == .receiverStoodStill && !timed.contains($0.first.frame) }
        return Set(Dictionary(grouping: stalls, by: \.receiver).filter { $0.value.count >= 3 }.keys)
    }

    /// Whether the node that the token waited for was left out meanwhile: then that is told.
    private func endedMembership(_ stall: TokenWatch.Stall) -> Bool {
        analysis.membership.changes.contains { change in
            change.moment.time > stall.first.time && change.moment.time < (stall.end ?? stall.first).time
                && change.departures.contains { $0.node == stall.receiver }
        }
    }

    /// Whether a link of knet between the two nodes had no answers then: the token may have come over another one that was not recorded.
    private func isOnSilentLink(_ stall: TokenWatch.Stall) -> Bool {
        analysis.links.links.contains { link, counts in
            let nodes = [link.from, counts.answerer ?? analysis.nodes[link.to] ?? 0]
            guard nodes.contains(stall.sender) || nodes.contains(stall.receiver) else { return false }
            return counts.allSilences.contains {
                $0.first.time - Span.second < (stall.end ?? stall.first).time && ($0.end ?? $0.last).time + Span.second > stall.first.time
            }
        }
    }

    /// Tokens that did not arrive.
    private func losses() -> [Incident] {
        struct Way: Hashable {
            var from: UInt32
            var to: UInt32
        }
        // A token that is sent again at once was called for: somebody had something to send (hold cancel).
        let (timed, slowNodes) = (timedStalls, slowNodes)
        let stalls = analysis.tokens.stalls.filter { stall in
            if timed.contains(stall.first.frame) { return true }
            return (stall.cause == .tokenWasLost || stall.cause == .unclear) && stall.duration >= 10 * Span.millisecond
                && !(stall.receiverWasSilent && slowNodes.contains(stall.receiver))
        }
        guard !stalls.isEmpty else { return [] }
        let ways = Dictionary(grouping: stalls) { Way(from: $0.sender, to: $0.receiver) }.sorted { left, right in
            (left.value.count, right.key.from, right.key.to) > (right.value.count, left.key.from, left.key.to)
        }
        let time = stalls.reduce(0) { $0 + $1.duration }
        let list = ways.prefix(6).map { "\(wording.node($0.key.from)) to \(wording.node($0.key.to)): \($0.value.count)" }
        return [
            Incident(
                .warning,
                "token-lost",
                at: stalls[0].first.time,
                stalls.count == 1
                    ? "the token did not arrive at once: the ring stood still for \(Wording.duration(time))"
                    : "\(stalls.count) times the token did not arrive at once: the ring stood still for \(Wording.duration(time)) together",
                details: ["by way: " + list.joined(separator: ", ")],
                frames: stalls.prefix(8).flatMap { [$0.first.frame, $0.lastRepetition?.frame] },
                advice: "look for packet loss on these ways: interface and switch counters, duplex, a saturated link"
                    + (ways.count > 1 ? "; a node that all of them have in common is the place to begin" : ""),
                weight: Double(time) / 1e9
            )
        ]
    }

    /// Messages that were sent again, and who lacked them.
    private func retransmissions() -> Incident? {
        let messages = analysis.messages
        guard messages.retransmissions > 0 else { return nil }
        let all = messages.senders.values.reduce(0) { $0 + $1.messages }
        let lacking = analysis.tokens.holdings.filter { $0.value.requests > 0 }.sorted {
            ($0.value.requests, $1.key) > ($1.value.requests, $0.key)
        }
        let asked = lacking.prefix(6).map { "\(wording.node($0.key)): \($0.value.requests)" }.joined(separator: ", ")
        let frames = messages.senders.values.flatMap { [$0.firstRetransmission, $0.lastRetransmission] }
        let length = messages.shortestRetransmission
        let asLong = messages.count(ofAtLeast: length)
        // Short messages pass and long ones do not: that is no chance when it happens often enough.
        let isByLength = messages.retransmissions >= 5 && length > 200 && asLong * 2 < all && messages.retransmissions * 2 >= asLong
        if !isByLength, let multicast = multicastLoss(frames) { return multicast }
        return Incident(
            isByLength ? .critical : .warning,
            isByLength ? "large-packets-lost" : "messages-lost",
            at: analysis.recording.first?.time ?? 0,
            isByLength
                ? "packets of \(length) bytes and more do not arrive: \(messages.retransmissions) messages were sent again, all of them that long"
                : "\(messages.retransmissions) messages were sent again, of \(all)",
            details: [asked.isEmpty ? nil : "who lacked them: \(asked)"].compactMap { $0 },
            frames: frames,
            advice: isByLength
                ? "look for a smaller MTU on the way, or a firewall that drops fragments: `ping -M do -s SIZE` between the nodes; set `netmtu`"
                : "look for packet loss towards those who lacked them: interface and switch counters, receive buffers (`netstat -su`)",
            weight: Double(messages.retransmissions)
        )
    }

    /// Messages that go to everybody at once and are asked for again and again, while the token goes from node to node.
    private func multicastLoss(_ frames: [Int?]) -> Incident? {
        let messages = analysis.messages
        let count = messages.lackedByMulticast.count
        guard messages.retransmissions >= 10, messages.multicastRetransmissions == messages.retransmissions,
            count * 5 <= messages.retransmissions
        else { return nil }
        return Incident(
            .critical,
            "multicast-lost",
            at: analysis.recording.first?.time ?? 0,
            "multicast does not arrive: \(count) messages were sent again \(messages.retransmissions) times, and still somebody lacks them, while "
                + "the token, which goes from node to node, arrives",
            frames: frames,
            advice: "look at the switches: IGMP snooping without a querier forgets who listens after some minutes; start a querier or end "
                + "snooping in that network, or use transport knet or udpu",
            weight: Double(messages.retransmissions)
        )
    }
}
