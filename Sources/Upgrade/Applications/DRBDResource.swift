/// A resource of DRBD on one node, whether or not the CIB has a clone for it. DRBD 9 promotes one when it is mounted.
package struct DRBDResource: Codable, Sendable, Equatable {
    var isPrimary: Bool
    var disks: SyncState
    /// The state if another node is the primary.
    var asFollower: SyncState

    /// By name.
    package static func all(on host: ApplicationHost) throws -> [String: DRBDResource] {
        let events = try host.lines(of: "drbdsetup", ["drbdsetup", "events2", "--now", "--statistics", "all"])
        // This line ends every listing, also one without resources.
        guard events.contains("exists -") else { throw QueryFailure.unreadable("drbdsetup") }
        let label = "name:"
        let byName = Dictionary(grouping: events) { line in line.split(separator: " ").first { $0.hasPrefix(label) } }
        var resources: [String: DRBDResource] = [:]
        for (name, own) in byName {
            guard let name, own.contains(where: { $0.hasPrefix("exists device ") }) else { continue }
            resources[String(name.dropFirst(label.count))] = DRBDResource(
                isPrimary: own.contains { $0.hasPrefix("exists resource ") && $0.contains(" role:Primary") },
                disks: try DRBD.state(events: own, followsPeer: false),
                asFollower: try DRBD.state(events: own, followsPeer: true)
            )
        }
        return resources
    }

    /// Why the resource `name` is not in sync on all of `nodes`. `copies` has it by node, wherever it is up.
    package static func faults(of name: String, on nodes: [String], copies: [String: DRBDResource]) -> [ReplicaFault] {
        nodes.compactMap { node in
            let follows = copies.contains { $0.key != node && $0.value.isPrimary }
            let state = copies[node].map { follows ? $0.asFollower : $0.disks } ?? .notInSync("it is not up")
            return state.fault(of: "the DRBD resource \(name)", on: node)
        }
    }
}
