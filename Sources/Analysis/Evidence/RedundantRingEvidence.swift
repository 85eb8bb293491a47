import WireFormat

/// What packets show of the redundant rings of corosync 2, which have no pings.
struct RedundantRingEvidence {
    let analysis: CaptureAnalysis
    let roster: Roster
    let wording: Wording
    let gaps: [IPAddress: [TrafficWatch.Gap]]

    /// A ring was down from the start if the recorder sends on it, and receives only on another one.
    func addDeafRings(to evidence: inout Evidence) {
        guard !analysis.usesKnet, roster.recorders.count == 1, let recorder = roster.recorders.first else { return }
        let active = analysis.traffic.senders.filter { $0.first != nil }
        let own = active.filter { roster[$0.address] == recorder }
        let others = active.filter { roster[$0.address] != recorder }
        let heard = Set(others.filter { $0.profile?.packets.duration ?? 0 >= 3 * Span.second }.map { roster[$0.address] })
        let (working, used) = (Set(others.map { roster.link(of: $0.address) }), Set(own.map { roster.link(of: $0.address) }))
        for link in used.subtracting(working).sorted() where used.count > 1 {
            evidence.breaks += heard.sorted().map {
                Break(asker: recorder, target: $0, manner: .silent, link: link, onset: evidence.start, until: evidence.end, isOpen: true)
            }
        }
    }

    /// A ring is down if a host sends on another one all the time, and not on this one.
    func add(_ gap: TrafficWatch.Gap, of sender: TrafficWatch.Sender, to evidence: inout Evidence) {
        let (from, until) = (gap.before ?? evidence.start, gap.after ?? evidence.end)
        guard until.time - from.time >= TrafficWatch.longGap + Span.second, !analysis.usesKnet else { return }
        let host = roster[sender.address]
        let isBusyElsewhere = (roster.addresses[host] ?? []).contains { other in
            guard other != sender.address, let gaps = gaps[other] else { return false }
            return !gaps.from(from.time + 1, by: { $0.after?.time ?? .max }).prefix { $0.before?.time ?? 0 < until.time }.contains {
                ($0.after ?? evidence.end).time - ($0.before ?? evidence.start).time >= TrafficWatch.longGap
            }
        }
        guard isBusyElsewhere else { return }
        let link = roster.link(of: sender.address)
        // Once corosync has marked a ring as faulty, nobody sends on it, wherever the fault is.
        let witness = roster.recorders.sorted().first { recorder in
            recorder != host
                && (roster.addresses[recorder] ?? []).contains {
                    roster.link(of: $0) == link && analysis.traffic[$0]?.last?.time ?? 0 > from.time + 3 * Span.second
                }
        }
        if let witness {
            return evidence.breaks.append(
                Break(
                    asker: witness,
                    target: host,
                    manner: .silent,
                    link: link,
                    lastContact: gap.before,
                    onset: from,
                    until: until,
                    isOpen: gap.after == nil
                )
            )
        }
        let text = "ring \(link) carried nothing from \(wording.host(host)) for \(Wording.duration(until.time - from.time))"
        evidence.observations.append(Observation(.linkSilent, [], from: from, until: until, text).with { $0.links = [link] })
    }
}
