import Applications
import Masking
import UpgradeModel

/// Everything outside the driver: nodes, hooks, the plan's directory and the clock.
package protocol UpgradeSite {
    typealias SilenceListener = (_ node: String, _ since: Double) -> Void

    /// Seconds since 1970.
    var now: Double { get }
    /// Whether `ringbridge upgrade pause` has been called.
    var isPauseRequested: Bool { get }
    /// It does not change during a run: a hook that goes missing fails.
    var hooks: Set<Hook> { get }
    /// Whether there is a hook `healthy`, and it tests more than the node's system.
    var hookTestsApplication: Bool { get }

    /// Seconds since 1970 as the administrator's time.
    func clock(_ time: Double) -> String
    func sleep(_ seconds: Double)
    /// 32 hexadecimal digits that no disk has yet.
    func newToken() -> String
    /// Sends the request to all of the nodes at once, and waits for every reply.
    func exchange(_ request: AgentRequest, with nodes: [String]) -> [String: AgentReply]
    /// `exchange` calls `listener` again and again while it waits for a node that gives no sign of life.
    func watchSilence(_ listener: SilenceListener?)
    /// Lets `nodes` probe `endpoints` until the next call, and returns what they have seen since the last one.
    func watchPorts(_ endpoints: [Endpoint], from nodes: [String]) -> [PortRound]
    /// Of the requests that have ended since `time`.
    func slowestQuery(since time: Double) -> NodeActivity?
    /// Starts `run` unless it has been started, and waits for it. `watch` runs every few seconds.
    func call(_ hook: Hook, for node: UpgradePlan.Node, run: HookRun, timeout: Double, watch: () -> Void) -> HookResult
    func state(ofRun run: String) -> HookRunState
    /// Runs a hook that only answers a question for all of `nodes` at once, and kills it at `timeout`. `standby` is the
    /// node that the driver has in standby, and `services` are those to test, by node.
    func consult(
        _ hook: Hook,
        about nodes: [UpgradePlan.Node],
        services: [String: [String]],
        standby: String?,
        timeout: Double
    ) -> [HookResult]
    /// Nil if that file of the plan cannot be read.
    func text(of file: UpgradePlan.File) -> String?
    /// An empty record if none has been stored.
    func load<Record: PlanRecord>() -> Record
    func store(_ record: some PlanRecord) throws
    /// Appends to the journal, durably.
    func record(_ entry: JournalEntry) throws
    /// Stores the current step for `ringbridge upgrade status`.
    func save(_ step: StepStatus?) throws
    /// Keeps a copy of the CIB, and returns its path.
    func save(cib: String, as name: String) throws -> String
    /// Nil unless the plan keeps any.
    func systemRecords() throws -> (any SystemRecords)?
    /// Nil if the site keeps none.
    func nodeArchives() throws -> (any NodeArchives)?
    func report(_ event: DriverEvent)
    /// Called before an exposure begins, and with nil once it has ended.
    func note(_ exposure: Exposure?)
}

/// A command that a node has been running. Times are seconds since 1970.
package struct NodeActivity: Sendable, Equatable {
    package enum State: Sendable {
        case running, ended
        /// The driver no longer waits for it.
        case unanswered
    }

    package var node: String
    /// For messages, such as "`clustat -x`".
    package var text: String
    package var start: Double
    package var end: Double

    package init(node: String, text: String, start: Double, end: Double) {
        self.node = node
        self.text = Secrets.masked(text)
        self.start = start
        self.end = end
    }

    package var seconds: Double { end - start }
}

/// Observations for the report, which are kept beside the journal.
package protocol PlanRecord: Codable, Sendable {
    static var fileName: String { get }

    init()
}

/// One node's answer, or why there is none.
package struct NodeAnswer<Value> {
    package var node: String
    package var result: Result<Value, DriverFinding>
}

extension Array {
    /// The missing answers, and whatever `examine` finds in the others.
    func findings<Value>(_ examine: (Value) -> [DriverFinding]) -> [DriverFinding] where Element == NodeAnswer<Value> {
        flatMap { answer in
            switch answer.result {
            case .success(let value): examine(value).map { $0.on(answer.node) }
            case .failure(let finding): [finding]
            }
        }
    }
}

extension UpgradeSite {
    /// After so many seconds of waiting for a silent node, the other nodes' reports are too old.
    private static var surveyDelayLimit: Double { 5 }

    package var hookTestsApplication: Bool { hooks.contains(.healthy) }

    package func newToken() -> String { (0..<32).map { _ in String(Int.random(in: 0..<16), radix: 16) }.joined() }

    package func watchSilence(_ listener: SilenceListener?) {}

    package func note(_ exposure: Exposure?) {}

    package func watchPorts(_ endpoints: [Endpoint], from nodes: [String]) -> [PortRound] { [] }

    package func systemRecords() -> (any SystemRecords)? { nil }

    package func nodeArchives() -> (any NodeArchives)? { nil }

    package func slowestQuery(since time: Double) -> NodeActivity? { nil }

    package func text(of file: UpgradePlan.File) -> String? { nil }

    /// Returns an answer for each of `nodes`, in their order.
    package func ask<Value>(_ query: NodeQuery, on nodes: [String], for value: (AgentReply) -> Value?) -> [NodeAnswer<
        Value
    >] {
        answers(to: .query(query), from: nodes, value)
    }

    package func ask<Value>(_ query: NodeQuery, on node: String, for value: (AgentReply) -> Value?)
        throws(DriverFinding)
        -> Value
    {
        try ask(query, on: [node], for: value)[0].result.get()
    }

    /// Returns why not every node has confirmed the change.
    func make(_ change: NodeChange, on nodes: [String]) -> [DriverFinding] {
        answers(to: .change(change), from: nodes, \.asDone).findings { _ in [] }
    }

    /// Asks every node of `plan` for its report.
    package func survey(_ plan: UpgradePlan, besides absent: String? = nil) -> ClusterSurvey {
        let query = NodeQuery.observe(paths: Set(plan.files.map(\.path)).sorted(), links: plan.method == .reload)
        var survey = ClusterSurvey()
        func collect(from names: [String]) {
            survey.time = now
            survey.reports = [:]
            for answer in ask(query, on: names, for: \.asReport) {
                switch answer.result {
                case .success(var report):
                    if var pacemaker = report.observed.pacemaker.value {
                        pacemaker.ignoreFailures(startingWith: plan.replicated.compactMap(\.expectedFailure))
                        let single = plan.singleClones
                        pacemaker.pins.removeAll { $0.reason == .onlyInstance && single.contains($0.resource) }
                        report.observed.pacemaker = .running(pacemaker)
                    }
                    survey.reports[answer.node] = report
                case .failure(let finding): survey.failures[answer.node] = finding
                }
            }
        }
        collect(from: plan.order.filter { $0 != absent })
        if !survey.failures.isEmpty, now - survey.time > Self.surveyDelayLimit {
            collect(from: Array(survey.reports.keys))
        }
        return survey
    }

    private func answers<Value>(to request: AgentRequest, from nodes: [String], _ value: (AgentReply) -> Value?)
        -> [NodeAnswer<Value>]
    {
        let replies = exchange(request, with: nodes)
        return nodes.map { node in
            if case .failure(var finding) = replies[node] {
                finding.text = Secrets.masked(finding.text)
                return NodeAnswer(node: node, result: .failure(finding.on(node).notingMissingProgram))
            }
            if let answer = replies[node].flatMap(value) { return NodeAnswer(node: node, result: .success(answer)) }
            let text = "its reply is empty or does not answer the request: check that it runs this build of Ringbridge"
            return NodeAnswer(node: node, result: .failure(DriverFinding(.stepFailed, node: node, text)))
        }
    }
}
