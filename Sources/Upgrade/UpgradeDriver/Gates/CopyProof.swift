import Applications
import UpgradeModel

/// What the ban of a copy needs besides a promotion score before it ends, if the application cannot be queried.
///
/// A hook has to confirm the copy. Without one, nobody can, and a ban that waited for the administrator would hinder
/// Pacemaker's failover. It then stays only if its end would itself move the primary.
struct CopyProof {
    let copy: ReturningCopy
    let snapshot: ClusterSnapshot
    let site: any UpgradeSite
    let options: Driver.Options

    enum Objection {
        case hookFails(String)
        /// The end of the ban may move the primary.
        case switchover
    }

    private var plan: UpgradePlan { snapshot.plan }
    private var primary: String? { snapshot.answeringPrimaries(of: copy.resource).first { $0 != copy.node } }
    private var confirmation: Waiver { Waiver(.switchover, of: "\(copy.resource)@\(primary ?? "")") }

    /// Nil if the ban may end.
    func objection(to service: ReplicatedService) -> Objection? {
        guard plan.needsOutsideProof(ServiceBaseline(service)), let node = plan[copy.node], primary != nil,
            !plan.accepts(copy.waiver(of: .caughtUp)), !options.accepted.covers(confirmation)
        else { return nil }
        let away = plan.service(of: copy)?.nodes.first { !snapshot.onlineNodes.contains($0) }
        guard canAskHook(without: away) else {
            return mayBePromoted(without: plan.ban(of: copy).setting) ? .switchover : nil
        }
        switch site.consult(.healthy, about: [node], services: [:], standby: away, timeout: options.timeout)[0] {
        case .succeeded: return nil
        case .failed(let text), .running(let text): return .hookFails(text)
        }
    }

    /// Whether the copy may replace a working primary once `ban` has ended.
    func mayBePromoted(without ban: CIBSetting) -> Bool {
        guard primary != nil, snapshot.runs(copy) else { return false }
        guard let after = try? site.placement(after: [CIBChange(ban, nil)], on: snapshot) else { return true }
        return after.contains { $0.resource == copy.resource && $0.node == copy.node && $0.isPromoted }
    }

    /// Holds the run until the administrator has verified the copy.
    func request(because reason: String) -> DriverFinding {
        let text = "Ringbridge cannot tell whether its copy of \(copy.resource) is in sync, and \(reason)"
        return DriverFinding(Problem(.replica, text), node: copy.node).final
            .offering(confirmation, ": verify it, then pass")
    }

    private func canAskHook(without away: String?) -> Bool {
        guard site.hookTestsApplication else { return false }
        let isOverruled = options.accepted.covers(Waiver(.applicationInRollback, of: "next@\(copy.node)"))
        return !isOverruled
            && (away == nil || plan.healthyKnowsStandby && !options.accepted.contains(.applicationInStandby))
    }
}
