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
}
