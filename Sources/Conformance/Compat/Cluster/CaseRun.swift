import Glibc

/// Runs a cluster through the steps of a case, and judges it by what the daemons report to their tools and clients.
final class CaseRun {
    /// The memberships of two or more nodes that the daemons have agreed on, in order.
    private(set) var rings: [[UInt32]] = []
    let traffic: CheckedTraffic
    /// Nil unless the case uses Pacemaker.
    let pacemaker: PacemakerRun?

    private let trial: Trial
    private let cluster: Cluster
    private let evidence: FaultEvidence
    private var roles: [Int: BuildRole] = [:]
    private var partition: [[Int]]?
    /// Whether the switch drops packets at random.
    private var isLossy = false
    private var configVersion = 2
    private var ledger = VoteLedger()
    /// The running nodes whose CPG client has left the group.
    private var clientless: Set<Int> = []

    init(_ trial: Trial, on cluster: Cluster) {
        self.trial = trial
        self.cluster = cluster
        traffic = CheckedTraffic(on: cluster)
        evidence = FaultEvidence(on: cluster)
        pacemaker = trial.scenario.usesPacemaker ? PacemakerRun(on: cluster) : nil
        for node in allNodes {
            roles[node] = trial.scenario.initialRole(of: node, representative: trial.representative)
        }
    }

    private var allNodes: [Int] { Array(1...trial.nodes) }

    private var runningNodes: [Int] { cluster.nodes.keys.sorted() }

    private var kills: TimedKills { TimedKills(trial: trial, cluster: cluster, traffic: traffic, evidence: evidence) }

    private var steady: SteadyRing { SteadyRing(trial: trial, cluster: cluster, traffic: traffic, evidence: evidence) }

    /// The groups of running nodes that can reach each other.
    private var parts: [[Int]] {
        (partition ?? [allNodes]).map { $0.filter { cluster.nodes[$0] != nil } }.filter { !$0.isEmpty }
    }

    private func clients(in part: [Int]) -> [Int] { part.filter { !clientless.contains($0) } }

    /// Runs every step, and throws at the first that fails.
    func run() throws {
        cluster.afterServing = { [self] in
            try traffic.serve()
            try pacemaker?.serve()
        }
        defer {
            cluster.afterServing = nil
            cluster.note("\(traffic.deliveries) deliveries were checked")
        }
        let steps = trial.steps
        if let drawn = trial.drawn { cluster.note(drawn.description) }
        try step("form the ring") { try start(ClusterStep.initialNodes(of: steps, nodes: trial.nodes)) }
        for next in steps {
            traffic.silent = clientless
            // A daemon that stops does not wait for the token to announce that it leaves. In a busy ring it can exit
            // first, and the expected votes then stay.
            if trial.scenario == .allowDownscale, case .leave = next { traffic.silent = Set(allNodes) }
            if [.idle, .retransmitBurst].contains(trial.scenario) { traffic.silent = Set(allNodes) }
            let before = trial.drawn?.hasTimedQuorum == false && next.leavesQuorumAlone ? try quorums() : nil
            try step(next.description) { try perform(next) }
            if let before { try expect(before, after: next) }
        }
        try awaitRandomLoss()
        try pacemaker?.checkForCrashes()
        for node in allNodes {
            guard let complaint = cluster.log(of: node).rejectedPacket else { continue }
            throw RunFailure(.failed, "\(cluster.name(node)) has dropped a packet: \(complaint)")
        }
        try evidence.requireEveryStrike()
    }

    private func step(_ name: String, _ action: () throws -> Void) throws {
        cluster.beginStep(name)
        do {
            try traffic.flow {
                try action()
                try awaitAgreement(of: parts)
            }
            for part in parts.map(clients) {
                try traffic.exchange(count: 3, size: 2000, among: part)
                try compareProcesses(in: part)
            }
            for node in clientless { traffic.forgetClient(on: node) }
            try traffic.compareDeliveries()
        } catch let failure as RunFailure where failure.kind == .failed {
            throw RunFailure(.failed, "\(name): \(failure.reason)")
        }
    }

    // MARK: Steps

    private func perform(_ step: ClusterStep) throws {
        switch step {
        case .start(let node): try start([node])
        case .install(let node, let role):
            roles[node] = role
            try start([node])
        case .leave(let node): try cluster.stop(node, signal: SIGTERM)
        case .kill(let node): try cluster.stop(node, signal: SIGKILL)
        case .restartQuickly(let node):
            try cluster.stop(node, signal: SIGKILL)
            try start([node])
            // Among drawn faults, another one may have taken the node out of the ring.
            guard trial.drawn == nil, let witness = runningNodes.first(where: { $0 != node }) else { break }
            try evidence.requireQuickReturn(of: node, to: witness)
        case .joinStale(let node, let withClient): try joinStale(node, withClient: withClient)
        case .reload: try reload()
        case .changeKey:
            try cluster.installNewKey()
            try reload()
        case .request(let request, let node): try perform(request, on: node)
        case .sendInParts:
            try traffic.exchange(count: 1, size: 8000, among: allNodes, inPartsFrom: allNodes.filter(trial.hasFeature))
        case .pause(let node, let isLong): try pause(node, isLong: isLong)
        case .part(let groups):
            partition = groups
            try cluster.separate(groups[0], from: groups[1])
            // A drawn partition can have all running nodes on one side.
            if parts.count > 1 { try evidence.awaitDrops(of: "a packet between the parts") { $0.max() != 0 } }
        case .heal: try heal()
        case .fail(let network):
            try awaitLinks()
            try cluster.drop(["ip saddr \(Trial.address(of: 0, link: network))/24"])
            try evidence.awaitLoss(ofLink: network, on: nodesWithOwnLinks)
        case .restoreLink:
            try heal()
            try awaitLinks()
        case .lose(let percent):
            try setLoss(percent)
            try traffic.exchange(count: 50, size: 1000, among: allNodes)
            try heal()
        case .setLoss(let percent): try setLoss(percent)
        case .killDuringLoss(let node, let lagging): try kills.kill(node, whileLagging: lagging)
        case .killMidMessage(let node): try kills.killMidMessage(node)
        case .killDuringSync(let node, let restarted):
            try kills.killDuringSync(node, restarting: restarted) {
                try cluster.launch(restarted, side(of: restarted), version: configVersion)
            }
        case .replayJoins(let node): try LateJoins(cluster: cluster, traffic: traffic).replay(from: node)
        case .idle: try steady.idle()
        case .overflowRetransmitList(let node): try steady.overflowRetransmitList(of: node)
        case .sendEverySize(let limit): try traffic.exchangeEverySize(upTo: limit, among: allNodes)
        case .pacemaker(let step): try pacemaker?.perform(step)
        case .burst(let count, let bytes):
            for part in parts.map(clients) { try traffic.exchange(count: count, size: bytes, among: part) }
        case .overlap(let steps): for step in steps { try perform(step) }
        case .wait(let milliseconds): try cluster.idle(for: .milliseconds(milliseconds))
        case .freeze(let node): try evidence.pause(node)
        case .thaw(let node): cluster.nodes[node]?.member.process.signal(SIGCONT)
        case .expect(let votes, let node): try cluster.nodes[node]?.member.setExpectedVotes(votes)
        case .quorum(let quorum, let nodes):
            for node in nodes {
                try cluster.ask {
                    let found = try cluster.nodes[node]?.member.report().quorum ?? RingQuorum()
                    return found == quorum ? nil : "\(cluster.name(node)) reports \(found); expected \(quorum)"
                }
            }
        }
    }

    private func perform(_ request: NodeRequest, on node: Int) throws {
        guard let member = cluster.nodes[node]?.member else { return }
        try member.perform(request)
        ledger.record(request, on: node)
        switch request {
        case .kill(let victim):
            try awaitExit(of: victim)
            // Our member gives another reason, and logs none.
            if runsCorosync(node), runsCorosync(victim) { try awaitLog("Killed by corosync-cfgtool", on: victim) }
        case .shutDown:
            try awaitExit(of: node)
            if runsCorosync(node), member.process.status != 0 {
                throw RunFailure(.failed, "\(cluster.name(node)) \(member.ending ?? "")")
            }
        case .leaveGroup: try awaitDeparture(ofClientOn: node, reason: CPGGroup.processDown, "CPG_REASON_PROCDOWN")
        case .callLeave: try awaitDeparture(ofClientOn: node, reason: CPGGroup.processLeft, "CPG_REASON_LEAVE")
        case .joinGroup, .callJoin:
            clientless.remove(node)
            traffic.forgetClient(on: node)
            // corosync goes on delivering to a handle that has left, which must not count for the new member.
            cluster.nodes[node]?.log.entries.append(.view([]))
        // The checks after every step, and the `quorum` steps, cover these.
        case .setVotes, .cancelWaitForAll, .device: break
        }
    }

    private func setLoss(_ percent: Int) throws {
        // Two lost pings in a row take a knet link down, which 5 % causes every few seconds.
        let chance = "numgen random mod 100 < \(trial.usesKnet ? min(percent, 2) : percent)"
        let sizes = [TimedKills.largePackets, TimedKills.smallPackets]
        try cluster.drop(sizes.map { "meta l4proto udp \($0) \(chance)" })
        isLossy = true
    }

    /// Only a large packet surely holds messages. Drawn steps can leave too few clients to send one.
    private func awaitRandomLoss() throws {
        guard isLossy, runningNodes.count > 1 else { return }
        let needsMessages = trial.drawn == nil
        try evidence.awaitDrops(of: needsMessages ? "a message" : "a packet") {
            needsMessages ? $0[0] > 0 : $0.max() != 0
        }
    }

    private func heal() throws {
        try awaitRandomLoss()
        isLossy = false
        partition = nil
        try cluster.drop([])
    }

    /// Behind the relay, the links of knet end on the node itself.
    private var nodesWithOwnLinks: [Int] { runningNodes.filter { side(of: $0).wiring != .behindRelay } }

    /// Waits until the nodes can use every link.
    private func awaitLinks() throws {
        for node in nodesWithOwnLinks {
            try cluster.ask {
                let down = try trial.links.first {
                    try cluster.peers(of: node, over: $0).count < runningNodes.count - 1
                }
                return down.map { "link \($0) does not come up on \(cluster.name(node))" }
            }
        }
    }

    private func runsCorosync(_ node: Int) -> Bool { side(of: node).build.kind != .ours }

    private func awaitLog(_ text: String, on node: Int) throws {
        try cluster.ask {
            let isLogged = cluster.log(of: node).lines.contains { $0.contains(text) }
            return isLogged ? nil : "\(cluster.name(node)) has not logged '\(text)'"
        }
    }

    private func awaitExit(of number: Int, despite cause: String = "the request") throws {
        guard let node = cluster.nodes[number] else { return }
        node.mayEnd = true
        try cluster.wait { node.member.ending == nil ? "\(cluster.name(number)) keeps running despite \(cause)" : nil }
        try cluster.stop(number, signal: SIGKILL)
    }

    private func awaitDeparture(ofClientOn node: Int, reason: UInt32, _ reasonName: String) throws {
        clientless.insert(node)
        traffic.silent.insert(node)
        traffic.forgetClient(on: node)
        try awaitAgreement(of: parts)
        // The client's last membership must not pass for that of its successor.
        cluster.nodes[node]?.log.entries.append(.view([]))
        guard runsCorosync(node) else { return }
        for other in clients(in: parts.first { $0.contains(node) } ?? []) {
            guard let group = cluster.nodes[other]?.member.group, group.leaveReason != reason else { continue }
            throw RunFailure(.failed, "\(cluster.name(other)) reports another reason than \(reasonName)")
        }
    }

    private func side(of node: Int) -> Side { trial[roles[node] ?? .old] }

    private func start(_ nodes: [Int]) throws {
        for node in nodes {
            clientless.remove(node)
            ledger.resetVotes(of: node)
            try cluster.launch(node, side(of: node), version: configVersion)
        }
        for node in nodes { try cluster.awaitStart(of: node) }
    }

    private func joinStale(_ number: Int, withClient: Bool) throws {
        // Isolated until it is up, so that a failure to start does not pass for the expected exit.
        try cluster.separate([number], from: allNodes.filter { $0 != number })
        try cluster.launch(number, side(of: number), version: configVersion - 1, withClient: withClient)
        if withClient { try cluster.awaitStart(of: number) } else { try cluster.awaitLoneRing(of: number) }
        try cluster.drop([])
        try awaitExit(of: number, despite: "its outdated config_version")
        // The others report their old membership until they have formed a new ring, which holds these messages back.
        try traffic.exchange(count: 1, size: 100, among: allNodes.filter { $0 != number })
    }

    private func reload() throws {
        configVersion += 1
        let nodes = runningNodes
        for node in nodes { try cluster.configure(node, side(of: node), version: configVersion) }
        try cluster.nodes[nodes.first(where: trial.hasFeature) ?? 1]?.member.reload()
        for node in nodes {
            try cluster.ask {
                let found = try cluster.nodes[node]?.member.configVersion()
                return found == configVersion
                    ? nil
                    : """
                    \(cluster.name(node)) has config_version \(found.map { "\($0)" } ?? "unset"); \
                    expected \(configVersion)
                    """
            }
            try cluster.ask {
                guard let versions = try cluster.nodes[node]?.member.announcedVersions() else { return nil }
                let missed = nodes.first { side(of: $0).build.announcesReloads && versions[$0] != configVersion }
                return missed.map { "\(cluster.name(node)) has not learnt the config_version of \(cluster.name($0))" }
            }
        }
    }

    private func pause(_ number: Int, isLong: Bool) throws {
        guard let node = cluster.nodes[number] else { return }
        let others = allNodes.filter { $0 != number }
        let position = node.log.entries.count
        try evidence.pause(number)
        if isLong { try awaitAgreement(of: [others]) } else { try cluster.idle(for: .milliseconds(500)) }
        node.member.process.signal(SIGCONT)
        guard isLong else { return }
        try awaitAgreement(of: [allNodes])
        try traffic.exchange(count: 1, size: 100, among: allNodes)
        guard node.log.views(around: position).contains([UInt32(number)]) else {
            throw RunFailure(
                .failed,
                "the CPG client of \(cluster.name(number)) was not told that it had lost the nodes \(others)"
            )
        }
    }

    // MARK: Judgement

    /// Waits until the nodes of each part have exactly each other in the CPG group and in the quorum.
    private func awaitAgreement(of parts: [[Int]]) throws {
        for part in parts {
            let ring = part.map { UInt32($0) }
            let wanted = clients(in: part).map { UInt32($0) }
            var ghostSince: ContinuousClock.Instant?
            try cluster.wait {
                let views = clients(in: part).map { (node: $0, members: cluster.nodes[$0]?.log.view ?? []) }
                let wrong = views.first { $0.members != wanted }
                let complaint = wrong.map {
                    "\(cluster.name($0.node)) has the CPG members \($0.members); expected \(wanted)"
                }
                guard views.allSatisfy({ Set($0.members).isSuperset(of: wanted) }) else {
                    ghostSince = nil
                    return complaint
                }
                guard let problem = try quorumProblem(in: part) else {
                    guard let wrong else { return nil }
                    // The ring is right, so no further membership change is under way that could correct the group.
                    let since = ghostSince ?? .now
                    ghostSince = since
                    guard ContinuousClock.now < since + .seconds(10) else {
                        throw RunFailure(
                            .failed,
                            "ghost member: \(cluster.name(wrong.node)) has the CPG members \(wrong.members) "
                                + "in the ring \(ring)"
                        )
                    }
                    try cluster.idle(for: .seconds(2))
                    return complaint
                }
                ghostSince = nil
                // Check again at once if the group changes.
                let next = ContinuousClock.now + .milliseconds(wrong == nil ? 300 : 3000)
                while ContinuousClock.now < next, views.allSatisfy({ cluster.nodes[$0.node]?.log.view == $0.members }) {
                    try cluster.idle(for: .milliseconds(40))
                }
                return problem
            }
            if part.count > 1, rings.last != ring { rings.append(ring) }
        }
    }

    private func quorumProblem(in part: [Int]) throws -> String? {
        for node in part {
            let report = try cluster.nodes[node]?.member.report() ?? QuorumReport()
            if let problem = ledger.problem(in: report, of: node, part: part, listsDevices: runsCorosync(node)) {
                return "\(cluster.name(node)) \(problem)"
            }
            if let drawn = trial.drawn {
                guard let problem = drawn.problem(in: report, part: part) else { continue }
                return "\(cluster.name(node)) \(problem)"
            }
            // With a quorum rule, the steps say what must result.
            if trial.scenario.rule == nil, report.quorum.isQuorate != (2 * part.count > allNodes.count) {
                return
                    """
                    \(cluster.name(node)) is \(report.quorum.isQuorate ? "" : "not ")quorate with \(part.count) of \
                    \(allNodes.count) votes
                    """
            }
        }
        return nil
    }

    private func quorums() throws -> [Int: RingQuorum] { try cluster.nodes.mapValues { try $0.member.report().quorum } }

    /// Every node must report the quorum that it reported before the step.
    private func expect(_ before: [Int: RingQuorum], after step: ClusterStep) throws {
        for (node, found) in try quorums().sorted(by: { $0.key < $1.key }) {
            guard let earlier = before[node], earlier != found else { continue }
            throw RunFailure(.failed, "\(step): \(cluster.name(node)) reports \(found); before, it reported \(earlier)")
        }
    }

    /// Every client must know the other clients by their real process ids.
    private func compareProcesses(in part: [Int]) throws {
        let groups = part.compactMap { node in cluster.nodes[node]?.member.group.map { (node, $0) } }
        for (node, group) in groups {
            for (other, client) in groups where group.processes[UInt32(other)]?.contains(client.ownProcess) == false {
                throw RunFailure(.failed, "\(cluster.name(node)) has a wrong CPG process id for \(cluster.name(other))")
            }
        }
    }
}
