import CmanConversion
import UpgradeDriver

/// Turns version 1 of plan.json into version 2. No other code knows about old plans.
///
/// All releases up to 1.1.0 wrote version 1, so only the keys that a plan lacks tell what its release did not do.
enum PlanMigration {
    private static let noItems = JSONTree.list([])
    private static let noMembers = JSONTree.object([:])

    static func migrating(_ old: JSONTree) throws -> JSONTree {
        var plan = old
        plan["version"] = .number(2)
        plan["missingSafeguards"] = try JSONTree(encoding: missingSafeguards(of: old))
        plan["knownHooks"] = try JSONTree(encoding: knownHooks(of: old))
        plan["answers"] = try JSONTree(encoding: PlanAnswers())
        plan.fill(["hookNames", "shippedHooks", "idleNodes", "services", "expendable", "accepted"], with: noItems)
        plan.fill(["singleClones", "addresses"], with: noItems)
        plan.fill(["setups", "drbd"], with: noMembers)
        plan.fill(["servesNFS", "isUnencrypted", "isDraft"], with: .flag(false))
        plan.fill(["promotedRoleName"], with: .text("Promoted"))
        // 0.1.0 never asked `healthy` while a node was in standby, and 0.2.0 always did.
        plan.fill(["healthyKnowsStandby"], with: .flag(old["hookNames"] != nil))
        plan["migration"] = nil
        plan["cman"] = try old["migration"].map { try migrating(cman: $0, first: old["order"]?.children.first) }
        return plan
    }

    private static func migrating(cman old: JSONTree, first: JSONTree?) throws -> JSONTree {
        var cman = old
        if let settings = old["safeguards"], case .text(let node) = first {
            let delay = SafeguardTranslation.delay(protecting: node)
            let changes = settings.children.map { setting in
                JSONTree.object(["setting": setting, "value": .text(setting["property"] == nil ? delay : "freeze")])
            }
            cman["temporarySettings"] = .list(changes)
        }
        cman.fill(["temporarySettings", "uncheckedTasks", "agents", "lockUsers"], with: noItems)
        cman.fill(["startsQuorumDevice"], with: .flag(false))
        cman.fill(["ports"], with: try JSONTree(encoding: CmanPlan.Ports.usual))
        cman["nodes"]?.editChildren { $0.fill(["addresses"], with: noItems) }
        cman["handovers"]?.editChildren { handover in
            handover["services"]?.editChildren(migrate(service:))
            handover["storage"]?["clones"]?.editChildren(migrate(service:))
            handover["storage"]?.fill(["lockTables"], with: noItems)
        }
        return cman
    }

    private static func migrate(service: inout JSONTree) {
        service.fill(["subjects", "startLimits", "stoppedStatuses"], with: noMembers)
        service.fill(["hiddenVolumes"], with: noItems)
    }

    private static func knownHooks(of plan: JSONTree) -> [Hook] {
        let first: [Hook] = [.snapshot, .healthy, .upgradeSystem, .restoreSystem, .afterNode]
        guard plan["hookNames"] != nil else { return first }
        return first + [.check, .prepare, .beforeStandby, .beforeOnline]
            + (plan["healthyKnowsStandby"] == nil ? [] : [.serving]) + (plan["addresses"] == nil ? [] : [.convertData])
    }

    private static func missingSafeguards(of plan: JSONTree) -> [MissingSafeguard] {
        // A reload has none of them in any release.
        guard plan["method"] != .text("reload") else { return [] }
        let hasPacemaker = plan["hasPacemaker"] == .flag(true)
        var missing: [(MissingSafeguard, Bool)] = [
            (.hookNames, plan["hooks"] != nil && plan["hookNames"] == nil),
            (.ports, hasPacemaker && plan["addresses"] == nil),
            (.collation, (plan["system"] ?? plan["migration"]) != nil && plan.mentionsPostgres),
        ]
        if let cman = plan["migration"] {
            let handovers = cman["handovers"]?.children ?? []
            let shared = handovers.compactMap { $0["storage"] }
            missing += [
                (.storage, handovers.flatMap { $0["services"]?.children ?? [] }.contains { $0["storage"] == nil }),
                (.records, cman["hasRecords"] != .flag(true)),
                (.lockTables, shared.contains { $0["hasLocks"] == .flag(true) && $0["lockTables"] == nil }),
                (.votes, plan["method"] == .text("bridge") && cman["votes"] == nil),
            ]
        } else {
            let isPatchRun = plan["system"]?["patchReboot"] != nil
            missing += [
                (.redundancy, hasPacemaker && plan["services"] == nil),
                (.hostSettings, plan["system"] != nil && plan["setups"] == nil),
                (.drbd, hasPacemaker && plan["drbd"] == nil),
                (.neededPackages, hasPacemaker && isPatchRun && plan["neededPackages"] == nil),
            ]
        }
        return missing.filter(\.1).map(\.0)
    }
}

extension JSONTree {
    /// As an agent, a package, a program on a port or a data directory.
    fileprivate var mentionsPostgres: Bool {
        switch self {
        case .text(let text): text.contains(/pgsql|postgres|postmaster/)
        case .object(let members) where members.keys.map(JSONTree.text).contains(where: \.mentionsPostgres): true
        default: children.contains(where: \.mentionsPostgres)
        }
    }

    fileprivate mutating func fill(_ keys: [String], with value: JSONTree) {
        for key in keys where self[key] == nil { self[key] = value }
    }
}
