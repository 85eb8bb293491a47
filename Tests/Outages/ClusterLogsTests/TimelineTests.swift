import EngineKit
import Foundation
import Testing

@testable import ClusterLogs

struct TimelineTests {
    /// Each node has any format, zone and clock error, except node 1, whose zone and clock are right and known.
    @Test(arguments: 0..<UInt64(40))
    func anyFormatsZonesAndClocksGiveOneTimeline(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let count = Int.random(in: 2...16, using: &random)
        var files = [(name: "1/journal.json", bytes: Array(logText(of: 1, among: count, .json).utf8))]
        var formats = [Format.json]
        for node in 2...count {
            let format = Format.allCases.shuffled(using: &random)[0]
            // Far enough apart that no two clocks outvote that of node 1.
            let ahead = Int64(node * 10) * second * (Bool.random(using: &random) ? 1 : -1)
            let text = logText(
                of: node,
                among: count,
                format,
                zone: Int.random(in: -48...56, using: &random) * 15,
                ahead: ahead
            )
            files.append(("\(node)/corosync.log", Array(text.utf8)))
            formats.append(format)
        }
        let log = try reader().read(files: files)
        #expect(log.hosts.compactMap(\.node).sorted() == (1...UInt32(count)).map { $0 })
        #expect(Set(log.hosts.map(\.clock)).count == 1)
        #expect(log.events.map(\.time) == log.events.map(\.time).sorted())
        #expect(log.remarks.count { $0.contains("were corrected") } == count - 1)
        for node in 1...count {
            let (events, truth) = (log.events.filter { $0.node == UInt32(node) }, history(of: node, among: count))
            #expect(events.map(\.text) == truth.map(\.message), "\(formats[node - 1])")
            #expect(
                zip(events, truth).allSatisfy { abs($0.time - $1.time) < (formats[node - 1].hasFraction ? 1 : second) }
            )
        }
    }

    @Test(arguments: Format.allCases)
    func theZoneIsTakenFromTheLineOrTheUser(format: Format) throws {
        let text = logText(of: 1, format, zone: -210)
        let assumed = try reader().read(["log": text])
        #expect(assumed.events.first?.time == start - (format.hasZone ? 0 : 210 * 60 * second))
        #expect(assumed.hasRemark("read as UTC") == !format.hasZone)
        let given = try reader { $0.zoneOfNode["1"] = LogZone("-03:30") }.read(["log": text])
        #expect(given.events.first?.time == start && !given.hasRemark("read as UTC"))
    }

    @Test func theMajorityOfClocksIsRight() throws {
        let log = try reader().read([
            "a": logText(of: 1, among: 3, ahead: 75 * second), "b": logText(of: 2, among: 3),
            "c": logText(of: 3, among: 3),
        ])
        #expect(log.hosts.map(\.first) == [start, start, start])
        #expect(log.hasRemark("local times of host1 are 1 min 15.0 s ahead of the other logs"))
    }

    /// An offset of 3 s may be noise, and one of 7 minutes is more likely a separate fault.
    @Test(arguments: [(3, 3), (75, 0), (3675, 0), (420, 420)])
    func theSidesOfASplitAreAlignedByTheirLoss(ahead: Int64, left: Int64) throws {
        func side(_ node: Int, at time: Int64) -> String {
            [
                "[TOTEM ] Token has not been received in 750 ms",
                "[TOTEM ] A new membership (\(node).d) was formed. Members left: \(3 - node)",
                "[QUORUM] Members[1]: \(node)",
            ].map { Format.syslog.line($0, host: "host\(node)", at: time) }.joined()
        }
        let log = try reader().read(["a": side(1, at: start), "b": side(2, at: start + ahead * second)])
        #expect(log.hosts.map(\.first) == [start, start + left * second])
        #expect(log.hasRemark("by the moment at which the nodes lost each other") == (left == 0))
    }

    @Test func aLogWithoutAnyRingGetsTheIDThatIsLeft() throws {
        let quiet = Format.syslog.line("[QB    ] server name: cmap", host: "host2", at: start)
        let log = try reader().read(["a": logText(of: 1), "b": quiet])
        #expect(log.nodes == ["host1": 1, "host2": 2] && log.hasRemark("were assumed"))
    }

    @Test func aClockThatWasSetIsNamed() throws {
        let lines = history(of: 2, among: 2).enumerated().map {
            Format.syslog.line($1.message, host: "host2", at: $1.time + ($0 >= 6 ? 30 * second : 0))
        }
        #expect(
            try reader().read(["a": logText(of: 1), "b": lines.joined()]).hasRemark(
                "the offset of host2 from the other logs varies"
            )
        )
    }

    @Test func ringsOfTwoClustersDoNotAlignClocks() throws {
        let later = logText(of: 1, ahead: 600 * second).replacing("host1", with: "other")
        let log = try reader().read(["a": logText(of: 1), "b": later])
        #expect(log.hosts.map(\.first) == [start, start + 600 * second])
        #expect(log.hosts[0].clock != log.hosts[1].clock && log.hasRemark("the clocks of other were not checked"))
    }

    @Test func aCaptureSetsTheClock() throws {
        var log = try reader().read(["a": logText(of: 1, zone: 60), "b": logText(of: 2, zone: 60)])
        log.align(withCapturedRings: [(representative: 2, sequence: 9, time: 0)])
        #expect(log.hasRemark("were not compared") && log.events.first?.time == start + 3600 * second)
        log.align(withCapturedRings: [(representative: 1, sequence: 9, time: start + 60 * second)])
        #expect(log.events.first?.time == start && log.hosts.map(\.first) == [start, start])
    }

    @Test func yearsAreCountedBackFromTheEnd() throws {
        let dates = ["Nov 30 10:00:00", "Jan  1 00:00:00", "Dec 31 23:59:59", "Jan  1 00:00:01", "Dec 26 14:00:00"]
        let text = dates.map { "\($0) a corosync[1]: [TOTEM ] FAILED TO RECEIVE\n" }.joined()
        let expected = [
            "2025-11-30 10:00", "2025-12-31 23:59:59", "2026-01-01", "2026-01-01 00:00:01", "2026-12-26 14:00",
        ]
        #expect(try reader().read(["a": text]).events.map(\.time) == expected.compactMap(LogReader.time))
        #expect(
            try reader { $0.now -= 30 * 86400 }.read(["a": text]).events.last?.time
                == LogReader.time("2025-12-26 14:00")
        )
        #expect(
            try reader { $0.year = 2019 }.read(["a": text]).events.last?.time
                == LogReader.time("2019-12-26T15:00:00+01:00")
        )
        let copied = try reader { $0.now += 3 * 366 * 86400 }.read(["a": logText(of: 1), "b": logText(of: 2, .json)])
        #expect(copied.hasRemark("end in 2026") && !copied.hasRemark("corrected"))
    }

    /// A slim TZif file, which has no transitions but the rule in its footer.
    private func zone(_ footer: String, standard: Int32) throws -> LogZone {
        let counts: [UInt8] = [0, 0, 0, 0, 1, 1].flatMap { (count: UInt8) -> [UInt8] in [0, 0, 0, count] }
        let type: [UInt8] = withUnsafeBytes(of: standard.bigEndian) { [UInt8]($0) }
        let block: [UInt8] = [Array("TZif2".utf8), [UInt8](repeating: 0, count: 15), counts, type, [0, 0, 0]].flatMap {
            $0
        }
        return try #require(LogZone(name: "test", tzif: block + block + Array("\n\(footer)\n".utf8)))
    }

    @Test func theHourThatRepeatsIsToldApartByOrder() throws {
        let text = ["01:59:00", "02:50:00", "02:10:00", "03:00:00"].map {
            "Oct 25 \($0) a corosync[1]: [TOTEM ] FAILED TO RECEIVE\n"
        }
        .joined()
        let berlin = try zone("CET-1CEST,M3.5.0,M10.5.0/3", standard: 3600)
        let expected = ["2026-10-24 23:59", "2026-10-25 00:50", "2026-10-25 01:10", "2026-10-25 02:00"]
        #expect(
            try reader { $0.zone = berlin }.read(["a": text]).events.map(\.time) == expected.compactMap(LogReader.time)
        )
        let lordHowe = try zone("<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", standard: 37800)
        #expect([0, -180].map { lordHowe.offset(at: Int(start / second) + $0 * 86400) } == [39600, 37800])
    }

    @Test(.enabled(if: FileManager.default.fileExists(atPath: "/usr/share/zoneinfo/America/Santiago")))
    func zonesAgreeWithFoundation() throws {
        var random = RandomSource(seed: 1)
        for name in ["Europe/Berlin", "America/New_York", "Asia/Kolkata", "Australia/Lord_Howe"] {
            let (ours, theirs) = (try #require(LogZone(name)), try #require(TimeZone(identifier: name)))
            for _ in 0..<200 {
                let time = Int.random(in: 1_200_000_000...1_750_000_000, using: &random)
                #expect(
                    ours.offset(at: time) == theirs.secondsFromGMT(for: Date(timeIntervalSince1970: Double(time))),
                    "\(name) \(time)"
                )
            }
        }
        #expect(LogZone("../zoneinfo/Europe/Berlin") == nil && LogZone("Europe") == nil && LogZone("") == nil)
    }

    @Test func zonesFollowFromTwoDates() {
        for (local, utc, name) in [
            ("Sun Dec 27 01:26:26 AEDT 2026", "Sat Dec 26 14:26:27 UTC 2026", "+11:00"),
            ("Thu 31 Dec 2026 08:59:59 PM NST", "Fri 01 Jan 2027 12:30:00 AM UTC", "-03:30"),
            ("Sat Dec 26 23:59:59 UTC 2026", "Sun Dec 27 00:00:00 UTC 2026", "+00:00"),
        ] {
            #expect(LogZone(localDate: local, utcDate: utc)?.name == name)
        }
    }

    @Test func copiesAreOneEventAndRepeatsAreNot() throws {
        let times: [Int64] = [300_001, 300_002, 300_003].map { (milliseconds: Int64) in start + milliseconds * 1_000_000
        }
        let repeats = { (format: Format) -> String in
            times.map { format.line("[TOTEM ] Retransmit List: 7", host: "host1.example.com", at: $0) }
                .joined()
        }
        let log = try reader().read([
            "r/var/log/messages": logText(of: 1, zone: 120) + repeats(.syslog).replacing("14:05", with: "16:05"),
            "r/sos_commands/logs/journal": logText(of: 1, .json) + repeats(.json),
        ])
        #expect(log.hosts.count == 1 && log.events.count == history(of: 1, among: 2).count + 3)
        #expect(log.events.suffix(3).map(\.time) == times)
    }

    @Test func nodeIDsFollowWithoutTheStart() throws {
        func lines(_ host: String, _ messages: String...) -> String {
            messages.map { Format.syslog.line($0, host: host, at: start) }.joined()
        }
        let members = "[QUORUM] Members[4]: 1 2 3 4"
        let log = try reader().read([
            "central": lines("a", members, "[KNET  ] link: host: 2 link: 0 is down", "[QUORUM] Members[2]: 1 2")
                + lines("b", members)
                + lines("c", members) + lines("d", members, "[QUORUM] Members[1]: 4")
                + "Dec 26 14:00:00 printer kernel: Linux version 6\n",
            "pacemaker.log":
                "Dec 26 14:00:00.000 a pacemakerd [4] (crm_get_peer) \tinfo: Node 3 is now known as C.example.com\n",
        ])
        #expect(log.nodes == ["a": 1, "b": 2, "c": 3, "d": 4])
        #expect(try reader().read(["log": lines("a", members)]).hasRemark("do not show the node id of a"))
    }

    @Test func aDuplicateOfItsOwnIDIsNoPeerOfANode() throws {
        let messages = [
            "[MAIN  ] Corosync Cluster Engine 3.1.7 starting up",
            "[TOTEM ] A new membership (2.9) was formed. Members joined: 2 3",
            "[QUORUM] Members[2]: 2 3", "[TOTEM ] A new membership (2.d) was formed. Members joined: 3",
            "[QUORUM] Members[3]: 2 3 3",
        ]
        let third = messages.map { Format.syslog.line($0, host: "host3", at: start) }.joined()
        #expect(try reader().read(["a": logText(of: 2, among: 3), "b": third]).nodes == ["host2": 2, "host3": 3])
    }

    @Test func nodesThatStartTogetherAreLookedUpOrAssumed() throws {
        func text(_ host: Int) -> String {
            let messages = [
                "[MAIN  ] Corosync Cluster Engine 3.1.7 starting up",
                "[TOTEM ] The network interface [10.0.0.\(host)] is now up.",
                "[TOTEM ] A new membership (1.9) was formed. Members joined: 1 2", "[QUORUM] Members[2]: 1 2",
            ]
            return messages.map { Format.syslog.line($0, host: "host\(host)", at: start) }.joined()
        }
        let assumed = try reader().read(["a": text(10), "b": text(9)])
        #expect(assumed.nodes == ["host9": 1, "host10": 2] && assumed.hasRemark("were assumed"))
        var settings = reader()
        settings.nodelist = { texts in texts.map { (node: 2, name: $0) } }
        let known = try settings.read(["a": text(10), "b": text(9), "corosync.conf": "10.0.0.9"])
        #expect(known.nodes == ["host9": 2, "host10": 1] && !known.hasRemark("were assumed"))
    }

    @Test func filesWithoutHostNamesFindTheirHosts() throws {
        let log = try reader().read([
            "x/corosync.log": logText(of: 1, .standardError),
            "x/corosync-qdevice.log": "Dec 26 14:04:00 error   Connect timeout\n",
            "x/messages": "Dec 26 14:09:00 alpha kernel: Linux version 6\n",
            "flat/second.txt": logText(of: 2, .standardError),
            "flat/journal": logText(of: 2),
            "y/corosync.log": logText(of: 3, among: 3, .standardError),
            "z/corosync.log": logText(of: 3, among: 3, .standardError),
            "pdsh": "node 7: Dec 26 14:00:00.353 notice  [TOTEM ] FAILED TO RECEIVE\n",
        ])
        #expect(log.nodes == ["alpha": 1, "host2": 2, "node 3": 3, "node 3 (2)": 3, "node 7": 7])
        #expect(
            log.events.filter { $0.host == "alpha" }.suffix(2).map(\.kind) == [
                .quorumDevice(isReachable: false), .booted,
            ]
        )
    }

    @Test func corosync2NamesItsRepresentativeByAddress() throws {
        let messages = [
            "[MAIN  ] Corosync Cluster Engine ('2.4.6'): started",
            "[TOTEM ] The network interface [10.0.0.5] is now up.",
            "[TOTEM ] A new membership (10.0.0.5:12) was formed. Members joined: 8",
        ]
        let log = try reader().read(["a": messages.map { Format.logFile.line($0, host: "a", at: start) }.joined()])
        #expect(log.events.last?.kind == .membership(representative: 8, sequence: 12, joined: [8], left: []))
    }

    /// Node 2 shares no ring with node 1, and its clock is five hours behind, in one case plus a few minutes.
    @Test(
        arguments: ["[MAIN  ] Node was shut down by a signal", "Connection to the CPG API failed: Library error (2)"],
        [0, 400]
    )
    func theEndOfANodeShowsItsZone(_ end: String, _ drift: Int64) throws {
        let time = start + 600 * second
        var own = history(of: 2, among: 2).prefix(2).map {
            Format.syslog.line($0.message, host: "host2", at: $0.time, zone: -300)
        }.joined()
        let last = Format.syslog.line(end, host: "host2", at: time - drift * second, zone: -300)
        own += end.hasPrefix("[") ? last : last.replacing("corosync[814]:  ", with: "pacemakerd[815]:  error:")
        let ring = Format.syslog.line(
            "[TOTEM ] A new membership (1.41) was formed. Members left: 2",
            host: "host1",
            at: time + second
        )
        let log = try reader().read(["1/messages": logText(of: 1) + ring, "2/messages": own])
        let ends = log.hosts.map(\.last)
        #expect((abs(ends[0] - ends[1]) == second) == (drift == 0), "\(log.remarks)")
    }

    @Test func aWindowSelectsEvents() throws {
        let log = try reader { ($0.since, $0.until) = (start + 100 * second, start + 130 * second) }.read([
            "a": logText(of: 1)
        ])
        #expect(log.events.map(\.time) == [start + 120 * second, start + 120 * second] && log.hosts.first?.node == 1)
        #expect(throws: LogError.self) { try reader { $0.until = 0 }.read(["a": logText(of: 1)]) }
        #expect(throws: LogError.self) { try reader { $0.zoneOfNode["typo"] = .utc }.read(["a": logText(of: 1)]) }
    }

    @Test(arguments: 0..<UInt64(20))
    func damagedLogsGiveAnOrderedTimelineOrAnError(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let pieces = [
            "9", "99999999999999999999", "-", "\n", "\0", " ", "{", "}", "[", ":", "\u{202E}", "Jan", "2100",
            "4294967295",
        ]
        for _ in 0..<10 {
            let files = (1...3).map { (node: Int) -> (name: String, bytes: [UInt8]) in
                var bytes = Array(logText(of: node, among: 3, Format.allCases.shuffled(using: &random)[0]).utf8)
                for _ in 0..<20 {
                    let place = Int.random(in: 0..<bytes.count - 4, using: &random)
                    let piece = pieces.shuffled(using: &random)[0]
                    bytes.replaceSubrange(place..<place + Int.random(in: 0...4, using: &random), with: piece.utf8)
                }
                return (name: "\(node)/corosync.log", bytes: bytes)
            }
            guard let log = try? reader().read(files: files) else { continue }
            #expect(log.events.map(\.time) == log.events.map(\.time).sorted())
            #expect(
                log.events.allSatisfy { event in
                    log.hosts.contains { $0.name == event.host && ($0.first...$0.last).contains(event.time) }
                }
            )
        }
    }
}
