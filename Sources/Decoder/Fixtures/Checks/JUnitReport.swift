import Reporting

/// The results as JUnit XML, which continuous integration servers read: a test suite for each fixture, a test case for
/// each check.
public struct JUnitReport: Sendable {
    private let results: [FixtureResult]
    private let name: String

    /// A report of `results`, which the command `name` has produced.
    public init(_ results: [FixtureResult], name: String = "ringbridge fixtures") {
        self.results = results
        self.name = name
    }

    /// The XML document.
    public var text: String {
        let tests = results.reduce(0) { $0 + $1.checks.count }
        let failures = results.reduce(0) { $0 + $1.failures.count }
        let skips = results.reduce(0) { $0 + $1.skips.count }
        let time = results.reduce(0) { $0 + $1.seconds }
        var text =
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"\(PageText.html(name))\" tests=\"\(tests)\""
        text += " failures=\"\(failures)\" skipped=\"\(skips)\" time=\"\(yamlSeconds(time))\">\n"
        for result in results { text += suite(result) }
        return text + "</testsuites>\n"
    }

    private func suite(_ result: FixtureResult) -> String {
        let name = PageText.html(result.fixture)
        var text =
            "  <testsuite name=\"\(name)\" tests=\"\(result.checks.count)\" failures=\"\(result.failures.count)\" errors=\"0\""
        text += " skipped=\"\(result.skips.count)\" time=\"\(yamlSeconds(result.seconds))\">\n"
        for check in result.checks {
            text += "    <testcase classname=\"\(name)\" name=\"\(PageText.html(check.check))\""
            switch check.outcome {
            case .passed: text += "/>\n"
            case .failed(let reason):
                text += ">\n      <failure message=\"\(PageText.html(reason))\"/>\n    </testcase>\n"
            case .skipped(let reason):
                text += ">\n      <skipped message=\"\(PageText.html(reason))\"/>\n    </testcase>\n"
            }
        }
        return text + "  </testsuite>\n"
    }
}
