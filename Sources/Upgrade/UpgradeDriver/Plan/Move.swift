import UpgradeModel

/// The effect of a transition on one resource.
package struct Move: Codable, Sendable, Equatable {
    package enum Kind: String, Codable, Sendable {
        case move, migrate, switchover, restart, stop, start, promote, demote
    }

    package var resource: String
    package var kind: Kind
    package var from: String?
    package var to: String?
    /// The possible targets, if the agent decides only at run time.
    package var candidates: [String]?

    package var text: String {
        let source = from ?? ""
        let target = candidates?.joined(separator: " or ") ?? to ?? ""
        switch kind {
        case .move: return "\(resource) moves from \(source) to \(target)"
        case .migrate: return "\(resource) migrates live from \(source) to \(target)"
        case .switchover: return "\(resource) switches over from \(source) to \(target)"
        case .restart: return "\(resource) restarts on \(source)"
        case .stop: return "\(resource) stops on \(source)"
        case .start: return "\(resource) starts on \(target)"
        case .promote: return "\(resource) is promoted on \(target)"
        case .demote: return "\(resource) is demoted on \(source)"
        }
    }

    /// It leaves out fence devices, and the clone instances that come and go with the node that is being visited.
    static func list(_ operations: [ResourceOperation], of instances: [ResourceInstance], visiting node: String?)
        -> [Move]
    {
        let fenceDevices = Set(instances.filter(\.isFenceDevice).map(\.resource))
        let clones = Set(instances.filter(\.isClone).map(\.resource))
        let byResource = Dictionary(grouping: operations.filter { !fenceDevices.contains($0.resource) }, by: \.resource)
        return byResource.sorted { $0.key < $1.key }.flatMap(list).filter { move in
            let isOneSided = move.from == nil || move.to == nil
            return !clones.contains(move.resource) || !isOneSided || move.from ?? move.to != node
        }
    }

    private static func list(of resource: String, _ operations: [ResourceOperation]) -> [Move] {
        func nodes(_ task: ResourceOperation.Task) -> Set<String> {
            Set(operations.filter { $0.task == task }.map(\.node))
        }
        func pairs(_ ended: Set<String>, _ begun: Set<String>, both: Kind, end: Kind, begin: Kind) -> [Move] {
            let sources = ended.subtracting(begun).sorted()
            let targets = begun.subtracting(ended).sorted()
            return zip(sources, targets).map { Move(resource: resource, kind: both, from: $0, to: $1) }
                + sources.dropFirst(targets.count).map { Move(resource: resource, kind: end, from: $0) }
                + targets.dropFirst(sources.count).map { Move(resource: resource, kind: begin, to: $0) }
        }
        let restarted = nodes(.stop).intersection(nodes(.start)).union(nodes(.demote).intersection(nodes(.promote)))
        let relocation: Kind = nodes(.migrateFrom).isEmpty ? .move : .migrate
        return pairs(nodes(.demote), nodes(.promote), both: .switchover, end: .demote, begin: .promote)
            + pairs(nodes(.stop), nodes(.start).union(nodes(.migrateFrom)), both: relocation, end: .stop, begin: .start)
            + restarted.sorted().map { Move(resource: resource, kind: .restart, from: $0, to: $0) }
    }
}

extension [ResourceInstance] {
    /// Carries out one transition. `known` identifies the clones and fence devices.
    mutating func apply(_ operations: [ResourceOperation], like known: [ResourceInstance]) {
        let templates = Dictionary(known.map { ($0.resource, $0) }) { first, _ in first }
        var byResource = Dictionary(grouping: self, by: \.resource)
        for task in ResourceOperation.Task.allCases {
            for operation in operations where operation.task == task {
                var instance = templates[operation.resource] ?? ResourceInstance(operation.resource, on: operation.node)
                instance.node = operation.node
                instance.isRunning = true
                instance.isPromoted = task == .promote
                let others = byResource[operation.resource]?.filter { $0.node != operation.node } ?? []
                byResource[operation.resource] = others + (task == .stop ? [] : [instance])
            }
        }
        self = Array(byResource.values.joined())
    }

    /// `--allow-stop` is no remedy for a primary: the database would be down for the node's whole absence.
    func remedy(forStranded resources: [String]) -> String {
        contains { $0.isPromoted && resources.contains($0.resource) }
            ? "no replica can be promoted, so wait for it or repair it, and check the constraints"
            : """
            check the constraints and the nodes' capacity, \
            or pass --allow-stop for a resource that belongs to this node
            """
    }
}
