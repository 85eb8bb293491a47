import TestSupport
import Testing
import WireFormat

@testable import Dissection

/// The XML of Pacemaker's messages, read by element.
@Suite struct PacemakerContentTests {
    /// The notes of the frames that match.
    private func notes(_ capture: String, _ expression: String) throws -> [Int: String] {
        var filter = try DisplayFilter(expression, catalogue: DisplayFilterTests.catalogue)
        var notes: [Int: String] = [:]
        let source = try FrameSource(path: SmallCaptures.path("pacemaker-\(capture).pcap.gz"))
        source.dissect(selection: FieldSelection(filter.references)) { packet in
            #expect(packet.problems.isEmpty)
            guard filter.admits(packet) else { return }
            #expect(DisplayFilterTests.catalogue.gaps(in: packet).isEmpty)
            notes[packet.frame] = packet.notes.strings.joined(separator: "\n")
        }
        return notes
    }

    private func summary(_ xml: String) throws -> String { try summary(Array(xml.utf8)) }

    private func summary(_ xml: [UInt8]) throws -> String {
        var content = PacemakerContent()
        var text = TextBuffer()
        try xml.withUnsafeBytes { bytes in
            try content.read(bytes, ByteRange(start: 0, count: bytes.count))
            text.append(content, in: bytes)
        }
        return String(decoding: text.bytes, as: UTF8.self)
    }

    @Test(.slow) func fourFencesFailAndTheFifthSucceeds() throws {
        let filter = #"pacemaker.operation == "st_notify" && pacemaker.item.result == "#
        let failed = try notes("fence-fails", filter + "failed")
        #expect(failed.count == 4 && failed.values.allSatisfy { $0.contains("result=failed rc=-") })
        #expect(try Array(notes("fence-fails", filter + "ok").keys) == [2016])
    }

    @Test func anAttributeKeepsItsOwnValue() throws {
        let note = try #require(notes("locked-out", #"pacemaker.item.value == "7""#)[662])
        #expect(note.contains("attr_name=last-failure-web#start_0 node=node3; attr_name=#attrd-protocol attr_value=7"))
    }

    @Test func aFailedStartNamesItsResource() throws {
        let failed = try notes("resource-down", #"pacemaker.item.resource == "web" && pacemaker.item.result == failed"#)
        for node in 1...3 {
            #expect(failed.values.contains { $0.contains("resource=web action=start node=node\(node) result=failed") })
        }
    }

    @Test func aJoinTellsTheVersionsOfTheNodeAndOfItsCIB() throws {
        let joins = try notes(
            "fence-fails",
            #"pacemaker.feature_set == "3.20.0" && pacemaker.cib_feature_set == "3.16.1""#
        )
        #expect(joins.values.contains { $0.contains("join_request feature_set=3.20.0 schema=pacemaker-3.9") })
    }

    @Test(arguments: [
        ("interval='0' rc-code='0' op-status='0' transition-key='1:2:7:u'", "ok"),
        ("interval='0' rc-code='5' op-status='0' transition-key='1:2:7:u'", "failed rc=5"),
        ("interval='9' rc-code='7' op-status='0' transition-key='1:2:0:u'", "failed rc=7"),
        ("interval='9' rc-code='191' op-status='0' transition-key='1:2:8:u'", "ok rc=191"),
        ("interval='9' rc-code='0' op-status='0' transition-key='1:2:8:u'", "failed"),
        ("rc-code='193' op-status='-1'", "pending"), ("rc-code='0' op-status='1'", "cancelled"),
        ("rc-code='0' op-status='2'", "failed"),
    ])
    func aMonitorIsJudgedByWhatWasExpected(attributes: String, result: String) throws {
        let text = try summary("<lrm_rsc_op operation='monitor' operation_key='my_db_monitor_9' \(attributes)/>")
        #expect(text == ": resource=my_db action=monitor result=\(result)")
    }

    @Test(arguments: [
        ("<m crm_task='join_ack_nack' join_ack_nack='false'/>", ": crm_task=join_ack_nack result=refused"),
        ("<m cib_op='cib_replace' cib_rc='-203'/>", ": cib_op=cib_replace result=failed rc=-203"),
        ("<m><e st_target='a' st_state='1' st_rc='0'/></m>", ": st_target=a result=pending"),
        ("<?xml?><m a=' task=\"x\"'><!-- <e attr_name='x'/> --><e task='y'/></m>", ":"),
    ])
    func otherMessages(xml: String, expected: String) throws { #expect(try summary(xml) == expected) }

    @Test(arguments: [
        "<m st_op='st_device_register'><attributes password='secret' task='secret' st_target='secret'/></m>",
        "<m cib_op='cib_modify'><nvpair name='password' value='secret'/></m>",
        "<m cib_op='cib_delete' cib_section='//nvpair[@value=&apos;secret&apos;]'/>",
        "<m st_op='st_fence' st_target='a' st_rc='-1' st_output='-p secret' exit-reason='-p secret'/>",
    ])
    func passwordsStayOutOfTheSummary(xml: String) throws { #expect(try !summary(xml).contains("secret")) }

    @Test func aLongListDoesNotHideAFailure() throws {
        let successes = String(repeating: "<e st_target='a' st_rc='0'/>", count: 9)
        let text = try summary("<m>\(successes)<e st_target='b' st_rc='-1'/></m>")
        #expect(text.hasPrefix(": st_target=b result=failed") && text.hasSuffix("; and 6 more"))
    }

    @Test func limitsAreNamed() {
        #expect(throws: XMLTags.Failure.exceeds("64 levels")) { try summary(String(repeating: "<a>", count: 65)) }
        #expect(throws: XMLTags.Failure.exceeds("1024 attributes in one element")) {
            try summary("<a" + String(repeating: " b=''", count: 1025))
        }
        #expect(throws: XMLTags.Failure.exceeds("16384 items")) {
            try summary("<a>" + String(repeating: "<b attr_name=''/>", count: 16_385))
        }
    }

    @Test(arguments: ["", "<a></b>", "<a/><a/>", "</a>", "<a b=c/>", "<!DOCTYPE a><a/>"])
    func malformedXMLIsRefused(xml: String) { #expect(throws: XMLTags.Failure.self) { try summary(xml) } }

    @Test(.slow, arguments: 0..<20 as Range<UInt64>)
    func randomDocumentsKeepTheirPairs(seed: UInt64) throws {
        var random = SplitMix(state: seed)
        var xml = ""
        var expected: [String] = []
        for index in 0...random.next(below: 4) {
            let hasValue = random.next(below: 2) == 0
            var attributes = ["attr_name = 'n\(index)'", "x_attr_value=\"/>\""]
            if hasValue { attributes.insert("attr_value=\"v\(index)\"", at: random.next(below: 3)) }
            let tag = "<e " + attributes.joined(separator: "\n")
            xml = random.next(below: 2) == 0 ? "\(tag)/>\(xml)" : "\(tag)>\(xml)</e >"
            expected.insert(" attr_name=n\(index)" + (hasValue ? " attr_value=v\(index)" : ""), at: 0)
        }
        let bytes = Array("<m>\(xml)</m>".utf8)
        #expect(try summary(bytes) == ":" + expected.joined(separator: ";"))
        for index in bytes.indices {
            #expect(throws: XMLTags.Failure.self) { try summary(Array(bytes[..<index])) }
            var damaged = bytes
            damaged[index] = UInt8(random.next(below: 256))
            let text = (try? summary(damaged)) ?? ""
            #expect(text.utf8.allSatisfy { $0 >= UInt8(ascii: " ") })
        }
    }
}
