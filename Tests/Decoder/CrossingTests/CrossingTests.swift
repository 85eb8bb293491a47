import Crossing
import Dissection
import EngineKit
import TestSupport
import Testing
import TotemSecurity
import WireFormat

/// Tests/Captures/README.md and captures/bridge/README.md say what happened in each recording.
@Suite struct CrossingTests {
    @Test func everyMessageOfAHealthyUpgradeIsPaired() throws {
        let result = try Recording("upgrade.pcap").checked()
        #expect(result.summary.verdict == .good)
        #expect(result.summary.messages.text == "36 crossed")
        #expect(result.passages.allSatisfy { $0.outcome == .crossed })
        #expect(
            result.roles == [
                "legacy 1 native", "legacy 2 proxy", "legacy 3 proxy", "ring 1 proxy", "ring 2 native", "ring 3 native",
            ]
        )
        let departure = try #require(result.passages.first { $0.subject == .departure })
        #expect(departure.text == "node 2, legacy to ring: departure, frame 1404 to 1422 in 43.7 ms: crossed")
    }

    @Test func aLeaveWithoutANodeIDEndsTheMemberAtItsAddress() throws {
        let result = try Recording("corosync2-leave.pcap").checked()
        let departure = try #require(result.passages.first { $0.subject == .departure })
        #expect(departure.text == "node 3, legacy to ring: departure, frame 3436 to 3491 in 113.1 ms: crossed")
        #expect(result.summary.verdict == .good)
    }

    @Test func aLoneRingIsMerelySilent() throws {
        #expect(try Recording("lone-ring.pcap").checked().summary.verdict == .good)
        let summary = try Recording("votes-after-cut.pcap").checked().summary
        #expect(summary.verdict == .notChecked && summary.conclusion.contains("only one node"))
        #expect(!summary.notes.contains { $0.contains("add the recording") }, "\(summary.notes)")
    }

    @Test(arguments: ["legacy-cut", "legacy-cut-host"]) func aSideThatIsCutOffIsInSight(_ name: String) throws {
        let notes = try Recording("\(name).pcap").checked().summary.notes
        #expect(!notes.contains { $0.contains("add the recording") }, "\(notes)")
    }

    @Test func aSilentNodeThatGivesUpItsVotesIsNoProxy() throws {
        let result = try Recording("votes-after-cut.pcap").checked()
        #expect(
            result.members.filter { $0.node == 3 }.map { "\($0.side.name) \($0.role)" } == [
                "legacy proxy", "ring native",
            ]
        )
        #expect(result.passages.contains { $0.text.hasPrefix("node 3, ring to legacy: votes 0") })
    }

    @Test func refusedMessagesAreLostInAnAnnouncedGap() throws {
        let result = try Recording("refused.pcap").checked()
        #expect(result.summary.verdict == .good)
        #expect(result.summary.messages.text == "36 crossed, 3 lost in an announced gap")
        let lost = try #require(result.passages.first { $0.outcome == .lostInGap })
        var text = TextBuffer()
        lost.appendJSON(to: &text)
        #expect(
            String(decoding: text.bytes, as: UTF8.self)
                == #"{"type":"message","node":3,"from":"ring","outcome":"lost-in-gap","port":100,"target":0,"#
                + #""length":1000,"frame":1191,"gap_frame":1195}"#
        )
    }

    /// The bridge has announced the gap with PORTCLOSED in frame 1195. Here that names another port.
    @Test func withoutItsAnnouncementTheLossIsNotExcused() throws {
        var recording = try Recording("refused.pcap")
        let last = recording.frames[1194].bytes.count - 1
        try #require(recording.frames[1194].bytes[last] == 100)
        for index in 1194..<1200 where recording.frames[index].bytes.suffix(2) == [4, 100] {
            recording.frames[index].bytes[recording.frames[index].bytes.count - 1] = 101
        }
        let result = recording.checked()
        #expect(result.summary.messages.text == "36 crossed, 3 lost without notice")
    }

    @Test(arguments: [
        ("drops", Passage.Outcome.lost), ("doubles", .doubled), ("reorders", .reordered), ("alters", .altered),
    ])
    func aFaultyBridgeIsNamed(_ fault: String, _ outcome: Passage.Outcome) throws {
        let result = try Recording("\(fault).pcap").checked()
        let faults = result.passages.filter(\.outcome.isFault)
        #expect(result.summary.verdict == .bad)
        #expect(Set(faults.map(\.outcome)) == [outcome])
        #expect(Set(faults.map(\.side)) == (outcome == .reordered ? [.legacy] : [.legacy, .ring]))
    }

    /// Nothing on the wire shows when node 1 bound the port.
    @Test func messagesThatANewListenerMayHaveMissedPreventAGoodVerdict() throws {
        let summary = try Recording("new-listener.pcap").checked().summary
        #expect(summary.verdict == .notChecked && summary.conclusion.contains("cannot rule out"))
        #expect(summary.messages.doubts == [.listenerUnknown: 16])
    }

    @Test func aProgramInTheWrongGroupIsNoMistakeOfTheBridge() throws {
        let result = try Recording("wrong-group.pcap").checked()
        #expect(result.faults == [] && result.summary.messages.doubts[.groupUnknown] != nil)
    }

    /// Frames 678 and 681 have the first copy for node 3. Here it goes to cman's port 2, so that no number is skipped.
    /// The listeners are seen in frames 506 and 513, and the pause after them is cut short.
    @Test func theFirstMessageOfAStreamMustCross() throws {
        var recording = try Recording("upgrade.pcap")
        let targetPort = 28
        for index in [677, 680] {
            try #require(recording.frames[index].bytes[targetPort] == 100)
            recording.frames[index].bytes[targetPort] = 2
        }
        for index in 505..<676 { recording.frames[index].time = recording.frames[675].time }
        #expect(
            recording.checked().faults == [
                "node 3, ring to legacy: message of 5 bytes for port 100, frame 677: lost without notice"
            ]
        )
    }

    @Test func aRingThatGoesOnWithinTheBridgesHostIsOutOfSight() throws {
        var recording = try Recording("mirror.pcap")
        let key = "\(TestSupport.folder)/../Tests/Captures/bridge/mirror.key"
        recording.keys = [try SecurityKeyFile.load(path: key).key]
        let summary = recording.checked().summary
        #expect(summary.verdict == .notChecked && summary.notes.contains { $0.hasPrefix("the ring is out of sight") })
    }

    /// A program's heartbeats are all alike, so that a missing packet shifts the later pairs.
    @Test(.slow) func aLossyCaptureOfEqualMessagesBlamesNobody() throws {
        var whole = try Recording("new-listener.pcap")
        for index in whole.frames.indices {
            guard let range = whole.frames[index].bytes.firstRange(of: "tick-".utf8) else { continue }
            for place in whole.frames[index].bytes.indices[range.upperBound...].prefix(2) {
                whole.frames[index].bytes[place] = 0
            }
        }
        try #require(whole.checked().summary.messages[.crossed] > 2)
        for seed in 0..<20 as Range<UInt64> {
            var random = RandomSource(seed: seed)
            var part = whole
            part.frames.removeAll { _ in random.next() % 4 == 0 }
            #expect(part.checked().faults == [], "seed \(seed)")
        }
    }

    /// The other bridge carried these messages, while this one only overheard them.
    @Test func aStandbysRecordingLosesNothing() throws {
        let result = try Recording("own-first.pcapng").checked()
        #expect(Set(result.passages.map(\.outcome)) == [.crossed, .notChecked])
        #expect(result.summary.notes.contains { $0.hasPrefix("the ring is out of sight") })
    }

    @Test(arguments: ["own-first.pcapng", "own-second.pcapng", "own-takeover.pcapng", "wrong-group.pcap"])
    func messagesThatCrossedDoNotVouchForTheOthers(_ file: String) throws {
        let summary = try Recording(file).checked().summary
        #expect(summary.messages[.crossed] > 0 && summary.verdict == .notChecked)
    }

    @Test(.slow, arguments: Side.allCases, [0..<30, 20..<35, 25..<99] as [Range<Int64>])
    func eitherSideCanBeOutOfSightAtAnyTime(_ side: Side, _ seconds: Range<Int64>) throws {
        var recording = try Recording("no-endtrans.pcap")
        recording.hide(side, during: seconds)
        let summary = recording.checked().summary
        #expect(summary.verdict == .notChecked, "\(summary.lines)")
    }

    @Test(arguments: Side.allCases, [("changes-sides", 5), ("takeover", 21)] as [(String, Int64)])
    func aSideThatShowsLateHidesMessages(_ side: Side, _ cut: (fixture: String, seconds: Int64)) throws {
        var recording = try Recording(fixture: cut.fixture)
        recording.hide(side, during: 0..<cut.seconds)
        #expect(recording.checked().summary.verdict == .notChecked)
    }

    /// Only a HELLO is missing, but a copy that should not exist would be missing likewise.
    @Test func aShortSilenceWithSkippedNumbersIsNoticed() throws {
        var recording = try Recording(fixture: "takeover")
        recording.hide(.legacy, during: 13..<18)
        #expect(recording.checked().summary.conclusion.hasPrefix("NOT CHECKED: the legacy side is out of sight"))
    }

    @Test func aCaptureThatBeginsInAGapDoesNotVouchForIt() throws {
        var recording = try Recording(fixture: "takeover")
        recording.frames.removeFirst(1209)
        let summary = recording.checked().summary
        #expect(summary.messages[.crossed] > 0 && summary.verdict == .notChecked)
    }

    @Test(arguments: [300..<600, 1136..<1705])
    func aHoleInBothSidesIsNoticed(_ frames: Range<Int>) throws {
        var recording = try Recording(fixture: "changes-sides")
        recording.frames.removeSubrange(frames)
        #expect(recording.checked().summary.verdict == .notChecked)
    }

    @Test(.slow, arguments: ["changes-sides", "node-dies"])
    func theEdgesOfAWholeCaptureDoNotSpoilIt(_ name: String) throws {
        let whole = try Recording(fixture: name)
        for seed in 0..<20 as Range<UInt64> {
            var random = RandomSource(seed: seed)
            let cuts = (0..<2).map { _ in Int.random(in: 0..<whole.frames.count / 4, using: &random) }
            var part = whole
            part.frames = Array(whole.frames.dropFirst(cuts[0]).dropLast(cuts[1]))
            let summary = part.checked().summary
            #expect(summary.verdict == .good, "seed \(seed): \(summary.lines)")
        }
    }

    /// The ring starts 9 s into the recording, which here is three times as long.
    @Test func messagesFromBeforeTheRingExistedDoNotSpoilIt() throws {
        var recording = try Recording(fixture: "first-node")
        let ringStart = recording.frames[0].time + 9_000_000_000
        for index in recording.frames.indices where recording.frames[index].time < ringStart {
            recording.frames[index].time -= 2 * (ringStart - recording.frames[index].time)
        }
        let summary = recording.checked().summary
        #expect(summary.messages.doubts[.sideMissing] != nil && summary.verdict == .good)
    }

    /// The packets between the proxies are readable, and their messages pair.
    @Test func aRecordingOfAnEncryptedRingNeedsTheKey() throws {
        let summary = try Recording("own-group.pcap").checked().summary
        #expect(summary.verdict == .notChecked && summary.notes.contains { $0.hasSuffix("with --key") })
    }

    @Test func aMessageOfAnUnknownGroupIsNotInvented() throws {
        var recording = try Recording("own-group-host.pcap")
        let key = "\(TestSupport.folder)/../Tests/Captures/bridge/own-group-host.key"
        recording.keys = [try SecurityKeyFile.load(path: key).key]
        let result = recording.checked()
        #expect(result.faults == [] && result.passages.contains { $0.doubt == .groupUnknown })
    }

    @Test func packetsThatTcpdumpSawAsOnePreventAGoodVerdict() throws {
        let summary = try Recording("legacy-cut-host.pcap").checked().summary
        #expect(summary.verdict == .notChecked && summary.notes.contains { $0.contains("are malformed") })
    }

    @Test func anOmittedDepartureIsNamed() throws {
        let faults = try Recording("omits.pcap").checked().passages.filter(\.outcome.isFault)
        #expect(faults.map(\.subject) == [.departure])
        #expect(faults.map(\.node) == [1])
    }

    @Test func aPacketThatWasRecordedTwiceCountsOnce() throws {
        let once = try Recording(fixture: "node-dies")
        var twice = once
        twice.frames = once.frames.flatMap { [$0, $0] }
        #expect(twice.checked().summary.messages.text == once.checked().summary.messages.text)
    }

    /// `make demo` checks this capture. The count is from the logs of the programs that sent the messages.
    @Test func messagesCrossBetweenLiveKernelsAndCorosync() throws {
        let result = try Recording(fixture: "kernel-messages", isEncrypted: true).checked()
        #expect(result.summary.verdict == .good)
        #expect(result.summary.messages.text == "60 crossed")
    }

    @Test func withoutTheKeyNothingIsChecked() throws {
        var recording = try Recording(fixture: "kernel-changes-sides", isEncrypted: true)
        #expect(recording.checked().summary.verdict == .good)
        recording.keys = []
        let summary = recording.checked().summary
        #expect(summary.verdict == .notChecked)
        #expect(summary.notes.contains { $0.contains("--key") })
    }

    @Test func aClusterWithoutABridgeIsNotChecked() throws {
        for name in ["kernel/02-messages.pcap", "corosync/3.1.7-udpu-cpg.pcap"] {
            #expect(try Recording(path: TestSupport.path(of: name)).checked().summary.verdict == .notChecked)
        }
    }

    @Test func aGroupOfItsOwnNeedsTheConfiguration() throws {
        var recording = try Recording("upgrade.pcap")
        for index in recording.frames.indices {
            recording.frames[index].bytes.replace(Array("cman.100".utf8), with: Array("database".utf8))
        }
        let unaided = recording.checked().summary
        #expect(unaided.verdict == .notChecked)
        #expect(unaided.notes.contains { $0.contains("--config") })
        var description = BridgeDescription()
        description.groups = [.init(name: "database", port: 100, isRaw: false)]
        #expect(recording.checked(description).summary.messages.text == "36 crossed")
    }

    /// A capture can begin and end anywhere, and lack any packets. None of that is the bridge's fault.
    @Test(.slow, arguments: ["changes-sides", "node-dies", "cut", "takeover"])
    func anIncompleteCaptureBlamesNobody(_ name: String) throws {
        let whole = try Recording(fixture: name)
        for seed in 0..<40 as Range<UInt64> {
            var random = RandomSource(seed: seed)
            let count = whole.frames.count
            let loss = [0, 0.002, 0.02, 0.2][Int(seed % 4)]
            var part = whole
            part.frames = whole.frames[.random(in: 0..<count / 2, using: &random)...]
                .dropLast(.random(in: 0..<count / 3, using: &random))
                .filter { _ in Double.random(in: 0..<1, using: &random) >= loss }
            #expect(part.checked().faults == [], "seed \(seed)")
        }
    }

    @Test(.slow) func damagedPacketsAndTimesDoNotCrashIt() throws {
        let whole = try Recording(fixture: "node-dies")
        for seed in 0..<20 as Range<UInt64> {
            var random = RandomSource(seed: seed)
            var damaged = whole
            for index in damaged.frames.indices where random.next() % 4 == 0 {
                let place = Int.random(in: damaged.frames[index].bytes.indices, using: &random)
                damaged.frames[index].bytes[place] = .random(in: 0...255, using: &random)
                if random.next() % 100 == 0 { damaged.frames[index].time = Int64(bitPattern: random.next()) }
            }
            let result = damaged.checked()
            #expect(result.summary.lines.last == result.summary.conclusion)
            #expect(result.passages.allSatisfy { !$0.text.isEmpty && $0.mark != nil })
        }
    }
}
