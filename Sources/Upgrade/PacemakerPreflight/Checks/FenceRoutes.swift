/// Which devices Pacemaker would try against a node, and which nodes may use them.
package struct FenceRoutes {
    private let fencing: Fencing
    /// For each resource, the nodes that are not known to be closed to it.
    private var users: [String: Set<String>] = [:]

    package init(_ cib: PacemakerCIB) {
        let members = cib.nodes.map { PacemakerUpgrade.Member(id: $0.id, name: $0.name, place: $0.place) }
        let target = PacemakerTarget(version: cib.runningVersion)
        let upgrade = PacemakerUpgrade(cib: cib, members: members, clusterName: nil, target: target)
        fencing = Fencing(upgrade)
        for resource in cib.resources {
            let permitted = zip(upgrade.nodes, upgrade.placement.permissions(of: resource)).filter { $1 != false }
            users[resource.id] = Set(permitted.map(\.0.name))
        }
    }

    /// The option that turns fencing off.
    package var disablingOption: String? { fencing.disablingOption?.rawValue }

    package func nodes(thatMayUse device: String) -> Set<String> { users[device] ?? [] }

    /// Whether constraints keep every resource off `node`.
    package func onlyVotes(_ node: String) -> Bool { !users.isEmpty && !users.values.contains { $0.contains(node) } }

    /// Each route has the devices that must all succeed. `gap` says why there is none.
    package func routes(to node: String) -> (routes: [[String]], gap: String?) {
        guard let index = fencing.upgrade.nodes.firstIndex(where: { $0.name == node }) else {
            return ([], "the CIB does not list it")
        }
        let method = fencing.methods[index]
        guard method.ability.isPossible else { return ([], method.ability.reason) }
        // Where the levels are uncertain, any device may be used.
        let attempts =
            method.attempts.isEmpty ? fencing.devices.map { fencing.attempt([$0], on: index) } : method.attempts
        return (attempts.filter(\.ability.isPossible).map { $0.devices.map(\.resource.id) }, nil)
    }
}
