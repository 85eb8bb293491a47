import Captures
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

/// Symptoms that programs look for by their `kind` (docs/reference/formats.md#stable-interfaces). People read them as
/// the evidence of an incident, so only JSON lists them apart, as notices.
struct SymptomFindings {
    let analysis: CaptureAnalysis
    let diagnosis: Diagnosis

    private struct Symptom {
        var kind: String
        var hosts: [Host]
        var moment: Moment
        var text: String
    }

    private var roster: Roster { diagnosis.roster }
    private var wording: Wording { diagnosis.wording }

    /// One for each kind and its hosts, unless an incident has the same.
    func findings() -> [Incident] {
        struct Key: Hashable {
            var kind: String
            var hosts: [Host]
        }
        let known = Set(
            diagnosis.incidents.flatMap { incident in
                [[], incident.hosts].map { Key(kind: incident.finding.subject, hosts: $0) }
            }
        )
        let symptoms = (icmpErrors + silentLinks + changes + delays).sorted {
            ($0.moment.time, $0.text) < ($1.moment.time, $1.text)
        }
        return Dictionary(grouping: symptoms) { Key(kind: $0.kind, hosts: $0.hosts) }.filter { !known.contains($0.key) }
            .values.map {
                group in
                let first = group[0]
                let last = group[group.count - 1]
                var incident = Incident(
                    .notice,
                    first.kind,
                    [.symptom],
                    of: first.hosts,
                    at: first.moment.time,
                    first.text,
                    frames: [first.moment.frame]
                )
                incident.count = group.count
                incident.lastTime = last.moment.time
                return incident
            }.sorted { ($0.time, $0.finding.summary) < ($1.time, $1.finding.summary) }
    }

    private var icmpErrors: [Symptom] {
        analysis.network.icmpErrors.compactMap { icmpError, periods in
            let (kind, what) =
                switch icmpError.failure {
                case .prohibited: ("firewall-closed", "were rejected")
                case .portUnreachable: ("nobody-listens", "met a closed port")
                case .tooBig: ("packets-too-big", "were too big")
                case .unreachable: ("host-unreachable", "found no route or neighbour")
                case .timeExceeded, .parameterProblem: ("packets-refused", "were discarded on the way")
                }
            let text =
                "packets to \(icmpError.destination):\(icmpError.port) \(what), as \(icmpError.reporter) reported"
            return periods.all.first.map {
                Symptom(kind: kind, hosts: [roster[icmpError.destination]], moment: $0.first, text: text)
            }
        }
    }

    private var silentLinks: [Symptom] {
        let leaves = analysis.membership.leaves.all
        return analysis.usableLinks(roster).filter { $0.value.number != nil }.flatMap { route, counts in
            let target = roster[route.destination]
            let began = target.node.flatMap { analysis.nodes.activities[$0]?.first.time } ?? .max
            return counts.silences.map(\.pings).filter { $0.count >= PacketContacts.silentPings }.map { pings in
                let hasLeft = leaves.from(pings.first.time - DaemonTime.stop, by: \.moment.time)
                    .prefix { $0.moment.time < pings.first.time + DaemonTime.stop }.contains { $0.node == target.node }
                return Symptom(
                    kind: hasLeft || began > pings.first.time ? "link-waits" : "link-down",
                    hosts: [target],
                    moment: pings.first,
                    text:
                        "\(pings.count) pings in a row to \(wording.host(target)) on link "
                        + "\(roster.link(of: route.source)) had no answer"
                )
            }
        }
    }

    private var changes: [Symptom] {
        let changes = analysis.membership.changes.all
        var result: [Symptom] = []
        for change in changes {
            func note(_ kind: String, _ nodes: [UInt32], _ verb: String) {
                let text = "\(wording.nodes(nodes)) \(verb) at ring \(wording.ring(change.ring))"
                result.append(Symptom(kind: kind, hosts: nodes.map(Host.node), moment: change.moment, text: text))
            }
            for departure in change.departures {
                note(
                    departure.leave == nil ? "node-lost" : "node-left",
                    [departure.node],
                    departure.leave == nil ? "was dropped" : "left"
                )
            }
            guard change.previous != nil, change.departures.isEmpty, !change.joined.isEmpty else { continue }
            note("node-joined", change.joined, "joined")
            if change.joined.count > 1 { note("rings-merged", change.joined, "joined together") }
        }
        if changes.count >= 6, let first = changes.first?.moment, let last = changes.last?.moment,
            last.time - first.time < Int64(changes.count) * Threshold.unstableRing
        {
            let text = "the ring was formed \(changes.count) times within \(Wording.duration(last.time - first.time))"
            result.append(Symptom(kind: "unstable-ring", hosts: [], moment: first, text: text))
        }
        let current = Set(analysis.membership.nodeStates.values.compactMap(\.ring)).compactMap {
            analysis.membership.rings[$0]?.packets
        }
        .filter {
            $0.duration >= DaemonTime.steadyTraffic
                && diagnosis.ledger.end.time - $0.last.time < diagnosis.ledger.timeouts.idleRotation
        }
        if current.count > 1, let since = current.map(\.first).max(by: { $0.frame < $1.frame }) {
            result.append(
                Symptom(
                    kind: "separate-rings",
                    hosts: [],
                    moment: since,
                    text: "\(current.count) rings run side by side"
                )
            )
        }
        return result
    }

    private var delays: [Symptom] {
        var result: [Symptom] = []
        for fact in diagnosis.ledger.facts(.heldToken) {
            result.append(Symptom(kind: "token-held", hosts: fact.hosts, moment: fact.since.moment, text: fact.text))
        }
        for pause in analysis.tokenPauses(roster) where pause.to.time - pause.from.time >= DaemonTime.longStall {
            let text =
                "\(wording.node(pause.node)) passed the token on after "
                + "\(Wording.duration(pause.to.time - pause.from.time))"
            result.append(Symptom(kind: "token-held", hosts: [.node(pause.node)], moment: pause.from, text: text))
        }
        for delay in analysis.rotations.delays.all where delay.endedByResend {
            result.append(
                Symptom(
                    kind: "token-lost",
                    hosts: [],
                    moment: delay.from,
                    text: "the token went on only after it had been sent again"
                )
            )
        }
        if let first = analysis.messages.repeats.all.first?.first {
            let text = "messages were retransmitted \(analysis.messages.retransmissions) times"
            result.append(Symptom(kind: "messages-lost", hosts: [], moment: first, text: text))
        }
        for loss in diagnosis.transits where loss.isSignificant {
            let since = loss.interim?.gaps.first ?? diagnosis.ledger.start
            result.append(Symptom(kind: "packets-lost", hosts: [], moment: since, text: loss.text))
        }
        return result
    }
}

private enum Threshold {
    /// A ring that changes this often on average is unstable.
    static let unstableRing = 30 * Span.second
}
