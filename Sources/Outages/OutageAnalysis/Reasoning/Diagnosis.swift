import ClusterLogs
import Reporting

/// From packets and logs to incidents. Data flows one way:
///
///     packets, events ──► fences ──► chapters ──► faults of the ring ──┐
///              events ──► resources' failures and outages ─────────────┴─► chains ──► incidents
struct Diagnosis {
    let roster: Roster
    let wording: Wording
    let timeouts: Timeouts
    /// Of the whole input, for tables and charts.
    let evidence: Evidence
    /// Whether each host had quorum in the end, where that could be worked out.
    let quorumVerdicts: [Host: Bool]
    let fences: [Fence]
    let resources: ResourceHistory
    /// Worst first.
    private(set) var incidents: [Incident] = []

    init(_ analysis: CaptureAnalysis) {
        let outline = Outline(analysis)
        roster = outline.roster
        wording = outline.wording
        timeouts = outline.timeouts
        evidence = outline.whole.evidence
        quorumVerdicts = outline.whole.quorumVerdicts
        fences = outline.fences
        resources = ResourceHistory(analysis.log, fences, roster)

        var faults = outline.whole.incidents
        var aftermath: [Consequence] = []
        let isSplit = outline.chapters.count > 1 && (analysis.chapterPackets != nil || outline.cutsInCapture.isEmpty)
        if isSplit {
            faults = []
            var splitter = ChapterSplitter(analysis, outline)
            for chapter in outline.chapters {
                let part = RingDiagnosis(splitter.next(chapter), in: chapter, roster, wording, timeouts)
                faults += part.incidents
                aftermath += part.aftermath
            }
        }
        if analysis.recording.hidesRing, analysis.log.events.isEmpty { faults = [] }
        var chains = Chains(faults, analysis.log, roster, wording, timeouts)
        chains.link(fences, resources, aftermath: aftermath)
        incidents = Incident.folded(chains.incidents + LegacyFindings(analysis: analysis, wording: wording).findings())
        incidents += RecordingFindings(
            analysis: analysis,
            roster: roster,
            missesSecondPass: outline.chapters.count > 1 && !isSplit
        )
        .findings()
        func order(_ one: Incident) -> (Finding.Severity, Finding.Severity, Int, Int, Int64, String) {
            (one.severity, one.finding.severity, one.rank, one.isIndirect ? 1 : 0, one.time, one.finding.summary)
        }
        incidents.sort { order($0) < order($1) }
        for index in incidents.indices { incidents[index].finding.severity = incidents[index].severity }
    }
}
