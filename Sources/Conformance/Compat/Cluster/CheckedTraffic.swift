/// The messages of a run's CPG clients: it sends them, and fails the run unless they arrive.
final class CheckedTraffic {
    private typealias Batch = (count: Int, size: Int)

    /// Leaves room for the tag that tells messages apart.
    private static let smallestSize = 24
    /// Enough small messages to fill knet's largest packet, a message that exceeds that packet, and a few small ones.
    private static let heavyBatches: [Batch] = [(60, 1200), (1, 70_000), (10, 300)]
    private static let lightBatches: [Batch] = [(1, smallestSize), (1, 1400), (2, 101), (1, 4000)]
    private static let steadyBatches = heavyBatches.flatMap { lightBatches + [$0] }
    /// After every message, the token makes 30 rounds at full speed, so a shorter interval costs much CPU time.
    private static let interval = Duration.milliseconds(500)
    /// A client whose ring is stalled stops at this many messages, before its daemon's queue overflows.
    private static let backlogLimit = 100

    /// Whether two or more nodes have received each other's messages.
    private(set) var hasExchanged = false
    /// The nodes that take no part in the flow.
    var silent: Set<Int> = []

    private let cluster: Cluster
    private var audit = DeliveryAudit()
    /// How many entries of each client's log have been audited.
    private var audited: [DeliveryAudit.Client: Int] = [:]
    private var loads = 0
    private var rounds = 0
    /// Nil while nothing flows.
    private var nextRound: ContinuousClock.Instant?
    /// The position in each node's log after the last comparison.
    private var marks: [Int: (node: Cluster.Node, position: Int)] = [:]

    init(on cluster: Cluster) { self.cluster = cluster }

    var deliveries: Int { audit.deliveries }

    /// Runs `body` while all clients keep sending, beginning with a burst.
    func flow(during body: () throws -> Void) throws {
        defer { nextRound = nil }
        sendRound(of: Self.heavyBatches)
        try cluster.serve()
        try body()
    }

    /// Audits the latest deliveries, and keeps the flow going.
    func serve() throws {
        for (number, node) in cluster.nodes {
            for entry in node.log.entries[audited[node.client, default: 0]...] {
                guard let problem = audit.problem(with: entry, at: node.client) else { continue }
                throw RunFailure(.failed, "\(cluster.name(number)) \(problem)")
            }
            audited[node.client] = node.log.entries.count
        }
        if let nextRound, nextRound <= .now { sendRound(of: Self.steadyBatches) }
    }

    private func sendRound(of batches: [Batch]) {
        rounds += 1
        nextRound = .now + Self.interval
        for (number, node) in cluster.nodes where !silent.contains(number) && !node.mayEnd {
            guard node.log.view.contains(node.client.node), audit.backlog(of: node.client) < Self.backlogLimit else {
                continue
            }
            let batch = batches[(rounds + number) % batches.count]
            _ = send(count: batch.count, size: batch.size, from: number)
        }
    }

    /// Queues messages, and returns them as their receivers will identify them.
    func send(count: Int, size: Int, from number: Int, inParts: Bool = false) -> [DeliveryLog.Message] {
        guard let node = cluster.nodes[number] else { return [] }
        while true {
            loads += 1
            let load = Load(tag: "load\(loads)", count: count, size: size)
            let messages = load.messages(of: node.client.node)
            guard audit.canTellApart(messages) else { continue }
            audit.recordSending(messages, by: node.client)
            node.member.send(load, inParts: inParts)
            return messages
        }
    }

    /// Every node sends, and must receive all of these messages. The audit then covers all earlier ones too.
    func exchange(count: Int, size: Int, among part: [Int], inPartsFrom splitters: [Int] = []) throws {
        let sent = part.flatMap { send(count: count, size: size, from: $0, inParts: splitters.contains($0)) }
        try awaitDelivery(of: sent, among: part)
    }

    /// Every node sends a message of each size, so that messages end at many positions in Totem's packets.
    func exchangeEverySize(upTo limit: Int, among part: [Int]) throws {
        for first in stride(from: Self.smallestSize, through: limit, by: Self.backlogLimit) {
            let sizes = (first...limit).prefix(Self.backlogLimit)
            let sent = part.flatMap { node in sizes.flatMap { send(count: 1, size: $0, from: node) } }
            try awaitDelivery(of: sent, among: part)
        }
    }

    /// The clients must not have been served since these messages were queued.
    private func awaitDelivery(of sent: [DeliveryLog.Message], among part: [Int]) throws {
        let starts = cluster.nodes.mapValues(\.log.entries.count)
        for number in part {
            guard let node = cluster.nodes[number], var position = starts[number] else { continue }
            var missing = Set(sent)
            try cluster.wait {
                missing.subtract(node.log.messages(since: position))
                position = node.log.entries.count
                if missing.isEmpty { return nil }
                return "\(cluster.name(number)) has received \(sent.count - missing.count) of \(sent.count) messages"
            }
        }
        if part.count > 1 { hasExchanged = true }
    }

    /// Leaves a node whose client has stopped or started out of the next comparison.
    func forgetClient(on node: Int) { marks[node] = nil }

    /// The clients must agree on the order of the deliveries since the last call. No message may be in flight.
    func compareDeliveries() throws {
        let survivors = marks.filter { cluster.nodes[$0.key] === $0.value.node }.sorted { $0.key < $1.key }
        for (one, first) in survivors {
            for (other, second) in survivors where other > one {
                if let difference = first.node.log.contradiction(
                    since: first.position,
                    with: second.node.log,
                    since: second.position
                ) {
                    throw RunFailure(.failed, "\(cluster.name(one)) and \(cluster.name(other)) disagree: \(difference)")
                }
            }
        }
        marks = cluster.nodes.mapValues { ($0, $0.log.entries.count) }
    }
}
