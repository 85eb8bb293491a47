/// What a handover must know about a service.
package struct ConvertedService: Sendable, Hashable {
    /// rgmanager's name, such as `service:db`.
    package var name: String
    /// The id of its group in the CIB.
    package var group: String
    /// The ids of the group's members, in start order.
    package var resources: [String]
    /// If false, the group has a `target-role=Stopped` of its own.
    package var startsAutomatically: Bool
    /// The `name` of the service that must run first.
    package var dependency: String?
    package var storage: Set<SharedStorage>

    /// Partitions `services` into the sets that must move together, because they share storage or a dependency.
    package static func handoverSets(of services: [ConvertedService]) -> [[ConvertedService]] {
        let indices = Dictionary(zip(services.map(\.name), services.indices)) { first, _ in first }
        var neighbours = [[Int]](repeating: [], count: services.count)
        var lastUsers: [SharedStorage: Int] = [:]
        for (index, service) in services.enumerated() {
            var linked = service.storage.compactMap { lastUsers.updateValue(index, forKey: $0) }
            if let required = service.dependency.flatMap({ indices[$0] }) { linked.append(required) }
            neighbours[index] += linked
            for other in linked { neighbours[other].append(index) }
        }
        var seen: Set<Int> = []
        return services.indices.compactMap { start in
            var members: [Int] = []
            var pending = [start]
            while let index = pending.popLast() {
                guard seen.insert(index).inserted else { continue }
                members.append(index)
                pending += neighbours[index]
            }
            return members.isEmpty ? nil : members.sorted().map { services[$0] }
        }
    }
}
