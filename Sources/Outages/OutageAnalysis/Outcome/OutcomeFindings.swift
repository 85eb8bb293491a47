import ClusterLogs
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

/// Makes sure that each node and service that stayed down has a finding, whether or not a rule knows why.
struct OutcomeFindings {
    let outcome: Outcome
    let events: [LogEvent]
    let roster: Roster
    let wording: Wording

    /// What happens within this time of a loss may have to do with it.
    private static let margin = 120 * Span.second
    /// Only the latest incidents can explain the end of the input.
    private static let lookback = 256

    func complete(_ incidents: inout [Incident]) {
        let faults = incidents.indices.filter { incidents[$0].finding.severity != .notice }
        var latest = Array(faults.sorted { incidents[$0].lastStep < incidents[$1].lastStep }.suffix(Self.lookback))
        func owner(at time: Int64, where fits: (Incident) -> Bool) -> Int? {
            latest.suffix(Self.lookback).last { index in
                let incident = incidents[index]
                return incident.time <= time + Self.margin
                    && time <= max(incident.until, incident.lastStep) + Self.margin && fits(incident)
            }
        }
        func begin(_ kind: Consequence.Kind, of hosts: [Host], _ name: String, _ fate: Fate) -> Int {
            latest.append(incidents.count)
            incidents.append(unexplained(kind, of: hosts, name, fate))
            return incidents.count - 1
        }
        for (host, fate) in outcome.nodes.sorted(by: { $0.key < $1.key }) where fate.isMissing {
            guard let sighting = fate.sighting else { continue }
            let text = "\(wording.host(host)) was down at the end of the input"
            let step = Consequence(
                kind: .nodeDown,
                moment: sighting.moment,
                hosts: [host],
                text: text,
                line: sighting.line
            )
            // A fault of the ring may have cost another node than the one that it blames.
            let own = owner(at: fate.time) {
                $0.involved.contains(host) && $0.resource == nil
                    && (!$0.isOfRing && !$0.reasons.isEmpty || $0.crashed.contains(host))
            }
            let steps = fate.state == .down ? [step] : []
            if let own {
                if !incidents[own].has(.nodeFenced) { incidents[own].add(steps) }
            } else if owner(at: fate.time, where: { $0.explainsLoss(of: host, fate) }) == nil {
                let index = begin(.nodeDown, of: [host], wording.host(host), fate)
                // Only its own log can show that nobody stopped the node.
                if sighting.host == host { incidents[index].add(steps) }
            }
        }
        let steps = faults.flatMap { incidents[$0].consequences }.filter { step in
            step.kind == (outcome.services[step.resource ?? ""]?.state == .down ? .resourceDown : .resourceNotRecovered)
        }
        let reported = Set(steps.map(\.resource))
        let writer = ChainWriter(roster: roster, wording: wording)
        for outage in outcome.lasting where !reported.contains(outage.resource) {
            guard let fate = outcome.services[outage.resource] else { continue }
            let known = owner(at: fate.time) {
                $0.has(fate.state == .down ? .resourceDown : .resourceNotRecovered)
                    || $0.has(.quorumLost) && $0.time <= fate.time + ClockTime.slack
            }
            let index = known ?? begin(.resourceDown, of: [], outage.resource.visible, fate)
            if known == nil { incidents[index].resource = outage.resource }
            incidents[index].add(writer.steps(of: outage, since: fate.time, state: fate.state))
        }
    }

    private func unexplained(_ kind: Consequence.Kind, of hosts: [Host], _ name: String, _ fate: Fate) -> Incident {
        let near = events.from(fate.time - Self.margin, by: \.time).prefix { $0.time <= fate.time + Self.margin }
        let state = fate.state == .down ? "is down" : fate.state == .running ? "is out of service" : "may be down"
        // Packets show the trouble of a ring in all its members.
        let isShared = fate.state != .down && fate.sighting?.line == nil
        return Incident(
            .warning,
            kind.rawValue,
            [.unknown],
            of: isShared ? [] : hosts,
            at: fate.time,
            "\(name) \(state) for no known reason: \(fate.text)",
            details: ErrorDigest(near, roster, around: fate.time).lines,
            frames: [fate.sighting?.moment.frame],
            advice: wording.advice(.unknown)
        )
    }
}

extension Incident {
    /// A fault of the ring can cost any node, and may know this one by another identity.
    fileprivate func explainsLoss(of host: Host, _ fate: Fate) -> Bool {
        // Only packets are on one clock for certain.
        let isCaptured = fate.sighting?.moment.frame ?? 0 > 0 && !frames.isEmpty
        let isLaterFault =
            isCaptured && fate.state == .down && time > fate.time + ClockTime.slack && !hosts.isEmpty
            && !involved.contains(host)
        return candidates != [.unknown] && !isLaterFault
            && (resource == nil
                || involved.contains(host) && has(.nodeFenced, .fencingFailed, .fenceDecided, .fenceRequested))
    }
}
