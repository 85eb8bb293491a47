import WireFormat

/// Packet evidence about the redundant rings of corosync 2, which have no pings.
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
        let heard = Set(
            others.filter { $0.profile?.packets.duration ?? 0 >= DaemonTime.steadyTraffic }.map { roster[$0.address] }
        )
        let working = Set(others.map { roster.link(of: $0.address) })
        let used = Set(own.map { roster.link(of: $0.address) })
        for link in used.subtracting(working).sorted() where used.count > 1 {
            evidence.breaks += heard.sorted().map {
                Break(
                    asker: recorder,
                    target: $0,
                    manner: .silent,
                    link: link,
                    onset: evidence.start,
                    until: evidence.end,
                    isOpen: true
                )
            }
        }
    }

    /// Passive rings alternate, so a dead ring costs the token a retransmit timeout in nearly every rotation, which
    /// random loss would not do. The other breaks must be in `evidence` already.
    func addLossyRing(to evidence: inout Evidence) {
        guard !analysis.usesKnet, let recorder = roster.recorders.first, roster.addresses[recorder]?.count ?? 0 > 1,
            !evidence.breaks.contains(where: { $0.link == nil && $0.isOpen })
        else { return }
        let deadRing = evidence.breaks.first { $0.link != nil && $0.isOpen }
        let delays = analysis.rotations.delays.all
        let periods = delays.runs {
            $1.place - $0[$0.count - 1].place <= 2 && $1.from.time - $0[$0.count - 1].to.time < Threshold.samePeriod
        }
        for period in periods
        where period.count >= 4
            && period.count(where: { $0.duration >= Threshold.retransmitTimeout }) * 10 >= period.count * 8
        {
            let from = period[0].from
            let until = period[period.count - 1].to
            // Chance and overload give times of any length. A timer gives a few.
            guard Set(period.map { $0.duration / (Threshold.timerJitter) }).count <= max(2, min(4, period.count / 3))
            else { continue }
            let suspects = suspects(beside: recorder, after: from.time + Threshold.packetsUnderWay)
            if var other = deadRing {
                // The recorder misses only its predecessor, but is itself the one that lacks messages.
                guard suspects == [recorder] else { continue }
                for host in roster.members.subtracting([recorder, other.target]).sorted() {
                    other.asker = recorder
                    other.target = host
                    evidence.breaks.append(other)
                }
                return
            }
            let text =
                "over redundant rings, "
                + "\(period.count) rotations of the token in a row each waited for a retransmit timeout"
            evidence.observations.append(Observation(.linkSilent, suspects, from: from, until: until, text).inferred)
        }
    }

    /// The one host whose ring may be dead, because all others are heard on both rings or it alone lacks messages.
    private func suspects(beside recorder: Host, after time: Int64) -> [Host] {
        guard roster.members.count > 2 else { return [] }
        let heard = roster.members.subtracting([recorder]).filter { host in
            (roster.addresses[host] ?? []).count { analysis.traffic[$0]?.last?.time ?? 0 > time } > 1
        }
        let rest = roster.members.subtracting(heard.isEmpty ? [] : heard + [recorder])
        return rest.count == 1 ? Array(rest) : analysis.receiverOfLosses.filter(rest.contains)
    }

    /// A ring is down if a host sends on another one all the time, and not on this one.
    func add(_ gap: TrafficWatch.Gap, of sender: TrafficWatch.Sender, to evidence: inout Evidence) {
        let from = gap.before ?? evidence.start
        let until = gap.after ?? evidence.end
        guard until.time - from.time >= TrafficWatch.longGap + Threshold.gapMargin, !analysis.usesKnet else { return }
        let host = roster[sender.address]
        let isBusyElsewhere = (roster.addresses[host] ?? []).contains { other in
            guard other != sender.address, let gaps = gaps[other] else { return false }
            return !gaps.from(from.time + 1, by: { $0.after?.time ?? .max }).prefix {
                $0.before?.time ?? 0 < until.time
            }.contains {
                ($0.after ?? evidence.end).time - ($0.before ?? evidence.start).time >= TrafficWatch.longGap
            }
        }
        guard isBusyElsewhere else { return }
        let link = roster.link(of: sender.address)
        // Once corosync has marked a ring as faulty, no node sends on it, wherever the fault is.
        let witness = roster.recorders.sorted().first { recorder in
            recorder != host
                && (roster.addresses[recorder] ?? []).contains {
                    roster.link(of: $0) == link
                        && analysis.traffic[$0]?.last?.time ?? 0 > from.time + Threshold.unmarkedRing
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
        let text =
            "ring \(link) carried nothing from \(wording.host(host)) for \(Wording.duration(until.time - from.time))"
        evidence.observations.append(
            Observation(.linkSilent, [], from: from, until: until, text).with { $0.links = [link] }
        )
    }
}

private enum Threshold {
    /// Slow rotations with less than this between them are in a row.
    static let samePeriod = 3 * Span.second
    /// A rotation that has waited for the retransmit timeout takes at least this long.
    static let retransmitTimeout = 300 * Span.millisecond
    /// Waits for one timer differ by less than this.
    static let timerJitter = 40 * Span.millisecond
    /// Packets within this time of the first slow rotation may be older than the fault.
    static let packetsUnderWay = 2 * Span.second
    /// A ring must be silent for this much longer than the gaps that the other ring is allowed.
    static let gapMargin = Span.second
    /// A node that still sends on a ring this long after it fell silent has not marked it as faulty.
    static let unmarkedRing = 3 * Span.second
}
