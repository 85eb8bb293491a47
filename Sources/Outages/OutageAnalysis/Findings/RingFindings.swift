import OutageCauses
import OutageLedger
import OutageViews
import Reporting

/// Gives each fault of the ring its consequences, and words it as an incident.
struct RingFindings {
    /// In order of time.
    private(set) var incidents: [Incident] = []
    /// The consequences of fences.
    private(set) var aftermath: [Consequence] = []
    /// Whether each host had quorum in the end, where that could be worked out.
    private(set) var quorumVerdicts: [Host: Bool] = [:]
    let faults: [Fault]

    private let ledger: Ledger
    private let wording: Wording
    private let index: Intervals<Int>

    /// A summary names no more causes than this. `candidates` has all.
    private static let causeLimit = 5

    init(_ analysis: CaptureAnalysis, _ ledger: Ledger, _ wording: Wording) {
        self.ledger = ledger
        self.wording = wording
        let faults = Faults(in: ledger, wording).all
        self.faults = faults
        index = Intervals(Array(faults.indices)) { (faults[$0].from, faults[$0].until) }
        var consequences = [[Consequence]](repeating: [], count: faults.count)
        for consequence in self.consequences(analysis) {
            let owners = owners(of: consequence)
            for owner in owners { consequences[owner].append(consequence) }
            if owners.isEmpty, let orphan = Incident(consequence) { incidents.append(orphan) }
        }
        for (fault, steps) in zip(faults, consequences) {
            if fault.nature == .fence { aftermath += steps } else { incidents.append(incident(fault, steps)) }
        }
        incidents.sort { $0.time < $1.time }
    }

    // MARK: Consequences

    private mutating func consequences(_ analysis: CaptureAnalysis) -> [Consequence] {
        var evaluator = QuorumEvaluator(analysis, ledger, wording)
        var result: [Consequence] = []
        for ring in ledger.rings {
            let name = ring.name == Ring.unnumbered ? (ring.isAgreed ? "a ring" : "") : "ring \(ring.name)"
            let members = wording.hosts(ring.members)
            func add(_ kind: Consequence.Kind, _ hosts: [Host], _ text: String) {
                result.append(
                    Consequence(kind: kind, moment: ring.moment, hosts: hosts, text: text, line: ring.sighting.line)
                )
            }
            if !ring.left.isEmpty {
                let left = wording.hosts(ring.left)
                add(
                    .membershipChanged,
                    ring.left,
                    name.isEmpty
                        ? "\(members) went on without \(left)" : "\(name) of \(members) was formed without \(left)"
                )
            } else if !ring.joined.isEmpty {
                add(
                    .nodeRejoined,
                    ring.joined,
                    name.isEmpty ? "\(wording.hosts(ring.joined)) rejoined" : "\(name) of \(members) was formed"
                )
            }
            let othersRun = index.overlapping(ring.moment.time - ClockTime.slack, ring.moment.time).contains {
                faults[$0].nature == .separation
            }
            result += evaluator.process(ring, mayBeSplit: othersRun)
        }
        quorumVerdicts = evaluator.verdicts
        // A node that is alone sends no packets, so its ring is never captured.
        for fault in faults where ledger.sight.writers.isEmpty && (fault.isGrave || fault.causes == [.plannedLeave]) {
            guard !ledger.rings(fault.from, fault.until).contains(where: { !$0.left.isEmpty }),
                fault.nature == .separation || fault.nature == .absence
            else { continue }
            result += evaluator.risk(
                without: fault.involved.count == ledger.members.count
                    ? Array(fault.involved.suffix(1)) : fault.involved,
                at: fault.from
            )
        }
        let kinds: [(Fact.Kind, Consequence.Kind)] = [
            (.stalled, .ringStalled), (.quorumLost, .quorumLost), (.quorumRegained, .quorumRegained),
        ]
        for (fact, kind) in kinds {
            result += ledger.facts(fact).map {
                Consequence(kind: kind, moment: $0.since.moment, hosts: $0.hosts, text: $0.text, line: $0.since.line)
            }
        }
        return result.sorted { ($0.moment.time, $0.text) < ($1.moment.time, $1.text) }
    }

    /// The faults that were at work at its time. One ring can drop the nodes of several.
    private func owners(of consequence: Consequence) -> Set<Int> {
        let time = consequence.moment.time
        let needsVotes = consequence.kind == .quorumLost || consequence.kind == .quorumAtRisk
        let near = index.overlapping(
            time - max(ledger.timeouts.rejoining, ledger.timeouts.detection),
            time + ledger.timeouts.together
        ).suffix(256).filter {
            // A join costs no quorum.
            !(needsVotes && faults[$0].causes == [.nodeJoined]) && (faults[$0].nature != .bystander || needsVotes)
        }
        func best(for hosts: [Host]) -> Int? {
            func weight(_ index: Int) -> (Int, Int, Int, Int, Int) {
                let fault = faults[index]
                let isCurrent = fault.from <= time + ClockTime.resolution && time <= fault.until + ClockTime.slack
                let isOwn = !needsVotes && fault.involved.contains(where: hosts.contains)
                let rank =
                    needsVotes && fault.causes == [.qdeviceLost]
                    ? 3 : [.separation, .absence].contains(fault.nature) ? 2 : fault.nature == .fence ? 0 : 1
                return (isCurrent ? 1 : 0, isOwn ? 1 : 0, rank, fault.isPlanned && !needsVotes ? 0 : 1, index)
            }
            return near.max { weight($0) < weight($1) }
        }
        guard consequence.kind == .membershipChanged else {
            return Set([best(for: consequence.hosts)].compactMap { $0 })
        }
        let own = consequence.hosts.compactMap { host in
            best(for: [host]).flatMap { faults[$0].involved.contains(host) ? $0 : nil }
        }
        // A node that is cut off drops those that have faults of their own too.
        let writer = near.last {
            faults[$0].nature == .separation && !faults[$0].involved.contains(where: consequence.hosts.contains)
                && consequence.hosts.count * 2 > ledger.members.count
        }
        return writer.map { [$0] } ?? (own.isEmpty ? Set([best(for: [])].compactMap { $0 }) : Set(own))
    }

    // MARK: Wording

    private func incident(_ fault: Fault, _ consequences: [Consequence]) -> Incident {
        func led(to kinds: Consequence.Kind...) -> Bool { consequences.contains { kinds.contains($0.kind) } }
        let severity: Finding.Severity =
            if led(to: .quorumLost, .splitBrain) {
                .critical
            } else if fault.isPlanned || fault.mayBePlanned {
                .notice
            } else if fault.causes.contains(.plannedLeave) {
                // A node that may have been stopped on purpose is no emergency.
                .warning
            } else {
                fault.isGrave || led(to: .membershipChanged) ? .critical : .warning
            }
        var summary = fault.summary
        if fault.causes == [.plannedLeave], led(to: .quorumLost) { summary += ", which left too few votes for quorum" }
        if fault.causes.count > 1 {
            summary +=
                ", and possible causes include: "
                + fault.causes.prefix(Self.causeLimit).map(wording.possibility).joined(separator: "; ")
        }
        let doubts = fault.doubts.filter { !$0.isEmpty }
        if !doubts.isEmpty { summary += " (not ruled out: \(doubts.joined(separator: "; ")))" }
        let known = Set(consequences.map(\.text))
        var details = fault.evidence.filter { !known.contains($0) }
        if details.count > Incident.listLimit {
            details =
                details.prefix(Incident.listLimit) + ["and \(details.count - Incident.listLimit) more of these kinds"]
        }
        let isOpen = fault.causes.count > 1 || !doubts.isEmpty || fault.hosts.isEmpty && !fault.isPlanned
        var incident = Incident(
            severity,
            kind(of: fault),
            fault.causes,
            of: fault.hosts,
            at: fault.from,
            summary,
            details: details,
            frames: Array(fault.frames.prefix(2 * Incident.listLimit)),
            advice: advice(fault, lostQuorum: led(to: .quorumLost))
        )
        incident.consequences = consequences
        incident.isIndirect = fault.nature == .symptom
        incident.confidence = fault.doubts.isEmpty ? .shown : .probable
        incident.links = fault.links
        incident.settings = fault.settings
        incident.next = isOpen ? next(fault) : nil
        incident.involved = fault.involved
        incident.until = fault.until
        incident.isLoss = fault.nature == .absence || fault.nature == .separation
        incident.magnitude = fault.causes == [.nodePaused] ? fault.until - fault.from : 0
        incident.reasons = fault.reasons
        incident.isOfRing = true
        incident.crashed = ledger.members.filter { host in
            ledger.events(of: host, fault.from - ClockTime.slack, min(fault.until, fault.from + ledger.timeouts.onset))
                .contains { $0.kind == .crashed }
        }.sorted()
        return incident
    }

    private func advice(_ fault: Fault, lostQuorum: Bool) -> String {
        guard fault.causes.count == 1 else { return "find the cause first: \(next(fault))" }
        if fault.isPlanned, lostQuorum {
            return "start enough nodes again, unless the whole cluster is being shut down"
        }
        if fault.causes == [.partition], ledger.transport == .cman {
            return
                "check the network between the two parts, then restart cman on the nodes of one part: they do not merge by themselves"
        }
        let advice =
            switch fault.settings {
            case [.version]: "run the same major version on all nodes, or upgrade through the relay"
            case [.timeouts]:
                "set the same `token` and `token_coefficient` in corosync.conf on all nodes, and reload it"
            case [.nodelist]:
                "put the same `nodelist` into corosync.conf on all nodes, and restart corosync where you changed it"
            default: wording.advice(fault.causes[0])
            }
        return fault.hosts.isEmpty && !fault.isPlanned ? "\(advice); to find the place, \(next(fault))" : advice
    }

    /// What to record in order to find the place or the cause.
    private func next(_ fault: Fault) -> String {
        let wanted = fault.hosts.isEmpty ? ledger.members.filter { !$0.isName }.sorted() : fault.hosts
        let unrecorded = wanted.filter { !ledger.sight.recorders.contains($0) }
        let unlogged = wanted.filter { !ledger.sight.writers.contains($0) }
        let capture =
            "capture on \(unrecorded.isEmpty ? "every node" : wording.hosts(unrecorded))\(ledger.sight.hasCaptures ? " too" : "") with `tcpdump -i any`"
        if ledger.sight.writers.isEmpty || !unlogged.isEmpty && !ledger.sight.writers.contains(where: \.isName) {
            return "add the journal of \(unlogged.isEmpty ? "every node" : wording.hosts(unlogged)) with --log"
                + (unrecorded.isEmpty ? "" : ", or \(capture)")
        }
        let journal =
            "add the whole journal of \(fault.hosts.isEmpty ? "every node" : wording.hosts(fault.hosts)) with the kernel's messages"
        return unrecorded.isEmpty && ledger.sight.hasCaptures ? journal : "\(journal), or \(capture)"
    }

    /// The identifiers that reports had before they named causes.
    private func kind(of fault: Fault) -> String {
        guard fault.causes.count == 1 else {
            let isRestart = fault.nature == .absence && !fault.isOpen && fault.causes.contains(.hostDown)
            return isRestart
                ? "node-restarted"
                : fault.nature == .absence || fault.nature == .separation ? "node-lost" : "token-lost"
        }
        return switch fault.causes[0] {
        case .hostDown: fault.isOpen ? "node-lost" : "node-restarted"
        case .daemonDied: ledger.transport == .cman ? "node-killed" : "daemon-ended"
        case .partition where ledger.transport == .cman: "cluster-split"
        case .nodeIsolated, .partition, .pairBlocked: "node-cut-off"
        case .oneWay: "one-way-link"
        case .firewallReject: "firewall-closed"
        case .nodeOverloaded: "token-held"
        case .packetLoss: fault.links.isEmpty ? "token-lost" : "messages-lost"
        case .mtu: ledger.facts(.tooBig, fault.from, fault.until).isEmpty ? "large-packets-lost" : "packets-too-big"
        case .multicastBlocked: "multicast-lost"
        case .foreignCluster: "separate-rings"
        case .plannedLeave: "node-left"
        default: fault.causes[0].rawValue
        }
    }
}
