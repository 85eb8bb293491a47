import DaemonQueries
import UpgradeDriver

/// Reads what Pacemaker has done to the resources, and what it would do.
extension ResourceOperation {
    /// The latest actions in the live CIB. Monitors and probes are most of the history, and stay there.
    static func history() throws -> [ResourceOperation] {
        let tasks = Task.allCases.map { "@operation='\($0.rawValue)'" }.joined(separator: " or ")
        return try CIBTools.query(xpath: "//lrm_rsc_op[\(tasks)]").map { try list(history: $0) } ?? []
    }

    /// From the `<lrm_rsc_op>` elements in `text`.
    public static func list(history text: String) throws -> [ResourceOperation] {
        let root = try CIBElement(text)
        return ([root] + root.children).filter { $0.name == "lrm_rsc_op" }.compactMap { element in
            guard let task = element["operation"].flatMap(Task.init), let node = element["on_node"],
                let key = element["operation_key"], key.hasSuffix("_\(task.rawValue)_0")
            else { return nil }
            let resource = key.dropLast("_\(task.rawValue)_0".count).prefix { $0 != ":" }
            var operation = ResourceOperation(task, String(resource), on: node)
            operation.call = element["call-id"].flatMap { Int($0) }.flatMap { $0 < 0 ? nil : $0 }
            if operation.call != nil { operation.hasFailed = element["rc-code"].map { $0 != "0" } }
            // For an action that does not recur, this is when it began.
            operation.start = element["last-rc-change"].flatMap { UInt32($0) }.map(Double.init)
            operation.seconds = Double(element["exec-time"].flatMap { UInt32($0) } ?? 0) / 1000
            return operation
        }
    }

    /// From a transition graph. An action that is only waited for has no `<primitive>`.
    public static func list(graph text: String) throws -> [ResourceOperation] {
        let sets = try CIBElement(text).children.flatMap(\.children).filter { $0.name == "action_set" }
        return sets.flatMap(\.children).filter { $0.name == "rsc_op" }.compactMap { action in
            guard let task = action["operation"].flatMap(Task.init), let node = action["on_node"],
                let id = action.children.first(where: { $0.name == "primitive" })?["id"]
            else { return nil }
            return ResourceOperation(task, String(id.prefix { $0 != ":" }), on: node)
        }
    }
}
