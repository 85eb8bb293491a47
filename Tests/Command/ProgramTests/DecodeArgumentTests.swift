import Foundation
import TestSupport
import Testing

/// `ringbridge decode` with the arguments that people know from tshark and tcpdump.
@Suite(.slow) struct DecodeArgumentTests {
    static let folder = "\(TestSupport.folder)/../Tests/Captures"

    /// Runs the program in the folder of small captures and returns its exit status, output and errors.
    static func run(_ arguments: [String], zone: String = "UTC") throws -> (
        status: Int32, output: String, errors: String
    ) {
        let process = Process()
        let (output, errors) = (Pipe(), Pipe())
        process.executableURL = URL(fileURLWithPath: BuiltProgram.path)
        process.arguments = arguments
        process.environment = ProcessInfo.processInfo.environment.merging(["TZ": zone]) { $1 }
        process.currentDirectoryURL = URL(fileURLWithPath: folder)
        process.standardInput = FileHandle.nullDevice
        process.standardOutput = output
        process.standardError = errors
        try process.run()
        // What is written here fits into a pipe.
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        let complaint = String(decoding: errors.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        return (process.terminationStatus, text, complaint)
    }

    @Test(arguments: ["-n -r token.pcap", "-nr token.pcap", "-l -rtoken.pcap", "-c5 token.pcap", "-nlc5 token.pcap"])
    func oneLine(_ arguments: String) throws {
        let result = try Self.run(["decode"] + arguments.split(separator: " ").map(String.init))
        #expect(
            result.status == 0 && result.output.hasSuffix("token  1.13 seq 7 token_seq 100 aru 7\n"),
            "\(result.errors)"
        )
    }

    @Test func valuesBehindTheirLetters() throws {
        let result = try Self.run(["decode", "-Tfields", "-eframe.number", "-eframe.time", "token.pcap"])
        #expect(result.output == "1\tDec 18, 2026 21:06:40.000000000 UTC\n")
        #expect(
            try Self.run(["decode", "-t", "ad", "token.pcap"]).output.hasPrefix(
                "1      2026-12-18 21:06:40.000000000  "
            )
        )
        let opened = try Self.run(["decode", "-O", "data", "token.pcap"]).output
        #expect(opened.contains("\n    totem\n") && !opened.contains("token_seq:"))
    }

    @Test(arguments: [
        ("-t ad", "2026-12-18 21:06:40"), ("--local-time", "2026-12-19 02:36:40"), ("-V --local-time -t a", "02:36:40"),
    ])
    func localTimeOnlyOnRequest(_ options: String, _ time: String) throws {
        let result = try Self.run(
            ["decode", "token.pcap"] + options.split(separator: " ").map(String.init),
            zone: "IST-5:30"
        )
        #expect(result.output.hasPrefix("1      \(time).000000000  "), "\(result.errors)")
    }

    @Test(arguments: [
        ("decode --bogus", "--bogus"), ("decode -c 0 -T fields --bogus=1 token.pcap", "--bogus"),
        ("decode -i lo --color x", "--color"),
        ("decode -T nothing --bogus", "--bogus"), ("analyze -V", "-V"),
    ])
    func anUnknownOptionComesFirst(_ arguments: String, _ option: String) throws {
        let result = try Self.run(arguments.split(separator: " ").map(String.init))
        #expect(
            result.status == 2 && result.errors.contains(/option '?\-/) && result.errors.contains(option),
            "\(result.errors)"
        )
    }

    /// What cannot be done is called by its name, with the way to go.
    @Test(arguments: [
        (["-Q", "x"], "there is no option -Q"), (["-i", "lo", "udp port 5405"], "pass a capture filter with -f"),
        (["-q", "-z", "conv,udp", "token.pcap"], "`-z conversations`"),
        (["-Y", "corosync_totemsrp", "token.pcap"], "here it is totem"),
        (["-i", "a", "-i", "a"], "-i a is given twice"),
        (["--local-time", "-t", "u", "token.pcap"], "-t a or -t ad"),
        (["gone\u{202E}.pcap"], "gone\\xe2\\x80\\xae.pcap"),
    ])
    func refusals(_ arguments: [String], _ advice: String) throws {
        let result = try Self.run(["decode"] + arguments)
        #expect(result.status == 2 && result.output.isEmpty && result.errors.contains(advice), "\(result.errors)")
    }

    /// One cut file does not take the others with it.
    @Test func mergeWithACutFile() throws {
        let result = try Self.run(["decode", "merge-a.pcap", "merge-b-cut.pcap", "merge-c.pcap"])
        #expect(result.status == 2 && result.output.split(separator: "\n").count == 7)
        let complaint =
            "merge-b-cut.pcap: after frame 1, at byte 139: the file ends inside a packet; continuing with the other files"
        #expect(result.errors == "ringbridge: \(complaint)\n")
    }

    /// What `-w` writes can be read again.
    @Test func writesPackets() throws {
        let folder = try TemporaryFolder()
        let path = "\(folder.path)/tokens.pcap"
        let written = try Self.run(["decode", "-r", "icmp.pcap", "-Y", "totem", "-w", path])
        #expect(written.status == 0 && written.output.isEmpty, "\(written.errors)")
        #expect(try Self.run(["decode", path]).output.split(separator: "\n").count == 1)
    }

    /// `--html` writes a page beside the report, and never over a recording.
    @Test func writesAPage() throws {
        let folder = try TemporaryFolder()
        let path = "\(folder.path)/report.html"
        for _ in 0..<2 {
            let result = try Self.run(["analyze", "--html", path, "token.pcap"])
            #expect(result.status == 0 && result.output.hasPrefix("1 packets"), "\(result.errors)")
            #expect(try String(contentsOfFile: path, encoding: .utf8).hasSuffix("</html>\n"))
        }
        let capture = "\(folder.path)/mine.pcap"
        try FileManager.default.copyItem(atPath: "\(Self.folder)/token.pcap", toPath: capture)
        let refused = try Self.run(["analyze", "--html", capture, "token.pcap"])
        #expect(refused.status == 2 && refused.errors.contains("is not an HTML page"), "\(refused.errors)")
        #expect(try Self.run(["decode", capture]).status == 0)
    }
}
