/// The state of replicated resources in the CIB.
package struct ReplicationStatus: Sendable {
    package enum Role: Sendable {
        case stopped, started, promoted
    }

    /// The result of an `<lrm_rsc_op>`.
    package struct Operation: Sendable {
        private static let success = "0"
        private static let runningPromoted = "8"

        package var call: Int
        package var role: Role

        /// Nil if the operation does not indicate a role. An instance that has failed or is changing its role does not
        /// count as a replica.
        init?(_ attributes: [String: String]) {
            guard let id = attributes["call-id"].flatMap({ Int($0) }) else { return nil }
            let task = attributes["operation"]
            let isPending = id < 0
            guard ["start", "stop", "promote", "demote"].contains(task) || task == "monitor" && !isPending else {
                return nil
            }
            call = isPending ? .max : id
            switch (task, attributes["rc-code"]) {
            case _ where isPending: role = task == "promote" ? .started : .stopped
            case ("promote", Self.success), ("monitor", Self.runningPromoted): role = .promoted
            case ("start", Self.success), ("demote", Self.success), ("monitor", Self.success): role = .started
            default: role = .stopped
            }
        }
    }

    /// The latest operation, by primitive and node.
    package private(set) var operations: [String: [String: Operation]] = [:]
    /// By name and node. Transient attributes come later in the CIB, and replace permanent ones.
    package var attributes: [String: [String: String]] = [:]
    package var properties: [String: String] = [:]
    /// The node attributes that location rules refer to.
    package var ruleAttributes: Set<String> = []

    mutating func add(_ operation: Operation, of resource: String, on node: String) {
        // The failure of a recurring monitor has the call id of its last success.
        let known = operations[resource]?[node]
        guard
            known.map({ operation.call > $0.call || operation.call == $0.call && operation.role == .stopped }) != false
        else { return }
        operations[resource, default: [:]][node] = operation
    }
}
