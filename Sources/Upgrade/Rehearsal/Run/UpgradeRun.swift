import EngineKit
import Simulation
import UpgradeModel

/// One simulated run of the whole upgrade or rollback. The nodes are upgraded as planned and send occasional
/// broadcasts, faults are injected in between, and the invariants are checked.
struct UpgradeRun {
    let plan: UpgradeSchedule
    let cluster: any RehearsedCluster
    let direction: Episode.Direction
    let seed: UInt64
    /// The steps at which faults are injected.
    let faultySteps: [Int]

    /// The result of a run.
    struct Record: Sendable {
        var violations: [InvariantViolation] = []
        /// The episodes that were run.
        var episodes: [Episode] = []
    }

    private(set) var record = Record()

    private var random: RandomSource
    private var place: Episode
    /// The nodes affected by the current episode.
    private var disturbed: Set<Int> = []
    /// The number of the cluster's changes that have been checked.
    private var seen = 0

    init(
        _ plan: UpgradeSchedule,
        _ cluster: any RehearsedCluster,
        _ direction: Episode.Direction,
        seed: UInt64,
        faultySteps: [Int]
    ) {
        self.plan = plan
        self.cluster = cluster
        self.direction = direction
        self.seed = seed
        self.faultySteps = faultySteps
        random = RandomSource(seed: seed)
        place = Episode(direction: direction)
    }

    /// The nodes that are already upgraded when a run begins.
    static func upgraded(_ plan: UpgradeSchedule, before direction: Episode.Direction) -> Set<Int> {
        direction == .upgrade ? [] : Set(plan.steps.dropLast().map(\.node))
    }

    private var hasFaults: Bool { !faultySteps.isEmpty }
    private var nodes: Range<Int> { plan.nodes.indices }
    private var running: [Int] { nodes.filter(cluster.isRunning) }

    // MARK: Steps

    mutating func perform() {
        for node in nodes { cluster.start(node) }
        guard waitForConvergence() else { return }
        // The last old node is the point of no return.
        let steps = direction == .upgrade ? Array(plan.steps.indices) : plan.steps.indices.dropLast().reversed()
        for step in steps {
            guard runStep(step) else { return }
        }
    }

    /// Upgrades or rolls back one node. Returns false if the run cannot continue.
    private mutating func runStep(_ step: Int) -> Bool {
        let node = plan.steps[step].node
        begin(Episode(direction: direction, step: step))
        disturbed = [node]
        cluster.leave(node)
        let hasLeft = pass(atMost: cluster.timeouts.recovery) { !$0.isRunning(node) && $0.isWhole }
        guard hasLeft else {
            return fail(
                .converges,
                running,
                "the remaining nodes did not form a membership without \(plan.nodes[node].name)"
            )
        }
        pass(cluster.timeouts.move)
        checkQuorum(of: running)
        checkMembers()
        if faultySteps.contains(step), nodes.count > 2 {
            for fault in [InjectedFault.freeze, .partition].shuffled(using: &random) {
                guard inject(fault, step, isAway: true) else { return false }
            }
        }
        begin(Episode(direction: direction, step: step))
        cluster.switchSoftware(node)
        cluster.start(node)
        disturbed = [node]
        guard waitForConvergence() else { return false }
        if faultySteps.contains(step) {
            // Only an upgraded node has a relay.
            let isBesideGateway = plan.kind == .bridge || cluster.hasNewSoftware(node)
            for fault in InjectedFault.allCases.shuffled(using: &random) {
                let needsGateway = fault == .gatewayDeath || fault == .gatewayRestart
                guard isBesideGateway || !needsGateway else { continue }
                guard inject(fault, step, isAway: false) else { return false }
            }
        }
        return delivers()
    }

    private mutating func begin(_ episode: Episode) {
        place = episode
        seen = cluster.changes.count
        disturbed = []
        if !record.episodes.contains(episode) { record.episodes.append(episode) }
    }

    // MARK: Faults

    /// Injects one fault and checks the result. Returns false if the run cannot continue.
    private mutating func inject(_ fault: InjectedFault, _ step: Int, isAway: Bool) -> Bool {
        begin(Episode(direction: direction, step: step, fault: fault, isAway: isAway))
        let node = plan.steps[step].node
        switch fault {
        case .loss:
            cluster.network.apply(.links(LinkProfile(loss: 1)))
            pass(InjectedFault.outage.length)
            cluster.network.apply(.links(LinkProfile(loss: InjectedFault.aftermathLoss, jitter: .milliseconds(2))))
            pass(InjectedFault.outage.aftermath)
            cluster.network.apply(.heal)
            pass(cluster.timeouts.loss)
        case .freeze:
            let victim = random.choice(running.filter { $0 != node })
            lose(victim) { $0.setFrozen(true, victim) }
            cluster.setFrozen(false, victim)
        case .crash:
            lose(node) { $0.crash(node) }
            cluster.start(node)
        case .gatewayRestart:
            if plan.kind == .bridge { disturbed = Set(nodes) }
            cluster.restartGateway(beside: node)
            pass(cluster.timeouts.loss)
        case .gatewayDeath where plan.kind == .relay:
            lose(node) { $0.loseGateway(beside: node) }
            cluster.start(node)
        case .gatewayDeath:
            disturbed = Set(nodes)
            cluster.loseGateway(beside: node)
            pass(cluster.timeouts.loss)
            let sides = [running.filter(cluster.hasNewSoftware), running.filter { !cluster.hasNewSoftware($0) }]
            checkParts(sides, connected: sides)
            cluster.start(node)
        case .partition: part(node)
        }
        cluster.network.apply(.heal)
        cluster.fenceIsolatedNodes()
        return waitForConvergence()
    }

    /// Takes a node down, and checks that the others keep quorum if the plan guarantees it.
    private mutating func lose(_ node: Int, _ body: (any RehearsedCluster) -> Void) {
        disturbed.insert(node)
        body(cluster)
        pass(cluster.timeouts.loss)
        let rest = running.filter { $0 != node }
        if plan.isQuorate(without: Set(nodes).subtracting(rest)) { checkQuorum(of: rest) }
    }

    private mutating func part(_ node: Int) {
        disturbed = Set(nodes)
        let running = running
        let upgraded = running.filter(cluster.hasNewSoftware)
        // Old and upgraded nodes are often in two racks.
        var part = Set(upgraded)
        if part.isEmpty || part.count == running.count || random.chance(0.5) {
            part = Set(running.shuffled(using: &random).prefix(1 + random.below(running.count - 1)))
        }
        cluster.isolate(part)
        pass(cluster.timeouts.loss)
        let parts = [running.filter(part.contains), running.filter { !part.contains($0) }]
        // The bridge stays with the second partition.
        checkParts(parts, connected: plan.kind == .relay ? parts : [parts[1]])
    }

    /// At most one partition may have quorum. A partition must have it if it has the votes and is internally
    /// `connected`.
    private mutating func checkParts(_ parts: [[Int]], connected: [[Int]]) {
        let quorate = parts.filter { $0.contains(where: cluster.isQuorate) }
        if quorate.count > 1 {
            let names = parts.map(names).joined(separator: " and ")
            recordViolation(
                .singleQuoratePartition,
                running,
                "the cluster split into \(names), and both partitions had quorum"
            )
        }
        for part in connected where plan.isQuorate(without: Set(nodes).subtracting(part)) && plan.nodes.count > 2 {
            checkQuorum(of: part)
        }
    }

    // MARK: Invariants

    /// Waits until the running nodes form one quorate cluster, and checks which nodes they lost meanwhile. Returns
    /// false if they do not merge.
    private mutating func waitForConvergence() -> Bool {
        let expectsQuorum = !plan.hasQuorumDevice && plan.isQuorate(without: Set(nodes).subtracting(running))
        let nodes = running
        let isWhole = pass(atMost: cluster.timeouts.recovery) { cluster in
            cluster.isWhole && (!expectsQuorum || nodes.allSatisfy(cluster.isQuorate))
        }
        checkMembers()
        if isWhole {
            if place.step == nil { checkQuorum(of: nodes) }
            return true
        }
        guard cluster.isWhole else {
            return fail(.converges, nodes, "the nodes did not merge into one membership again")
        }
        // Continue the run: quorum may return when the step's node is back.
        checkQuorum(of: nodes)
        return true
    }

    private mutating func checkQuorum(of nodes: [Int]) {
        let without = nodes.filter { !cluster.isQuorate($0) }
        guard !without.isEmpty, !plan.hasQuorumDevice else { return }
        recordViolation(.keepsQuorum, without, "remaining nodes: \(names(nodes)); without quorum: \(names(without))")
    }

    /// Checks that no healthy node was lost, and that quorum was not lost, even briefly, while the votes were present.
    private mutating func checkMembers() {
        let changes = cluster.changes[seen...]
        seen = cluster.changes.count
        let away = disturbed.union(nodes.filter { !cluster.isRunning($0) })
        let expectsQuorum = !plan.hasQuorumDevice && plan.isQuorate(without: away)
        for change in changes where !disturbed.contains(change.node) {
            let name = plan.nodes[change.node].name
            switch change.kind {
            case .lost(let node) where !disturbed.contains(node):
                recordViolation(.keepsMembers, [node], "\(name) lost \(plan.nodes[node].name), which was healthy")
            case .lostQuorum where expectsQuorum:
                recordViolation(.keepsQuorum, [change.node], "\(name) briefly lost quorum")
            case .lost, .lostQuorum: break
            }
        }
    }

    /// Whether all messages were delivered correctly.
    private mutating func delivers() -> Bool {
        // A lost token can delay messages for as long as it takes to detect a lost node.
        cluster.run(for: cluster.timeouts.loss)
        let violations = cluster.messageViolations(expectsAll: !hasFaults)
        guard let first = violations.first else { return true }
        return fail(.delivers(first.invariant), [], first.detail)
    }

    private mutating func recordViolation(_ invariant: InvariantViolation.Invariant, _ nodes: [Int], _ detail: String) {
        guard !record.violations.contains(where: { $0.invariant == invariant && $0.place == place }) else { return }
        record.violations.append(
            InvariantViolation(
                invariant: invariant,
                place: place,
                nodes: nodes,
                detail: detail,
                seed: hasFaults ? seed : nil
            )
        )
    }

    private mutating func fail(_ invariant: InvariantViolation.Invariant, _ nodes: [Int], _ detail: String) -> Bool {
        recordViolation(invariant, nodes, detail)
        return false
    }

    private func names(_ nodes: [Int]) -> String { nodes.map { plan.nodes[$0].name }.joined(separator: ", ") }

    // MARK: Time

    /// Advances the time while the nodes send messages.
    private mutating func pass(_ interval: Interval) { _ = pass(atMost: interval) { _ in false } }

    /// Advances the time while the nodes send messages, until `condition` holds. Returns whether it did.
    private mutating func pass(atMost limit: Interval, until condition: (any RehearsedCluster) -> Bool) -> Bool {
        let end = cluster.network.now + limit
        while !condition(cluster) {
            guard cluster.network.now < end else { return false }
            let senders = running
            if !senders.isEmpty {
                cluster.send(
                    from: random.choice(senders),
                    length: MessageLabel.size + random.below(random.chance(0.1) ? 4000 : 200)
                )
            }
            cluster.run(for: min(cluster.timeouts.pace, end - cluster.network.now))
        }
        return true
    }
}
