import Applications
import Reporting
import UpgradeModel

/// Sets and lifts the bans of returning copies. Every gate looks after them, so one ends in whichever run and step its
/// copy catches up.
extension PacemakerMethod {
    /// Precedes the end of a standby or of a ban.
    func guardCopies(stoppedBy setting: CIBSetting, on snapshot: ClusterSnapshot, through cibNode: String) throws {
        let stopped = plan.copies(stoppedBy: setting).filter { snapshot.mayLackWrites($0, stoppedBy: setting) }
        for copy in stopped + unprovenSuccessors(heldBackBy: setting, on: snapshot) {
            if plan.accepts(copy.waiver(of: .primaryRuns)) { continue }
            try record(returning: progress.returningCopies.filter { $0 != copy } + [copy])
            if let mark = plan.mark(of: copy) { try driver.send(mark, to: [cibNode]) }
            try driver.send(.set(plan.ban(of: copy)), to: [cibNode])
            bannedCopies.insert(copy)
        }
    }

    /// Returns whether a ban has ended. A change that fails is tried again after the next survey.
    func tendReturningCopies(on snapshot: ClusterSnapshot) throws -> Bool {
        let copies = progress.returningCopies
        guard !copies.isEmpty, let cibNode = try? snapshot.cibNode(besides: nil) else { return false }
        func make(_ change: NodeChange) -> Bool { site.make(change, on: [cibNode]).isEmpty }
        for copy in copies {
            guard let service = plan.service(of: copy) else { continue }
            // In this order: a replica that has replayed the closure of a database admits no further session.
            var isFit: Bool { isInSync(copy, on: snapshot) && proof(of: copy, on: snapshot).openSessions.isEmpty }
            guard plan.accepts(copy.waiver(of: .primaryRuns)) || isFit else {
                renewBan(of: copy, on: snapshot, through: cibNode)
                continue
            }
            let promotion = NodeChange.makePromotable(resource: copy.resource, service.kind, node: copy.node)
            if snapshot.holds(.hasNoPrimary(copy.resource), for: nil), !make(promotion) { continue }
            if make(.set(plan.unban(of: copy))) {
                try record(returning: progress.returningCopies.filter { $0 != copy })
            }
        }
        return progress.returningCopies != copies
    }

    /// For the end of a run, and for `status`.
    var remainingBans: [DriverFinding] {
        progress.returningCopies.map { copy in
            let remedy =
                progress.hasEnded
                ? "once it is, run `\(Shell.line(plan.unban(of: copy).command))`"
                : "resume the run, and if the primary is lost for good, give its last writes up with "
                    + copy.waiver(of: .primaryRuns).option
            let text = "\(copy.resource) cannot fail over to it, because its copy has not been seen in sync: \(remedy)"
            return DriverFinding(.ban, node: copy.node, text)
        }
    }

    /// The running copies that cannot be queried, and to which the end of `setting` would move their primary.
    private func unprovenSuccessors(heldBackBy setting: CIBSetting, on snapshot: ClusterSnapshot) -> [ReturningCopy] {
        guard case .location(let clone, let node, .some) = setting, progress.constraints.contains(setting) else {
            return []
        }
        return plan.replicated.filter { $0.topLevel == clone && plan.needsOutsideProof($0) }
            .map { ReturningCopy(resource: $0.resource, node: node) }
            .filter { proof(of: $0, on: snapshot).mayBePromoted(without: setting) }
    }

    private func proof(of copy: ReturningCopy, on snapshot: ClusterSnapshot) -> CopyProof {
        CopyProof(copy: copy, snapshot: snapshot, site: site, options: options)
    }

    private func renewBan(of copy: ReturningCopy, on snapshot: ClusterSnapshot, through cibNode: String) {
        let ban = plan.ban(of: copy)
        guard snapshot.primaries(of: copy.resource).isEmpty else {
            // That of an earlier release may expire, and a killed run may not have set it.
            if !bannedCopies.contains(copy), site.make(.set(ban), on: [cibNode]).isEmpty { bannedCopies.insert(copy) }
            return
        }
        // The agent lifts its mark while a copy still catches up. Set again, it lasts until a primary is back. A ban
        // that is gone was removed by the administrator, to give the writes up.
        guard let mark = plan.mark(of: copy),
            (try? site.ask(.readSetting(ban.setting), on: cibNode, for: \.asSetting))?.value != nil
        else { return }
        _ = site.make(mark, on: [cibNode])
    }

    private func isInSync(_ returning: ReturningCopy, on snapshot: ClusterSnapshot) -> Bool {
        let primaries = snapshot.answeringPrimaries(of: returning.resource)
        guard !primaries.contains(returning.node) else { return true }
        guard !primaries.isEmpty, snapshot.runs(returning), let dc = snapshot.dc,
            let services = try? site.ask(.readServices, on: dc.name, for: \.asServices),
            let service = services.first(where: { $0.resource == returning.resource }),
            let copy = service.copies.first(where: { $0.node == returning.node })
        else { return false }
        let isVouchedFor = plan.accepts(returning.waiver(of: .caughtUp))
        let inCIB = service.application.state(of: copy, in: service, baseline: plan.service(of: returning))
        guard inCIB == .inSync || options.accepted.contains(.replicas) else { return false }
        if service.application.respondents != .nobody {
            let respondent = service.application.respondents == .primary ? primaries[0] : copy.node
            if let own = try? site.ask(.askApplication(service), on: respondent, for: \.asAnswer) {
                let answer = site.completing(own, about: service, from: [copy.node])
                // A replica that applies its log late on purpose is never in sync.
                return answer.states[copy.node] == .inSync || isVouchedFor && options.accepted.contains(.replication)
            }
            // An agent with a mark gives a copy its score while that still catches up.
            let reliesOnCIB =
                plan.accepts(Waiver(.replication, of: service.resource)) && plan.mark(of: returning) == nil
            guard reliesOnCIB || isVouchedFor else { return false }
        }
        // While the agent is at work, the CIB may still have the score from before the standby.
        return (inCIB == .inSync || isVouchedFor)
            && snapshot.transition?.contains { $0.resource == returning.resource } != true
            && proof(of: returning, on: snapshot).objection(to: service) == nil
    }

    private func record(returning copies: [ReturningCopy]) throws {
        var entry = JournalEntry(time: site.now, step: .remember, state: .done)
        entry.returningCopies = copies
        try driver.remember(entry)
    }
}
