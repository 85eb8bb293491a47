import OutageViews
import Reporting

extension AnalysisReport {
    var connectionsTable: TitledTable? {
        guard let connections else { return nil }
        var table = TextTable(
            ["daemon", "from", "to", "requested", "accepted", "refused", "reset", "first in frame"],
            numbers: [3, 4, 5, 6, 7]
        )
        for entry in connections {
            let counts = [entry.requested, entry.accepted, entry.refused, entry.reset].map { "\($0)" }
            table.add(
                [entry.daemon, entry.client, entry.server] + counts + [entry.firstResetFrame.map { "\($0)" } ?? ""]
            )
        }
        let remark = "A proxy has neither daemon, so its address refuses these connections."
        return TitledTable(
            title: "Connections of ccsd and rgmanager",
            table: table,
            remark: bridge == nil ? nil : remark
        )
    }
}
