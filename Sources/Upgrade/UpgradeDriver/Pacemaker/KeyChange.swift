import UpgradeModel

/// corosync can drop a busy node for a moment when its key changes (docs/protocol/daemon-defects.md#a-change-of-key),
/// and a node that restarts with the other key is isolated until the reload. In maintenance mode, Pacemaker fences
/// neither.
extension Procedure {
    /// Whether the nodes may get another key with that stage. Only the first stage of a plan changes it.
    func mayChangeKey(stage index: Int) -> Bool {
        let keys = plan.stages.prefix(2).map { $0.files.filter(\.isSecret) }
        return plan.hasPacemaker && keys.first != keys.last && index <= 1 && progress.verifiedStage <= 1
    }

    func enteringMaintenance(stage index: Int) -> Step {
        // After an interrupted write the ring may be split, and only the reload can join it.
        let confirmation = GateDefinition(name: .leave, checks: [.maintenanceInEffect], subject: .stage(index))
        let actions =
            [Action.set(CIBChange(.maintenanceMode, "true"))] + (progress.isStageSettled ? [.wait(confirmation)] : [])
        return Step(
            .maintenance,
            gates: [reloadGate(stage: index)],
            actions: actions.map { .when(.managesResources, $0) }
        )
    }
}

extension CIBSetting {
    package static let maintenanceMode = CIBSetting.property(name: "maintenance-mode")
}

extension Check {
    fileprivate static let maintenanceInEffect = clusterHealthy.variant { evaluation in
        let text = "maintenance-mode=true has no effect: remove what overrides it in the CIB's crm_config"
        let nodes = evaluation.snapshot.nodesWithDC()
        guard !nodes.isEmpty else { return [evaluation.snapshot.noDC] }
        return nodes.allSatisfy(\.pacemaker.isInMaintenance) ? [] : [DriverFinding(.stepFailed, text)]
    }
}

extension UpgradeProgress {
    /// Nil unless the driver has yet to end the maintenance mode that it has begun.
    var lastingMaintenance: DriverFinding? {
        guard original(of: .maintenanceMode) != nil, !hasEnded else { return nil }
        let text =
            "Pacemaker stays in maintenance mode, and recovers no service, until `ringbridge upgrade apply` or "
            + "`ringbridge upgrade rollback` has seen all nodes in one ring"
        return DriverFinding(Problem(.maintenance, text))
    }
}
