import BridgeStatusAPI
import Foundation
import StatusAPI
import StatusQueries
import Testing

@testable import MonitorProgram

/// `ringbridge status --watch` on a terminal.
@Suite struct StatusScreenTests {
    /// The rows that a terminal shows, without escape sequences.
    static func rows(_ frame: String) -> [String] {
        var text = frame
        for code in ["\u{1B}[H", "\u{1B}[K", "\u{1B}[J", "\u{1B}[7m", "\u{1B}[27m"] {
            text = text.replacing(code, with: "")
        }
        #expect(!text.contains("\u{1B}"))
        return text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    }

    @Test(arguments: [20, 40, 60, 80, 200]) func fits(_ width: Int) {
        var status = SampleStatus.bridge(["node1", "a-node-with-a-name-that-is-longer-than-any-column", "node3"])
        status.problems = ["something is wrong with " + String(repeating: "x", count: 100)]
        for height in [1, 10, 24, 100] {
            var screen = StatusScreen()
            let rows = Self.rows(screen.frame(of: .bridge(status), width: width, height: height))
            #expect(rows.count <= height || height == 1)
            #expect(rows.allSatisfy { $0.count < max(21, width) }, "\(rows)")
        }
    }

    @Test func nothingIsLostWhereThereIsRoom() {
        var screen = StatusScreen()
        let status = ProgramStatus.bridge(SampleStatus.bridge())
        let rows = Self.rows(screen.frame(of: status, width: 300, height: 100))
        #expect(rows.joined(separator: "\n").hasPrefix(status.text()))
        #expect(
            rows.contains("recent events:") && rows.contains { $0.hasSuffix("  node3 (3) is up on the totem side") }
        )
        // The newest event is the last.
        #expect(rows.dropLast().last?.hasSuffix("  totem side quorate: 3 votes of 3, 2 needed") == true)
    }

    @Test func showsWhatHasChanged() {
        var screen = StatusScreen()
        #expect(!screen.frame(of: .bridge(SampleStatus.bridge()), width: 200, height: 50).contains("\u{1B}[7m"))
        #expect(!screen.frame(of: .bridge(SampleStatus.bridge()), width: 200, height: 50).contains("\u{1B}[7m"))
        let frame = screen.frame(of: .bridge(SampleStatus.bridge(moved: [2, 3])), width: 200, height: 50)
        let row = frame.split(separator: "\n").first { $0.hasPrefix("node2") }
        #expect(row?.contains("\u{1B}[7mtotem\u{1B}[27m") == true && row?.contains("\u{1B}[7mlegacy\u{1B}[27m") == true)
        #expect(frame.components(separatedBy: "\u{1B}[7m").count == 3)
    }

    /// The last known status stays visible while a program restarts.
    @Test func withoutAnAnswer() {
        var screen = StatusScreen()
        _ = screen.frame(of: .bridge(SampleStatus.bridge()), width: 80, height: 50)
        let rows = Self.rows(screen.frame(without: "no bridge answers\u{7}", width: 80, height: 50))
        #expect(rows[0].hasPrefix("no bridge answers\\x07. Retrying.") && rows.contains("cluster alpha: healthy"))
    }
}
