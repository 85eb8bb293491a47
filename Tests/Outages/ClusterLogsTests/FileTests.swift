import EngineKit
import Foundation
import TestSupport
import Testing

@testable import ClusterLogs

struct FileTests {
    /// A sosreport of `node`, whose clock shows UTC+2.
    private func writeReport(of node: Int, in folder: TemporaryFolder) throws {
        let root = "sosreport-\(node)-\(String(repeating: "long", count: 30))"
        try folder.put("\(root)/var/log/cluster/corosync.log-20261226", logText(of: node, .standardError, zone: 120))
        try folder.put("\(root)/etc/corosync/corosync.conf", "totem {}\n")
        try folder.put("\(root)/etc/passwd", "root:x:0:0\n")
        try folder.put("\(root)/sos_commands/host/hostname", "host\(node)\n")
        try folder.put("\(root)/sos_commands/date/date", "Sat Dec 26 17:00:00 EET 2026\n")
        try folder.put("\(root)/sos_commands/date/date_--utc", "Sat Dec 26 15:00:01 UTC 2026\n")
        try folder.shell(
            "gzip \(root)/var/log/cluster/*; ln -s /dev/zero \(root)/var/log/messages; mkfifo \(root)/var/log/syslog"
        )
    }

    @Test(
        .needs("xz", "bzip2", "zstd"),
        arguments: [
            "", "tar cf all sos*", "tar czf all sos*", "tar cJf all --format=pax sos*", "tar cjf all sos*",
            "tar cf all --zstd sos*",
            "for d in sos*; do tar cJf $d.tar.xz $d; done; tar czf all sos*.xz",
        ]
    )
    func reportsAreReadInPlace(packing: String) throws {
        let folder = try TemporaryFolder()
        for node in 1...2 { try writeReport(of: node, in: folder) }
        try folder.shell(packing)
        let name = packing.isEmpty ? "." : "all"
        #expect(LogInput.holdsLogs("\(folder.path)/\(name)"))
        let log = try folder.read(name)
        #expect(log.nodes == ["host1": 1, "host2": 2])
        #expect(log.events.count == 2 * history(of: 1, among: 2).count && log.events.first?.time == start)
        #expect(log.configurations.map { [$0.host, $0.text] } == [["host1", "totem {}\n"], ["host2", "totem {}\n"]])
        #expect(log.hasRemark("read as +02:00") && log.hasRemark("not logs were skipped"))
    }

    @Test(arguments: ["", "tar czf all ticket"]) func capturesAreFoundAndOtherFilesNamed(packing: String) throws {
        let folder = try TemporaryFolder()
        let capture = "\(TestSupport.folder)/../Tests/Captures/token.pcap"
        try folder.put("ticket/notes.odt", "no log\n")
        try folder.shell("cp \(capture) ticket/a; gzip -c \(capture) > ticket/b.pcap.gz; \(packing)")
        var reader = LogReader()
        reader.collectsCaptures = true
        let inputs = [LogInput(path: "\(folder.path)/\(packing.isEmpty ? "ticket" : "all")")]
        let log = try reader.read(inputs)
        #expect(Set(log.captures.map { $0.name.split(separator: "/").last }) == ["a", "b.pcap.gz"])
        let original = FileManager.default.contents(atPath: capture)
        for found in log.captures where !found.path.hasSuffix("/ticket/b.pcap.gz") {
            #expect(FileHandle(forReadingAtPath: found.path)?.availableData == original)
        }
        #expect(log.skipped.count == 1 && log.skipped[0].hasSuffix("notes.odt"))
        reader.limits.captures = 1
        #expect(try reader.read(inputs).skipped.contains { $0.hasSuffix("the limit is 1 captures") })
    }

    @Test func aTruncatedArchiveKeepsWhatCameFirst() throws {
        let folder = try TemporaryFolder()
        try folder.put("host1/journal.log", logText(of: 1))
        try folder.shell("seq 200000 > filler; tar czf whole host1 filler; head -c 200000 whole > cut")
        let log = try folder.read("cut")
        #expect(log.nodes == ["host1": 1] && log.hasRemark("cut was not read to its end: damaged or truncated"))
    }

    @Test(arguments: ["bz2", "lz4", "xz", "zst"]) func capturesAreFoundInEveryCompression(_ suffix: String) throws {
        let folder = try TemporaryFolder()
        let plain = "\(TestSupport.folder)/../Tests/Captures/token.pcap"
        let capture = "\(plain).\(suffix)"
        #expect(!LogInput.holdsLogs(capture))
        try folder.shell("mkdir ticket; cp \(capture) ticket/")
        var reader = LogReader()
        reader.collectsCaptures = true
        let log = try reader.read([LogInput(path: "\(folder.path)/ticket")])
        let found = try #require(log.captures.first)
        #expect(found.path == "\(folder.path)/ticket/token.pcap.\(suffix)", "it is read where it is")
    }

    /// Not with gzip, whose checksum libarchive does not verify.
    @Test(.needs("xz"), arguments: ["tar cf", "tar cJf"])
    func damagedArchivesInventNoHost(packing: String) throws {
        let folder = try TemporaryFolder()
        try folder.put("host1/journal.log", logText(of: 1))
        try folder.shell("\(packing) whole -b 1 --mtime=@0 --owner=0 --group=0 host1")
        let whole = Array(try Data(contentsOf: URL(fileURLWithPath: "\(folder.path)/whole")))
        var random = RandomSource(seed: 1)
        for _ in 0..<40 {
            var bytes = whole
            bytes[Int.random(in: 0..<min(bytes.count, 1024), using: &random)] ^=
                1 << UInt8.random(in: 0..<8, using: &random)
            let log = try reader().read(files: [("good", Array(logText(of: 2).utf8)), ("damaged", bytes)])
            #expect(log.nodes["host2"] == 2)
            #expect(log.nodes == ["host1": 1, "host2": 2] || log.hasRemark("damaged"))
        }
    }

    @Test func limitsAreNamed() throws {
        let folder = try TemporaryFolder()
        try folder.put("good", logText(of: 1))
        try folder.shell(
            "head -c 3000000 /dev/zero | gzip > messages.gz; tar cf 0 good; for n in 0 1 2; do tar cf $((n+1)) $n; done"
        )
        #expect(
            try folder.read("good", "messages.gz", with: reader { $0.limits.unpackedBytes = 1 << 20 }).hasRemark(
                "more than 1 MiB"
            )
        )
        #expect(try folder.read("good", "3", with: reader { $0.limits.layers = 3 }).hasRemark("more than 3 layers"))
        #expect(try folder.read("good", ".", with: reader { $0.limits.files = 2 }).hasRemark("the limit is 2 files"))
        #expect(
            try folder.read("good", ".", with: reader { $0.limits.directoryDepth = 0 }).hasRemark("directories deep")
        )
    }

    @Test func theNewestEventsAreKept() throws {
        let lines = history(of: 1, among: 2, rings: 300)
        let text = lines.map { Format.syslog.line($0.message, host: "a", at: $0.time) }.joined()
        let log = try reader { $0.limits.keptBytes = 50_000 }.read(["a": text])
        #expect(log.events.count < 200 && log.events.last?.line == lines.count)
        #expect(log.hasRemark("events before line \(log.events[0].line) were dropped"))
        let whole = try reader().read(["a": text])
        #expect(whole.droppedEvents == 0 && log.droppedEvents + log.events.count == whole.events.count)
    }

    @Test func floodsAreThinned() throws {
        let text = (0..<Int64(100)).map {
            Format.syslog.line("[TOTEM ] Retransmit List: \($0)", host: "a", at: start + $0 / 50 * second)
        }
        .joined()
        let log = try reader().read(["a": text])
        #expect(log.events.count == 2 * Repeats.floodLimit && log.events.reduce(0) { $0 + $1.count } == 100)
    }

    @Test func unusableInputIsExplained() throws {
        for (text, remedy) in [
            ("LPKSHHRH\0\0", "journalctl --file"), ("totem {\n}\n", "no line in a known log format"),
            ("Hello all: my cluster failed.\nerror messages follow\n", "no line in a known log format"),
        ] {
            let error = #expect(throws: LogError.self) { try reader().read(["file": text]) }
            #expect(error?.description.contains(remedy) == true, "\(text)")
        }
        #expect(throws: LogError("/nonexistent/log: No such file or directory")) {
            try reader().read([LogInput(path: "/nonexistent/log")])
        }
    }

    @Test func aTextWithoutALogLineIsRefusedAsALog() throws {
        let folder = try TemporaryFolder()
        try folder.put("pasted", "A processor failed, forming new configuration.\n")
        try folder.shell(#"gzip -k pasted; printf '\1\2\3 binary, but without a null byte' > binary"#)
        for name in ["pasted", "pasted.gz"] {
            #expect(LogInput.holdsLogs("\(folder.path)/\(name)"))
            let error = #expect(throws: LogError.self) { try folder.read(name) }
            #expect(error?.description.contains("a line needs its time") == true)
        }
        #expect(!LogInput.holdsLogs("\(folder.path)/binary"))
    }

    @Test func capturesAreNotLogs() throws {
        let folder = try TemporaryFolder()
        try folder.put("log", "-- Journal begins --\n" + logText(of: 1))
        try folder.shell(#"(printf '\324\303\262\241\2\0\4\0\n'; cat log) > pcap; gzip -k log pcap; : > empty"#)
        #expect(
            ["log", "log.gz", "pcap", "pcap.gz", "empty", "absent"].filter {
                LogInput.holdsLogs("\(folder.path)/\($0)")
            } == [
                "log", "log.gz",
            ]
        )
    }

    @Test func anArgumentMayNameTheNode() throws {
        let folder = try TemporaryFolder()
        try folder.put("a=b", "Dec 26 14:00:00 notice  [TOTEM ] FAILED TO RECEIVE\n")
        #expect(LogInput(argument: "\(folder.path)/a=b").node == nil)
        #expect(try reader().read([LogInput(argument: "5=\(folder.path)/a=b")]).nodes == ["node 5": 5])
    }

    @Test(arguments: 0..<UInt64(10))
    func linesDoNotDependOnHowBytesArrive(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let lengths = [0, 1, 80, ByteStream.capacity - 1, ByteStream.capacity, 2 * ByteStream.capacity + 1]
        var lines: [[UInt8]] = []
        var rest: ArraySlice<UInt8> = []
        for byte in UInt8(1)...9 {
            lines.append([UInt8](repeating: byte, count: lengths.shuffled(using: &random)[0]))
            rest += [UInt8](repeating: 0, count: Int.random(in: 0...300, using: &random))
            rest += lines[lines.count - 1]
            rest.append(10)
        }
        // The last line has no newline.
        lines.append([65])
        rest.append(65)
        let stream = ByteStream { room in
            let count = min(room.count, rest.count, Int.random(in: 1...40000, using: &random))
            rest.prefix(count).withUnsafeBytes { room.copyMemory(from: $0) }
            rest = rest.dropFirst(count)
            return count
        }
        var read: [[UInt8]] = []
        while let line = try stream.nextLine() { read.append(Array(line)) }
        let isSame = read == lines.map { Array($0.prefix(ByteStream.capacity)) }
        #expect(isSame, "\(read.map(\.count)), not \(lines.map(\.count))")
    }
}
