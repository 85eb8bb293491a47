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

    /// The requirements that a bridge's proxies break on purpose, by id, if the capture has a bridge
    /// (docs/internals/bridge-design.md#departures-from-the-requirements).
    var departures: [String: String] {
        guard check.isBridged else { return [:] }
        let numbers = ["1.2-1", "1.3-1", "2.2-2", "2.2-3", "2.4-4", "2.4-7", "3.2-1", "4.15-1"]
        return Dictionary(uniqueKeysWithValues: numbers.map { ("CMAN-\($0)", "the bridge departs from it on purpose") })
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
