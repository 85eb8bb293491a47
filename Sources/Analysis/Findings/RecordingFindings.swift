import Reporting

/// What the recording cannot tell, and how to record better.
struct RecordingFindings {
    let analysis: CaptureAnalysis

    func findings() -> [Incident] {
        let recording = analysis.recording
        let time = recording.first?.time ?? 0
        var result: [Incident] = []
        if recording.encrypted > 0 {
            result.append(
                Incident(
                    recording.clusterPackets == 0 ? .critical : .warning,
                    "encrypted",
                    at: time,
                    "\(recording.encrypted) packets are encrypted, and no key fits: nothing can be said about them",
                    frames: [recording.firstEncrypted],
                    advice: "give the cluster's key: `--key /etc/corosync/authkey`, or `--cluster NAME`",
                    weight: Double(recording.encrypted)
                )
            )
        } else if recording.clusterPackets == 0 {
            result.append(
                Incident(
                    .critical,
                    "no-cluster",
                    at: time,
                    "there is no cluster traffic in this recording",
                    frames: [],
                    advice: "record on a member's own interface: `tcpdump -i INTERFACE -s 0 -w FILE udp or icmp or icmp6`"
                )
            )
        }
        for (place, offset) in analysis.clockOffsets.enumerated() {
            let file = Wording.text(Array(analysis.inputs[place].utf8))
            if let offset, abs(offset) >= Span.millisecond {
                result.append(
                    Incident(
                        .notice,
                        "clock",
                        at: time,
                        "the clock of \(file) is \(Wording.duration(abs(offset))) \(offset < 0 ? "ahead of" : "behind") the first file's; "
                            + "times here are the first file's",
                        frames: [],
                        advice: "set the clocks of the hosts (chrony), so that their logs can be compared"
                    )
                )
            } else if offset == nil {
                result.append(
                    Incident(
                        .notice,
                        "no-common-packets",
                        at: time,
                        "\(file) has no packet in common with the other files: its times are taken as they are",
                        frames: [],
                        advice:
                            "nothing, if one host recorded two networks; otherwise record at the same time on hosts that send to each other"
                    )
                )
            }
        }
        if recording.cut > 0 {
            result.append(
                Incident(
                    .notice,
                    "cut",
                    at: time,
                    "\(recording.cut) packets were recorded incompletely: what they carry is missing here",
                    frames: [recording.firstCut],
                    advice: "record with `tcpdump -s 0`"
                )
            )
        }
        return result
    }
}
