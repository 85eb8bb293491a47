import BridgeStatusAPI
import Foundation
import StatusQueries
import Testing

@testable import MonitorProgram

/// The admin page.
@Suite struct StatusPageTests {
    static func page(_ status: ProgramStatus?) -> String {
        StatusPage(snapshot: StatusWatch.Snapshot(status: status, failure: "nobody answers at <x>", number: 1)).html
    }

    @Test func tellsWhatIsSafeNext() {
        let bridge = Self.page(.bridge(SampleStatus.bridge()))
        #expect(bridge.contains("<title>Healthy: cluster alpha</title>") && bridge.contains("stop cman on node2"))
        #expect(bridge.contains("1 of 3 nodes are upgraded") && bridge.contains("quorate: 3 of 3 votes, 2 needed"))
        #expect(
            bridge.contains(
                "<th scope=\"row\">node3</th><td><span class=\"stand-in\">proxy</span></td><td><span class=\"home\">member"
            )
        )
        let relay = Self.page(.relay(SampleStatus.relay()))
        #expect(relay.contains("2 of 3 nodes are upgraded") && relay.contains("upgrade node3, the last old node"))
        #expect(relay.contains("<th scope=\"row\">node3</th><td><span class=\"home\">in the ring</span></td><td></td>"))
        let nobody = Self.page(nil)
        #expect(nobody.contains("<title>No answer</title>") && nobody.contains("nobody answers at &lt;x&gt;"))
    }

    @Test func tellsWhoIsMissing() {
        var status = SampleStatus.bridge()
        status.legacy.natives.removeAll { $0.id == 2 }
        status.totem.proxies.removeAll { $0.id == 2 }
        status.nodes[1].standing = .down
        status.legacy.quorum?.isQuorate = false
        status.problems = ["node2 is down: it fell silent"]
        let page = Self.page(.bridge(status))
        #expect(page.contains("<title>Needs attention: cluster alpha</title>") && page.contains("▲ not quorate"))
        #expect(page.contains("<th scope=\"row\">node2</th><td><span class=\"gone\">✕ down</span></td>"))
    }

    /// Names from files and packets stay text, and nothing but the page's own script runs.
    @Test func hostileNames() throws {
        var status = SampleStatus.bridge(["</script><img src=x onerror=alert(1)>", "\u{202E}\"'&", "c"])
        status.cluster = "<b>"
        status.problems = ["<i>"]
        let page = Self.page(.bridge(status))
        for part in ["<img", "<b>", "<i>", "\u{202E}"] { #expect(!page.contains(part), "\(part)") }
        #expect(
            page.components(separatedBy: "<script").count == 2 && page.components(separatedBy: "</script").count == 2
        )
        for part in ["style=", "onload", "http:", "https:", "<link", "@import", "url("] {
            #expect(!page.contains(part), "\(part)")
        }
        let monitor = try MonitorUnderTest()
        let policy = try #require(try monitor.get("/").headers["content-security-policy"])
        #expect(policy.hasPrefix("default-src 'none'; ") && !policy.contains("unsafe"))
    }
}
