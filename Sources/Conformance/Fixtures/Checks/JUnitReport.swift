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
    public var text: String { JUnit.document(name, results.map(suite)) }

    private func suite(_ result: FixtureResult) -> JUnit.Suite {
        let cases = result.checks.map { check in
            var test = JUnit.Case(check.check)
            switch check.outcome {
            case .passed: break
            case .failed(let reason): test.verdict = (.failure, reason, [])
            case .skipped(let reason): test.verdict = (.skipped, reason, [])
            }
            return test
        }
        return JUnit.Suite(result.fixture, seconds: result.seconds, cases: cases)
    }
}
