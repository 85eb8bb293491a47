import UpgradeDriver

/// What an update does to the model's service, and the failures that Pacemaker has recorded.
package struct ModelUpdate {
    package enum Defect: Sendable, Equatable {
        /// For a replicated service, the promotion fails.
        case failsToStart
        /// The service fails after so many seconds, and has `migration-threshold=1`.
        case dies(after: Double)
        /// Pacemaker restarts it in place, and is never idle.
        case keepsRestarting(after: Double)
        /// It runs, and refuses its clients.
        case closesPort
        case breaksFenceAgent
    }

    package var defect: Defect?
    /// The nodes that have installed it.
    package internal(set) var nodes: Set<String> = []
    /// By node, the action that has failed. Emptying it is a cleanup.
    package var failures: [String: String] = [:]

    /// Whether Pacemaker has given up on the service on `node`.
    func excludes(_ node: String) -> Bool {
        if case .keepsRestarting = defect { false } else { failures[node] != nil }
    }

    func closesPort(on node: String) -> Bool { defect == .closesPort && nodes.contains(node) }

    /// The service has been on `node` for `seconds`.
    mutating func strike(_ node: String, after seconds: Double, isPromotion: Bool) {
        guard let defect, nodes.contains(node) else { return }
        switch defect {
        case .failsToStart: failures[node] = isPromotion ? "promote_0" : "start_0"
        case .closesPort, .breaksFenceAgent: break
        case .dies(let limit), .keepsRestarting(let limit): if seconds >= limit { failures[node] = "monitor_10000" }
        }
    }

    var failedPromotions: [ResourceOperation] {
        failures.filter { $0.value == "promote_0" }.keys.map { node in
            var operation = ResourceOperation(.promote, "database", on: node)
            operation.hasFailed = true
            return operation
        }
    }
}

extension AgentReply {
    /// A node's answer about the models' only fence device.
    static func fencing(works: Bool) -> AgentReply {
        var result = ProbeResult(monitor: ProbeResult.success, validation: nil)
        result.mismatches = works ? [] : [.init(.system, "the agent of the device power fails")]
        return .probes(["power": result])
    }
}
