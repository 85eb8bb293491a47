import BridgeStatusAPI
import Foundation
import StatusAPI
import StatusQueries
import Testing

@testable import MonitorProgram

/// The live event stream.
@Suite struct EventTests {
    static func picture(_ number: UInt64, _ status: StatusDocument?) -> StatusWatch.Snapshot {
        StatusWatch.Snapshot(status: status.map { ProgramStatus.bridge($0) }, number: number)
    }

    @Test func eachEventOnce() {
        var status = SampleStatus.bridge()
        var stream = EventStream(after: nil)
        #expect(stream.unsentText(of: Self.picture(0, status)).isEmpty)
        let first = stream.unsentText(of: Self.picture(1, status))
        #expect(
            first.contains("id: 1700000000500.1\ndata: {\"kind\":\"up\",\"node\":3,\"number\":1,\"side\":\"totem\",")
        )
        #expect(
            first.contains("id: 1700000000500.2\n")
                && first.hasSuffix("event: status\ndata: {\"answers\":true,\"problems\":0}\n\n")
        )
        #expect(stream.unsentText(of: Self.picture(1, status)).isEmpty)
        #expect(!stream.unsentText(of: Self.picture(2, status)).contains("id: "))
        #expect(stream.unsentText(of: Self.picture(3, nil)) == "event: status\ndata: {\"answers\":false}\n\n")
        // A client that reconnects resumes where it left off, unless the program has restarted.
        var next = EventStream(after: "1700000000500.1")
        let rest = next.unsentText(of: Self.picture(1, status))
        #expect(!rest.contains("0.1\n") && rest.contains("0.2\n"))
        status.started += 5
        #expect(next.unsentText(of: Self.picture(2, status)).contains("id: 1700000005500.1\n"))
        for id in ["", ".", "x.y", "1", "99999999999999999999.1"] {
            var other = EventStream(after: id)
            #expect(other.unsentText(of: Self.picture(1, status)).contains("0.1\n"))
        }
    }

    @Test func streamOfAMonitor() throws {
        let monitor = try MonitorUnderTest()
        let client = try Connection(to: monitor.address)
        client.write("GET /events HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n")
        let begin = client.read(until: "\r\n\r\n")
        #expect(begin.contains("text/event-stream"))
        try monitor.publish(.bridge(SampleStatus.bridge()))
        #expect(client.read(until: "event: status").contains("node3 (3) is up on the totem side"))
        let list = try monitor.get("/events")
        let json = try #require(
            try JSONSerialization.jsonObject(with: Data(list.body.utf8)) as? [String: [[String: Any]]]
        )
        #expect(json["events"]?.map { $0["kind"] as? String } == ["up", "quorum"])
    }

    @Test func memoryIsBounded() {
        var events = StatusEvents()
        for number in 1...StatusEvents.limit + 5 { events.add(.ring, "\(number)", at: 0) }
        #expect(events.list.count == StatusEvents.limit)
        #expect(events.list.first?.number == 6 && events.list.last?.text == "\(StatusEvents.limit + 5)")
    }
}
