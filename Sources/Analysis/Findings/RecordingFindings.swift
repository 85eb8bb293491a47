import ClusterLogs
import Reporting

/// What the input cannot tell, and how to record better.
struct RecordingFindings {
    let analysis: CaptureAnalysis

    func findings() -> [Incident] {
        let (recording, log) = (analysis.recording, analysis.log)
        var result: [Incident] = []
        func note(
            _ kind: String,
            _ summary: String,
            details: [String] = [],
            frame: Int? = nil,
            _ advice: String,
            as severity: Finding.Severity = .notice
        ) {
            let time = recording.first?.time ?? Moment(time: log.events.first?.time ?? 0).time
            result.append(Incident(severity, kind, [.recording], at: time, summary, details: details, frames: [frame], advice: advice))
        }
        if recording.encrypted > 0, analysis.traffic.senders.contains(where: { $0.profile?.protection == .locked }) {
            let summary = "no key fits \(recording.encrypted) encrypted packets, so only their addresses, sizes and times were used"
            note(
                "encrypted",
                summary,
                frame: recording.firstEncrypted,
                recording.clusterPackets > 0
                    ? "to read these too, add the key of their sender with `--key`"
                    : "for rings and votes, add `--key /etc/corosync/authkey` or `--cluster NAME`"
            )
        } else if recording.clusterPackets == 0, analysis.traffic.senders.isEmpty, log.events.isEmpty {
            let advice =
                analysis.inputs.isEmpty ? "pass corosync's log or the journal" : "capture on a member: `tcpdump -i any -s 0 -w FILE`"
            note("no-cluster", "the input holds no cluster \(analysis.inputs.isEmpty ? "messages" : "traffic")", advice, as: .critical)
        }
        for (place, offset) in analysis.clockOffsets.enumerated() {
            let file = Wording.text(Array(analysis.inputs[place].utf8))
            if let offset, offset.magnitude >= Span.millisecond {
                let relation = "\(Wording.duration(Int64(clamping: offset.magnitude))) \(offset < 0 ? "ahead of" : "behind")"
                note(
                    "clock",
                    "the clock of \(file) is \(relation) that of the first file, which this report uses",
                    "synchronise the hosts' clocks"
                )
            } else if offset == nil {
                let advice = "nothing, if one host recorded two networks; otherwise capture at the same time on both hosts"
                note("no-common-packets", "\(file) has no packet in common with the other files, so its clock was not checked", advice)
            }
        }
        if recording.cut > 0 {
            note("cut", "\(recording.cut) packets are truncated", frame: recording.firstCut, "capture with `tcpdump -s 0`")
        }
        if !log.remarks.isEmpty { note("logs", "remarks on reading the logs", details: log.remarks.map(\.visible), "nothing") }
        if log.droppedEvents > 0 {
            let summary = "this report is incomplete: \(log.droppedEvents) early log events exceeded the memory limit of the analysis"
            note("limit", summary, "to see them, pass fewer files, or cut the files to the time of the outage", as: .warning)
        }
        let omitted = analysis.omittedEvents
        if omitted > 0 {
            let changes = analysis.membership.changes
            let last = changes.omitted > 0 ? changes.all.last?.moment : nil
            let details = last.map { ["\(changes.omitted) ring changes after frame \($0.frame) are among them"] } ?? []
            let summary = "this report is incomplete: \(omitted) late events exceeded the memory limit of the analysis"
            note(
                "limit",
                summary,
                details: details,
                frame: last?.frame,
                "split the capture with `editcap -i`, and analyse the parts",
                as: .warning
            )
        }
        return result
    }
}

extension CaptureAnalysis {
    fileprivate var omittedEvents: Int {
        let lists = [
            traffic.omitted, links.omitted, network.omitted, membership.omitted, rotations.delays.omitted, rotations.closedStalls.omitted,
            rotations.stuck.omitted, rotations.waits.omitted, traffic.lockedTokens.omitted, traffic.resends.lapses.omitted,
            rotations.idleTimeouts.omitted,
            tokens.pauses.omitted, messages.repeats.omitted, quorum.kills.omitted,
            quorum.versionConflicts.omitted,
            legacy.omitted, legacy.refusals.omitted, legacy.transitions.omitted,
        ]
        return lists.reduce(0, +)
    }
}
