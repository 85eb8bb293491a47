import EngineKit
import UpgradeModel

/// Takes a cluster through a plan. It does no I/O of its own, and can be killed anywhere: a new driver reads the journal, asks the nodes,
/// and goes on.
package final class Driver {
    package struct Options: Sendable {
        /// For how many seconds a gate waits.
        package var timeout = 600.0
        package var hookTimeout = 14_400.0
        /// For how many seconds the cluster must be healthy before the next node.
        package var settle = 5.0
        /// How many nodes to upgrade at most.
        package var limit: Int?
        /// The only node to work on.
        package var node: String?
        package var passesPointOfNoReturn = false
        /// The administrator has changed the system of the node that waits.
        package var isSystemDone = false
        package var takesOver = false
        /// Subjects of preflight checks whose failure the administrator accepts.
        package var accepted: [String] = []
        /// Resources that may be down while a node is away.
        package var expendable: [String] = []

        package init() {}
    }

    /// The connection broke during a step, so it is unknown how far that came.
    struct LostConnection: Error {
        var outcome: DriverOutcome
    }

    /// How often one run starts over after a lost connection.
    private static let reconnections = 3
    /// How many seconds daemons may need after a step. A remedy would mislead during that time.
    private static let ordinaryWait = 15.0

    let plan: Rollout
    let site: any UpgradeSite
    var options: Options
    private(set) var progress: RolloutProgress

    package init(_ plan: Rollout, progress: RolloutProgress, site: any UpgradeSite, options: Options = Options()) {
        (self.plan, self.progress, self.site, self.options) = (plan, progress, site, options)
    }

    /// Runs `body` with the nodes' locks, and turns whatever stops it into an outcome. Throws only if the journal cannot be written.
    func drive(_ body: () throws -> DriverOutcome) throws -> DriverOutcome {
        var (outcome, attempts) = (ending, 0)
        while outcome == nil {
            do {
                try claim()
                outcome = try body()
            } catch let stop as DriverOutcome {
                outcome = stop
            } catch let lost as LostConnection {
                attempts += 1
                if attempts > Self.reconnections { outcome = lost.outcome }
            }
        }
        var result = outcome ?? DriverOutcome(.failed, "")
        result.report = progress.completed.map(DriverOutcome.Row.init)
        return result
    }

    /// The outcome of a plan that has ended.
    var ending: DriverOutcome? {
        guard let purpose = progress.ending else { return nil }
        guard purpose != .rollback else {
            let ids = progress.renumbered.isEmpty ? nil : "The nodes keep their new ids."
            return DriverOutcome(.rolledBack, "The upgrade is rolled back, and Ringbridge is removed from the nodes.", remedy: ids)
        }
        let rest = plan.method == .reload ? 0 : plan.nodes.count - progress.upgraded.count
        let summary = rest == 0 ? "The upgrade is finished" : "The upgrade has ended with \(rest) of \(plan.nodes.count) nodes left out"
        return DriverOutcome(.finished, "\(summary), and Ringbridge is removed from the nodes.", remedy: afterwards)
    }

    /// The first node decides between two drivers that start at once. A node that is down is locked by its first step.
    private func claim() throws {
        for nodes in [plan.nodes.suffix(1), plan.nodes.dropLast()] {
            let replies = site.ask(requests(.claim(takesOver: options.takesOver), to: Array(nodes)))
            guard let (name, reply) = replies.first(where: { $0.value.failure?.isOf(.locked) == true }), var lock = reply.failure else {
                continue
            }
            lock.node = name
            var outcome = DriverOutcome(.unusable, "Another driver has locked this cluster.", node: name)
            (outcome.seen, outcome.remedy) = ([lock], "Use that plan, or pass --take-over if that driver is no longer running.")
            throw outcome
        }
    }

    func look() -> Gates { Gates(plan: plan, progress: progress, survey: site.survey(plan)) }

    /// Waits until `check` has found nothing for `quiet` seconds. `probe` may take long, so it is asked last and followed by a new survey.
    @discardableResult
    func pass(
        _ gate: Gate,
        _ node: Rollout.Node? = nil,
        quiet: Double = 0,
        probe: ((Gates) throws -> [Obstacle])? = nil,
        _ check: (Gates) -> [Obstacle]
    ) throws -> Gates {
        let lifetime = Double(ClusterObservation.lifetime.milliseconds) / 1000
        let start = site.now
        var (told, since, clearSince, probedAt) = ([Obstacle](), [Obstacle: Double](), Double?.none, Double?.none)
        var wasOverdue = false
        while true {
            let gates = look()
            let asked = gates.survey.time
            var seen = check(gates)
            if seen.isEmpty, site.now - asked > lifetime {
                seen = [Obstacle(Problem(.unknown, "the nodes took more than \(Int(lifetime)) s to answer: check their load and ssh"))]
            }
            // What the probe said no longer counts after a problem, nor if it has expired by the time that the gate would open.
            let isDue = site.now - (clearSince ?? site.now) >= quiet
            if !seen.isEmpty || isDue && asked - (probedAt ?? asked) > lifetime { probedAt = nil }
            if seen.isEmpty, probedAt == nil, let probe {
                seen = try probe(gates)
                if seen.isEmpty { probedAt = site.now }
                if seen.isEmpty, site.now - asked > 2 { continue }
            }
            let now = site.now
            clearSince = seen.isEmpty ? clearSince ?? now : nil
            if seen.isEmpty, isDue { return gates }
            since = Dictionary(seen.map { ($0, since[$0] ?? now) }) { first, _ in first }
            if seen.contains(where: { now - start >= options.timeout || now - (since[$0] ?? now) >= $0.patience ?? .infinity }) {
                throw failure(at: gate, node, seen, isCommitted: gates.isPastPointOfNoReturn)
            }
            let isOverdue = gate == .leave || now - start >= Self.ordinaryWait
            if let first = seen.first, seen != told || isOverdue != wasOverdue {
                let text = "waiting \(gate.purpose)" + (isOverdue ? ": \(first.node == node?.name ? first.text : first.sentence)" : "")
                site.tell(DriverEvent(event: .waiting, time: now, node: node?.name, text: text, gate: gate, seen: seen))
            }
            (told, wasOverdue) = (seen, isOverdue)
            site.sleep(min(max(0.5, (now - start) / 10), 3))
        }
    }

    /// - Parameter isCommitted: whether the point of no return has passed. Without a survey, the plan's last old node is taken to be past it.
    func failure(at gate: Gate?, _ node: Rollout.Node?, _ seen: [Obstacle], isCommitted: Bool? = nil) -> DriverOutcome {
        let summary = gate.map { "The gate `\($0.rawValue)`, \($0.purpose), has failed" } ?? "A step has failed"
        var outcome = DriverOutcome(.failed, "\(summary)\(node.map { " for \($0.name)" } ?? ""):", node: node?.name)
        let isAway = progress.visit.map { $0.hasStarted(.stop) && $0.purpose == .upgrade } == true
        let mayReturn = isAway && !(isCommitted ?? (progress.visit?.node == plan.pointOfNoReturn))
        let alternative = mayReturn ? " To roll the node back, run `ringbridge upgrade rollback` with its name." : ""
        (outcome.gate, outcome.seen, outcome.remedy) = (gate, seen, "Fix the cause, then repeat the command.\(alternative)")
        return outcome
    }

    func record(
        _ step: UpgradeStep,
        _ state: JournalEntry.State,
        _ node: Rollout.Node?,
        _ text: String,
        with details: (inout JournalEntry) -> Void = { _ in }
    ) throws {
        var entry = JournalEntry(time: site.now, step: step, state: state, node: node?.name)
        details(&entry)
        try site.record(entry)
        progress.add(entry)
        site.tell(DriverEvent(event: .step, time: entry.time, node: entry.node, step: step, state: state, text: text))
    }

    /// Records the intention, does the work, and records that.
    func take(
        _ step: UpgradeStep,
        _ node: Rollout.Node?,
        _ text: String,
        with details: (inout JournalEntry) -> Void = { _ in },
        _ work: () throws -> Void
    ) throws {
        try record(step, .started, node, text, with: details)
        try work()
        try record(step, .done, node, text, with: details)
    }

    func requests(_ request: AgentRequest, to nodes: [Rollout.Node]) -> [String: AgentRequest] {
        Dictionary(nodes.map { ($0.name, request) }) { first, _ in first }
    }

    /// Throws unless every node has done it.
    @discardableResult
    func send(_ requests: [String: AgentRequest]) throws -> [String: AgentReply] {
        let replies = site.ask(requests)
        let seen = replies.sorted { $0.key < $1.key }.compactMap { name, reply -> Obstacle? in
            var obstacle = reply.failure
            obstacle?.node = name
            return obstacle
        }
        guard !seen.isEmpty else { return replies }
        let outcome = failure(at: nil, progress.visit.flatMap { plan[$0.node] }, seen)
        throw seen.allSatisfy { $0.isOf(.unreachable) } ? LostConnection(outcome: outcome) : outcome
    }

    @discardableResult
    func send(_ request: AgentRequest, to node: Rollout.Node) throws -> AgentReply {
        try send([node.name: request])[node.name] ?? AgentReply()
    }
}
