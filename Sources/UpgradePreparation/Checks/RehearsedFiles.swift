import Configuration
import Reporting

/// What a rehearsal takes from the files of an upgrade besides the ring itself.
extension UpgradePlan {
    /// A member as the old file has it.
    package struct Member: Sendable, Hashable {
        package var id: UInt32
        package var name: String
        package var address: String
        package var votes: UInt32
    }

    /// By id.
    package var members: [Member] {
        old.nodes.map { Member(id: $0.id, name: $0.label, address: $0.address, votes: $0.votes) }.sorted { $0.id < $1.id }
    }

    /// Why the nodes of the two files cannot be one ring. Keys lie on the nodes, and Pacemaker is not rehearsed.
    package var ringFailures: [Finding] {
        let checks = UpgradeCheck.ringChecks + UpgradeCheck.hostChecks.filter { $0.subject == "ports" }
        let failures = checks.flatMap { $0.run(self) }.filter { $0.severity == .critical }
        return failures.isEmpty ? relayRefusal.map { [$0.finding] } ?? [] : failures
    }

    /// Where a key stands, e.g. `quorum.two_node`: in the old file, or else in the new one.
    package func place(of key: String) -> ConfigurationPlace? { (old.settings[key] ?? new.settings[key])?.place }

    /// The options of section `quorum` as the old file has them, e.g. `wait_for_all: 1`.
    package var quorumOptions: [String] {
        old.settings.entries(of: "quorum").values.filter { $0.key != "provider" }.map { "\($0.key): \($0.value)" }.sorted()
    }

    /// The votes that a quorum device adds; nil without one. Where the file does not say, it is one.
    package var deviceVotes: UInt32? {
        new.settings["quorum.device.model"].map { _ in new.settings["quorum.device.votes"].flatMap { UInt32($0.value) } ?? 1 }
    }
}
