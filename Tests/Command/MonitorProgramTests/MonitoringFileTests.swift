import Foundation
import Testing

@testable import MonitorProgram

/// The files for Prometheus and Grafana, and the page that describes the metrics.
@Suite struct MonitoringFileTests {
    private static func text(of path: String) throws -> String {
        let checkout = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        return try String(contentsOf: checkout.appendingPathComponent(path), encoding: .utf8)
    }

    /// The metrics that `text` names; a histogram has three names more.
    private static func metrics(in text: String) -> Set<String> {
        let names = text.matches(of: /ringbridge_[a-z_]+/).map { String($0.output) }
        return Set(names.map { $0.replacing(/^(.*_seconds)_(bucket|sum|count)$/) { String($0.output.1) } })
    }

    @Test(arguments: ["packaging/monitoring/ringbridge-alerts.yml", "packaging/monitoring/ringbridge-board.json"])
    func nameMetricsThatExist(_ path: String) throws {
        let named = Self.metrics(in: try Self.text(of: path))
        #expect(named.count > 8)
        #expect(named.subtracting(MetricsTests.names).isEmpty)
    }

    @Test func thePageDescribesThemAll() throws {
        #expect(Self.metrics(in: try Self.text(of: "docs/monitoring.md")) == MetricsTests.names)
    }

    @Test func theBoardIsJSON() throws {
        let board = try JSONSerialization.jsonObject(
            with: Data(try Self.text(of: "packaging/monitoring/ringbridge-board.json").utf8)
        )
        #expect(((board as? [String: Any])?["panels"] as? [Any])?.isEmpty == false)
    }
}
