import EngineKit
import Foundation
import Laboratory
import LaboratorySupport
import TestSupport
import Testing

@Suite(.slow, Lanes(3), .needsLaboratory)
struct LineProtocolTests {
    private struct Reply: Decodable {
        var error, disk: String?
        var `init`: Int32?
        var enter, enterNetwork: [String]?
        var processes: [HostProcess]?

        init(_ line: String) throws { self = try JSONDecoder().decode(Reply.self, from: Data(line.utf8)) }
    }

    /// A running `ringbridge-lab`, which is built beside the test runner.
    private struct Program {
        let process: TestProcess

        init(directory: String) throws {
            let runner = URL(
                fileURLWithPath: try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
            )
            process = try TestProcess(
                "ringbridge-lab",
                [runner.deletingLastPathComponent().path + "/ringbridge-lab", directory]
            )
        }

        /// Sends a request that has to succeed.
        @discardableResult
        func ask(_ request: String) throws -> Reply {
            let known = process.lines.count
            try process.write(request)
            try #require(waitUntil { process.lines.count > known }, "no reply to \(request): \(process.errorLines)")
            let reply = try Reply(process.lines[known])
            try #require(reply.error == nil, "\(request)")
            return reply
        }
    }

    private static let setUp = [
        #"{"op":"switch","networks":2}"#, #"{"op":"add","host":"node1","number":1,"interfaces":[["10.83.0.1/24"]]}"#,
        #"{"op":"boot","host":"node1","root":null,"prefix":null,"layers":[]}"#,
    ]

    @Test func everyRequestActsOnTheHost() throws {
        let folder = try TemporaryFolder()
        let program = try Program(directory: folder.path)
        let replies = try Self.setUp.map(program.ask)
        let enter = try #require(replies[2].enter)
        #expect(try run(#require(replies[0].enter) + ["ip", "-brief", "link"]).contains("br1"))
        #expect(replies[1].disk == folder.path + "/node1")
        #expect(try run(#require(replies[2].enterNetwork) + ["ip", "-brief", "address"]).contains("10.83.0.1/24"))

        let started = try TestProcess("sleeper", ["sleep", "600"], entering: enter)
        func processes() throws -> [HostProcess] {
            try #require(program.ask(#"{"op":"processes","host":"node1"}"#).processes)
        }
        try #require(try waitUntil { try processes().map(\.arguments) == [["sleep", "600"]] })
        let sleeper = try #require(try processes().first).pid
        try program.ask(#"{"op":"pause","host":"node1"}"#)
        #expect(waitUntil { state(of: sleeper) == "T" })
        try program.ask(#"{"op":"resume","host":"node1"}"#)
        #expect(waitUntil { state(of: sleeper) == "S" })
        try program.ask(#"{"op":"cable","host":"node1","network":0,"plugged":false}"#)
        let index = try run(enter + ["cat", "/sys/class/net/eth0/ifindex"])
        try program.ask(#"{"op":"replug","host":"node1"}"#)
        #expect(try run(enter + ["cat", "/sys/class/net/eth0/ifindex"]) != index)
        #expect(try run(enter + ["cat", "/sys/class/net/eth0/carrier"]) == "0\n")
        try program.ask(#"{"op":"power-off","host":"node1"}"#)
        #expect(try processes().isEmpty && state(of: sleeper) == nil)
        withExtendedLifetime((folder, started)) {}
    }

    @Test(arguments: [true, false])
    func nothingOutlivesTheProgram(isKilled: Bool) throws {
        let observer = try Bench()
        let witness = try observer.addHost(1).boot()
        let directory = observer.folder.path + "/observed"
        let program = try Program(directory: directory)
        let replies = try Self.setUp.map(program.ask)
        let (enterSwitch, enter) = (try #require(replies[0].enter), try #require(replies[2].enter))
        let sleepers = try [enterSwitch, enter].map { try TestProcess("sleeper", ["sleep", "600"], entering: $0) }
        let pids = try sleepers.map { try #require($0.identifier) } + [#require(replies[2].`init`)]
        try program.ask(#"{"op":"pause","host":"node1"}"#)
        // A veth pair disappears with the network namespace of either end.
        for (index, prefix) in [enterSwitch, try #require(replies[2].enterNetwork)].enumerated() {
            try run(
                prefix + [
                    "ip", "link", "add", "type", "veth", "peer", "name", "witness\(index)", "netns",
                    "/proc/\(witness.initPID)/ns/net",
                ]
            )
        }
        func witnesses() throws -> Int { try witness.shell("ls /sys/class/net").ranges(of: "witness").count }
        try #require(try witnesses() == 2)

        if isKilled { program.process.kill(SIGKILL) } else { try program.process.closeInput() }
        #expect(waitUntil { !program.process.isRunning && pids.allSatisfy { state(of: $0) == nil } })
        #expect(try waitUntil { try witnesses() == 0 })
        #expect(FileManager.default.fileExists(atPath: directory + "/node1/var/log"))
        withExtendedLifetime((observer, sleepers)) {}
    }

    @Test func errorsNameTheCause() throws {
        let folder = try TemporaryFolder()
        var laboratory = LineProtocol(directory: folder.path)
        let conversation: [(request: String, error: String?)] = [
            (Self.setUp[1], #"there is no switch yet; the first request must be "switch""#),
            (#"{"op":"switch","networks":0}"#, "a switch has 1 to 16 networks, not 0"),
            (#"{"op":"switch","networks":"2"}"#, #""networks" has the wrong type; see ringbridge-lab --help"#),
            (Self.setUp[0], nil),
            (Self.setUp[0], "the switch exists already"),
            (Self.setUp[2], "there is no host node1; add it first"),
            (Self.setUp[1], nil),
            (#"{"op":"replug","host":"node1"}"#, "node1 is off; boot it first"),
            (#"{"op":"cable","host":"node1","network":0}"#, #"the request "cable" needs "plugged""#),
            (#"{"op":"cable","host":"node1","network":1,"plugged":true}"#, "node1 has no interface on network 1"),
        ]
        for (request, error) in conversation { #expect(try Reply(laboratory.reply(to: request)).error == error) }
        withExtendedLifetime(folder) {}
    }

    // MARK: Malformed requests

    /// Valid requests after `setUp`, as keys with their JSON values.
    private static let validRequests: [[(key: String, value: String)]] =
        [
            [("op", #""add""#), ("host", #""node2""#), ("number", "2"), ("interfaces", #"[["10.83.0.2/24"]]"#)],
            [("op", #""cable""#), ("host", #""node1""#), ("network", "0"), ("plugged", "false")],
        ]
        + ["boot", "power-off", "pause", "resume", "replug", "processes"].map {
            [("op", "\"\($0)\""), ("host", #""node1""#)]
        }

    /// JSON values that are wrong for a key.
    private static func wrongValues(for key: String) -> [String] {
        let addresses = [
            "10.83.0.2", "10.83.0.2/33", "10.83.0.256/24", "fd83::2/129", "10.83.0.2/+4", "/",
            #"10.83.0.2/24\nlink del lo"#,
        ]
        let names = [
            "", ".", "..", "../node2", "node 2", "-node2", "nöde", #"node\u00002"#, "shared",
            String(repeating: "n", count: 64),
        ]
        let particular: [String] =
            switch key {
            case "op": [#""switch""#, #""Boot""#, #""""#, "1"]
            case "host": names.map { "\"\($0)\"" } + ["1"]
            case "number": ["0", "1", "-1", "256", "2.5", "1e99", #""2""#]
            case "network": ["-1", "1", "9223372036854775807", #""0""#]
            case "interfaces": addresses.map { "[[\"\($0)\"]]" } + ["[[],[],[]]", #"["10.83.0.2/24"]"#, "[[null]]"]
            default: ["0", #""false""#]
            }
        return particular + ["null", "{}"]
    }

    /// A valid request with one defect, or noise.
    private static func malformedRequest(using random: inout RandomSource) -> String {
        var fields = validRequests.randomElement(using: &random)!
        func text() -> String { "{" + fields.map { "\"\($0.key)\":\($0.value)" }.joined(separator: ",") + "}" }
        let place = fields.indices.randomElement(using: &random)!
        switch Int.random(in: 0..<8, using: &random) {
        case 0:
            return String(
                decoding: (0..<Int.random(in: 0..<60, using: &random)).map { _ in
                    UInt8.random(in: 0...255, using: &random)
                },
                as: UTF8.self
            )
        case 1: return String(text().prefix(Int.random(in: 0..<text().count, using: &random)))
        case 2: fields.remove(at: place)
        case 3:
            let key = ["root", "prefix", "layers", "binds"].randomElement(using: &random)!
            let path = [#""""#, #""relative""#, #""/nonexistent/ringbridge""#, #""/\u0000""#, "7"].randomElement(
                using: &random
            )!
            fields = [("op", #""boot""#), ("host", #""node1""#), (key, key.hasSuffix("s") ? "[\(path)]" : path)]
        default: fields[place].value = wrongValues(for: fields[place].key).randomElement(using: &random)!
        }
        return text()
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func malformedRequestsAreRefusedAndChangeNothing(seed: UInt64) throws {
        let folder = try TemporaryFolder()
        var laboratory = LineProtocol(directory: folder.path + "/laboratory")
        let enter = try #require(try Self.setUp.map { try Reply(laboratory.reply(to: $0)) }[2].enter)
        func snapshot() throws -> [String] {
            // The command prefix works only as long as the host has not been powered off.
            try FileManager.default.subpathsOfDirectory(atPath: folder.path).sorted()
                + [run(enter + ["cat", "/sys/class/net/eth0/ifindex", "/sys/class/net/eth0/carrier"])]
        }
        let before = try snapshot()
        var random = RandomSource(seed: seed)
        for _ in 0..<1000 {
            let request = Self.malformedRequest(using: &random)
            let line = laboratory.reply(to: request)
            try #require(
                try !line.utf8.contains(UInt8(ascii: "\n")) && Reply(line).error?.isEmpty == false,
                "\(request) gets \(line)"
            )
        }
        #expect(try snapshot() == before)
        #expect(
            try Reply(laboratory.reply(to: #"{"op":"add","host":"node2","number":2,"interfaces":[]}"#)).error == nil
        )
    }
}
