import Masking
import Reporting

/// Asks a new system to start a service in isolation, while that still runs elsewhere (docs/upgrade/test-start.md).
package struct TestStart: Codable, Sendable {
    package struct Group: Codable, Sendable {
        package var id: String
        package var mounts: [String] = []
        /// What sample.py has taken from the `mounts`.
        package var sample: String?
        /// By resource, in seconds.
        package var startLimits: [String: Double] = [:]

        package init(_ id: String) { self.id = id }
    }

    package struct Port: Codable, Sendable {
        package var address: String
        package var number: UInt16
        /// For how many seconds it may stay silent after the start.
        package var delay: Double
        /// Those that a web server may answer with.
        package var statuses: [Int]?
        package var greets: Bool?

        package init(_ endpoint: Endpoint, delay: Double, statuses: [Int]? = nil) {
            address = endpoint.address
            number = endpoint.port
            self.delay = delay
            self.statuses = statuses
        }
    }

    package enum Verdict: String, Codable, Sendable {
        case passed, failed
        /// It has failed, and the isolation is the likely cause.
        case hindered
        /// The test itself did not work.
        case unknown
        /// No service of this kind can run in isolation.
        case unsuited
    }

    package struct Result: Codable, Sendable, Equatable {
        private static let marker = "ringbridge-test-start "
        private static let detailLength = 300

        package var verdict: Verdict
        package var summary: String
        /// The causes of a failure, or the parts that a pass does not cover.
        package var details: [String]

        package init(_ verdict: Verdict, _ summary: String, details: [String] = []) {
            self.verdict = verdict
            self.summary = summary
            self.details = details
        }

        /// From the output of the scripts, which quotes the service's logs. Only their own line can be a pass.
        package init(output: String) {
            let lines = output.split(separator: "\n")
            let line = lines.last { $0.hasPrefix(Self.marker) }?.dropFirst(Self.marker.count)
            let silence = "it has ended without a verdict, as it does at its limit of time or memory"
            self =
                line.flatMap { try? JSON.read(Result.self, from: $0.utf8) }
                ?? Result(.unknown, silence, details: lines.suffix(2).map(String.init))
            details = details.map { String(Secrets.masked($0).prefix(Self.detailLength)) }
        }
    }

    /// The least time in seconds for a monitor or a stop.
    package static let operationLimit = 60.0
    /// For a resource that the plan does not know.
    package static let usualStartLimit = 300.0
    /// For the sandbox, the monitors, and the search for a cause.
    private static let margin = 180.0

    /// The last one is tested. It depends on those before it, which are only started.
    package var groups: [Group]
    package var ports: [Port] = []
    package var source: GroupProbe.Source

    package init(_ groups: [Group], in source: GroupProbe.Source) {
        self.groups = groups
        self.source = source
    }

    /// After so many seconds, the node kills the test start.
    package var timeLimit: Int {
        let starts = groups.flatMap(\.startLimits.values).reduce(0, +)
        return Int(2 * starts + (ports.map(\.delay).max() ?? 0) + Self.margin)
    }
}
