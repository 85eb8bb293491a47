import ClusterServices
import Configuration
import EngineKit
import Reporting
import TotemNode
import TotemWire
import UpgradePreparation

extension UpgradeRehearsal {
    /// An upgrade from corosync 2 to corosync 3 with the relay: the files that `ringbridge relay` and `ringbridge check` take.
    /// - Parameters:
    ///   - old: corosync.conf of the old nodes.
    ///   - new: corosync.conf of the upgraded nodes.
    ///   - pacemaker: Pacemaker's own list of names and ids.
    ///   - first: of two nodes the one that moves first; by default the one with the higher id.
    /// Throws when corosync itself does not take one of the files.
    public init(old: String, new: String, pacemaker: PacemakerCIB?, first: String? = nil) throws(ConfigurationError) {
        let files = try UpgradePlan(old: old, new: new, pacemaker: pacemaker, first: first, isRehearsal: true)
        let read: (settings: RelaySettings, confs: [CorosyncConf])?
        do throws(ConfigurationError) {
            let settings = try RelaySettings(old: old, new: new, isRehearsal: true)
            read = (settings, [try CorosyncConf(contentsOf: old, generation: .corosync2), try CorosyncConf(contentsOf: new)])
        } catch {
            // It is among the failures of the files.
            read = nil
        }
        premises = files.ringFailures.map { result in
            RehearsalFinding(
                severity: .critical,
                summary: "the files do not go together",
                cause: "\(result.place.map { "\($0): " } ?? "")\(result.summary)",
                remedy: result.remedy ?? "mend it"
            )
        }
        let confs = read?.confs ?? []
        let members = files.members
        guard members.count != 1 else {
            throw ConfigurationError(
                ConfigurationPlace(file: old),
                "has one node, and nobody goes on while it moves",
                remedy: "stop its services, and upgrade it without the relay"
            )
        }
        let nodes: [RehearsalPlan.Node] =
            if let settings = read?.settings {
                settings.nodes.map { node in
                    // As the file has it, be it a name.
                    let address = members.first { $0.id == node.id }?.address ?? "\(node.address)"
                    return .init(id: node.id, name: node.name, oldAddress: address, newAddress: address, votes: node.votes)
                }
            } else {
                members.map { .init(id: $0.id, name: $0.name, oldAddress: $0.address, newAddress: $0.address, votes: $0.votes) }
            }
        let votes = members.reduce(UInt64(0)) { $0 + UInt64($1.votes) }
        var rules = zip(["old nodes", "upgraded nodes"], confs).map { side, conf in
            VoteRules(
                side: side,
                expected: UInt64(conf.expectedVotes),
                all: votes,
                isOneEnough: conf.quorumOptions.twoNode && members.count == 2,
                counts: conf.hasVoteQuorum,
                deviceVotes: UInt64(files.deviceVotes ?? 0)
            )
        }
        if rules.isEmpty { rules = [VoteRules(side: "cluster", expected: votes, all: votes)] }
        plan = RehearsalPlan(
            kind: .relay,
            cluster: confs.compactMap(\.clusterName).last,
            nodes: nodes,
            rules: rules,
            first: first,
            instructions: { MoveInstructions.besideRelay($0.name, address: $0.oldAddress, count: members.count) }
        )
        words = FileWords(
            token: confs.map(\.timers.token).min() ?? .zero,
            twoNode: confs.first?.quorumOptions.twoNode == true ? files.place(of: "quorum.two_node").map { "\($0): " } : nil,
            expectedVotes: files.place(of: "quorum.expected_votes").map { "\($0): " } ?? "",
            waitsForAll: confs.contains { $0.quorumOptions.waitForAll ?? $0.quorumOptions.twoNode },
            options: files.quorumOptions.joined(separator: ", ")
        )
        guard let settings = read?.settings else {
            cluster = nil
            return
        }
        let ring = RingFiles(old: confs[0], new: confs[1], settings)
        cluster = { moved, seed in RehearsedRing(ring, upgraded: moved, seed: seed) }
    }
}
