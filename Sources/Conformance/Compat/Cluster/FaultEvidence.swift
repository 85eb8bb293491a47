import Glibc

/// Demands evidence that each fault has struck. A run that lacks it goes on, because the builds may still fail, but
/// it cannot pass.
final class FaultEvidence {
    private let cluster: Cluster
    private let timeout: Duration
    /// The first fault that has not struck.
    private var miss: String?

    init(on cluster: Cluster) {
        self.cluster = cluster
        timeout = cluster.timeout
    }

    /// Ends a run in which nothing else has gone wrong.
    func requireEveryStrike() throws {
        if let miss { throw RunFailure(.laboratory, miss) }
    }

    func missed(because doubt: String) {
        let text = "\(cluster.timeline.currentStep): the fault did not strike, because \(doubt)"
        cluster.note(text)
        miss = miss ?? text
    }

    /// Waits until the switch's filter has dropped enough. `isEnough` gets a count for each rule.
    func awaitDrops(of what: String, within limit: Duration? = nil, _ isEnough: ([Int]) -> Bool) throws {
        var counts: [Int] = []
        try awaitStrike(within: limit ?? timeout, every: .milliseconds(100)) {
            counts = try cluster.droppedPackets()
            return !counts.isEmpty && isEnough(counts) ? nil : "the switch has not dropped \(what)"
        }
        cluster.note("dropped packets: \(counts)")
    }

    /// Sends SIGSTOP to a daemon, and waits until the kernel has stopped it.
    func pause(_ node: Int) throws {
        let process = cluster.nodes[node]?.member.process
        process?.signal(SIGSTOP)
        try awaitStrike(within: timeout, every: .milliseconds(1)) {
            process?.isStopped == true ? nil : "\(cluster.name(node)) has not stopped"
        }
    }

    /// Waits until each of these nodes has given a link up.
    func awaitLoss(ofLink link: Int, on nodes: [Int]) throws {
        for node in nodes {
            try awaitStrike(within: timeout, every: .milliseconds(500)) {
                try cluster.peers(of: node, over: link).isEmpty
                    ? nil : "\(cluster.name(node)) has not noticed the loss of link \(link)"
            }
        }
    }

    /// A node that has just been restarted must still be in the ring of `witness`.
    func requireQuickReturn(of node: Int, to witness: Int) throws {
        var members: [UInt32] = []
        try cluster.ask {
            members = try cluster.nodes[witness]?.member.report().members ?? []
            return members.isEmpty ? "\(cluster.name(witness)) reports no members" : nil
        }
        if !members.contains(UInt32(node)) {
            missed(because: "a ring had formed without node \(node) before its start")
        }
    }

    private func awaitStrike(within limit: Duration, every interval: Duration, _ doubt: () throws -> String?) throws {
        let deadline = ContinuousClock.now + limit
        while let doubt = try doubt() {
            guard ContinuousClock.now < deadline else { return missed(because: doubt) }
            try cluster.idle(for: interval)
        }
    }
}
