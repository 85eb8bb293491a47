import DaemonQueries
import UpgradeModel

/// The output of corosync-cmapctl, corosync-quorumtool, crm_mon and dlm_tool, separated by null bytes, through to the
/// advice of `status`.
struct ToolsTarget: FuzzTarget {
    func run(_ input: UnsafeRawBufferPointer) {
        let texts =
            input.split(separator: 0, omittingEmptySubsequences: false).map { String(decoding: $0, as: UTF8.self) } + [
                "", "", "",
            ]
        _ = PacemakerGroups(texts[0]).nodes
        _ = (ToolOutput.links(statistics: texts[0], besides: 1), ToolOutput.ringID(quorumtool: texts[1]))
        _ = (
            try? ToolOutput.instances(crmMon: texts[2]), ToolOutput.corosyncVersion(texts[3]),
            ToolOutput.pacemakerVersion(texts[3])
        )
        let corosync = try? CorosyncState(cmap: texts[0], quorumtool: texts[1])
        let observation = ClusterObservation(
            corosync: corosync.map(Observed.running) ?? .unknown(""),
            pacemaker: (try? PacemakerState(crmMon: texts[2])).map(Observed.running) ?? .absent,
            dlm: .running(Lockspace.list(texts[3]))
        )
        let mayBeQuorate = corosync.map { $0.quorum?.isQuorate != false } ?? false
        guard Assessment(observation).next.action == .fix || mayBeQuorate else {
            fatalError("a step is advised without quorum")
        }
    }
}
