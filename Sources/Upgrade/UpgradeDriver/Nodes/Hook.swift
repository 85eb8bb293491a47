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
