import Crossing
import Dissection

/// Runs the crossing check on the captures of a fixture.
final class BridgeCheck {
    private let check = CrossingCheck()
    private var seen: Set<ExpectedCrossing> = []

    init() {
        check.onPassage = { [unowned self] passage in
            if let crossing = ExpectedCrossing(passage) { seen.insert(crossing) }
        }
    }

    func record(_ packet: Dissection) { check.process(packet) }

    /// Nil if the capture has no bridge with both its sides, and need not have one.
    func finish(expecting expected: [ExpectedCrossing]) -> CheckOutcome? {
        check.finish()
        guard !expected.isEmpty || (check.isBridged && Side.allCases.allSatisfy(check.has)) else { return nil }
        let summary = check.summary
        if let fault = summary.firstFault {
            return .failed("\(fault.text) (messages: \(summary.messages.text); changes: \(summary.changes.text))")
        }
        if let missing = expected.first(where: { !seen.contains($0) }) {
            let reasons = summary.notes.map { "; " + $0 }.joined()
            return .failed(
                "no \(missing.kind.rawValue) of node \(missing.node) crosses from \(missing.side.phrase)\(reasons)"
            )
        }
        guard summary.verdict == .good else { return .skipped(summary.conclusion) }
        return .passed("\(summary.messages[.crossed]) messages and \(summary.changes[.crossed]) changes")
    }

    /// What has crossed, except for gaps, which depend on timing.
    func draft() -> [ExpectedCrossing] {
        check.finish()
        return seen.filter { $0.kind != .gap }.sorted { ($0.node, $0.yaml) < ($1.node, $1.yaml) }
    }
}
