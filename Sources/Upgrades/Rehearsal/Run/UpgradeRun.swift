import EngineKit
import Simulation
import UpgradeModel

/// One simulated run of the whole upgrade or rollback. The nodes are upgraded as planned and send occasional
/// broadcasts, faults are injected in between, and the invariants are checked.
struct UpgradeRun {
    let plan: UpgradeSchedule
    let cluster: any RehearsedCluster
    let passage: Episode.Passage
    let seed: UInt64
    /// Whether faults are injected.
    let hasFaults: Bool

    /// The result of a run.
    struct Record: Sendable {
        var breaches: [Breach] = []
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

    init(_ plan: UpgradeSchedule, _ cluster: any RehearsedCluster, _ passage: Episode.Passage, seed: UInt64, hasFaults: Bool) {
        self.plan = plan
        self.cluster = cluster
        self.passage = passage
        self.seed = seed
        self.hasFaults = hasFaults
        random = RandomSource(seed: seed)
        place = Episode(passage: passage)
    }

    /// The nodes that are already upgraded when a run begins.
    static func moved(_ plan: UpgradeSchedule, before passage: Episode.Passage) -> Set<Int> {
        passage == .upgrade ? [] : Set(plan.steps.dropLast().map(\.node))
    }

    private var nodes: Range<Int> { plan.nodes.indices }
    private var running: [Int] { nodes.filter(cluster.isRunning) }

    // MARK: The way

    mutating func perform() {
        for node in nodes { cluster.start(node) }
        guard becomesWhole() else { return }
        // The last old node is the point of no return.
        let steps = passage == .upgrade ? Array(plan.steps.indices) : plan.steps.indices.dropLast().reversed()
        for step in steps {
            guard take(step) else { return }
        }
    }

    /// Upgrades or rolls back one node. Returns false if the run cannot continue.
    private mutating func take(_ step: Int) -> Bool {
        let node = plan.steps[step].node
        begin(Episode(passage: passage, step: step))
        disturbed = [node]
        cluster.leave(node)
        let hasLeft = pass(atMost: cluster.patience.recovery) { !$0.isRunning(node) && $0.isWhole }
        guard hasLeft else {
            return fail(.becomesWhole, running, "the remaining nodes did not form a membership without \(plan.nodes[node].name)")
        }
        pass(cluster.patience.move)
        checkQuorum(of: running)
        checkMembers()
        if hasFaults, nodes.count > 2 {
            for fault in [NightFault.freeze, .partition].shuffled(using: &random) {
                guard suffer(fault, step, isAway: true) else { return false }
            }
        }
        begin(Episode(passage: passage, step: step))
        cluster.change(node)
        cluster.start(node)
        disturbed = [node]
        guard becomesWhole() else { return false }
        if hasFaults {
            // Only an upgraded node has a relay.
            let isBesideGateway = plan.kind == .bridge || cluster.isMoved(node)
            for fault in NightFault.allCases.shuffled(using: &random) {
                guard isBesideGateway || fault != .gatewayDeath && fault != .gatewayRestart else { continue }
                guard suffer(fault, step, isAway: false) else { return false }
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
    private mutating func suffer(_ fault: NightFault, _ step: Int, isAway: Bool) -> Bool {
        begin(Episode(passage: passage, step: step, fault: fault, isAway: isAway))
        let node = plan.steps[step].node
        switch fault {
        case .loss:
            cluster.network.apply(.links(LinkProfile(loss: 1)))
            pass(NightFault.outage.length)
            cluster.network.apply(.links(LinkProfile(loss: NightFault.aftermathLoss, jitter: .milliseconds(2))))
            pass(NightFault.outage.aftermath)
            cluster.network.apply(.heal)
            pass(cluster.patience.loss)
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
            pass(cluster.patience.loss)
        case .gatewayDeath where plan.kind == .relay:
            lose(node) { $0.loseGateway(beside: node) }
            cluster.start(node)
        case .gatewayDeath:
            disturbed = Set(nodes)
            cluster.loseGateway(beside: node)
            pass(cluster.patience.loss)
            let sides = [running.filter(cluster.isMoved), running.filter { !cluster.isMoved($0) }]
            checkParts(sides, connected: sides)
            cluster.start(node)
        case .partition: part(node)
        }
        cluster.network.apply(.heal)
        cluster.mend()
        return becomesWhole()
    }

    /// Takes a node down, and checks that the others keep quorum if the plan guarantees it.
    private mutating func lose(_ node: Int, _ body: (any RehearsedCluster) -> Void) {
        disturbed.insert(node)
        body(cluster)
        pass(cluster.patience.loss)
        let rest = running.filter { $0 != node }
        if plan.isQuorate(without: Set(nodes).subtracting(rest)) { checkQuorum(of: rest) }
    }

    private mutating func part(_ node: Int) {
        disturbed = Set(nodes)
        let running = running
        let moved = running.filter(cluster.isMoved)
        // Old and upgraded nodes are often in two racks.
        var part = Set(moved)
        if part.isEmpty || part.count == running.count || random.chance(0.5) {
            part = Set(running.shuffled(using: &random).prefix(1 + random.below(running.count - 1)))
        }
        cluster.isolate(part)
        pass(cluster.patience.loss)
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
            breach(.worksOnce, running, "the cluster split into \(names), and both partitions had quorum")
        }
        for part in connected where plan.isQuorate(without: Set(nodes).subtracting(part)) && plan.nodes.count > 2 { checkQuorum(of: part) }
    }

    // MARK: Promises

    /// Waits until the running nodes form one quorate cluster, and checks which nodes they lost meanwhile. Returns
    /// false if they do not merge.
    private mutating func becomesWhole() -> Bool {
        let isPromised = !plan.hasQuorumDevice && plan.isQuorate(without: Set(nodes).subtracting(running))
        let nodes = running
        let isWhole = pass(atMost: cluster.patience.recovery) { cluster in
            cluster.isWhole && (!isPromised || nodes.allSatisfy(cluster.isQuorate))
        }
        checkMembers()
        if isWhole {
            if place.step == nil { checkQuorum(of: nodes) }
            return true
        }
        guard cluster.isWhole else { return fail(.becomesWhole, nodes, "the nodes did not merge into one membership again") }
        // Continue the run: quorum may return when the step's node is back.
        checkQuorum(of: nodes)
        return true
    }

    private mutating func checkQuorum(of nodes: [Int]) {
        let without = nodes.filter { !cluster.isQuorate($0) }
        guard !without.isEmpty, !plan.hasQuorumDevice else { return }
        breach(.keepsQuorum, without, "remaining nodes: \(names(nodes)); without quorum: \(names(without))")
    }

    /// Checks that no healthy node was lost, and that quorum was not lost, even briefly, while the votes were present.
    private mutating func checkMembers() {
        let changes = cluster.changes[seen...]
        seen = cluster.changes.count
        let away = disturbed.union(nodes.filter { !cluster.isRunning($0) })
        let isPromised = !plan.hasQuorumDevice && plan.isQuorate(without: away)
        for change in changes where !disturbed.contains(change.node) {
            let name = plan.nodes[change.node].name
            switch change.kind {
            case .lost(let node) where !disturbed.contains(node):
                breach(.keepsMembers, [node], "\(name) lost \(plan.nodes[node].name), which was healthy")
            case .lostQuorum where isPromised: breach(.keepsQuorum, [change.node], "\(name) briefly lost quorum")
            case .lost, .lostQuorum: break
            }
        }
    }

    /// Whether all messages were delivered correctly.
    private mutating func delivers() -> Bool {
        // A lost token can delay messages for as long as it takes to detect a lost node.
        cluster.run(for: cluster.patience.loss)
        let violations = cluster.messageViolations(expectsAll: !hasFaults)
        guard let first = violations.first else { return true }
        return fail(.delivers(first.invariant), [], first.detail)
    }

    private mutating func breach(_ promise: Breach.Promise, _ nodes: [Int], _ detail: String) {
        guard !record.breaches.contains(where: { $0.promise == promise && $0.place == place }) else { return }
        record.breaches.append(Breach(promise: promise, place: place, nodes: nodes, detail: detail, seed: hasFaults ? seed : nil))
    }

    private mutating func fail(_ promise: Breach.Promise, _ nodes: [Int], _ detail: String) -> Bool {
        breach(promise, nodes, detail)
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
            let speakers = running
            if !speakers.isEmpty {
                cluster.send(from: random.choice(speakers), length: MessageLabel.size + random.below(random.chance(0.1) ? 4000 : 200))
            }
            cluster.run(for: min(cluster.patience.pace, end - cluster.network.now))
        }
        return true
    }
}
