import Configuration

/// Finds what rgmanager started before a service's GFS2, clvmd or DRBD. Those become clones, which a group follows as
/// a whole unless the conversion does more.
struct StorageOrder {
    /// The init scripts that ran on every node at once, above any DRBD and below the other storage.
    let commonScripts: [String]
    /// The `origin` of each of their uses.
    let commonUses: Set<Int>

    init(services: [RgmanagerService], nodes: [String]) {
        var hosts: [String: Set<String>] = [:]
        var uses: [String: Set<Int>] = [:]
        var misplaced: Set<String> = []
        for service in services {
            let permitted = nodes.filter(service.mayRun)
            let resources = service.resources
            let start = resources.lastIndex { $0.role?.needsLocks == false } ?? 0
            let end = resources.firstIndex { $0.role?.needsLocks == true } ?? 0
            for (index, resource) in resources.enumerated() where resource.role == nil {
                guard let name = resource.source.initScript, !resource.source.isHypervisorScript else { continue }
                if permitted.count > 1 || index < start || index > end { misplaced.insert(name) }
                hosts[name, default: []].formUnion(permitted)
                uses[name, default: []].insert(resource.origin)
            }
        }
        var common = Set(hosts.filter { $0.value.count == nodes.count }.keys).subtracting(misplaced)
        commonUses = Set(common.flatMap { uses[$0] ?? [] })
        commonScripts = services.flatMap(\.resources).compactMap { $0.source.initScript.flatMap { common.remove($0) } }
    }

    /// For a `member` of the group that preceded `storage`, which now runs on several nodes and starts first.
    static func reportReversal(of member: ResourceTree, before storage: ResourceTree, log: ConversionLog) {
        let subject = "<\(member.use.name)> \(member.name)"
        if member.type == .script || member.type == nil {
            log.refuse(
                member.use.line,
                "\(subject) starts before the storage in line \(storage.use.line), "
                    + "which Pacemaker must start first, and on several nodes",
                remedy:
                    "if the storage needs it, start it at boot and remove it here; otherwise move it below the storage"
            )
        } else if member.flattened.contains(where: { $0.origin == storage.origin }) {
            let text = "\(subject) now starts after the shared storage in it, which fails if that storage needs it"
            log.note(.downtime, member.use.line, text)
        }
    }
}
