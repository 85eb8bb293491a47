import CompatWire
import Reporting

extension CompatReport {
    /// junit.xml: a suite for each pair and a case for each cell.
    var junit: String {
        let suites = sections.map { section in
            JUnit.Suite(
                section.pair.name,
                seconds: Self.time(of: section.results),
                cases: section.results.map(testCase),
                output: section.wireLines + [conclusion]
            )
        }
        return JUnit.document("ringbridge compat", suites)
    }

    /// A result that is accepted, but no pass, counts as skipped. If all were, a server would show a failed run as good.
    private func outcome(of result: CellResult) -> JUnit.Outcome? {
        if result.verdict == .laboratoryFailure || hasTestedNothing { return .error }
        return !isAccepted(result) ? .failure : result.verdict == .pass ? nil : .skipped
    }

    private func testCase(_ result: CellResult) -> JUnit.Case {
        let name = String(result.cell.name.dropFirst(result.cell.pair.name.count + 1))
        var test = JUnit.Case(name, seconds: Self.time(of: [result]))
        if let outcome = outcome(of: result) {
            let verdict = change(of: result) ?? result.verdict.text
            let parts: [String?] = [verdict, result.quotations.first, result.firstDifference?.summary, result.reason]
            let message = parts.compactMap { $0 }.filter { !$0.isEmpty }.joined(separator: ": ")
            test.verdict = (outcome, message, result.explanation)
        }
        if !result.isInherited {
            let diff = WireDiff([result]).lines
            test.output = (diff.isEmpty ? [] : ["Wire diff:"] + diff + [""]) + (result.evidence?.log ?? [])
        }
        return test
    }

    private static func time(of results: [CellResult]) -> Double {
        let seconds = results.filter { !$0.isInherited }.flatMap(\.runs).map(\.seconds).reduce(0, +)
        return (seconds * 10).rounded() / 10
    }
}
