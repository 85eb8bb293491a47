/// An executable that the site provides. Its file has this name.
package enum Hook: String, Codable, Sendable, CaseIterable {
    case snapshot, healthy
    case upgradeSystem = "upgrade-system"
    case restoreSystem = "restore-system"
    case afterNode = "after-node"
    case check, prepare
    case beforeStandby = "before-standby"
    case beforeOnline = "before-online"
    case serving
    case convertData = "convert-data"

    /// Nil for the hooks that only answer a question.
    var step: UpgradeStep? { self == .prepare ? .download : UpgradeStep(rawValue: rawValue) }

    package func command(in directory: String?, for node: UpgradePlan.Node) -> [String] {
        ["\(directory ?? "")/\(rawValue)", node.name, node.destination]
    }
}

extension UpgradePlan {
    /// The hooks of the release that made the plan. A file with a later hook's name was not meant as one.
    package var knownHooks: [Hook] {
        guard hookNames != nil else { return [.snapshot, .healthy, .upgradeSystem, .restoreSystem, .afterNode] }
        return Hook.allCases.filter { hook in
            (hook != .serving || healthyKnowsStandby != nil) && (hook != .convertData || addresses != nil)
        }
    }

    /// Release 159edb5 asked `healthy` only whether the application could spare a node, which it may not while one is
    /// in standby. Release c602605 asked then too.
    var asksHealthyInStandby: Bool { healthyKnowsStandby ?? (hookNames != nil) }
}

extension UpgradeStep {
    package var hook: Hook? { Hook.allCases.first { $0.step == self } }
}

/// One run of a hook that changes something.
package struct HookRun: Sendable {
    /// A run with the same name is not started again.
    package var name: String
    /// In a handover, the services that move.
    package var services: [String] = []
}

/// The result of one run of a hook.
package enum HookResult: Sendable {
    case succeeded(HookOutput)
    /// With the cause, and where its output is.
    case failed(String)
    /// The time is up. The hook goes on, because the upgrade of a system must not be interrupted.
    case running(String)
}

package enum HookRunState: Sendable {
    case notStarted, running, ended
}
