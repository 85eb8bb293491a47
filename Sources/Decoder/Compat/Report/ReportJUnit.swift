import CompatWire
import Reporting

extension CompatReport {
    /// The element that marks a test case which has not passed.
    private enum Outcome: String {
        case failure, error, skipped
    }

    /// junit.xml: a suite for each pair and a case for each cell.
    var junit: String {
        var lines = [
            #"<?xml version="1.0" encoding="UTF-8"?>"#, #"<testsuites name="ringbridge compat" \#(totals(results))>"#,
        ]
        for section in sections {
            lines.append(#"  <testsuite name="\#(PageText.html(section.pair.name))" \#(totals(section.results))>"#)
            lines += section.results.flatMap(testCase)
            lines += [
                "    <system-out>\(Self.content(section.wireLines + [conclusion]))</system-out>", "  </testsuite>",
            ]
        }
        return (lines + ["</testsuites>"]).map { $0 + "\n" }.joined()
    }

    /// A result that is accepted, but no pass, counts as skipped. If all were, a server would show a failed run as good.
    private func outcome(of result: CellResult) -> Outcome? {
        if result.verdict == .laboratoryFailure || hasTestedNothing { return .error }
        return !isAccepted(result) ? .failure : result.verdict == .pass ? nil : .skipped
    }

    private func totals(_ results: [CellResult]) -> String {
        func count(_ wanted: Outcome) -> Int { results.count { outcome(of: $0) == wanted } }
        return #"tests="\#(results.count)" failures="\#(count(.failure))" errors="\#(count(.error))" "#
            + #"skipped="\#(count(.skipped))" time="\#(Self.time(of: results))""#
    }

    private func testCase(_ result: CellResult) -> [String] {
        let pair = PageText.html(result.cell.pair.name)
        let name = PageText.html(String(result.cell.name.dropFirst(result.cell.pair.name.count + 1)))
        var lines = [#"    <testcase classname="\#(pair)" name="\#(name)" time="\#(Self.time(of: [result]))">"#]
        if let element = outcome(of: result)?.rawValue {
            let parts = [change(of: result) ?? result.verdict.text, result.firstDifference?.summary, result.reason]
            let message = PageText.html(parts.compactMap { $0 }.filter { !$0.isEmpty }.joined(separator: ": "))
            let explanation = Self.content(result.explanation)
            lines.append(#"      <\#(element) message="\#(message)">\#(explanation)</\#(element)>"#)
        }
        if !result.isInherited {
            let diff = WireDiff([result]).lines
            let output = (diff.isEmpty ? [] : ["Wire diff:"] + diff + [""]) + (result.evidence?.log ?? [])
            lines.append("      <system-out>\(Self.content(output))</system-out>")
        }
        return lines + ["    </testcase>"]
    }

    private static func time(of results: [CellResult]) -> Double {
        let seconds = results.filter { !$0.isInherited }.flatMap(\.runs).map(\.seconds).reduce(0, +)
        return (seconds * 10).rounded() / 10
    }

    private static func content(_ lines: [String]) -> String { lines.map(PageText.html).joined(separator: "\n") }
}
