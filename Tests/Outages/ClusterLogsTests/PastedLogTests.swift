import ClusterLogs
import EngineKit
import TestSupport
import Testing

/// Logs that were mangled by pasting yield the same events as the clean file.
struct PastedLogTests {
    private static func clean(_ format: Format) -> [String] {
        logText(of: 1, format).split(separator: "\n").map(String.init)
    }

    private func facts(_ log: ClusterLog) -> [String] { log.events.map { "\($0.time) \($0.node ?? 0) \($0.kind)" } }

    private func expectSame(_ bytes: [UInt8], as format: Format, _ comment: Comment) throws {
        let expected = facts(try reader().read(["paste": logText(of: 1, format)]))
        #expect(expected.count == 8)
        #expect(facts(try reader().read(files: [("paste", bytes)])) == expected, comment)
    }

    private static func wrapped(_ line: String, at column: Int) -> [String] {
        var lines = [""]
        for word in line.split(separator: " ") {
            if lines[lines.count - 1].count + word.count >= column { lines.append("") }
            lines[lines.count - 1] += (lines[lines.count - 1].isEmpty ? "" : " ") + word
        }
        return lines
    }

    @Test(arguments: ["", "elm corosync notice: "]) func shortenedAndExtendedHeaders(_ header: String) throws {
        let line = "Jan 07 03:14:33 \(header)[TOTEM] A processor failed, forming new configuration.\n"
        #expect(try reader().read(["paste": line]).events.map(\.kind) == [.tokenLost])
    }

    @Test func markdownsEscapes() throws {
        let text = logText(of: 1).replacing("[", with: "\\[").replacing("]", with: "\\]")
        try expectSame(Array(text.utf8), as: .syslog, "\(text)")
    }

    /// Any combination of a prefix, spaces, an order, line ends and an encoding.
    @Test(arguments: [Format.standardError, .logFile, .syslog, .rsyslog, .journalISO, .journalFull], 0..<UInt64(25))
    func disguises(_ format: Format, seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        func pick<Choice>(_ choices: Choice...) -> Choice { choices.shuffled(using: &random)[0] }
        let prefix = pick(
            "",
            "    ",
            "\t",
            "> ",
            ">>> ",
            "N:",
            "N-",
            "    N\t",
            "N ",
            "N: ",
            "var/log/messages:N:",
            "\u{1B}[32mN\u{1B}[m:"
        )
        let space = pick(nil, " ", "\u{A0}")
        var lines = Self.clean(format).enumerated().map { number, line in
            let start = prefix.split(separator: "N", omittingEmptySubsequences: false).joined(
                separator: "\(number + 96)"
            )
            return start + (space.map { line.split(separator: " ").joined(separator: $0) } ?? line)
        }
        if pick(true, false) { lines.reverse() }
        let text = lines.joined(separator: pick("\n", "\r\n", "\n\n"))
        let units = ("\u{FEFF}" + text).utf16.map { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        let bytes = pick(
            Array(text.utf8),
            Array(("\u{FEFF}" + text).utf8),
            Array(units.joined()),
            units.flatMap { $0.reversed() }
        )
        try expectSame(bytes, as: format, "\(text)")
    }

    @Test(arguments: [Format.syslog, .rsyslog, .logFile], [66, 72, 78]) func aMailWrapsLines(
        _ format: Format,
        column: Int
    ) throws {
        let quoted = Self.clean(format).flatMap { Self.wrapped($0, at: column) }.map { "> \($0)\n" }.joined()
        try expectSame(Array("Hello,\n\n\(quoted)\nAny idea?\n".utf8), as: format, "\(quoted)")
    }

    @Test func newestFirstKeepsTheYearAndTheBoot() throws {
        let text = """
            Jan 01 00:05:00 a corosync[1]: [MAIN  ] Corosync Cluster Engine 3.1.7 starting up
            Jan 01 00:04:00 a systemd[1]: Started something.
            -- Boot 1f --
            Dec 31 23:59:00 a corosync[1]: [TOTEM ] FAILED TO RECEIVE
            Dec 31 23:58:00 a systemd[1]: Started something.
            """
        let events = try reader { $0.year = 2026 }.read(["journal": text]).events
        #expect(events.map(\.kind) == [.failedToReceive, .booted, .started(version: "3.1.7")])
        #expect(events.map { ($0.time - events[0].time) / second } == [0, 300, 360])
    }

    @Test func aFunctionsNameIsSkipped() throws {
        let text = "Dec 26 14:00:00 [9] a corosync notice  [TOTEM ] totemsrp.c:21 memb_state_gather FAILED TO RECEIVE"
        #expect(try reader().read(["a": text]).events.map(\.kind) == [.failedToReceive])
    }

    @Test func filesOfOneHostInTwoZonesAreAligned() throws {
        let files: KeyValuePairs = [
            "a/corosync.log": logText(of: 1, .logFile), "a/messages": logText(of: 1, .syslog, zone: 330),
        ]
        let log = try reader().read(files)
        #expect(log.events.count == 8 && log.hasRemark("5 h 30 min 0.0 s ahead of the other logs of host1"))
    }

    @Test(.needs("python3")) func aSupportconfigHasLogsAndTheConfigurationInOneFile() throws {
        func section(_ title: String, _ text: String) -> String { "#==[ Log File ]======#\n# \(title)\n\(text)\n" }
        let text =
            section("/usr/sbin/crm_mon -1", String(repeating: "output\n", count: 500))
            + section("/etc/corosync/corosync.conf", "totem {}")
            + section("/var/log/cluster/corosync.log", logText(of: 1, .logFile))
            + section("/var/log/messages", logText(of: 1))
        let folder = try TemporaryFolder()
        try folder.put("scc_host1/ha.txt", text)
        try folder.shell("python3 -m zipfile -c all.zip scc_host1")
        for name in ["scc_host1/ha.txt", "all.zip"] {
            #expect(LogInput.holdsLogs("\(folder.path)/\(name)"))
            let log = try folder.read(name)
            #expect(
                log.events.count == 8 && log.events.first?.line == 509
                    && log.configurations.map(\.text) == ["totem {}\n"]
            )
        }
    }

    @Test(.needs("python3")) func theLimitsApplyToZipFiles() throws {
        let folder = try TemporaryFolder()
        try folder.put("good", logText(of: 1))
        try folder.shell(
            "head -c 3000000 /dev/zero > zeros; python3 -m zipfile -c 0 zeros good; python3 -m zipfile -c 1 0"
        )
        #expect(
            try folder.read("good", "0", with: reader { $0.limits.unpackedBytes = 1 << 20 }).hasRemark(
                "more than 1 MiB"
            )
        )
        #expect(try folder.read("good", "1", with: reader { $0.limits.layers = 1 }).hasRemark("more than 1 layers"))
        #expect(try folder.read("good", "0", with: reader { $0.limits.files = 1 }).hasRemark("the limit is 1 files"))
    }
}
