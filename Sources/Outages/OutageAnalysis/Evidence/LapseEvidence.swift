/// Evidence from resent tokens that a node paused briefly in a ring without pings. See `ResendWatch`.
struct LapseEvidence {
    let analysis: CaptureAnalysis
    let roster: Roster
    let wording: Wording
    let timeouts: Timeouts

    /// The breaks and the symptoms of the ring must be in `evidence` already.
    func add(to evidence: inout Evidence) {
        guard !analysis.usesKnet, !roster.recorders.isEmpty, !evidence.breaks.contains(where: { $0.link != nil }) else {
            return
        }
        let gatherings = GatheringEvidence(analysis, roster, wording, timeouts)
        let lapses = analysis.traffic.resends.lapses.all.filter { lapse in
            var extent = lapse.tokens
            extent.last = lapse.end
            return !roster.recorders.contains { gatherings.hasGathered($0, during: extent) }
        }
        let losses = evidence.observations.filter { $0.sign == .tokensLost || $0.sign == .retransmissions }.sorted {
            $0.until < $1.until
        }
        let slow = evidence.observations.filter { $0.sign == .rotationsSlow }
        for (host, own) in Dictionary(grouping: lapses, by: { roster[$0.address] }).sorted(by: { $0.key < $1.key }) {
            let name = wording.host(host)
            let isRecorder = roster.recorders.contains(host)
            for period in own.runs({ $1.tokens.first.time - $0[$0.count - 1].end.time < Threshold.samePeriod }) {
                let from = period[0].tokens.first
                let until = period[period.count - 1].end
                // Another node's resends can get lost too.
                guard isRecorder || losses.from(from.time, by: \.until).first?.from ?? .max > until.time else {
                    continue
                }
                // Over a slow link, a token that the representative holds is resent every time.
                guard slow.from(from.time, by: \.until).first?.from ?? .max > until.time else { continue }
                if period.count >= 3 {
                    let text = "\(name) sent nothing while the token was being resent, \(period.count) times"
                    evidence.observations.append(
                        Observation(isRecorder ? .heldToken : .rotationsErratic, [host], from: from, until: until, text)
                    )
                    continue
                }
                for lapse in period where lapse.tokens.count >= 3 && lapse.tokens.duration >= DaemonTime.longStall {
                    let duration = Wording.duration(lapse.end.time - lapse.tokens.first.time)
                    let text = "\(name) sent nothing for \(duration), while the token was being resent"
                    let pause = Observation(
                        isRecorder ? .resumed : .stalled,
                        [host],
                        from: lapse.tokens.first,
                        until: lapse.end,
                        text
                    )
                    evidence.observations.append(pause)
                }
            }
        }
    }
}

private enum Threshold {
    /// Lapses with less than this between them belong to one overload.
    static let samePeriod = 10 * Span.second
}
