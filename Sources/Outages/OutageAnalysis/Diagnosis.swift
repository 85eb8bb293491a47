import ClusterLogs
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

/// From packets and logs to incidents. Data flows one way:
///
///     views ──► ledger ──► faults of the ring: place, cause ──┐
///               events ──► resources' failures and outages ───┴─► chains ──► incidents
///               ledger ──► end states ──► what stayed down, if no incident has it ──┘
struct Diagnosis {
    let roster: Roster
    let wording: Wording
    let ledger: Ledger
    let transits: [Transit]
    /// Whether each host had quorum in the end, where that could be worked out.
    let quorumVerdicts: [Host: Bool]
    let resources: ResourceHistory
    let outcome: Outcome
    /// Nil unless the capture has a bridge.
    let bridge: BridgeFindings?
    /// Worst first.
    private(set) var incidents: [Incident] = []

    init(_ analysis: CaptureAnalysis) {
        roster = Roster(analysis)
        wording = Wording(analysis, roster)
        ledger = Ledger(analysis, roster, wording)
        transits = analysis.transits(roster, leavingOut: Array(ledger.sight.holes.keys))
        bridge = analysis.bridge.map { [wording] in
            BridgeFindings(
                history: BridgeHistory($0),
                wording: wording,
                helloInterval: analysis.legacy.shortestHelloInterval
            )
        }
        let ring = RingFindings(analysis, ledger, wording)
        quorumVerdicts = ring.quorumVerdicts
        // The logs say all that Pacemaker's messages do, and more.
        let captured = analysis.log.lines[.pacemaker] > 0 ? [] : analysis.fencing.controllers.events
        let events =
            captured.isEmpty ? analysis.log.events : (analysis.log.events + captured).sorted { $0.time < $1.time }
        resources = ResourceHistory(events, ledger.fences, roster)
        let outline = Outline(
            roster: roster,
            wording: wording,
            ledger: ledger,
            quorumVerdicts: quorumVerdicts,
            bridge: bridge
        )
        outcome = Outcome(analysis, events, outline, resources)
        var found = analysis.namesCauses ? causes(analysis, events, ring) : []
        OutcomeFindings(outcome: outcome, events: events, roster: roster, wording: wording).complete(&found)
        let versions = analysis.log.versionChanges(roster, wording)
        for index in found.indices { found[index].addVersions(versions, roster) }
        let recording = RecordingFindings(analysis: analysis, roster: roster, wording: wording, sight: ledger.sight)
        incidents = Incident.folded(found) + recording.findings()
        incidents += bridge?.remarks() ?? []
        func order(_ one: Incident) -> (Finding.Severity, Int, Int, Int64, String) {
            (one.severity, one.rank, one.isIndirect ? 1 : 0, one.time, one.finding.summary)
        }
        incidents.sort { order($0) < order($1) }
    }

    private func causes(_ analysis: CaptureAnalysis, _ events: [LogEvent], _ ring: RingFindings) -> [Incident] {
        let legacy = LegacyFindings(analysis: analysis, roster: roster, wording: wording)
        // The faults of the ring, and a loop of elections, are told by their timing.
        let isUndated = analysis.log.isUndated
        let faults = isUndated ? [] : bridge?.incidents(stuckTransitions: legacy.stuckTransitions()) ?? ring.incidents
        var chains = Chains(
            faults,
            isUndated ? events.filter { !$0.isElectionLoop } : events,
            roster,
            wording,
            ledger.timeouts
        )
        chains.link(ledger.fences, resources, outcome, aftermath: bridge == nil ? ring.aftermath : [])
        var incidents = chains.incidents
        for index in incidents.indices where incidents[index].candidates == [.pacemakerDied] {
            let own = analysis.log.hosts.filter { incidents[index].involved.contains(roster[$0]) }
            guard !own.contains(where: \.hasRingLines) else { continue }
            incidents[index].confidence = .probable
            incidents[index].finding.summary += " (not ruled out: the end of corosync)"
            incidents[index].finding.details.append(
                "Pacemaker's daemons also end when corosync does; add corosync's log of that node"
            )
        }
        return incidents + (bridge == nil ? legacy.findings() : legacy.refusals() + legacy.crashes())
    }
}

/// What the end states are worked out from. It has no cause.
struct Outline {
    let roster: Roster
    let wording: Wording
    let ledger: Ledger
    let quorumVerdicts: [Host: Bool]
    let bridge: BridgeFindings?

    var timeouts: Timeouts { ledger.timeouts }
}
