import ClusterLogs

/// What the repeated lines of one node's log show, and the rules for symptoms that are logged without a reason.
struct LoggedSymptoms {
    let state: NodeLogState
    let quotes: LogQuotes
    let timeouts: Timeouts

    /// So many lines in a row are no chance.
    private static let series = 3
    /// A message that random loss has hit gets through in fewer attempts.
    private static let stuckAttempts = 18
    /// So many lists in a row that each extend the one before are unlikely under random loss.
    private static let growingLists = 6
    /// The retransmissions that a new ring causes end within this time.
    private static let newRing = 500 * Span.millisecond

    func refine(_ seen: inout Observation) {
        let transport = state.settings[.transport]
        seen.apply(
            .lateTokenHasNoReason,
            when: seen.sign == .stalled,
            .leaves(Cause.poorService.union([.nodePaused, .configMismatch])),
            "corosync logs that the token is late, but not why",
            also: .settings([.timeouts])
        )
        seen.apply(
            .strangersDisturbMulticast,
            when: [.reformed, .excluded].contains(seen.sign) && transport == "udp",
            .adds([.foreignCluster, .duplicateNodeID]),
            "over multicast, the joins of any host can break up the ring"
        )
        seen.apply(.ringUsesNoMulticast(seen.sign, mayUseMulticast: transport.map { $0 == "udp" } ?? !state.usesKnet))
    }

    var repeated: [Observation] {
        var all = periods(state.pauses).map { over($0, .starved) } + state.pauses.compactMap(pause)
        all += periods(state.needlessRings).map { over($0, .reformed, about: []).with { $0.settings = [.nodelist] } }
        return all + periods(state.retransmits).compactMap(retransmissions)
    }

    private func periods(_ events: [LogEvent]) -> [[LogEvent]] {
        events.runs { $1.time &- $0[$0.count - 1].time < timeouts.pause }.filter { $0.count >= Self.series }
    }

    private func over(_ period: [LogEvent], _ sign: Sign, about hosts: [Host]? = nil) -> Observation {
        let length = Moment(time: period[period.count - 1].time).time - Moment(time: period[0].time).time
        return quotes.observation(sign, period[0], about: hosts, after: length).with {
            $0.text += ", \(period.reduce(0) { $0 + $1.count }) times"
        }
    }

    private func pause(_ event: LogEvent) -> Observation? {
        guard case .notScheduled(let milliseconds) = event.kind else { return nil }
        let length = NodeLogReader.span(milliseconds: milliseconds)
        return quotes.observation(.resumed, event, before: length, after: NodeLogReader.pauseMargin)
    }

    private func retransmissions(_ period: [LogEvent]) -> Observation? {
        var attempts: [Substring: Int] = [:]
        for event in period {
            for number in event.text.drop(while: { $0 != ":" }).split(separator: " ").dropFirst() {
                attempts[number, default: 0] += 1
            }
        }
        let isStuck = attempts.values.contains { $0 >= Self.stuckAttempts }
        // The first messages of a new ring can overtake a link that is still coming up.
        let ring = state.views.from(period[period.count - 1].time - Self.newRing, by: \.moment.time).first
        guard isStuck || ring?.moment.time ?? .max > period[0].time else { return nil }
        var seen = over(period, isStuck ? .messagesStuck : .retransmissions, about: [])
        seen.apply(
            .retransmitListOnlyGrows,
            when: period.count >= Self.growingLists
                && zip(period, period.dropFirst()).allSatisfy { $1.text.hasPrefix($0.text) },
            .adds([.mtu, .multicastBlocked]),
            "no message ever left the retransmit list"
        )
        return seen
    }
}
