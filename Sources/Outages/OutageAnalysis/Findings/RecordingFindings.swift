import ClusterLogs
import Dissection
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

/// Findings about gaps in the input, with advice on how to capture better.
struct RecordingFindings {
    let analysis: CaptureAnalysis
    let roster: Roster
    let wording: Wording
    let sight: Ledger.Sight

    static let remarksKind = "logs"
    private static let linkTypes: [Int32: String] = [239: "NFLOG", 242: "IPoIB"]

    func findings() -> [Incident] {
        let recording = analysis.recording
        let log = analysis.log
        var result: [Incident] = []
        func note(
            _ kind: String,
            _ summary: String,
            details: [String] = [],
            frame: Int? = nil,
            _ advice: String,
            as severity: Finding.Severity = .notice
        ) {
            let time =
                recording.first?.time ?? Moment(time: log.events.first?.time ?? log.hosts.map(\.first).min() ?? 0).time
            result.append(
                Incident(
                    severity,
                    kind,
                    [.recording],
                    at: time,
                    summary,
                    details: details,
                    frames: [frame],
                    advice: advice
                )
            )
        }
        if recording.encrypted > 0, analysis.traffic.senders.contains(where: { $0.profile?.protection == .unreadable })
        {
            let summary =
                "no key fits \(recording.encrypted) encrypted packets, so only their addresses, "
                + "sizes and times were used"
            note(
                "encrypted",
                summary,
                frame: recording.firstEncrypted,
                recording.clusterPackets > 0
                    ? "to read these too, add the key of their sender with `--key`"
                    : "for rings and votes, add `--key /etc/corosync/authkey` or `--cluster NAME`"
            )
        } else if recording.clusterPackets == 0, analysis.traffic.senders.isEmpty,
            log.events.allSatisfy({ $0.kind == .unrecognised })
        {
            if analysis.inputs.isEmpty,
                log.text.lines(in: [Int64.min...Int64.max]).prefix(20).contains(where: {
                    $0.text.contains(" > ") && $0.text.contains(": UDP, length ")
                })
            {
                note(
                    "no-cluster",
                    "this is the text that tcpdump prints, which lacks the packets' contents",
                    "record again with `tcpdump -i any -s 0 -w FILE`"
                )
            } else if analysis.inputs.isEmpty {
                note(
                    "no-cluster",
                    "no rule knows any line of these logs as an event in the cluster",
                    "read the lines that `--timeline` lists, and add the logs of the time of the outage"
                )
            } else if !analysis.sight.captures.contains(where: { $0.unknownLinkType != nil }) {
                let dlm =
                    recording.dlmPackets > 0
                    ? "; \(recording.dlmPackets) are of the DLM, which `ringbridge decode` shows" : ""
                let summary = "none of the \(recording.packets) packets is of corosync or cman\(dlm)"
                note("no-cluster", summary, "capture on a member: `tcpdump -i any -s 0 -w FILE`")
            }
        }
        if let warning = recording.decodability.warning {
            note(
                "undecodable",
                "\(warning), so the capture does not show whether the cluster is healthy",
                frame: recording.decodability.firstFrame,
                "analyse the logs without the capture, and \(Decodability.advice)",
                as: .warning
            )
        }
        for (input, steps) in analysis.clockSteps.enumerated() where !steps.isEmpty {
            let file = Wording.text(Array(analysis.inputs[input].utf8))
            let details = steps.prefix(Incident.listLimit).map {
                "\($0.length < 0 ? "back" : "forward") by \(Wording.duration(abs($0.length))) at \(analysis.utc($0.time))"
            }
            note(
                "clock-step",
                "the clock of \(file) was set during the capture; this report undoes that",
                details: details,
                "synchronise the hosts' clocks before they start corosync"
            )
        }
        for (input, capture) in analysis.sight.captures.enumerated() {
            let file = Wording.text(Array(analysis.inputs[input].utf8))
            let holes = capture.frames.gaps(
                of: Timeouts(analysis).onset,
                within: capture.frames.all.joined(within: .max)
            )
            if let hole = holes.first, analysis.files[input].count == 1 {
                let summary =
                    "\(file) has no packet for \(Wording.duration(hole.duration)): its clock was set, or nothing was recorded"
                note("recording-gap", summary, frame: hole.from.frame, "nothing")
            }
            if let missing = sight.holes[input], let hole = missing.first {
                note(
                    "recording-gap",
                    "the files that begin with \(file) have a gap, so one may be missing",
                    details: missing.prefix(Incident.listLimit).map {
                        "no packet for \(Wording.duration($0.until.time - $0.from.time)) from \(analysis.utc($0.from.time))"
                    },
                    frame: hole.from.frame,
                    "pass all files of that host"
                )
            }
            guard let number = capture.unknownLinkType, !capture.hasClusterPackets else { continue }
            note(
                "link-type",
                "\(file) has the link type \(Self.linkTypes[number] ?? "\(number)"), which cannot be read",
                "capture again with `tcpdump -i any -s 0 -w FILE`",
                as: .warning
            )
        }
        if !roster.assumedWriters.isEmpty {
            let names = Phrase.list(roster.assumedWriters.map(\.visible))
            let summary = "the logs of \(names) were matched to the addresses in the capture by their order"
            note("assumed-nodes", summary, "give --config to be sure")
        }
        for (place, offset) in analysis.clockOffsets.enumerated() {
            let file = Wording.text(Array(analysis.inputs[place].utf8))
            if let offset, offset.magnitude >= Threshold.notableOffset {
                let relation =
                    "\(Wording.duration(Int64(clamping: offset.magnitude))) \(offset < 0 ? "ahead of" : "behind")"
                note(
                    "clock",
                    "the clock of \(file) is \(relation) that of the first file, which this report uses",
                    "synchronise the hosts' clocks"
                )
            } else if offset == nil, analysis.uses(input: place) {
                let advice =
                    "nothing, if one host recorded two networks; otherwise capture at the same time on both hosts"
                note(
                    "no-common-packets",
                    "\(file) has no packet in common with the other files, so its clock was not checked",
                    advice
                )
            }
        }
        for (input, blindness) in roster.blindInputs.sorted(by: { $0.key < $1.key }) {
            let file = Wording.text(Array(analysis.inputs[input].utf8))
            let advice = "capture without a filter; if another file has the other direction, join the two with mergecap"
            let sequel = "so it does not show what is missing"
            switch blindness {
            case .onlyFrom(let host):
                note("one-direction", "\(file) has only packets from \(wording.host(host)), \(sequel)", advice)
            case .onlyTo(let host):
                note("one-direction", "\(file) has only packets to \(wording.host(host)), \(sequel)", advice)
            case .otherTime:
                note(
                    "no-common-packets",
                    "\(file) was left out, because it shares no packet with the other files, and its times differ",
                    "analyse it alone; to compare hosts, capture on all of them at the same time"
                )
            case .noClusterPackets: break
            }
        }
        if recording.cut > 0 {
            note(
                "cut",
                "\(recording.cut) packets are truncated",
                frame: recording.firstCut,
                "capture with `tcpdump -s 0`"
            )
        }
        if !log.remarks.isEmpty {
            note(Self.remarksKind, "remarks on reading the logs", details: log.remarks.map(\.visible), "nothing")
        }
        if log.droppedEvents > 0 {
            let summary =
                "this report is incomplete: "
                + "\(log.droppedEvents) early log events exceeded the memory limit of the analysis"
            note(
                "limit",
                summary,
                "to see them, pass fewer files, or give --log-since, --log-until and --log-zone",
                as: .warning
            )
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
            traffic.omitted, links.omitted, places.omitted, network.omitted, membership.omitted,
            rotations.delays.omitted,
            rotations.closedStalls.omitted,
            rotations.stuck.omitted, sight.omitted,

            rotations.idleTimeouts.omitted,
            tokens.pauses.omitted, messages.repeats.omitted, quorum.kills.omitted,
            quorum.versionConflicts.omitted, fencing.controllers.omitted,
            legacy.omitted, legacy.refusals.omitted, legacy.transitions.omitted,
        ]
        return lists.reduce(0, +)
    }
}

private enum Threshold {
    /// A smaller offset between two captures may be the delay of the network.
    static let notableOffset = Span.millisecond
}
