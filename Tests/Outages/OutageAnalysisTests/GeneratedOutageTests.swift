import ClusterLogs
import Foundation
import TestSupport
import Testing
import WireFormat

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// Captures from one node (captures/outages/generated), each for a step of the reasoning that the others do not need.
@Suite struct GeneratedOutageTests {
    /// For those that come with corosync.conf: the addresses of node 1 without their last number, that number, and the
    /// number of nodes.
    private static let nodelists: [String: (networks: [String], first: UInt32, count: UInt32)] = [
        "alone-without-device": (["10.84.0."], 1, 2), "recorder-hangs": (["fd84:1::"], 11, 2),
        "token-skips-a-node": (["10.84.0."], 11, 5),
        "firewall-drops": (["10.84.0."], 11, 2),
        "dead-ring": (["10.84.0.", "10.84.1."], 1, 3),
        "restarted-with-another-key": (["10.84.0."], 1, 2), "mute-recorder": (["10.84.0."], 37, 3),
        "lone-recorder": (["10.84.0."], 1, 3),
        "split-not-reached": (["10.84.0."], 1, 2), "token-passes-over": (["10.84.0.", "10.84.1."], 1, 4),
        "deaf-ring": (["10.84.0.", "10.84.1."], 37, 3), "signed-only": (["10.84.0.", "10.84.1."], 101, 3),
        "slow-neighbour": (["10.84.0."], 1, 3), "pause-and-retort": (["10.84.0."], 101, 4),
        "merged-stranger": (["10.84.0."], 1, 2),
        "still-gathering": (["10.84.0."], 1, 3), "unseen-member": (["10.84.0."], 37, 4),
        "waiting-for-commit": (["10.84.0."], 37, 3),
    ]

    static func analysis(_ name: String) throws -> CaptureAnalysis {
        let hasKey = FileManager.default.fileExists(atPath: TestSupport.path(of: "outages/generated/\(name).key"))
        var analysis = try RebuiltOutageTests.analysis(
            "generated/\(name)",
            hasKey: hasKey,
            keyName: hasKey ? "generated/\(name).key" : "one-node/authkey.bin"
        )
        if let (networks, first, count) = nodelists[name] {
            analysis.cluster = ClusterDescription(
                nodes: (1...count).map { id in
                    .init(id: id, name: nil, addresses: networks.map { IPAddress("\($0)\(first + id - 1)") })
                }
            )
            analysis.cluster?.isTwoNode = name == "split-not-reached"
        }
        return analysis
    }

    private static func alarms(_ name: String) throws -> [AnalysisReport.Entry] {
        RebuiltOutageTests.alarms(try analysis(name).report())
    }

    @Test(
        .slow,
        arguments: [
            "restart-alone-first", "restart-links-come-up", "idle-under-load", "rare-pings", "passive-rings",
            "messages-like-pings",
            "hold-cancels", "quick-restart",
        ]
    )
    func healthyClustersRaiseNoAlarm(_ name: String) throws { #expect(try Self.alarms(name).map(\.summary) == []) }

    @Test(
        arguments: [
            ("resumed-and-accusing", "node-paused", [2]), ("dead-ring", "link-down", [3]),
            ("short-nodelist", "nodelist", [3]),
        ] as [(String, String, [UInt32])]
    )
    func oneFindingNamesCauseAndNode(_ name: String, _ cause: String, _ nodes: [UInt32]) throws {
        let alarms = try Self.alarms(name)
        #expect(
            alarms.map { $0.setting ?? $0.cause } == [cause] && alarms.first?.nodes == nodes,
            "\(alarms.map(\.summary))"
        )
    }

    @Test(
        arguments: [
            ("signs-only", ["config-mismatch"], ["cipher"], "10.84.0.2"),
            ("started-with-another-key", ["config-mismatch"], ["key", "cipher", "hash"], "10.84.0.4"),
        ] as [(String, [String], [String], String)]
    )
    func sizesAndTimesAreEnough(_ name: String, _ causes: [String], _ settings: [String], _ address: String) throws {
        let first = try #require(try Self.alarms(name).first)
        #expect(
            first.candidates == causes && first.settings == settings && first.addresses.first == address,
            "\(first.summary)"
        )
    }

    @Test(
        .slow,
        arguments: [
            ("recorder-drops", "one-way", [2]),
            ("clone-joins-once", "duplicate-node-id", [3]),
            ("signed-only", "cipher", [2]), ("restarted-on-another-port", "port", [3]),
            ("unlisted-over-udpu", "nodelist", []),
            ("rejected-once", "firewall-reject", []), ("knet-among-udpu", "transport", [1]),
            ("alone-with-knet", "transport", [1]),
            ("recorder-pauses", "node-paused", [1]), ("stranger-aborts-node", "foreign-cluster", []),
        ] as [(String, String, [UInt32])]
    )
    func aCauseIsToldFromItsLookalike(_ name: String, _ cause: String, _ nodes: [UInt32]) throws {
        let alarms = try Self.alarms(name)
        #expect(
            alarms.map { $0.setting ?? $0.cause } == [cause] && alarms.first?.nodes == nodes,
            "\(alarms.map(\.summary))"
        )
    }

    /// No critical finding may leave the true cause out, or blame another node.
    @Test(
        .slow,
        arguments: [
            ("mute-recorder", "one-way", [1]), ("pair-gathers-twice", "pair-blocked", []),
            ("larger-cluster", "foreign-cluster", []),
            ("clusters-merge", "foreign-cluster", [3, 4, 5]), ("merged-stranger", "foreign-cluster", [5]),
            ("firewall-unseen", "firewall-reject", [1]),
            ("cable-out", "node-isolated", [1]), ("idle-beside-strangers", "foreign-cluster", []),
        ] as [(String, String, [UInt32])]
    )
    func theTrueCauseStaysAmongTheCandidates(_ name: String, _ cause: String, _ nodes: [UInt32]) throws {
        let alarms = try Self.alarms(name)
        #expect(!alarms.isEmpty)
        for alarm in alarms.prefix(1) + alarms.filter({ $0.severity == "critical" }) {
            #expect(alarm.candidates.contains(cause) && alarm.nodes == nodes, "\(alarm.summary)")
        }
    }

    /// One capture has no witness of these causes, or does not show their place.
    @Test(
        .slow,
        arguments: [
            ("recorder-hangs", "node-paused", [1]), ("lossy-knet", "packet-loss", [1]),
            ("lossy-multicast", "packet-loss", [3]),
            ("firewall-drops", "one-way", [1]), ("long-token-timeout", "config-mismatch", [1]),
            ("no-multicast", "multicast-blocked", []),
            ("busy-ring-other-key", "config-mismatch", []), ("reboot-of-two", "host-down", []),
            ("loss-like-a-pair", "packet-loss", [3]),
            ("deaf-node-accused-first", "one-way", [1]), ("every-other-ping-lost", "packet-loss", [1]),
            ("reboot-over-multicast", "host-down", [2]),
            ("deaf-to-arp", "one-way", [2]), ("commit-token-stops", "pair-blocked", [2, 3]),
            ("large-multicasts-lost", "mtu", [2]),
            ("resumed-late", "node-paused", [4]), ("mute-by-turns", "one-way", [1]),
            ("port-reopened", "config-mismatch", [3]),
            ("join-in-loss", "packet-loss", [1]), ("cut-off-with-device", "node-isolated", [2]),
            ("lone-recorder", "node-isolated", [1]),
            ("slow-neighbour", "node-overloaded", [1]), ("pause-and-retort", "node-paused", [4]),
            ("still-gathering", "config-mismatch", [2]),
            ("loss-like-one-way", "packet-loss", [1]), ("lone-ring", "one-way", [4]),
            ("alone-without-device", "node-isolated", [2]),
            ("brief-one-way", "packet-loss", []), ("endless-gathering", "pair-blocked", []),
            ("locked-pair", "pair-blocked", []),
            ("boot-between-tokens", "host-down", [2]), ("unseen-side", "partition", []),
            ("unseen-members", "partition", []),
            ("passive-ring-dead", "link-down", []), ("waiting-for-commit", "one-way", [3]),
        ] as [(String, String, [UInt32])]
    )
    func theCauseOrItsPlaceStaysOpen(_ name: String, _ cause: String, _ nodes: [UInt32]) throws {
        let alarms = try Self.alarms(name)
        #expect(alarms.leaveOpen(cause, of: nodes), "\(alarms.map { "\($0.nodes) \($0.summary)" })")
    }

    /// These excerpts of a few seconds show their faults only in the sizes and the rhythm of packets.
    @Test(
        .slow,
        arguments: [
            "locked-overload", "token-passes-over", "short-list-stuck", "silent-recorder", "locked-pause",
            "locked-timeouts", "locked-crash", "fatal-join",
            "ignored-stranger", "deaf-ring", "old-config-version", "pings-cross", "split-long-ago",
        ]
    )
    func aFaultWithoutAWitnessGetsNeitherACauseNorAGoodVerdict(_ name: String) throws {
        let report = try Self.analysis(name).report()
        #expect(report.end.verdict != .good && !report.end.isRingSound)
        #expect(RebuiltOutageTests.alarms(report).allSatisfy { $0.cause == "undecided" || $0.cause == "unknown" })
    }

    @Test func aRestartBeforeAMismatchIsPlanned() throws {
        let alarms = try Self.alarms("restarted-with-another-key")
        #expect(alarms.map { $0.setting ?? $0.cause } == ["key", "planned-leave"] && alarms.first?.nodes == [2])
    }

    @Test func aSharedIDMayBeThatOfASecondCluster() throws {
        #expect(
            try Self.alarms("one-stranger-left").first?.summary.hasSuffix("(not ruled out: a second cluster)") == true
        )
    }

    @Test(arguments: ["unseen-member", "waiting-for-commit", "still-gathering", "long-token-timeout"])
    func anOpenFindingSaysWhatToRecordNext(_ name: String) throws { #expect(try Self.alarms(name).first?.next != nil) }

    @Test func aNodeWithAnotherCipherDoesNotHideALaterLoss() throws {
        let alarms = try Self.alarms("other-cipher-then-loss")
        #expect(alarms.map(\.nodes) == [[3], []], "\(alarms.map(\.summary))")
        #expect(alarms.first?.setting == "cipher" && alarms.last?.candidates.contains("host-down") == true)
    }

    @Test func aSplitBrainNeedsBothRings() throws {
        let kinds = try Self.alarms("split-not-reached").flatMap(\.consequences).map(\.kind)
        #expect(kinds.contains("quorum-at-risk") && !kinds.contains("split-brain"))
    }

    @Test func aMemberThatTheRecorderNeverSawStillVotes() throws {
        let losses = try Self.alarms("unseen-member").flatMap(\.consequences).filter { $0.kind == "quorum-lost" }
        #expect(losses.allSatisfy { $0.nodes == [3] }, "\(losses.map(\.summary))")
    }

    @Test(
        arguments: [
            ("isolated-recorder", "node-isolated", 2), ("quiet-bystander", "config-mismatch", 2),
            ("logs-reach-back", "node-isolated", 1),
            ("logs-on-another-clock", "node-paused", 2), ("deaf-locked-recorder", "one-way", 2),
        ]
            as [(String, String, UInt32)]
    )
    func logsDoNotSpoilWhatACaptureShows(_ name: String, _ cause: String, _ node: UInt32) throws {
        var analysis = try Self.analysis(name)
        var reader = LogReader()
        reader.year = 2026
        analysis.log = try reader.read([LogInput(path: TestSupport.path(of: "outages/generated/\(name).logs.tar.gz"))])
        let alarms = RebuiltOutageTests.alarms(analysis.report())
        try #require(alarms.count == 1, "\(alarms.map(\.summary))")
        #expect(alarms[0].candidates.contains(cause) && alarms[0].nodes == [node] && alarms[0].severity == "critical")
        #expect(!alarms[0].advice.contains("--log"))
    }

    @Test(
        .slow,
        arguments: [
            ("deaf-locked-recorder", "one-way", "10.84.0.2"),
            ("started-with-crossing-pings", "config-mismatch", "10.84.0.38"),
            ("pings-like-answers", "config-mismatch", "10.84.0.104"),
            ("other-port-refused", "config-mismatch", "10.84.0.6"),
        ]
    )
    func sizesAndTimesAloneShowTheCause(_ name: String, _ cause: String, _ address: String) throws {
        let alarms = try Self.alarms(name)
        #expect(
            alarms.map(\.candidates.first) == [cause] && alarms.first?.addresses.first == address,
            "\(alarms.map(\.summary))"
        )
    }

    @Test func aPortThatClosesForAnInstantIsNoCrash() throws {
        let alarms = try Self.alarms("port-rebound")
        #expect(!alarms.isEmpty && alarms.allSatisfy { $0.nodes != [4] }, "\(alarms.map(\.summary))")
    }

    @Test(arguments: ["restarted-with-another-key", "rejected-once", "resumed-and-accusing"])
    func directEvidenceIsCritical(_ name: String) throws {
        let first = try #require(try Self.alarms(name).first)
        #expect(!first.isProbable && first.severity == "critical", "\(first.summary)")
    }

    @Test func aRecorderThatIsAloneIsTheOddOne() throws {
        #expect(try Self.alarms("alone-with-another-version").map(\.nodes) == [[2]])
    }

    @Test func severalSharedIDsAreAnotherCluster() throws {
        let alarms = try Self.alarms("second-cluster-same-ids")
        #expect(
            alarms.map(\.cause) == ["foreign-cluster"] && alarms.first?.addresses == ["10.84.0.121", "10.84.0.122"]
        )
    }

    @Test func theWayOfTheTokenShowsWhoIsMissing() throws {
        #expect(try Self.alarms("token-skips-a-node").map(\.nodes) == [[2]])
    }

    @Test(
        .slow,
        arguments: [
            ("generated/restart-alone-first", "nobody-listens"), ("generated/long-token-timeout", "unstable-ring"),
            ("generated/resumed-and-accusing", "token-held"), ("generated/reboot-of-two", "host-unreachable"),
            ("frozen-node", "node-joined"),
            ("closed-firewall", "link-down"), ("one-node/two-clusters", "separate-rings"),
        ]
    )
    func programsStillFindSymptomsByKind(_ name: String, _ kind: String) throws {
        let analysis = try RebuiltOutageTests.analysis(name)
        let (incidents, all) = (analysis.report().findings, analysis.reportWithSymptoms().findings)
        #expect(all.contains { $0.kind == kind })
        #expect(all.prefix(incidents.count).map(\.summary) == incidents.map(\.summary))
        #expect(all.dropFirst(incidents.count).allSatisfy { $0.severity == "notice" && $0.cause == "symptom" })
    }
}
