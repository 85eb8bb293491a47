import Captures
import ClusterLogs
import Dissection
import Foundation
import TestSupport
import Testing
import WireFormat

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// Recordings with a capture on every node (Tests/Captures/outages/views), whole, in parts and in other forms.
@Suite struct LedgerTests {
    private static let folder = "\(TestSupport.folder)/../Tests/Captures/outages/views"

    private static func captures(of name: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: "\(folder)/\(name)").filter { $0.hasSuffix(".pcap.gz") }
            .sorted().map { "\(folder)/\(name)/\($0)" }
    }

    /// As the command reads them.
    private static func analysis(_ paths: [String], logs: String? = nil, period: ClosedRange<Int64> = .min...(.max))
        throws -> CaptureAnalysis
    {
        var files = CaptureFiles(paths, period: period)
        func read() throws -> CaptureAnalysis {
            let (source, hosts) = files.open()
            var analysis = try RebuiltOutageTests.analysis(of: source, keys: [])
            (analysis.clockSteps, analysis.seams) = (hosts.map(\.steps), hosts.map(\.seams))
            return analysis
        }
        var analysis = paths.isEmpty ? CaptureAnalysis(inputs: []) : try read()
        if files.undoSteps(foundBy: analysis) { analysis = try read() }
        guard let logs else { return analysis }
        analysis.log = try LogReader().read([LogInput(path: "\(folder)/\(logs)/logs")])
        analysis.alignLog()
        return analysis
    }

    private static func alarms(_ analysis: CaptureAnalysis) -> [String] {
        RebuiltOutageTests.alarms(analysis.report()).map { "\($0.cause) \($0.nodes)" }.sorted()
    }

    /// The true causes of each recording, with their nodes.
    private static let truths: [String: [(cause: String, nodes: [UInt32])]] = [
        "power-then-cable": [("host-down", [5]), ("node-isolated", [2])],
        "deaf-then-pause": [("one-way", [3]), ("node-paused", [1])],
        "deaf-then-deaf": [("one-way", [2]), ("one-way", [1])],
        "deaf-and-back": [("one-way", [1])],
        "two-nodes-one-deaf": [("one-way", [1, 2])],
        "switch": [("partition", [])],
        "shared-address": [("duplicate-address", [3])],
        "lossy-sender": [("packet-loss", [4])],
    ]

    /// No witness may speak for its cause in a recording of another fault, whichever view shows it.
    @Test(.slow, arguments: truths.keys.sorted())
    func allViewsNameEachFaultAndNoPartNamesAnother(_ name: String) throws {
        let (truth, paths) = (try #require(Self.truths[name]), try Self.captures(of: name))
        #expect(try Self.alarms(Self.analysis(paths, logs: name)) == truth.map { "\($0.cause) \($0.nodes)" }.sorted())
        for part in try [Self.analysis([], logs: name)] + paths.map({ try Self.analysis([$0]) }) {
            for alarm in RebuiltOutageTests.alarms(part.report()) {
                let isTrue = truth.contains {
                    alarm.candidates.contains($0.cause) && (alarm.nodes.isEmpty || alarm.nodes == $0.nodes)
                }
                // One of the two nodes was fenced.
                let isFence = name == "two-nodes-one-deaf" && alarm.summary.contains("fence")
                #expect(isTrue || isFence, "\(part.inputs): \(alarm.summary)")
            }
        }
    }

    @Test(arguments: [true, false]) func aReportBeginsWithTheContactsAndCitesEach(fromLogs: Bool) throws {
        let paths = fromLogs ? [] : try Self.captures(of: "deaf-and-back")
        let report = try Self.analysis(paths, logs: fromLogs ? "deaf-and-back" : nil).report()
        var text = TextBuffer()
        report.append(to: &text)
        let parts = String(decoding: text.bytes, as: UTF8.self).components(separatedBy: "\n\n")
        #expect(
            parts[1].hasPrefix("Who reached whom") && parts[1].contains(/1 with 2,3(,4)? +no contact/),
            "\(parts[1])"
        )
        #expect(report.contacts.allSatisfy { $0.source != nil } && report.events.allSatisfy { $0.source != nil })
    }

    // MARK: Forms of the same packets

    /// Writes a capture as Ethernet frames. `change` gets each frame, its time and its place from 0 to 1, and returns
    /// the suffix of its file.
    private static func rewrite(
        _ path: String,
        into folder: String,
        _ change: (inout [UInt8], inout Int64, Double) -> String
    ) throws -> [String] {
        var frames: [(bytes: [UInt8], time: Int64)] = []
        let reader = try PacketReader(path: path)
        while let packet = try reader.next() {
            let bytes = Array(packet.bytes)
            let ethernet: [UInt8] =
                packet.linkType == .linuxCooked2
                ? [2, 0, 0, 0, 0, 1] + Array(bytes[12..<18]) + Array(bytes[..<2]) + Array(bytes[20...]) : bytes
            frames.append((ethernet, packet.time))
        }
        var writers: [String: CaptureWriter] = [:]
        for (index, var frame) in frames.enumerated() {
            let name =
                "\(folder)/\(path.split(separator: "/").last?.prefix(3) ?? "").pcap"
                + change(&frame.bytes, &frame.time, Double(index) / Double(frames.count))
            let writer = try writers[name] ?? CaptureWriter(path: name, linkType: .ethernet)
            writers[name] = writer
            try frame.bytes.withUnsafeBytes {
                try writer.write(
                    CapturedPacket(
                        frame: index + 1,
                        time: frame.time,
                        linkType: .ethernet,
                        originalLength: $0.count,
                        bytes: $0
                    )
                )
            }
        }
        return writers.keys.sorted()
    }

    /// VXLAN from a mirroring switch to the recording host.
    private static func tunnelled(_ frame: [UInt8]) -> [UInt8] {
        func length(_ header: Int) -> [UInt8] {
            [UInt8((header + frame.count) >> 8), UInt8((header + frame.count) & 255)]
        }
        let ethernet: [UInt8] = [2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 9, 8, 0]
        let internet: [UInt8] = [0x45, 0] + length(36) + [0, 0, 0x40, 0, 64, 17, 0, 0, 192, 0, 2, 1, 192, 0, 2, 2]
        let datagram: [UInt8] = [0xC0, 0, 0x12, 0xB5] + length(16) + [0, 0, 8, 0, 0, 0, 0, 0, 7, 0]
        return ethernet + internet + datagram + frame
    }

    @Test(.slow, arguments: ["plain", "rotated", "tunnelled", "set back", "set forward"])
    func theFormOfACaptureChangesNoFinding(_ form: String) throws {
        let folder = try TemporaryFolder()
        let paths = try Self.captures(of: "deaf-and-back").enumerated().flatMap { host, path in
            try Self.rewrite(path, into: folder.path) { frame, time, place in
                if form == "tunnelled" { frame = Self.tunnelled(frame) }
                if form.hasPrefix("set"), host == 1, place > 0.1 {
                    time += (form == "set back" ? -40 : 40) * Span.second
                }
                return form == "rotated" ? "\(Int(place * 5))" : ""
            }
        }
        let analysis = try Self.analysis(paths)
        withExtendedLifetime(folder) {}
        #expect(Self.alarms(analysis) == ["one-way [1]"])
        #expect(analysis.inputs.count == (try Self.captures(of: "deaf-and-back").count))
        #expect(analysis.report().findings.contains { $0.kind == "clock-step" } == form.hasPrefix("set"))
    }

    /// Each host's capture is cut into eight files.
    @Test(.slow, arguments: ["deaf-then-pause", "deaf-and-back"], Array(0..<18).sampled)
    func aMissingFileAddsNoFault(_ name: String, _ choice: Int) throws {
        let folder = try TemporaryFolder()
        let files = try Self.captures(of: name).map { path in
            try Self.rewrite(path, into: folder.path) { _, _, place in "\(Int(place * 8))" }
        }
        let missing = files[choice % 3][1 + choice / 3]
        let report = try Self.analysis(files.joined().filter { $0 != missing }).report()
        withExtendedLifetime(folder) {}
        let truth = try #require(Self.truths[name])
        let alarms = RebuiltOutageTests.alarms(report)
        #expect(alarms.count <= truth.count, "\(alarms.map(\.summary))")
        for alarm in alarms { #expect(truth.contains { alarm.candidates.contains($0.cause) }, "\(alarm.summary)") }
    }

    @Test func aGapInARotationIsNamed() throws {
        let folder = try TemporaryFolder()
        let path = try Self.captures(of: "deaf-then-pause")[1]
        let files = try Self.rewrite(path, into: folder.path) { _, _, place in "\(Int(place * 8))" }
        let report = try Self.analysis(files.filter { $0 != files[3] }).report()
        withExtendedLifetime(folder) {}
        #expect(report.findings.contains { $0.kind == "recording-gap" })
    }

    @Test func aFirewallInBothDirectionsIsNotTakenForAPause() throws {
        let report = try Self.analysis(["\(Self.folder)/firewalled.pcap.gz"]).report()
        let alarm = try #require(RebuiltOutageTests.alarms(report).first)
        #expect(alarm.candidates.contains("node-isolated"), "\(alarm.summary)")
        #expect(!report.events.contains { $0.kind == "paused" })
        // One of its encrypted packets begins like a plain probe of knet.
        #expect(report.nodes.allSatisfy { $0.node != 36379 })
    }

    @Test func aPeriodCutsTheCaptures() throws {
        let paths = try Self.captures(of: "power-then-cable")
        let until = try #require(LogReader.time("2027-01-05 14:58:25"))
        #expect(
            try Self.analysis(paths, period: 0...until).report().findings.allSatisfy {
                !$0.nodes.contains(2) || $0.severity == "notice"
            }
        )
        #expect(try Self.analysis(paths, period: 0...until).recording.last?.time ?? .max <= until)
    }

    @Test func aSequenceOfSeveralCapturesHasEachPacketOnce() throws {
        let source = MergedPackets(try Self.captures(of: "two-nodes-one-deaf").map { try PacketReader(path: $0) })
        var renderer = SequenceRenderer(width: 100, characters: .unicode)
        var dissector = PacketDissector(source: source)
        dissector.interest = renderer.interest
        let dissection = Dissection()
        var (text, copies) = (TextBuffer(), Set<Int>())
        while let packet = try source.next() {
            dissector.dissect(packet, into: dissection)
            if dissection.earlierRecording != nil { copies.insert(packet.frame) }
            renderer.append(dissection, to: &text)
        }
        renderer.end(to: &text)
        let rows = String(decoding: text.bytes, as: UTF8.self).split(separator: "\n")
        #expect(copies.count > 100 && copies.isDisjoint(with: rows.compactMap { Int($0.prefix(7).drop { $0 == " " }) }))
        // Node 2 is deaf.
        #expect(rows.count { $0.contains(#/●.*✕.*lost: /#) } > 5 && !rows.contains { $0.contains(#/✕.*●/#) })
    }

    // MARK: Single captures

    @Test(
        .slow,
        arguments: [
            ("cold-start-16", []), ("busy-power-loss", ["undecided [3]"]),
        ]
    )
    func aCaptureOnASwitchIsRead(_ name: String, _ expected: [String]) throws {
        #expect(try Self.alarms(Self.analysis(["\(Self.folder)/\(name).pcap.gz"])) == expected)
    }

    @Test func kernelsThatWereKilledHaveNeitherSplitNorStopped() throws {
        let findings = try Self.analysis(["\(Self.folder)/killed-kernels.pcap.gz"]).report().findings
        #expect(findings.filter { $0.cause == "node-killed" }.map(\.nodes) == [[2], [3]])
        #expect(!findings.contains { $0.kind == "cluster-split" || $0.cause == "planned-leave" })
    }

    @Test(.slow) func theTransitionOfALoneKernelEndsWithItsData() throws {
        let findings = try Self.analysis(["\(Self.folder)/lone-kernel.pcap.gz"]).report().findings
        #expect(!findings.flatMap(\.details).contains { $0.contains("a transition") })
    }

    @Test func aProxyWithSlowerTimersNeedNotHaveDied() throws {
        let first = try Self.analysis(["\(Self.folder)/short-timers.pcap.gz"]).report().findings[0]
        #expect(first.candidates.first == "config-mismatch" && first.summary.contains("HELLO"), "\(first.summary)")
    }

    // MARK: Lines

    @Test(arguments: [
        "tg3 0000:02:00.0 eno1: Link is down", "mlx4_en: eth2: Link Down", "r8169 0000:03:00.0 eth0: link down",
        "bond0: now running without any active interface!",
    ])
    func aDriverSaysThatItsLinkIsLost(_ line: String) throws {
        let alarms = try OutcomeTests.alarms(["10 fir kernel: \(line)"] + ChainTests.loss)
        #expect(alarms.map { "\($0.cause) \($0.nodes)" } == ["node-isolated [2]"])
    }

    @Test func aStopThatFailsIsNotClean() throws {
        let lines = ["Stopping corosync.service", "corosync.service: Failed with result 'exit-code'."]
        let report = try ChainTests.analysis(lines.map { "5 elm systemd[1]: \($0)" }).report()
        #expect(report.end.nodes.map(\.summary) == ["stopped, and ended with an error"])
    }
}
