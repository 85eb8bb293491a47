import CmanTools
import Reporting

/// A disk's content as the node that used it read it before the services stopped.
struct DiskMark: Codable, Sendable, Equatable {
    var node: String
    var content: String
}

/// What the last comparison of a run has found.
final class DiskVerdicts {
    /// The disks that some receiver does not have.
    var refused: Set<String> = []
    /// The disks on which the receivers have seen a change.
    var proven: Set<String> = []
    /// By such a disk, all nodes that have seen it.
    var witnesses: [String: [String]] = [:]
    /// What to journal once the gate has opened.
    var proofs: [DiskProof] = []
    var confirmed: [String] = []
    var notCompared: [String] = []
}

/// Whether the nodes that get a disk see what the node that gives it up sees. No list of names can show that.
///
/// Different bytes always mean different disks. Equal bytes prove something only if they have just changed, because a
/// copy has all older ones.
struct DiskComparison {
    /// For how many seconds a difference may be due to a write between two nodes' reads.
    private static let lag = 3.0

    /// A giver's second read lies between a receiver's first and third.
    private static let rounds = 3

    var disks: DiskChecks
    let givers: [String]
    let receivers: [String]
    /// By node, the paths whose content has changed while it was compared. A copy would not.
    var changing: [String: Set<String>] = [:]

    /// By disk, for a moment at which the services run on `owners`.
    func marks(with owners: [String: String]) -> [String: DiskMark] {
        var marks: [String: DiskMark] = [:]
        for (subject, byNode) in disks.views {
            let users = byNode.values.flatMap(\.services).compactMap { owners[$0] }.filter(givers.contains).sorted()
            let readers = (users.isEmpty ? givers : users).compactMap { node in
                content(of: byNode[node], on: node).map { DiskMark(node: node, content: $0) }
            }
            marks[subject] = readers.first
        }
        return marks
    }

    /// For a moment at which the services run on `owners`. Each read of a busy file system can write its superblock,
    /// so a difference counts only if it lasts, and the receiver's content stays the same when the nodes `reread` it.
    func differences(with owners: [String: String], reread: () -> [String: DeviceReport]) -> [DriverFinding] {
        var round = self
        var found = round.presentDifferences(with: owners)
        for _ in 1..<Self.rounds where !found.isEmpty {
            let reports = reread()
            guard Set(reports.keys).isSuperset(of: disks.reports.keys) else { break }
            for (node, report) in reports {
                let changed = report.contents.filter { disks.reports[node]?.contents[$0.key] != $0.value }
                round.changing[node, default: []].formUnion(changed.keys)
            }
            round.disks = DiskChecks(state: disks.state, index: disks.index, reports: reports)
            found = round.presentDifferences(with: owners).filter(found.contains)
        }
        return found
    }

    private func presentDifferences(with owners: [String: String]) -> [DriverFinding] {
        compare(since: marks(with: owners), mayLoseDisks: true, into: DiskVerdicts())
    }

    /// With `mayLoseDisks`, a giver that can no longer read its disk is no finding: that is a reason for a rollback.
    func compare(since marks: [String: DiskMark], mayLoseDisks: Bool, into verdicts: DiskVerdicts) -> [DriverFinding] {
        var findings: [DriverFinding] = []
        var views = Dictionary(uniqueKeysWithValues: disks.views)
        for subject in directSubjects where views[subject] == nil { views[subject] = [:] }
        (verdicts.confirmed, verdicts.refused, verdicts.proven) = ([], [], [])
        (verdicts.witnesses, verdicts.proofs) = ([:], [])
        verdicts.notCompared = disks.services.flatMap(disks.state.unidentifiedMounts).map {
            "not compared: the file system of \($0), because it has not been seen mounted, or has no UUID"
        }
        for (subject, byNode) in views.sorted(by: { $0.key < $1.key }) {
            switch outcome(for: subject, byNode, since: marks[subject], mayLoseDisks: mayLoseDisks) {
            case .same(let giver, let readers):
                verdicts.proven.insert(subject)
                let original = content(of: byNode[giver], on: giver)
                verdicts.witnesses[subject] = byNode.keys.filter { content(of: byNode[$0], on: $0) == original }
                    .sorted()
                let see = readers.count == 1 ? "sees" : "see"
                verdicts.confirmed.append(
                    "\(Phrase.list(readers)) \(see) the last change to \(subject), as \(giver) does"
                )
            case .notCompared(let reason): verdicts.notCompared.append("not compared: \(subject), because \(reason)")
            case .refused(let found):
                verdicts.refused.insert(subject)
                findings += found.map { $0.lasting(Self.lag).found(by: .sameDisk) }
            case .onVolume, .replicated: break
            }
        }
        return findings
    }

    private enum Outcome {
        case same(giver: String, receivers: [String])
        case notCompared(because: String)
        case refused([DriverFinding])
        /// A logical volume is active on one side at most, so its physical volumes are compared instead.
        case onVolume
        /// DRBD gives each node a disk of its own, so its states are checked instead.
        case replicated
    }

    private func outcome(
        for subject: String,
        _ byNode: [String: DiskChecks.Disk],
        since mark: DiskMark?,
        mayLoseDisks: Bool
    ) -> Outcome {
        if disks.isReplicated(subject, byNode) { return .replicated }
        let readers = readers(in: byNode)
        let writers = mark.map { [$0.node] } ?? givers
        let originals = writers.compactMap { node in content(of: byNode[node], on: node).map { (node, $0) } }
        guard directSubjects.contains(subject) || isPhysical(byNode) || !readers.isEmpty && !originals.isEmpty else {
            return .onVolume
        }
        if let mark, !givers.contains(mark.node) { return .notCompared(because: "\(mark.node) is fenced") }
        guard let (giver, original) = originals.first else {
            guard let mark, !mayLoseDisks else { return .notCompared(because: "no node that had it can read it") }
            return .refused([
                DriverFinding(.resource, node: mark.node, "can no longer read \(subject): check that disk")
            ])
        }
        guard !readers.isEmpty else { return .notCompared(because: "no node that gets it can see it") }
        let faults = readers.compactMap { node -> DriverFinding? in
            let path = byNode[node]?.paths[0] ?? ""
            guard let seen = content(of: byNode[node], on: node) else {
                return DriverFinding(.resource, node: node, "cannot read \(subject) on \(path): check that disk")
            }
            let text =
                "does not see what \(giver) has written to \(subject), so its \(path) is a copy or a snapshot: "
                + "map the disk of \(giver) to it"
            let isSame = originals.contains { $0.1 == seen } || changing[node]?.contains(path) == true
            return isSame ? nil : DriverFinding(.resource, node: node, text)
        }
        guard faults.isEmpty else { return .refused(faults) }
        guard let mark else { return .notCompared(because: "it is not known to have changed just now") }
        return mark.content == original
            ? .notCompared(because: "the stop has not changed it")
            : .same(giver: giver, receivers: readers)
    }

    func readers(in byNode: [String: DiskChecks.Disk]) -> [String] {
        receivers.filter { node in byNode[node].map { $0.users.isEmpty || $0.users.contains(node) } == true }
    }

    private func content(of disk: DiskChecks.Disk?, on node: String) -> String? {
        disk.flatMap { disks.reports[node]?.contents[$0.paths[0]] }
    }

    private func isPhysical(_ byNode: [String: DiskChecks.Disk]) -> Bool {
        byNode.contains { node, disk in disks.reports[node]?.volumes.contains { $0.path == disk.paths[0] } == true }
    }

    /// The file systems for which no physical volume stands. Each gets a verdict even if no node finds it.
    var directSubjects: [String] {
        let groups = Set(disks.reports.values.flatMap(\.volumes).map(\.group))
        return disks.fileSystems.filter { !groups.contains($0.volumeGroup ?? "") }.map(DiskChecks.subject)
            + disks.tables.filter { !groups.contains($0.volume?.group ?? "") }.map(DiskChecks.subject)
    }
}
