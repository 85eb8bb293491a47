import CmanTools
import Reporting
import UpgradeModel

/// The archives of the systems that a move from cman or a rollback erases (docs/upgrade/node-archives.md).
package protocol NodeArchives {
    /// It has a directory for each node.
    var path: String { get }

    /// The oldest comes first.
    func all(of node: String) throws -> [NodeArchive]
    /// Returns once the archive is verified and on disk. If the node has had the same boot and disks since `base`, it
    /// sends only what has changed. `progress` gets the bytes so far, at least once a second.
    func take(_ subject: NodeArchive.Subject, after base: NodeArchive?, progress: (Int) -> Void) throws -> NodeArchive
}

package struct NodeArchive: Codable, Sendable {
    package struct Subject: Codable, Sendable, Equatable {
        package enum System: String, Codable, Sendable { case old, new }

        package var node: String
        package var system: System
        /// The visit that erases it.
        package var visit: Int
        /// Limits it to what has changed since then, in seconds since 1970.
        package var changedSince: Int?

        package init(node: String, system: System, visit: Int) {
            self.node = node
            self.system = system
            self.visit = visit
        }
    }

    /// What the node says about the stream that it has sent.
    package struct Summary: Codable, Sendable {
        /// Only the node reads it.
        package var mark: String
        /// Whether it has only the changes since the last full archive.
        package var isSupplement: Bool
        package var bytes: Int
        package var entries: Int
        /// By path, the cause and the remedy. Only a full archive tries these again.
        package var unreadable: [String: String]
        /// The same for what a supplement examines too.
        package var unsettled: [String: String]
    }

    package var subject: Subject
    package var path: String
    package var summary: Summary

    package init(_ subject: Subject, path: String, summary: Summary) {
        self.subject = subject
        self.path = path
        self.summary = summary
    }

    /// Rounded up, such as "3 MiB" or "1.5 GiB".
    package static func size(_ bytes: Int) -> String {
        let mebibytes = bytes > 0 ? ((bytes - 1) >> 20) + 1 : 0
        guard mebibytes >= 1024 else { return "\(mebibytes) MiB" }
        let tenths = (mebibytes * 10 + 1023) / 1024
        return "\(tenths / 10).\(tenths % 10) GiB"
    }
}

extension Check {
    package static let archived = Check(
        "archived",
        requires: "the node's files that no package could restore are archived in the plan's directory",
        remedy: "Let the node read all of its files, or make room in the plan's directory",
        risk: "Files that exist nowhere else are erased with the node's system.",
        phase: .probe
    ) { try Archiving($0).findings(of: $0) }
}

extension CmanState {
    /// A snapshot or a backup has only the old system, so neither helps in a rollback. A fenced node gets no snapshot,
    /// and the check then says what is lost.
    func archivesSystem(of node: UpgradePlan.Node, for purpose: VisitPurpose, hooks: Set<Hook>) -> Bool {
        guard purpose == .upgrade else { return true }
        guard !plan.answers.backupExists else { return false }
        return !hooks.contains(.snapshot) || journal.fencedNodes.contains(node.name)
    }

    /// What the reinstallation of a fenced node costs, without a full stop.
    func loss(withFenced node: String) -> String {
        let record = plan.hasRecords ? ", except for those in its last record" : ""
        return "The files on the local disks of \(node) cannot be archived, and are lost with its system\(record)"
    }
}

/// One evaluation of the check `archived`. The gate has it again whenever a run resumes before the system has changed.
private struct Archiving {
    private static let secondsBetweenReports = 60.0

    let site: any UpgradeSite
    let accepted: Waivers
    let progress: UpgradeProgress
    private(set) var subject: NodeArchive.Subject

    init(_ evaluation: GateEvaluation) throws {
        let (node, purpose) = try evaluation.visit
        site = evaluation.site
        accepted = evaluation.options.accepted
        progress = evaluation.snapshot.progress
        subject = .init(node: node.name, system: purpose == .upgrade ? .old : .new, visit: progress.visit?.number ?? 0)
        guard evaluation.snapshot.plan.cman == nil else { return }
        // Without the hook `snapshot`, it is unknown how far back the restoration goes.
        let start = site.hooks.contains(.snapshot) ? upgrade?.entries.map(\.time).min() : nil
        subject.changedSince = start.flatMap { Int(exactly: $0.rounded(.down)) }.map { max(0, $0) } ?? 0
    }

    private var node: String { subject.node }
    private var isOld: Bool { subject.system == .old }
    private var mayBeErased: Bool { progress.visit?.hasStarted(isOld ? .upgradeSystem : .restoreSystem) == true }

    /// The visit that a rollback undoes.
    private var upgrade: Visit? {
        let own = (progress.completed + progress.abandoned).filter { $0.node == node && $0.purpose == .upgrade }
        return own.filter { $0.hasStarted(.upgradeSystem) }.max { $0.number < $1.number }
    }

    func findings(of evaluation: GateEvaluation) -> [DriverFinding] {
        do {
            guard let archives = try site.nodeArchives() else { return [] }
            let earlier = try archives.all(of: node).filter { $0.subject == subject }
            return try evaluation.snapshot.plan.cman == nil
                ? findingsOfRestoration(on: evaluation.snapshot, archives, after: earlier)
                : findingsOfMove(in: evaluation.sides.state, archives, after: earlier)
        } catch {
            let cause = (error as? DriverFinding)?.text ?? "\(error)"
            return [failure("its files cannot be archived (\(cause)): fix that").final]
        }
    }

    private func findingsOfRestoration(
        on snapshot: ClusterSnapshot,
        _ archives: any NodeArchives,
        after earlier: [NodeArchive]
    ) throws -> [DriverFinding] {
        guard !accepted.covers(Waiver(.archived, of: node)) else { return [failure("it is not archived")] }
        guard !snapshot.survey.hasAnswer(from: node) else {
            return try take(into: archives, after: earlier.last { !$0.summary.isSupplement })
        }
        guard earlier.isEmpty || !mayBeErased else { return [] }
        // A failed installation must not hold up its rollback.
        guard upgrade?.hasStarted(.online) == false else {
            return [failure("its files cannot be archived, because it does not answer: bring it back").final]
        }
        report("does not answer, and has run no service since its upgrade, so it is not archived")
        return []
    }

    private func findingsOfMove(in state: CmanState, _ archives: any NodeArchives, after earlier: [NodeArchive]) throws
        -> [DriverFinding]
    {
        // No service can have run on such a system, and a failed installation must not hold up its rollback.
        let isUnused = !isOld && !state.journal.stagedNodes.contains(node)
        guard !state.journal.fencedNodes.contains(node) else {
            report(earlier.isEmpty ? "is fenced. \(state.loss(withFenced: node))" : "is fenced, and was archived")
            return []
        }
        guard !accepted.covers(Waiver(.archived, of: node)) else { return [failure("it is not archived")] }
        switch site.ask(.observeCman, on: [node], for: \.asCman)[0].result {
        case .success(let system) where system.hasCmanTool == isOld || !mayBeErased && !isUnused:
            return try take(into: archives, after: earlier.last { !$0.summary.isSupplement })
        case .failure(let silence) where !isUnused && (earlier.isEmpty || !mayBeErased):
            return [finding(for: silence, in: state)]
        default:
            if earlier.isEmpty { report("no \(subject.system.rawValue) system answers, so none is archived") }
            return []
        }
    }

    private func take(into archives: any NodeArchives, after full: NodeArchive?) throws -> [DriverFinding] {
        let base = full.flatMap { gaps($0.summary.unreadable).allSatisfy { accepted.covers($0) } ? $0 : nil }
        report(
            "archiving the files of its \(subject.system.rawValue) system that no package could restore",
            isDetail: true
        )
        var reportedAt = site.now
        let archive = try archives.take(subject, after: base) { bytes in
            guard site.now - reportedAt >= Self.secondsBetweenReports else { return }
            reportedAt = site.now
            report("has sent \(NodeArchive.size(bytes)) of its archive", isDetail: true)
        }
        let parts = (archive.summary.isSupplement ? [base].compactMap(\.self) : []) + [archive]
        // The request to reinstall an old system repeats this.
        report(NodeArchive.directions(to: parts), isDetail: isOld && !site.hooks.contains(.upgradeSystem))
        return (parts.map(\.summary.unreadable) + [archive.summary.unsettled]).flatMap(gaps)
    }

    private func gaps(_ reasons: [String: String]) -> [DriverFinding] {
        reasons.sorted { $0.key < $1.key }.map { path, reason in
            DriverFinding(.storage, node: node, "its archive is incomplete, because \(path) \(reason)".visible).final
                .offering(.archived, of: "\(path.visible)@\(node)", "; to give those files up, pass")
        }
    }

    private func finding(for silence: DriverFinding, in state: CmanState) -> DriverFinding {
        var text = "its files cannot be archived (\(silence.text))"
        guard isOld, !mayBeErased else { return failure("\(text): bring it back").final }
        let confirmation = Shell.line(["ringbridge", "upgrade", "apply", "--confirm-fenced", node])
        text += ". If it is dead, switch it off and run `\(confirmation)`. \(state.loss(withFenced: node))"
        return DriverFinding(.unreachable, node: node, text)
    }

    private func failure(_ text: String) -> DriverFinding {
        let backup = isOld ? "; if you have a backup of every node, pass --backup-exists" : ""
        return DriverFinding(.stepFailed, node: node, text.visible + backup)
            .offering(.archived, of: node, "; to give its files up, pass")
    }

    private func report(_ text: String, isDetail: Bool = false) {
        site.report(DriverEvent(event: .notice, time: site.now, node: node, text: text.visible, isDetail: isDetail))
    }
}

extension NodeArchive {
    /// For a full archive, and perhaps its supplement. It has no full stop.
    fileprivate static func directions(to parts: [NodeArchive]) -> String {
        let places = parts.map { "\($0.path) (\(size($0.summary.bytes)))" }
        let command = Shell.line(["tar", "-xf", parts[0].path, "-C", "DIRECTORY", "./PATH"])
        return "its files are in \(places.joined(separator: ", and their later changes in ")). "
            + "To get one out, run `\(command)`"
    }
}

extension CmanMethod {
    /// A line for the administrator who is about to reinstall `node`; empty if something replaces the archive.
    func whereabouts(ofFilesOn node: UpgradePlan.Node) -> String {
        guard let archives = try? site.nodeArchives(), state.archivesSystem(of: node, for: .upgrade, hooks: site.hooks)
        else { return "" }
        let own = ((try? archives.all(of: node.name)) ?? []).filter { $0.subject.visit == progress.visit?.number }
        guard let full = own.lastIndex(where: { !$0.summary.isSupplement }) else {
            return "Its files are not archived, and are lost with its system.\n"
        }
        let parts = [own[full]] + own[(full + 1)...].suffix(1)
        return "Apart from the packages, \(NodeArchive.directions(to: parts)).".visible + "\n"
    }

    var tasksAfterArchives: [String] {
        guard let archives = try? site.nodeArchives(),
            plan.order.contains(where: { (try? archives.all(of: $0))?.isEmpty != true })
        else { return [] }
        return [
            "\(archives.path) has the files of the erased systems, with their secrets. "
                + "Keep it until you know that the new systems lack nothing."
        ]
    }
}
