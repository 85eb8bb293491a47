import UpgradeDriver
import UpgradeModel

/// Where the Pacemaker of a `TwoSidedCluster` runs a group, and what goes wrong on single nodes.
struct ModelPlacement {
    enum Fault: CaseIterable {
        /// A fatal failure keeps the group stopped on all nodes until a cleanup.
        case failedStart, fatalStart, hangingStart, refusal
        /// The stop after a failed start fails too.
        case failedStop
    }

    var faults: [ResourceInstance: Fault] = [:]
    /// By group, the one that restarts with it, and the one that stops if both want the same node.
    var dependents: [String: String] = [:]
    var rivals: [String: String] = [:]
    /// By group, the node to which both managers fail it back.
    var favourites: [String: String] = [:]
    private(set) var sticky: Set<String> = []
    private(set) var preferences: [ResourceInstance: CIBChange] = [:]
    private(set) var bans: [ResourceInstance: String] = [:]
    private(set) var hanging: Set<ResourceInstance> = []
    private var failed: [ResourceInstance: Fault] = [:]
    /// Stickiness keeps a group where a constraint has put it.
    private var drawn: [String: String] = [:]

    var failures: [String] {
        failed.map { "\($0.resource)_\($1 == .failedStop ? "stop" : "start")_0 on \($0.node)" }.sorted()
    }

    var blocked: [ResourceInstance] {
        failed.filter { $0.value == .failedStop }.keys.map { instance in
            var instance = instance
            instance.isRunning = false
            return instance
        }
    }

    mutating func set(_ change: CIBChange) {
        if case .stickiness(let group) = change.setting {
            if change.value == nil { sticky.remove(group) } else { sticky.insert(group) }
        }
        guard let (group, node, _) = change.setting.placement else { return }
        if case .unprovedDisk = change.setting { return bans[ResourceInstance(group, on: node)] = change.value }
        preferences[ResourceInstance(group, on: node)] = change.value == nil ? nil : change
    }

    mutating func endStart(_ instance: ResourceInstance) {
        if hanging.remove(instance) != nil { failed[instance] = .failedStart }
    }

    mutating func forgetFailures(of group: String) { failed = failed.filter { $0.key.resource != group } }

    mutating func forgetPlace(of group: String) { drawn[group] = nil }

    /// Starts `group` on one of `nodes`, and returns that; nil if it stays down.
    mutating func place(_ group: String, among nodes: [String], runningOn present: String? = nil) -> String? {
        let isStuck = failed.contains { $0.key.resource == group && $0.value != .failedStart }
        guard !isStuck, !hanging.contains(where: { $0.resource == group }) else { return nil }
        let usable = nodes.map { ResourceInstance(group, on: $0) }.filter { failed[$0] == nil && bans[$0] == nil }
        if sticky.contains(group), usable.contains(where: { $0.node == present }) { return present }
        let strongest = usable.filter { preferences[$0]?.value == "INFINITY" }
        let preferred = strongest.isEmpty ? usable.filter { preferences[$0] != nil } : strongest
        let favourite = usable.filter { $0.node == favourites[group] }
        let best = [preferred, favourite].first { !$0.isEmpty } ?? usable
        guard let chosen = best.first(where: { $0.node == drawn[group] }) ?? best.first else { return nil }
        if !preferred.isEmpty { drawn[group] = chosen.node }
        guard let fault = faults[chosen], fault != .refusal else { return chosen.node }
        if fault == .hangingStart { hanging.insert(chosen) } else { failed[chosen] = fault }
        return place(group, among: nodes)
    }

    /// The transition that crm_simulate predicts for a standby, or for the end of a stickiness. `nodes` has those that
    /// are online, by group.
    func simulate(_ changes: [CIBChange], from instances: [ResourceInstance], on nodes: (String) -> [String])
        -> [ResourceOperation]
    {
        var trial = self
        trial.faults = [:]
        changes.forEach { trial.set($0) }
        return instances.flatMap { instance -> [ResourceOperation] in
            let usable = nodes(instance.resource).filter { !changes.map(\.setting).contains(.standby(node: $0)) }
            let node = trial.place(instance.resource, among: usable, runningOn: instance.node)
            guard node != instance.node else { return [] }
            return [ResourceOperation(.stop, instance.resource, on: instance.node)]
                + (node.map { [ResourceOperation(.start, instance.resource, on: $0)] } ?? [])
        }
    }

    /// The same for a preference.
    func simulate(_ group: String, on node: String, from instances: [ResourceInstance]) -> [ResourceOperation] {
        instances.flatMap { instance -> [ResourceOperation] in
            let stop = ResourceOperation(.stop, instance.resource, on: instance.node)
            switch instance.resource {
            case group: return [stop, ResourceOperation(.start, group, on: node)]
            case dependents[group]: return [stop, ResourceOperation(.start, instance.resource, on: instance.node)]
            case rivals[group] where instance.node == node: return [stop]
            default: return []
            }
        }
    }
}
