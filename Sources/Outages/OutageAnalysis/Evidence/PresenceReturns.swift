import Captures
import Dissection
import TotemWire
import WireFormat

/// Determines from the return of a silent host whether it had been paused, restarted or in a ring of its own.
extension PresenceEvidence {
    /// A ring's sequence number grows by 4 with each ring, and by 1 when corosync starts (totemsrp.c:5132@cs3).
    func comeback(_ gap: TrafficWatch.Gap, _ sender: TrafficWatch.Sender, hasOutlasted: Bool) -> (Sign, String)? {
        guard gap.after != nil else { return nil }
        let former = analysis.membership.formerSequence
        let known =
            gap.ringBefore
            ?? analysis.membership.first.flatMap { first in
                roster[sender.address].node.map(first.members.contains) == true ? first.id.sequence : nil
            } ?? (gap.before == nil && hasOutlasted && gap.ringAfter == former ? former : nil)
        guard let before = known, let after = gap.ringAfter else {
            return hasOutlasted && isBackWithoutStart(gap, sender)
                ? (.resumed, "came back without the first join of a start") : nil
        }
        if after == before { return hasOutlasted ? (.resumed, "came back still in its old ring") : nil }
        // The other nodes adopt the ring number of a node that has just started.
        if after > before, (after - before) % 4 != 0, hasAnotherStarted(than: sender.address, in: gap) { return nil }
        if after < before || (after - before) % 4 != 0 {
            return (.restarted, "came back with the ring number of a fresh start")
        }
        let countsStarts = sender.profile?.dialect == .corosync3 || sender.profile?.dialect == .corosync2
        return countsStarts ? (.ranOn, "came back from a ring of its own") : nil
    }

    /// With a long token timeout, a clean restart fits between two pings, and only the closed port shows it.
    func addQuickRestarts(to evidence: inout Evidence) {
        for sender in analysis.traffic.senders where analysis.usesKnet && sender.profile?.protection == .unreadable {
            let host = roster[sender.address]
            for closed in errors(.portUnreachable, about: sender.address, evidence.start.time, end.time)
            where closed.duration < TrafficWatch.longGap && closed.last.time < sender.last?.time ?? 0 {
                guard !isSilent(sender.address, from: closed.first.time, until: closed.last.time),
                    reconfiguration(around: closed.first) != nil
                else { continue }
                let text = "\(wording.host(host)) closed its port after a new ring, and then sent again"
                evidence.observations.append(Observation(.appeared, [host], from: closed.last, text))
            }
        }
    }

    private func hasAnotherStarted(than address: IPAddress, in gap: TrafficWatch.Gap) -> Bool {
        let from = (gap.before?.time ?? 0) - Threshold.inheritedRingNumber
        let until = gap.after?.time ?? 0
        guard errors(.portUnreachable, about: address, gap.before?.time ?? 0, until).isEmpty else { return false }
        let starts = analysis.membership.starts.all.from(from, by: \.moment.time).prefix { $0.moment.time < until }
        // Over knet, the first joins of a start are never sent. But the next ring shows the new members.
        let next = analysis.membership.changes.all.from(until, by: \.moment.time).first
        let newcomers = next.map { $0.departures.isEmpty ? $0.joined.map(Host.node) : [] } ?? []
        return starts.contains { Host.node($0.node) != roster[address] }
            || !newcomers.isEmpty && !newcomers.contains(roster[address])
            || icmpErrors.keys.contains {
                roster[$0] != roster[address] && !errors(.portUnreachable, about: $0, from, until).isEmpty
            }
    }

    /// The first join of a start is sure to be captured only on the node itself, and over knet it is never sent.
    private func isBackWithoutStart(_ gap: TrafficWatch.Gap, _ sender: TrafficWatch.Sender) -> Bool {
        let host = roster[sender.address]
        guard let after = gap.after, gap.ringAfter != nil, roster.recorders.contains(host), !analysis.usesKnet else {
            return false
        }
        return !analysis.membership.starts.all.from(after.time - DaemonTime.reaction, by: \.moment.time).prefix {
            $0.moment.time < after.time + DaemonTime.reaction
        }
        .contains { $0.node == host.node }
    }
}

private enum Threshold {
    /// A start this long before a silence can still have set the ring number that ends it.
    static let inheritedRingNumber = 20 * Span.second
}
