/// A state that only a running driver ends, and in which a service is down or cannot fail over. A first interruption
/// therefore waits for its end. None of them includes the stop of a node's stack or a change of its system.
package enum Exposure: Sendable {
    case handover, move, retreat, ban, reload

    package var text: String {
        switch self {
        case .handover: "The services of a handover may be down"
        case .move: "A service is being moved, and may be down"
        case .retreat: "A retreat is under way, and a service may be down"
        case .ban: "A ban can prevent a failover"
        case .reload: "The nodes are changing their configuration, and a failure may not be recovered"
        }
    }
}

extension UpgradeProgress {
    /// The bans that an earlier run may have left.
    var possibleBans: Set<CIBSetting> {
        visit?.hasDone(.unban) == true ? [] : Set(constraints.filter { $0.bannedNode != nil })
    }

    /// The journal does not show whether a ban has been lifted early, so the driver passes those that it has in place.
    func exposure(with bans: Set<CIBSetting>) -> Exposure? {
        let withoutService: Set<UpgradeStep> = [.disableService, .stopService, .restoreService, .enableService]
        if cman.handover?.started.isDisjoint(with: withoutService) == false { return .handover }
        if cman.failover.isMoving || !cman.relocations.isEmpty { return .move }
        if isRetreating { return .retreat }
        if !isStageSettled || lastingMaintenance != nil { return .reload }
        // The ban of a returning copy lasts until a driver has seen that copy in sync.
        if !returningCopies.isEmpty, absentNode == nil || visit?.hasStarted(.online) == true { return .ban }
        return bans.isEmpty || visit?.hasStarted(.stop) == true ? nil : .ban
    }
}
