/// The steps that a ring must get through without forming again. A mixed ring that loses its token recovers, so the
/// other checks would not notice.
struct SteadyRing {
    /// An idle representative holds the token for a fifth of its own timeout. This covers a timeout of 45 s.
    private static let idleTime = Duration.seconds(12)
    /// Long enough for the five rotations after which a node asks for a message, and too short for `fail_recv_const`.
    private static let lossTime = Duration.milliseconds(250)
    /// How many messages a token can ask for.
    private static let retransmitLimit = 30
    /// Each fills a packet.
    private static let burst = (count: 3 * retransmitLimit, size: 1400)

    let trial: Trial
    let cluster: Cluster
    let traffic: CheckedTraffic
    let evidence: FaultEvidence

    func idle() throws {
        let token = Duration.milliseconds(trial.settings?.token ?? 0)
        try keepingRing { try cluster.idle(for: Self.idleTime + token) }
    }

    func overflowRetransmitList(of lagging: Int) throws {
        let nodes = cluster.nodes.keys.sorted()
        // Otherwise the loss would begin with a backlog, which uses up the window.
        try traffic.exchange(count: 1, size: 100, among: nodes)
        try keepingRing {
            try cluster.drop(["ip daddr \(trial.addresses(of: lagging)) \(TimedKills.largePackets)"])
            for node in nodes { _ = traffic.send(count: Self.burst.count, size: Self.burst.size, from: node) }
            try cluster.serve()
            try cluster.idle(for: Self.lossTime)
            try evidence.awaitDrops(of: "more packets than a token can ask for", within: .seconds(2)) {
                $0[0] > Self.retransmitLimit
            }
            try cluster.drop([])
        }
    }

    private func keepingRing(during body: () throws -> Void) throws {
        let earlier = cluster.nodes.mapValues(\.member.formations)
        try body()
        try traffic.exchange(count: 1, size: 100, among: cluster.nodes.keys.sorted())
        for (number, node) in cluster.nodes.sorted(by: { $0.key < $1.key })
        where node.member.formations != earlier[number] {
            let complaint = earlier.keys.sorted().lazy.compactMap { other in
                cluster.log(of: other).lostToken.map { "; \(cluster.name(other)) has logged: \($0)" }
            }
            throw RunFailure(.failed, "\(cluster.name(number)) has formed a needless new ring\(complaint.first ?? "")")
        }
    }
}
