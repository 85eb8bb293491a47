import Captures
import Dissection
import TestSupport
import Testing
import TotemSecurity
import WireFormat

/// The output of `decode` for the DLM and the service manager in `captures/kernel` and `captures/dlm`.
@Suite struct RecordedDLMTests {
    static let locks = "kernel/07-dlm-locks.pcap"
    static let names = TestSupport.captureNames(prefix: "kernel/0") + TestSupport.captureNames(prefix: "dlm/")

    /// The frames of a capture, with the keys of `captures/dlm`.
    static func source(_ name: String) throws -> FrameSource {
        var source = try FrameSource(name)
        source.keys = try ["a", "b"].map {
            try SecurityKeyFile.load(path: TestSupport.path(of: "dlm/authkey-\($0).bin")).key
        }
        return source
    }

    /// The lines of `-V` for one frame, without indentation and positions.
    static func tree(_ source: FrameSource, frame: Int) -> [String] {
        var text = TextBuffer()
        source.dissect { if $0.frame == frame { TreeRenderer().append($0, to: &text) } }
        return String(decoding: text.bytes, as: UTF8.self).split(separator: "\n").map { line in
            String(line.drop { $0 == " " }.split(separator: "  [")[0])
        }
    }

    /// The fields of that frame that are shown as values.
    static func setFields(_ source: FrameSource, frame: Int) -> String {
        let header: Set<Substring> = ["version", "cmd", "length", "lockspace"]
        return tree(source, frame: frame).drop { $0 != "dlm" }.dropFirst().filter {
            !$0.hasSuffix("(not set)") && !$0.hasSuffix(": ")
        }
        .map { $0.prefix { $0 != ":" } }.filter { !header.contains($0) }.joined(separator: " ")
    }

    /// Each record of a capture: its line, its fields that are numbers, and the address of its sender.
    static func records(_ name: String, _ body: (String, [String: Int64], Decapsulation) -> Void) throws {
        try FrameSource(name).dissect { packet in
            guard packet.dialect == nil, !packet.carries.isEmpty else { return }
            let lines = String(decoding: packet.detail.bytes, as: UTF8.self).split(separator: ", dlm.")
            for (carried, line) in zip(packet.carries, lines) {
                var numbers: [String: Int64] = [:]
                for node in packet.tree.nodes[carried.nodes] {
                    if case .field(.unsigned(let number)) = node.kind {
                        numbers["\(node.name)"] = Int64(truncatingIfNeeded: number)
                    }
                    if case .field(.signed(let number)) = node.kind { numbers["\(node.name)"] = number }
                }
                body("\(carried.message) \(line)", numbers, packet.content)
            }
        }
    }

    /// The clients' own output for these frames is in 07-dlm-locks.log.
    @Test func linesSayWhatSendersSet() throws {
        let frames = try FrameSource(Self.locks).decoded()
        let expected = [
            82: "dlm.lock-reply lkid 0x1035d status 0 granted", 93: "dlm.lock-reply lkid 0x10103 status 0 node 1",
            229: "dlm.lock-reply lkid 0x101ca status -11 (EAGAIN)", 237: "dlm.send-bast lkid 0x102ca mode PR",
            238: "dlm.lock-reply lkid 0x1021e status 0 waiting", 247: "dlm.rem-resdata beta",
            271: "dlm.lock-grant lkid 0x103de",
            281: "dlm.unlock-request lkid 0x1021e", 282: "dlm.lock-reply lkid 0x1021e status -65538 (EUNLOCK)",
            105: "dlm.query-reply lkid 0x103d7 2 locks", 253: "dlm.query-reply lkid 0x10009 3 locks",
        ]
        for (frame, line) in expected {
            #expect(frames[frame - 1].summary.replacing(" lockspace 0x1000002", with: "") == line)
        }
    }

    @Test(arguments: [
        (80, "flags lkid remlkid remparid request.flags pid rqmode asts lvb name"),
        (87, "flags lkid remlkid remparid request.flags range_start range_end pid rqmode asts lvb name"),
        (82, "flags lkid lockstate status reply.lkid reply.flags lvbseq lvb"),
        (89, "flags lkid lockstate status reply.lkid reply.flags lvbseq"),
        (93, "flags lkid nodeid status"), (229, "flags lkid lockstate status reply.lkid"),
        (237, "flags lkid remlkid status rqmode"),
        (247, "flags name"), (271, "flags lkid remlkid request.flags lvbseq lvb"), (282, "flags lkid status"),
    ])
    func unsetFieldsAreMarked(_ frame: Int, _ fields: String) throws {
        #expect(Self.setFields(try FrameSource(Self.locks), frame: frame) == fields)
    }

    /// The replies list the locks that the querying client printed.
    @Test(arguments: ["07-dlm-locks", "07b-dlm0-locks"]) func queryRepliesAreRead(_ name: String) throws {
        let printed = try TestSupport.text(of: "kernel/\(name).log.gz").split(separator: "\n").filter {
            $0.contains(" mstlkid ")
        }
        .map { $0.split(separator: " ").dropFirst(3).prefix(8).joined(separator: " ") }
        var read: [String] = []
        try FrameSource("kernel/\(name).pcap").dissect { packet in
            guard "\(packet.message)" == "dlm.query-reply" else { return }
            #expect(packet.notes.strings.contains { $0.hasPrefix("the list of locks lacks its end") })
            var lock = ""
            for node in packet.tree.nodes.drop(while: { "\($0.name)" != "locks" }) {
                guard case .field(.unsigned(let number)) = node.kind else { continue }
                switch "\(node.name)" {
                case "lkid": lock = "lkid 0x\(String(number, radix: 16))"
                case "mstlkid": lock += " mstlkid 0x\(String(number, radix: 16))"
                case "node": lock += " node \(number)"
                case "ownpid": read.append("\(lock) pid \(number)")
                default: break
                }
            }
        }
        #expect(read.count == 8 && read == printed)
    }

    @Test func joinRepliesHaveNoLevel() throws {
        let source = try FrameSource("kernel/05-service-groups.pcap")
        let replies = source.decoded().filter { $0.message == "sm-join-rep" }
        #expect(
            replies.count == 16
                && replies.allSatisfy { !$0.summary.contains("fence") && !$0.summary.contains("group 0x0 ") }
        )
        #expect(replies.contains { $0.summary.hasPrefix("SM-JOIN-REP group 0x3") })
        #expect(Self.tree(source, frame: 15).contains("level: 0 (not set)"))
    }

    @Test(.slow, arguments: names) func everythingIsReadAndListed(_ name: String) throws {
        var seen: Set<String> = []
        try Self.source(name).dissect { packet in
            #expect(packet.problems.isEmpty, "frame \(packet.frame): \(packet.problems.strings)")
            if packet.content.kind == .segment, packet.content.length == 0, packet.notes.isEmpty {
                #expect("\(packet.message)" == "other")
            }
            guard packet.dialect == nil, seen.insert("\(packet.message)").inserted else { return }
            #expect(DisplayFilterTests.catalogue.gaps(in: packet) == [], "frame \(packet.frame)")
        }
    }

    /// A grant, or a reply that grants, has the mode that its receiver asked for, and a bast has one that conflicts
    /// with the lock's.
    @Test(.slow, arguments: ["dlm/guard-fence-recovery.pcap", "dlm/join-5.10-6.12.pcap", "dlm/join-sctp.pcap"])
    func modesAreThoseOfTheConversation(_ name: String) throws {
        let modes = ["NL", "CR", "CW", "PR", "PW", "EX"]
        var asked: [String: Int64] = [:]
        var (grants, basts) = (0, 0)
        try Self.records(name) { line, numbers, content in
            func key(_ address: IPAddress?, _ lock: String) -> String {
                "\(address?.description ?? "") \(numbers["lockspace"] ?? 0) \(numbers[lock] ?? 0)"
            }
            #expect(!line.contains("mode IV"), "\(line)")
            let mode = modes.firstIndex { line.contains(" mode \($0)") }.map { Int64($0) }
            switch line.prefix(while: { $0 != " " }) {
            // A directory node that is also the master treats a lookup as the request.
            case "dlm.msg-request", "dlm.msg-convert", "dlm.msg-lookup":
                asked[key(content.source, "lkid")] = numbers["rqmode"]
            case "dlm.msg-grant", "dlm.msg-request-reply", "dlm.msg-convert-reply":
                guard numbers["result"] == 0, let wanted = asked[key(content.destination, "remid")] else { return }
                // ALTMODE: the master may grant another mode if the request allows it.
                #expect(mode == wanted || (numbers["sbflags"] ?? 0) & 4 != 0, "\(line)")
                grants += 1
            case "dlm.msg-bast":
                #expect(mode != nil && mode != 0 && mode == numbers["bastmode"], "\(line)")
                basts += 1
            default: break
            }
        }
        #expect(grants > 30 && basts > 30)
    }

    @Test(.slow) func resultsAndNamesAreSpelledOut() throws {
        var lines: [String] = []
        try Self.records("dlm/guard-fence-recovery.pcap") { line, _, _ in lines.append(line) }
        #expect(lines.contains { $0.hasSuffix("mode EX result -115 (EINPROGRESS)") })
        #expect(lines.contains { $0.hasPrefix("dlm.msg-unlock-reply") && $0.hasSuffix("result -65538 (EUNLOCK)") })
        #expect(lines.contains { $0.hasPrefix("dlm.rcom-status-reply") && $0.contains("(NODES,NODES_ALL") })
        #expect(!lines.contains { $0.contains("result -") && !$0.hasSuffix(")") })
        let source = try FrameSource("dlm/guard-fence-recovery.pcap")
        let reply = try #require(
            source.decoded().first { $0.message == "dlm.rcom-names-reply" && $0.summary.hasSuffix(" names 20") }
        )
        let tree = Self.tree(source, frame: reply.frame)
        // GFS2 names a lock by its type and number, in 24 characters.
        #expect(tree.contains { $0.wholeMatch(of: /name: +\d+ +[0-9a-f]+/) != nil && $0.count == 30 })
        #expect(tree.contains("names_end: 65535 (last)"))
    }

    /// The packets match what the daemons logged when node 3 was fenced.
    @Test(.slow) func fencingIsAsLogged() throws {
        let journal = try TestSupport.text(of: "dlm/guard-fence-recovery.journal.gz")
        let logged = try #require(journal.firstMatch(of: /fence status (\d+) receive (\d+) from (\d+) walltime (\d+)/))
        let source = try Self.source("dlm/guard-fence-recovery.pcap")
        let frames = source.decoded().filter { $0.notes.contains { $0.hasPrefix("dlm_controld: ") } }
        let first = try #require(frames.first)
        #expect(first.notes.contains("dlm_controld: fence_result node \(logged.1) result \(logged.2)"))
        let tree = Self.tree(source, frame: first.frame)
        #expect(tree.contains("nodeid: \(logged.3)") && tree.contains("walltime: \(logged.4)"))
        let starts = frames.flatMap(\.notes).filter { $0.hasPrefix("dlm_controld: start") }
        #expect(
            starts.count == 6
                && starts.allSatisfy { $0.hasSuffix("members {1,2} joined 0 removed 1 failed 1 HAVEPLOCK") }
        )
    }

    @Test(.slow, arguments: [locks, "dlm/join-sctp.pcap", "dlm/last-node-6.12.pcap"]) func linesFitTheSchema(
        _ name: String
    )
        throws
    {
        let schema = try JSONSchema(contentsOfFile: "\(TestSupport.folder)/../docs/schema/decode-1.json")
        var seen: Set<String> = []
        let objects = try NDJSONTests.objects(of: try Self.source(name)) {
            seen.insert("\($0.message) \($0.notes.strings.last?.prefix(20) ?? "")").inserted
        }
        for object in objects {
            #expect(schema.complaints(about: object).prefix(3) == [], "\(object["frame"]?.number ?? "")")
        }
    }
}
