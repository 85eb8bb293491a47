import BridgeStatusAPI
import EngineKit
import Foundation
import LinuxRuntime
import StatusQueries
import Testing
import WireFormat

@testable import MonitorProgram

/// The monitor's responses and access control.
@Suite struct SiteTests {
    @Test(arguments: [false, true]) func answersForABridgeAndARelay(_ usesPort: Bool) throws {
        let monitor = try MonitorUnderTest(usesPort: usesPort)
        #expect(try monitor.get("/healthz").status == 503)
        #expect(try monitor.get("/metrics").body.hasSuffix("\nringbridge_up 0\n"))
        try monitor.publish(.bridge(SampleStatus.bridge()))
        let health = try monitor.get("/healthz")
        #expect(health.status == 200 && health.body == "ok\n")
        let metrics = try monitor.get("/metrics")
        #expect(metrics.headers["content-type"] == "text/plain; version=0.0.4; charset=utf-8")
        #expect(metrics.body.contains("\nringbridge_info{program=\"bridge\",cluster=\"alpha\"} 1\n"))
        try monitor.publish(.relay(SampleStatus.relay()))
        #expect(try monitor.get("/metrics").body.contains("\nringbridge_info{program=\"relay\",cluster=\"shop\"} 1\n"))
    }

    /// A cluster problem is not a failure of the program, but a stall is.
    @Test func healthIsThatOfTheProgram() throws {
        let monitor = try MonitorUnderTest()
        var status = SampleStatus.bridge()
        status.problems = ["node2 is down"]
        try monitor.publish(.bridge(status))
        let attention = try monitor.get("/healthz")
        #expect(attention.status == 200 && attention.body == "needs attention\nnode2 is down\n")
        status.clock = Double(MonotonicClock.now().nanoseconds) / 1e9 - 60
        try monitor.publish(.bridge(status))
        let still = try monitor.get("/healthz")
        let seconds = try #require(
            still.body.firstMatch(of: /has done nothing for (\d+) s/).flatMap { Int($0.1) },
            "\(still.body)"
        )
        #expect(still.status == 503 && 60..<600 ~= seconds)
        #expect(try monitor.get("/metrics").body.contains("\nringbridge_up 0\n"))
    }

    /// A foreign web page whose name resolves to this host (DNS rebinding) cannot read anything.
    @Test func hosts() throws {
        let monitor = try MonitorUnderTest(usesPort: true)
        for host in ["localhost", "LOCALHOST:8080", "127.0.0.1:1", "127.0.0.1", "[::1]", "[::1]:9000"] {
            #expect(try monitor.get("/healthz", host: host).status == 503, "\(host)")
        }
        for host in [
            "", "example.org", "localhost.example.org", "localhost:x", "127.0.0.1.example.org:80", "10.0.0.1:80",
            "[::2]",
        ] {
            #expect(try monitor.get("/healthz", host: host).status == 421, "\(host)")
        }
        #expect(try monitor.send("GET /healthz HTTP/1.1\nHost: localhost\nHost: example.org\n\n").contains(" 421 "))
        #expect(try monitor.send("GET /healthz HTTP/1.1\n\n").contains(" 421 "))
        // HTTP/1.0 clients without a Host header predate such browsers.
        #expect(try monitor.send("GET /healthz HTTP/1.0\n\n").contains(" 503 "))
    }

    @Test func nothingIsChanged() throws {
        let monitor = try MonitorUnderTest()
        for method in ["POST", "PUT", "DELETE", "OPTIONS"] {
            let answer = try monitor.send("\(method) /healthz HTTP/1.1\nHost: localhost\nContent-Length: 2\n\nab")
            #expect(answer.hasPrefix("HTTP/1.1 405 ") && answer.contains("Allow: GET, HEAD"), "\(method)")
        }
        #expect(try monitor.get("/elsewhere").status == 404)
        let head = try monitor.send("HEAD /metrics HTTP/1.1\nHost: localhost\n\n")
        #expect(head.hasPrefix("HTTP/1.1 200 ") && head.hasSuffix("\r\n\r\n"))
    }

    @Test func requestsAreBounded() throws {
        let monitor = try MonitorUnderTest()
        let line = String(repeating: "a", count: 9000)
        for request in [
            "GET /\(line) HTTP/1.1\nHost: localhost\n\n", "GET / HTTP/1.1\nHost: localhost\nX: \(line)\n\n",
            "GET / HTTP/1.1\nHost: localhost\n" + String(repeating: "X: a\n", count: 65) + "\n",
            "no request at all\n\n",
        ] {
            #expect(try monitor.send(request).hasPrefix("HTTP/1.1 400 "))
        }
    }

    /// Those beyond the limit are closed, and the others are served as before.
    @Test func connectionsAreBounded() throws {
        let monitor = try MonitorUnderTest()
        var open = try (0..<MonitorServer.connectionLimit).map { _ in try Connection(to: monitor.address) }
        #expect(try monitor.send("GET /healthz HTTP/1.1\nHost: localhost\n\n").isEmpty)
        open[0].write("GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
        #expect(open[0].readToEnd().contains(" 503 "))
        open.removeAll()
    }

    @Test func idleStreamsLeaveRoomForMetrics() throws {
        let monitor = try MonitorUnderTest()
        let streams = try (0..<MonitorServer.connectionLimit).map { number in
            let stream = try Connection(to: monitor.address)
            stream.write("GET /events HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n")
            #expect(stream.read(until: "\r\n\r\n").contains(number < MonitorServer.streamLimit ? " 200 " : " 503 "))
            return stream
        }
        #expect(try monitor.get("/metrics").status == 200)
        withExtendedLifetime(streams) {}
    }

    @Test func addresses() throws {
        #expect(try ListenAddress("/run/x") == .path("/run/x"))
        #expect(try ListenAddress("localhost:80") == ListenAddress("127.0.0.1:80"))
        #expect(try ListenAddress("[::1]:80").description == "http://[::1]:80/")
        for text in ["0.0.0.0:80", "10.0.0.1:80", "[::]:80"] {
            let refusal = #expect(throws: ListenAddress.Refusal.self) { try ListenAddress(text) }
            #expect(refusal?.description.contains("reverse proxy") == true)
        }
        for text in ["", "80", "127.0.0.1", "127.0.0.1:http", "example.org:80"] {
            #expect(throws: ListenAddress.Refusal.self) { try ListenAddress(text) }
        }
    }

    @Test func oneMonitorAtASocket() throws {
        let monitor = try MonitorUnderTest()
        let error = #expect(throws: SystemCallError.self) {
            try MonitorServer(Site(watch: monitor.watch), at: monitor.address)
        }
        #expect(error?.description.contains("another monitor answers there") == true)
    }
}
