import ArgumentParser
import OutageAnalysis
import OutageViews
import Reporting

/// The options that narrow the list of log lines in the report of `analyze`.
struct TimelineOptions: ParsableArguments {
    @Flag(name: .customLong("timeline"), help: "List all relevant log lines, and every line around the incidents.")
    var listsAll = false

    @Option(
        name: .customLong("node"),
        help: ArgumentHelp("List the lines of this node; repeatable.", valueName: "node")
    )
    var nodes: [String] = []

    @Option(
        name: .customLong("resource"),
        help: ArgumentHelp("List the lines about this resource; repeatable.", valueName: "name")
    )
    var resources: [String] = []

    @Option(name: .customLong("since"), help: ArgumentHelp("List the lines from this time (UTC).", valueName: "time"))
    var since: String?

    @Option(name: .customLong("until"), help: ArgumentHelp("List the lines up to this time (UTC).", valueName: "time"))
    var until: String?

    var isRequested: Bool {
        let selectsSubjects = !nodes.isEmpty || !resources.isEmpty
        let selectsPeriod = since != nil || until != nil
        return listsAll || selectsSubjects || selectsPeriod
    }

    func validate() throws { _ = try filter() }

    func filter() throws -> TimelineFilter {
        var filter = TimelineFilter()
        filter.listsSurroundings = listsAll
        filter.nodes = nodes
        filter.resources = resources
        filter.since = try LogOptions.time(since, of: "--since")
        filter.until = try LogOptions.time(until, of: "--until")
        return filter
    }

    func check(against analysis: CaptureAnalysis) throws {
        guard !nodes.isEmpty, case let (unknown, known) = analysis.unknownTimelineNodes, let name = unknown.first else {
            return
        }
        let logs = known.isEmpty ? "there are no logs" : "the logs are of \(known.joined(separator: ", ").visible)"
        throw ValidationError("--node \(name.visible): \(logs)")
    }
}
