import Foundation
import Testing
import UpgradeModel

/// Compares the model with the output of `corosync-quorumtool` for generated configurations
/// (docs/internals/laboratory.md).
@Suite struct QuorumTableTests {
    struct Row: Decodable {
        struct Node: Decodable {
            var id: UInt32
            var votes: UInt32?
        }

        struct Step: Decodable, Equatable {
            var after: String
            var present: Set<UInt32>
            var expected: UInt64
            var total: UInt64
            var needed: UInt64
            var quorate: Bool
        }

        var seed: Int
        var nodes: [Node]
        var quorum: [String: String]
        var starts: Bool
        var deviceRuns: Bool?
        var steps: [Step]
    }

    @Test func theModelAgreesWithCorosync() throws {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent(
            "Recorded/quorum.jsonl"
        )
        let rows = try Data(contentsOf: file).split(separator: 0x0A).map {
            try JSONDecoder().decode(Row.self, from: $0)
        }
        #expect(rows.count { $0.starts } >= 500)
        for row in rows {
            let rules = QuorumRules(
                votes: Dictionary(uniqueKeysWithValues: row.nodes.map { ($0.id, $0.votes ?? 1) }),
                section: row.quorum
            )
            #expect((rules.refusal == nil) == row.starts, "seed \(row.seed)")
            if row.starts { #expect(rules.device.map { $0.refusal == nil } == row.deviceRuns, "seed \(row.seed)") }
            let whole = Partition(rules)
            var current = whole
            for step in row.steps {
                if step.after == "stop", let node = current.members.subtracting(step.present).first {
                    current = current.stopping(node).settled(since: current)
                } else if step.after == "partition" {
                    current = whole.losing(whole.members.subtracting(step.present), stillRun: true).settled(
                        since: whole
                    )
                }
                let recorded = QuorumMargin(
                    total: step.total,
                    expected: step.expected,
                    needed: step.needed,
                    isQuorate: step.quorate
                )
                #expect(current.margin == recorded, "seed \(row.seed) after \(step.after)")
            }
        }
    }
}
