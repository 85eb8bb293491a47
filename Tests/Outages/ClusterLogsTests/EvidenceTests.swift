import ClusterLogs
import EngineKit
import Testing

/// Reading neither invents evidence nor loses it.
@Suite struct EvidenceTests {
    private static let fence = "Dec 26 13:59:00 elm fenced[3]: fence fir success\n"

    private static func flood(_ message: String) -> String {
        (0..<2000).map { Format.syslog.line(message, host: "elm", at: start + Int64($0) * second) }.joined()
    }

    @Test func aFloodIsFoldedIntoCounts() throws {
        let log = try reader().read(["messages": Self.flood("[TOTEM ] Retransmit List: 1a")])
        #expect(log.events.count < 700 && log.events.reduce(0) { $0 + $1.count } == 2000)
    }

    @Test(arguments: [nil, start - second]) func theLimitDropsNoFenceAndNothingOfThePeriod(_ until: Int64?) throws {
        let small = reader {
            $0.limits.keptBytes = 100_000
            $0.until = until
        }
        let log = try small.read(["messages": Self.fence + Self.flood("[KNET  ] link: host: 1 link: 0 is down")])
        #expect(log.events.first?.kind == .fencing(target: "fir", .succeeded))
        #expect((log.droppedEvents == 0) == (until != nil))
    }

    private static let packageLines = [
        "2026-12-26 10:00:01 install corosync:amd64 <none> 3.1.9-2",
        "2026-12-26T10:00:01+0000 SUBDEBUG Upgrade: corosync-3.1.9-2.x86_64",
        "Dec 26 10:00:01 Updated: corosync-3.1.9-2.x86_64",
        "2026-12-26 10:00:01|install|corosync|3.1.9-2|x86_64||updates|0a1b|",
    ]

    @Test(arguments: packageLines) func aPackageLogBelongsToTheHostBesideIt(_ line: String) throws {
        let log = try reader().read(["messages": Self.fence, "history": line])
        #expect(log.hosts.map(\.name) == ["elm"] && log.hosts[0].first == start - 60 * second)
        #expect(log.packages.map(\.kind) == [.version(of: "corosync", "3.1.9-2")])
    }

    private static let cmanLines = [
        "corosync [QUORUM] Members[2]: 1 2", "corosync [QUORUM] Members[1]: 1",
        "corosync [TOTEM ] A processor joined or left the membership and a new membership was formed.",
        "fenced fencing node fir",
        "corosync [CLM   ] Members Left:", "corosync [CLM   ] r(0) ip(10.0.0.2)",
        "rgmanager status on ip \"a\" returned 1 (generic error)",
        "rgmanager Stopping service service:web",
    ].map { "Dec 26 14:00:00 \($0)" }

    @Test func theFilesOfRHEL6GiveTheEventsOfLaterDaemons() throws {
        let kinds = try reader().read(["corosync.log": Self.cmanLines.joined(separator: "\n")]).events.map(\.kind)
        #expect(kinds.contains(.failedToLeave([2])) && kinds.contains(.peerNamed(node: 2, name: "fir")))
        #expect(kinds.contains { if case .pacemaker(let event) = $0 { event.resource == "web" } else { false } })
    }

    @Test(arguments: UInt64(1)...20) func shuffledAndCutLinesLeaveNoFragmentAndNoFalseHost(_ seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let lines = (Self.cmanLines + Self.packageLines).shuffled(using: &random).map {
            $0.dropLast(Bool.random(using: &random) ? 0 : Int.random(in: 1...12, using: &random))
        }
        let log = try reader().read(["messages": Self.fence + lines.joined(separator: "\n")])
        #expect(log.hosts.map(\.name) == ["elm"])
        #expect(!log.events.contains { if case .cman(.fragment) = $0.kind { true } else { false } })
    }
}
