/// A quorum device, and the partition that gets its votes (corosync-qdevice(8)).
package struct QuorumDevice: Sendable, Hashable {
    package enum Algorithm: String, Sendable {
        /// The partition with at least half of the nodes.
        case ffsplit
        /// The largest partition, however small.
        case lms
    }

    package let votes: UInt64
    package let algorithm: Algorithm
    package let tieBreaker: QuorumRules.TieBreaker
    /// Why corosync-qdevice does not start. corosync expects its votes all the same.
    package private(set) var refusal: QuorumRules.Refusal?

    init(diskVotes: UInt32) {
        votes = UInt64(diskVotes)
        algorithm = .lms
        tieBreaker = .lowest
    }

    /// Nil if `section` has no device.
    init?(_ section: [String: String], nodes: [UInt32: UInt32]) {
        guard let model = section["device.model"], !model.isEmpty else { return nil }
        let written = section["device.votes"].flatMap { UInt32($0) }
        let name = section["device.net.algorithm"] ?? "ffsplit"
        let tie = section["device.net.tie_breaker"] ?? "lowest"
        votes = written.map { UInt64($0) } ?? UInt64(max(0, nodes.count - 1))
        algorithm = name == "ffsplit" ? .ffsplit : .lms
        tieBreaker = QuorumRules.TieBreaker(tie) ?? .lowest
        guard model == "net" else { return }
        func refuse(_ key: String, _ problem: String, _ remedy: String) {
            refusal = .init(key: key, problem: problem, remedy: remedy)
        }
        if section["device.net.host"] == nil {
            refuse("device.model", "quorum.device.net.host is missing", "set it to the address of corosync-qnetd")
        } else if !["ffsplit", "lms", "2nodelms", "test"].contains(name) {
            refuse("device.net.algorithm", "the algorithm \(name) is unknown", "use ffsplit or lms, in lower case")
        } else if QuorumRules.TieBreaker(tie) == nil {
            refuse("device.net.tie_breaker", "tie_breaker is \(tie)", "use lowest, highest or a node id")
        } else if algorithm == .ffsplit, written != 1 || nodes.values.contains(where: { $0 != 1 }) {
            refuse(
                "device.model",
                "ffsplit needs exactly one vote for every node, and votes: 1 for the device",
                "set these votes, or use lms"
            )
        }
    }

    /// Whether every node of `part` gets the votes, in a cluster of `count` nodes of which `rivals` run in another
    /// partition.
    func votes(for part: Set<UInt32>, against rivals: Set<UInt32>, of count: Int) -> Bool {
        guard algorithm == .lms || 2 * part.count >= count else { return false }
        guard part.count == rivals.count else { return part.count > rivals.count }
        // With lms, only the node itself learns that a tie-breaker by id is in its partition (do_lms_algorithm of
        // qnetd-algo-lms.c).
        if algorithm == .lms, case .nodes = tieBreaker, part.count > 1 { return false }
        return tieBreaker.node(among: part.union(rivals)).map(part.contains) ?? false
    }
}
