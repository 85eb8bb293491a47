/// Results as JUnit XML, which continuous integration servers read.
package enum JUnit {
    /// The element that marks a case which has not passed.
    package enum Outcome: String {
        case failure, error, skipped
    }

    package struct Case {
        fileprivate let name: String
        fileprivate let seconds: Double?
        package var verdict: (outcome: Outcome, message: String, explanation: [String])?
        package var output: [String]?

        package init(_ name: String, seconds: Double? = nil) {
            self.name = name
            self.seconds = seconds
        }
    }

    package struct Suite {
        fileprivate let name: String
        fileprivate let seconds: Double
        fileprivate let cases: [Case]
        fileprivate let output: [String]?

        package init(_ name: String, seconds: Double, cases: [Case], output: [String]? = nil) {
            self.name = name
            self.seconds = seconds
            self.cases = cases
            self.output = output
        }
    }

    /// The results of the command `name`.
    package static func document(_ name: String, _ suites: [Suite]) -> String {
        var lines = [#"<?xml version="1.0" encoding="UTF-8"?>"#]
        lines.append(#"<testsuites name="\#(PageText.html(name))" \#(totals(suites))>"#)
        for suite in suites {
            lines.append(#"  <testsuite name="\#(PageText.html(suite.name))" \#(totals([suite]))>"#)
            for test in suite.cases { lines += element(test, of: suite) }
            if let output = suite.output { lines.append("    <system-out>\(content(output))</system-out>") }
            lines.append("  </testsuite>")
        }
        return (lines + ["</testsuites>"]).map { $0 + "\n" }.joined()
    }

    private static func element(_ test: Case, of suite: Suite) -> [String] {
        let names = #"classname="\#(PageText.html(suite.name))" name="\#(PageText.html(test.name))""#
        var lines = ["    <testcase \(names)\(test.seconds.map { " " + time($0) } ?? "")>"]
        if let (outcome, message, explanation) = test.verdict {
            let tag = outcome.rawValue
            lines.append(#"      <\#(tag) message="\#(PageText.html(message))">\#(content(explanation))</\#(tag)>"#)
        }
        if let output = test.output { lines.append("      <system-out>\(content(output))</system-out>") }
        return lines + ["    </testcase>"]
    }

    private static func totals(_ suites: [Suite]) -> String {
        let cases = suites.flatMap(\.cases)
        func count(_ outcome: Outcome) -> Int { cases.count { $0.verdict?.outcome == outcome } }
        return #"tests="\#(cases.count)" failures="\#(count(.failure))" errors="\#(count(.error))" "#
            + #"skipped="\#(count(.skipped))" \#(time(suites.map(\.seconds).reduce(0, +)))"#
    }

    private static func time(_ seconds: Double) -> String { #"time="\#((seconds * 1000).rounded() / 1000)""# }

    private static func content(_ lines: [String]) -> String { lines.map(PageText.html).joined(separator: "\n") }
}
