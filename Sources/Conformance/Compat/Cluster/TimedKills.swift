import Glibc

/// Kills a node at a point of the protocol that an ordinary kill would hardly ever hit. If a build does not reach that
/// point in time, the node is killed all the same, but the run cannot pass.
struct TimedKills {
    /// Pings, joins and tokens are shorter. `sync.service-build` and the fragments of knet's smallest MTU are longer.
    static let largePackets = "ip length > 500"
    static let smallPackets = "ip length <= 500"
    /// Long enough for the token to go round, and too short for knet to take a link down.
    private static let rotation = Duration.milliseconds(150)
    /// How much longer a kill waits for the loss that is to precede it. The token must not time out meanwhile.
    private static let longestDelay = Duration.seconds(2)
    private static let longestFormation = Duration.seconds(10)

    let trial: Trial
    let cluster: Cluster
    let traffic: CheckedTraffic
    let evidence: FaultEvidence

    /// The next ring has to recover the packets that `lagging` has missed.
    func kill(_ victim: Int, whileLagging lagging: Int) throws {
        guard let witness = cluster.nodes[victim] else { return }
        try cluster.drop(["ip daddr \(trial.addresses(of: lagging)) \(Self.largePackets)"])
        let position = witness.log.entries.count
        let survivors = cluster.nodes.keys.sorted().filter { $0 != victim }
        var unseen = Set(survivors.flatMap { traffic.send(count: 1, size: 140_000, from: $0) })
        // The ring retransmits at full speed, and over udpu that can hold the rest of these messages back.
        try kill(victim, within: .seconds(1)) {
            unseen.subtract(witness.log.messages(since: position))
            return unseen.isEmpty
        }
    }

    /// In the token's last rotation, a packet of the victim is lost for good, and the next node sends only the first
    /// fragments of a message. These are delivered in the transitional configuration, and the rest in the next ring.
    func killMidMessage(_ victim: Int) throws {
        let ring = cluster.nodes.keys.sorted()
        guard let previous = ring.last(where: { $0 < victim }) ?? ring.last,
            let next = ring.first(where: { $0 > victim }) ?? ring.first,
            let holder = cluster.nodes[previous]?.member.process
        else { return }
        // The token waits at the stopped node while the others fill their queues.
        try evidence.pause(previous)
        _ = traffic.send(count: 1, size: 100, from: next)
        try cluster.idle(for: Self.rotation)
        _ = traffic.send(count: 1, size: 2000, from: victim)
        // A node sends 17 packets for each token, of 64 kB over knet.
        _ = traffic.send(count: 3, size: trial.old.wiring == .direct && trial.usesKnet ? 400_000 : 50_000, from: next)
        try cluster.idle(for: Self.rotation)
        try cluster.drop([
            "ip saddr \(trial.addresses(of: victim)) \(Self.largePackets)",
            "ip saddr \(trial.addresses(of: next)) ip daddr \(trial.addresses(of: previous))",
        ])
        holder.signal(SIGCONT)
        try kill(victim, within: Self.rotation) { false }
    }

    /// Restarts a node within the token timeout, and kills the victim before the services of the resulting ring have
    /// synchronised. The next synchronisation has to make up for that.
    func killDuringSync(_ victim: Int, restarting node: Int, launch: () throws -> Void) throws {
        guard let witness = cluster.nodes[victim]?.member else { return }
        // With a message to recover, the ring would not get as far as the synchronisation.
        try traffic.exchange(count: 1, size: 100, among: cluster.nodes.keys.sorted())
        let earlier = witness.formations
        try cluster.stop(node, signal: SIGKILL)
        try cluster.drop(["ip saddr \(trial.addresses(of: victim)) \(Self.largePackets)"])
        try launch()
        try kill(victim, within: Self.longestFormation) { witness.formations > earlier }
        if witness.formations == earlier { evidence.missed(because: "no synchronisation had begun") }
        try cluster.awaitStart(of: node)
    }

    private func kill(_ victim: Int, within limit: Duration, once isDue: () -> Bool) throws {
        let deadline = ContinuousClock.now + limit
        while !isDue(), ContinuousClock.now < deadline { try cluster.idle(for: .milliseconds(1)) }
        try evidence.awaitDrops(of: "the packets that the kill needs", within: Self.longestDelay) { !$0.contains(0) }
        try cluster.stop(victim, signal: SIGKILL)
        try cluster.drop([])
    }
}
