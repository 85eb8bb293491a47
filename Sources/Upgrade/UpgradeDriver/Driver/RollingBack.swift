/// `ringbridge upgrade rollback`.
extension Driver {
    /// Rolls back the node `name`, or else every node and then the cluster.
    package func rollBack(_ name: String?) throws -> DriverOutcome {
        if let refusal = method.refusal(ofRollback: name) { return refusal }
        return try drive {
            try method.beginRollback(of: name)
            while let phase = try method.rollbackPhase(of: name) {
                try method.run(phase)
                try awaitRebuild()
            }
            try awaitRebuild()
            try method.verifyRollback()
            guard let name else { return try conclude(.rollback) }
            let summary = "\(name) is rolled back to its state before the upgrade."
            let remedy =
                "Run `ringbridge upgrade apply` to continue, or `ringbridge upgrade rollback` to end the upgrade."
            return DriverOutcome(.rolledBack, summary, node: name, remedy: remedy)
        }
    }

    /// The visit that is under way, once nothing else works on its node. `refusing` throws if the node's upgrade cannot
    /// be undone.
    @discardableResult
    func visitToRollBack(for name: String?, refusing: (UpgradePlan.Node) throws -> Void = { _ in }) throws -> (
        Visit, UpgradePlan.Node
    )? {
        try cancelRollback()
        guard let visit = progress.visit, let node = plan[visit.node] else { return nil }
        guard name == nil || name == node.name else {
            let remedy = "Roll it back first, or complete its upgrade."
            throw DriverOutcome(.unusable, "\(node.name) is out of the cluster.", remedy: remedy)
        }
        if visit.purpose == .upgrade {
            try refusing(node)
            try waitForHooks(of: visit, on: node)
        }
        return (visit, node)
    }

    /// Whatever a hook's result, nothing else may touch the node while it runs.
    private func waitForHooks(of visit: Visit, on node: UpgradePlan.Node) throws {
        for hook in Hook.allCases where site.state(ofRun: visit.run(of: hook)) == .running {
            let run = HookRun(name: visit.run(of: hook))
            let result = site.call(hook, for: node, run: run, timeout: options.hookTimeout) {}
            if case .running(let text) = result {
                throw failure(at: nil, node, [DriverFinding(.hookRunning, node: node.name, text)])
            }
        }
    }
}
