import Crossing
import Dissection
import OutageLedger
import OutageViews
import Reporting

extension AnalysisReport {
    /// The two sides of a bridged cluster.
    public struct Bridge: Encodable, Sendable {
        /// A node on one side, from its join to its departure.
        public struct Member: Encodable, Sendable {
            /// `legacy` or `ring`.
            public var side: String
            public var node: UInt32
            /// `native`, `proxy` or `unknown`.
            public var role: String
            public var at: Double
            public var frame: Int
            public var until: Double?
            public var untilFrame: Int?
            /// How it ended.
            public var end: String?
        }

        public var members: [Member]
        var crossing: CrossingSummary
    }

    var bridgeTable: TitledTable? {
        guard let bridge else { return nil }
        var table = TextTable(
            ["side", "node", "role", "from", "frame", "until", "frame", "end"],
            numbers: [3, 4, 5, 6]
        )
        for member in bridge.members {
            table.add([
                member.side, "\(member.node)", member.role, Wording.decimal(member.at, digits: 3), "\(member.frame)",
                member.until.map { Wording.decimal($0, digits: 3) } ?? "", member.untilFrame.map { "\($0)" } ?? "",
                member.end ?? "",
            ])
        }
        return TitledTable(title: "Native members and proxies, in seconds since the first frame", table: table)
    }
}

extension AnalysisReport.Bridge {
    /// `start` is the time of the first frame.
    init(_ watch: BridgeWatch, start: Int64) {
        func seconds(_ mark: Mark) -> Double { Double(Moment(mark).time - start) / 1e9 }
        members = watch.members.all.map { member in
            Member(
                side: "\(member.side.name)",
                node: member.node,
                role: member.role.rawValue,
                at: seconds(member.start),
                frame: member.start.frame,
                until: member.end.map { seconds($0.mark) },
                untilFrame: member.end?.mark.frame,
                end: member.end?.how.rawValue
            )
        }
        crossing = watch.check.summary
    }
}
