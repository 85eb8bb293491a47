import ArgumentParser
import Fixtures

struct FixturesVerifyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Check captures against the expected results of their fixtures.",
        discussion: """
            Prints one line per fixture: PASS, FAIL with the first difference, or SKIP with the reason. Exit status: 0 \
            none failed, 1 a check failed, 2 the library cannot be read.
            """
    )

    @OptionGroup var options: LibraryOptions

    @Argument(
        help: ArgumentHelp("Fixtures, by name or by a part of it; * is a wildcard. By default all.", valueName: "name")
    )
    var names: [String] = []

    @Option(
        help: ArgumentHelp("The same as the argument <name>.", valueName: "pattern")
    )
    var only: [String] = []

    @Option(help: ArgumentHelp("Write the results as JUnit XML.", valueName: "file"), completion: .file())
    var junit: String?

    @Option(help: "How many fixtures are checked at a time.")
    var jobs = 2

    @Flag(help: "List the requirements that no fixture exercises.")
    var coverage = false

    @Option(
        help: ArgumentHelp(
            "Compare this recording with one fixture's wire format and behaviour; repeat it for each network.",
            valueName: "file"
        ),
        completion: .file()
    )
    var capture: [String] = []

    @Option(help: ArgumentHelp("A key file for --capture.", valueName: "file"), completion: .file())
    var key: [String] = []

    func validate() throws {
        guard key.isEmpty || !capture.isEmpty else {
            throw ValidationError("--key needs --capture; a fixture names its own keys")
        }
        guard (1...64).contains(jobs) else { throw ValidationError("--jobs needs a number from 1 to 64") }
    }

    func run() throws {
        let catalogue = options.catalogueForReading()
        // Requirements describe the stored captures.
        let requirements = capture.isEmpty || coverage ? try catalogue.requirements() : nil
        var fixtures = try catalogue.fixtures(matching: names + only)
        guard !fixtures.isEmpty else {
            throw ValidationError("\(catalogue.fixturesDirectory) has no fixtures, so nothing was checked")
        }
        if !capture.isEmpty {
            fixtures = [
                try Fixture.one(of: fixtures, named: names, for: "--capture").with(captures: capture, keys: key)
            ]
        }
        let run = VerificationRun(fixtures: fixtures, requirements: requirements)
        let results = run.results(jobs: jobs) { print($0.line) }
        if let junit { try VerificationRun.write(JUnitReport(results).text, to: junit) }
        if let requirements {
            let report = CoverageReport(requirements, results: results)
            print(report.summary)
            if coverage { for line in report.missing { print(line) } }
        }
        let count = { (word: String) in results.filter { $0.word == word }.count }
        print("\(count("PASS")) passed, \(count("FAIL")) failed, \(count("SKIP")) skipped")
        if count("FAIL") > 0 { throw ExitCode(1) }
    }
}

extension Fixture {
    /// The one fixture that `names` mean, although a name can also be a part of other names.
    static func one(of fixtures: [Fixture], named names: [String], for purpose: String) throws -> Fixture {
        let exact = fixtures.filter { names.contains($0.name) }
        guard exact.count == 1 || fixtures.count == 1 else {
            throw ValidationError(
                "\(purpose) needs the name of one fixture, but \(fixtures.count) match, such as \(fixtures[0].name)"
            )
        }
        return exact.first ?? fixtures[0]
    }
}
