import Reporting
import UpgradeModel

/// The hook `serving` has to succeed before a stop, so that a failure afterwards is the service's and not the hook's.
///
/// A hook may test more than the services that it is asked about. Its failure therefore closes a gate only if it has
/// succeeded under the same conditions, and never one that stands between a service and its recovery.
extension Check {
    /// Without `services`, it asks about those of the gate's handover, or else about all.
    static func servingBeforeStop(of services: [CmanPlan.Service]? = nil) -> Check {
        serving.variant { evaluation in
            guard let sides = evaluation.snapshot.cman else { return try evaluation.requestsUnderPacemaker() }
            let all = (try? evaluation.handover.services) ?? sides.state.cman.services
            return try RequestChecks(evaluation, about: services ?? all).beforeStop()
        }
    }

    /// With `canGoBack`, a failure undoes the move.
    static func servingAfterMove(of services: [CmanPlan.Service], canGoBack: Bool) -> Check {
        serving.variant { try RequestChecks($0, about: services).afterMove(canGoBack: canGoBack) }
    }
}

/// For a move from cman.
private struct RequestChecks {
    /// How often a failure that closes no gate is tried again, and after how many seconds.
    private static let retries = 2
    private static let pause = 5.0

    private let evaluation: GateEvaluation
    private let sides: CmanSnapshot
    private let names: [String]
    /// By node, those that run.
    private let places: [String: [String]]

    init(_ evaluation: GateEvaluation, about services: [CmanPlan.Service]) throws {
        self.evaluation = evaluation
        sides = try evaluation.sides
        names = services.map(\.name)
        let owners = sides.owners
        places = Dictionary(grouping: names.filter { owners[$0] != nil }) { owners[$0] ?? "" }
    }

    /// The services that are down, and that the administrator has not excused.
    private var awaited: [String] {
        let (owners, enabled) = (sides.owners, sides.state.enabledServices)
        return sides.state.cman.services.filter {
            enabled.contains($0.name) && owners[$0.name] == nil
                && Set(evaluation.options.expendable).isDisjoint(with: [$0.name, $0.group])
        }.map(\.name)
    }

    /// Whether a service is down although the plan has a node for it.
    private var isRecovering: Bool { !sides.missingServices(expendable: evaluation.options.expendable).isEmpty }

    func beforeStop() throws -> [DriverFinding] {
        let awaited = awaited
        try evaluation.note(.skipped, for: isRecovering ? names : names.filter(awaited.contains))
        guard !isRecovering else { return [] }
        guard awaited.isEmpty else {
            let failures = try evaluation.request(places, timeout: shortTimeout, hasMoved: false)
            for finding in failures { try evaluation.note(.skipped, for: places[finding.node ?? ""] ?? []) }
            return []
        }
        return try evaluation.request(places, hasMoved: false).map { $0.beforeStop(of: places) }
    }

    func afterMove(canGoBack: Bool) throws -> [DriverFinding] {
        let running = Array(places.values.joined())
        let isProven = (evaluation.site.load() as RequestHistory).unproven.isDisjoint(with: running)
        guard !canGoBack || !isProven || isRecovering else {
            return try evaluation.request(places, hasMoved: true).map { $0.lasting(HandoverChecks.servingTime) }
        }
        guard awaited.isEmpty else {
            try evaluation.note(.skipped, for: running)
            return []
        }
        var failures = try evaluation.request(places, timeout: shortTimeout, hasMoved: true)
        for _ in 0..<Self.retries where !failures.isEmpty {
            evaluation.site.sleep(Self.pause)
            let failed = places.filter { node, _ in failures.contains { $0.node == node } }
            failures = try evaluation.request(failed, timeout: shortTimeout, hasMoved: true)
        }
        for finding in failures {
            try evaluation.note(.excused(cause: finding.text), for: places[finding.node ?? ""] ?? [])
        }
        return []
    }

    private var shortTimeout: Double { min(evaluation.options.timeout, HandoverChecks.servingTime) }
}

extension GateEvaluation {
    /// Runs the hook for each node of `places`, which has the services that it is to test there. Only with `hasMoved`
    /// does a failure count as an outage, and then only for those in `counted`, unless that is nil.
    func request(
        _ places: [String: [String]],
        standby: String? = nil,
        timeout: Double? = nil,
        hasMoved: Bool,
        counted: Set<String>? = nil
    ) throws -> [DriverFinding] {
        let nodes = snapshot.plan.nodes.filter { places[$0.name] != nil }
        guard !nodes.isEmpty else { return [] }
        let start = site.now
        let findings = ask(.serving, about: nodes, services: places, standby: standby, timeout: timeout)
        try update { history in
            for node in nodes {
                let isServed = !findings.contains { $0.node == node.name }
                for service in places[node.name] ?? [] {
                    if isServed { history.verdicts[service] = .served }
                    guard isServed || hasMoved && counted?.contains(service) != false else { continue }
                    history.requests.append(.init(service: service, start: start, end: site.now, isServed: isServed))
                }
            }
        }
        return findings
    }

    /// By node, the resources that clients use.
    func servicesUnderPacemaker() throws(DriverFinding) -> [String: [String]] {
        guard let instances = snapshot.instances else { throw snapshot.noDC }
        return Dictionary(grouping: instances.filter(\.isService), by: \.node).mapValues(\.resources)
    }

    fileprivate func requestsUnderPacemaker() throws -> [DriverFinding] {
        guard !hasNothingToHandOver else { return [] }
        let places = try servicesUnderPacemaker()
        return try request(places, hasMoved: false).map { $0.beforeStop(of: places) }
    }

    fileprivate func note(_ verdict: RequestHistory.Verdict, for services: [String]) throws {
        guard !services.isEmpty else { return }
        try update { history in
            for service in services { history.verdicts[service] = verdict }
        }
    }

    /// `plan` keeps no history.
    private func update(_ change: (inout RequestHistory) -> Void) throws {
        guard snapshot.progress.hasStarted(.prepare) else { return }
        var history: RequestHistory = site.load()
        change(&history)
        try site.store(history)
    }
}

extension DriverFinding {
    fileprivate func beforeStop(of places: [String: [String]]) -> DriverFinding {
        var finding = lasting(HandoverChecks.lag)
        finding.text +=
            " for \(Phrase.shortList(places[node ?? ""] ?? [])) in its present place: correct the hook, which should test "
            + "only what RINGBRIDGE_SERVICES names, or repair the service"
        return finding.offering(Waiver(.serving), "; to go on without the hook, pass")
    }
}

extension Driver {
    /// For `plan`: why the hook `serving` could not judge a move.
    package func requestFindings() -> [DriverFinding] {
        let gate = GateDefinition(.leave, [.servingBeforeStop()])
        return GateEvaluation(gate, on: surveyCluster(), site: site, options: options).findings(of: gate.checks)
    }
}
