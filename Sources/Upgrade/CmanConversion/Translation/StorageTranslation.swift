import Configuration
import Reporting

/// Turns GFS2, clvmd and DRBD into clones, which the services follow.
struct StorageTranslation {
    private typealias Primitive = PacemakerConfiguration.Primitive

    /// A clone, before it has an id.
    private enum Layer: Hashable {
        case locking
        /// DRBD's init script, which promotes resources whose names are not known.
        case replicaScript
        case replica(resource: String)
        /// `StorageOrder.commonScripts`.
        case preparation
        case volume(LogicalVolume)
        case mount(directory: String)

        /// Whether it follows all that is primary on two nodes.
        var holdsData: Bool {
            switch self {
            case .volume, .mount: true
            case .locking, .replicaScript, .replica, .preparation: false
            }
        }
    }

    private struct Demand {
        var nodes: Set<String> = []
        var foundations: [Layer] = []
        /// The services that name it.
        var users: Set<String> = []
    }

    private static let replicaAgent = PacemakerConfiguration.Agent(standard: "ocf", provider: "linbit", type: "drbd")

    private let services: [RgmanagerService]
    private let host: HostStorage
    private let nodes: [String]
    private let log: ConversionLog
    private var clusteredGroups: Set<String>
    /// The volumes of the `<lvm>` that stay in their services, by their group.
    private var exclusiveVolumes: [String: [LogicalVolume]] = [:]
    private var mountedVolumes: Set<LogicalVolume> = []
    private let needsLocks: Bool
    private let hasReplicas: Bool
    private let hasGFS2: Bool
    private let renaming: ClusterRenaming
    private let undeclared: UndeclaredNeeds
    private let order: StorageOrder
    private var layers: [Layer] = []
    private var demands: [Layer: Demand] = [:]
    private var mounts: [String: AgentTranslation.Result] = [:]
    /// The layers that promote DRBD on both nodes.
    private var dualPrimaries: [Layer] = []
    /// By service, the layers that it needs on its own node.
    private var needs: [[Layer]] = []

    init(
        of cluster: String,
        services: [RgmanagerService],
        request: ConversionRequest,
        nodes: [String],
        log: ConversionLog
    ) {
        self.services = services
        let host = request.storage
        self.host = host
        self.nodes = nodes
        self.log = log
        let resources = services.flatMap(\.resources)
        needsLocks = host.isInUse || resources.contains { $0.role?.needsLocks == true }
        hasReplicas = resources.contains { $0.role == .replica }
        hasGFS2 = !host.mounts.isEmpty || resources.contains { $0.role == .mount || $0.role == .mountScript }
        renaming = ClusterRenaming(of: cluster, to: request.clusterName)
        if !hasGFS2, request.clusterName != nil {
            log.refuse(nil, "only a cluster with GFS2 gets a new name", remedy: "omit --cluster-name")
        }
        undeclared = UndeclaredNeeds(among: resources.map(\.source))
        order = StorageOrder(services: services, nodes: nodes)
        let devices =
            resources.filter { $0.role == .mount }.compactMap { $0.source["device"] } + host.activeMounts.map(\.device)
        let mounted = devices.compactMap(LogicalVolume.init(device:))
        mountedVolumes = Set(mounted + mounted.map(\.wholeGroup))
        clusteredGroups = host.clusteredGroups.union(host.isMeasured ? [] : mounted.map(\.group))
        if !host.isMeasured, resources.contains(where: { $0.role == .volumeScript }) {
            clusteredGroups.formUnion(resources.compactMap { Self.volume(of: $0)?.group })
        }
        let exclusive = resources.filter { $0.type == .lvm }.compactMap(Self.volume).filter {
            !mountedVolumes.contains($0)
        }
        exclusiveVolumes = Dictionary(grouping: exclusive, by: \.group)
    }

    private var notes: StorageNotes { StorageNotes(host: host, log: log) }

    var clusterName: String { hasGFS2 ? renaming.new : renaming.old }

    func isClustered(group: String?) -> Bool { group.map(clusteredGroups.contains) == true }

    /// Whether a clone, or the node itself, takes the place of `resource`.
    func replaces(_ resource: ResourceTree) -> Bool {
        switch resource.role {
        case .replicaScript: needsLocks || hasReplicas
        case nil where resource.source.isHypervisorScript: undeclared.hasHypervisor
        case nil where order.commonUses.contains(resource.origin): true
        case nil:
            resource.type == .lvm && isClustered(group: resource.source["vg_name"])
                && Self.volume(of: resource).map(mountedVolumes.contains) == true
        default: true
        }
    }

    /// `cib` has a group for each service, in the same order.
    mutating func add(to cib: inout PacemakerConfiguration) {
        if needsLocks {
            demand(.locking, on: nodes)
            notes.locking(groups: clusteredGroups.sorted(), isOnDRBD: !host.dualPrimaries.isEmpty)
            // An unmount would hang without quorum.
            cib.properties["no-quorum-policy"] = "freeze"
        }
        if hasGFS2 { notes.renaming(renaming) }
        notes.otherMounts(beside: services.flatMap(\.resources))
        demandDualPrimaries()
        for group in host.clusteredGroups.sorted() where exclusiveVolumes[group] == nil {
            demand(volume: LogicalVolume(group: group), on: nodes, above: [])
        }
        for mount in host.mounts where !mount.isAutomatic && !host.isMeasured {
            log.note(.omitted, nil, "\(mount.directory) of /etc/fstab, which has the option noauto")
        }
        let booted = host.activeMounts.compactMap { add($0) }
        needs = services.map { needs(of: $0, besides: booted) }
        guard layers.count <= ConversionLimits.clones else {
            let problem = "needs more than \(ConversionLimits.clones) clones for its storage"
            return log.refuse(nil, problem, remedy: "remove what the cluster does not use")
        }
        addUndeclaredNeeds()
        nestMounts()
        addPreparation()
        services.forEach(checkOrder)
        write(to: &cib)
    }

    // MARK: What is needed

    private mutating func demandDualPrimaries() {
        for primary in host.dualPrimaries {
            let layer = Layer.replica(resource: primary.resource)
            demand(layer, on: primary.nodes ?? nodes)
            notes.replica(on: primary.nodes ?? nodes, line: nil)
            dualPrimaries.append(layer)
        }
        guard needsLocks, !hasReplicas, dualPrimaries.isEmpty else { return }
        for service in services where service.resources.contains(where: { $0.role == .replicaScript }) {
            demand(.replicaScript, on: nodes.filter(service.mayRun))
            dualPrimaries = [.replicaScript]
        }
    }

    private mutating func add(_ mount: HostStorage.Mount) -> Layer? {
        guard mount.type == "gfs2" else {
            log.refuse(nil, "/etc/fstab has GFS 1 at \(mount.directory)", remedy: UnsupportedResource.gfsProcedure)
            return nil
        }
        refuseNesting(of: mount.directory, in: services.flatMap(\.resources), line: nil)
        log.note(.task, nil, "leave \(mount.directory) out of /etc/fstab on upgraded nodes", covering: .all)
        let options = mount.options.isEmpty ? nil : mount.options.joined(separator: ",")
        let agent = agent(for: mount.device, at: mount.directory, options: options)
        return demand(mount: agent, device: mount.device, on: mount.nodes ?? nodes, above: [], line: nil)
    }

    private mutating func needs(of service: RgmanagerService, besides booted: [Layer]) -> [Layer] {
        let permitted = nodes.filter(service.mayRun)
        let replicas = service.resources.filter { $0.role == .replica }.map { replica($0, of: service, on: permitted) }
        var needed = replicas + booted
        for resource in service.resources {
            if replaces(resource), resource.role != .mount, resource.role != .replica {
                notes.retire(resource, keepsDRBDScript: dualPrimaries == [.replicaScript])
            }
            if resource.role == .mount {
                needed.append(mount(resource, of: service, on: permitted, above: replicas))
            } else if resource.role == .replicaScript, dualPrimaries == [.replicaScript] {
                needed.append(.replicaScript)
            } else if let volume = Self.volume(of: resource) {
                if !isClustered(group: volume.group) { notes.unknownGroup(of: resource) }
                needed += foundations(of: volume, on: permitted, above: replicas)
            }
        }
        return needed
    }

    /// Once all layers are known, because a later service may have added one.
    private mutating func addUndeclaredNeeds() {
        let volumes = layers.filter { if case .volume = $0 { true } else { false } }
        for (index, service) in services.enumerated() {
            var needed = needs[index]
            let hidesVolume = service.resources.contains {
                $0.role == .volumeScript || $0.type == .vm || $0.hasHiddenDevice
            }
            if needsLocks, hidesVolume { needed += [.locking] + volumes }
            needed += undeclared.mounts(usedBy: service.resources.map(\.source)).map { .mount(directory: $0) }
            // It may use DRBD's device itself, or a volume that it activates.
            if !host.dualPrimaries.isEmpty, !needed.contains(where: \.holdsData) { needed += dualPrimaries }
            var seen: Set<Layer> = []
            needs[index] = needed.filter { seen.insert($0).inserted }
        }
    }

    private mutating func replica(_ resource: ResourceTree, of service: RgmanagerService, on permitted: [String])
        -> Layer
    {
        let element = resource.definition
        let layer = Layer.replica(resource: AgentTranslation(element: element, log: log).required("resource"))
        demand(layer, on: permitted)
        demands[layer]?.users.insert(service.qualifiedName)
        notes.replica(on: permitted, line: element.line)
        return layer
    }

    private mutating func mount(
        _ resource: ResourceTree,
        of service: RgmanagerService,
        on permitted: [String],
        above replicas: [Layer]
    ) -> Layer {
        let element = resource.definition
        let translation = AgentTranslation(element: element, log: log)
        let device = translation.required("device")
        let directory = HostStorage.normal(translation.required("mountpoint"))
        if element.take("fstype") == nil {
            let text = "<clusterfs> has no fstype, and counts as GFS2; check that with `blkid`"
            log.note(.manualStep, element.line, text)
        }
        // Only exports use the first. The clone stays mounted when a service stops.
        element.accept("fsid", "force_unmount")
        refuseNesting(of: directory, in: service.resources, line: element.line)
        let agent = agent(for: device, at: directory, options: element.take("options"))
        return demand(mount: agent, device: device, on: permitted, above: replicas, line: element.line)
    }

    private func refuseNesting(of directory: String, in resources: [ResourceTree], line: Int?) {
        let outer = resources.first {
            [.fs, .netfs].contains($0.type) && $0.role == nil
                && Self.isPath(directory, below: HostStorage.normal($0.source["mountpoint"] ?? directory))
        }
        if let outer {
            log.refuse(
                line,
                "GFS2 is mounted on all nodes, but its mount point \(directory) is "
                    + "on the <\(outer.use.name)> in line \(outer.use.line)",
                remedy: "mount it elsewhere, and put a symbolic link in its place"
            )
        }
    }

    private func agent(for device: String, at directory: String, options: String?) -> AgentTranslation.Result {
        AgentTranslation.mount(
            renaming.device(for: device, uuids: host.uuids),
            at: directory,
            type: "gfs2",
            options: host.isMeasured ? options : UnlockedGFS2.requiringLocks(options)
        )
    }

    private mutating func demand(
        mount agent: AgentTranslation.Result,
        device: String,
        on permitted: [String],
        above replicas: [Layer],
        line: Int?
    ) -> Layer {
        let directory = agent.parameters["directory", default: ""]
        if let other = mounts[directory]?.parameters["device"], other != agent.parameters["device"],
            LogicalVolume(device: device) == nil || LogicalVolume(device: other) != LogicalVolume(device: device)
        {
            log.refuse(line, "\(directory) is the mount point of two devices", remedy: "name its device in one way")
        }
        notes.unsafeOptions(agent.parameters["options", default: ""], of: device, at: directory, line: line)
        if mounts.isEmpty { notes.unknownLockProtocol() }
        if device.hasPrefix("/dev/drbd"), replicas.isEmpty, dualPrimaries.isEmpty, !host.isMeasured {
            log.note(.task, line, "nothing promotes \(device): convert again with --dual-primary for its resource")
        }
        mounts[directory] = mounts[directory] ?? agent
        var below = [.locking] + replicas + dualPrimaries
        if let volume = LogicalVolume(device: device) {
            below += foundations(of: volume, on: permitted, above: replicas)
        } else if LogicalVolume.mayHide(behind: device) {
            below += layers.filter { if case .volume = $0 { true } else { false } }
        }
        demand(.mount(directory: directory), on: permitted, above: below)
        return .mount(directory: directory)
    }

    /// clvmd activates every volume on all nodes, except those of an `<lvm>`.
    private mutating func foundations(of volume: LogicalVolume, on permitted: [String], above replicas: [Layer])
        -> [Layer]
    {
        guard isClustered(group: volume.group) else { return [] }
        guard let exclusive = exclusiveVolumes[volume.group] else {
            return [demand(volume: volume.wholeGroup, on: permitted, above: replicas)]
        }
        guard !exclusive.contains(where: { $0 == volume || $0.name == nil }) else { return [.locking] }
        return [demand(volume: volume, on: permitted, above: replicas)]
    }

    @discardableResult
    private mutating func demand(volume: LogicalVolume, on permitted: [String], above replicas: [Layer]) -> Layer {
        demand(.volume(volume), on: permitted, above: [.locking] + replicas + dualPrimaries)
        return .volume(volume)
    }

    private mutating func demand(_ layer: Layer, on permitted: [String], above foundations: [Layer] = []) {
        if demands[layer] == nil { layers.append(layer) }
        demands[layer, default: Demand()].nodes.formUnion(permitted)
        for foundation in foundations where demands[layer]?.foundations.contains(foundation) == false {
            demands[layer]?.foundations.append(foundation)
        }
    }

    private mutating func nestMounts() {
        for inner in mounts.keys {
            for outer in mounts.keys.sorted() where Self.isPath(inner, below: outer) {
                demand(.mount(directory: outer), on: Array(demands[.mount(directory: inner)]?.nodes ?? []))
                demand(.mount(directory: inner), on: [], above: [.mount(directory: outer)])
            }
        }
    }

    private mutating func addPreparation() {
        guard !order.commonScripts.isEmpty else { return }
        let data = layers.filter(\.holdsData)
        let below = [.locking] + data.flatMap { demands[$0]?.foundations ?? [] }
        demand(.preparation, on: nodes, above: below.filter { !$0.holdsData })
        for layer in data { demand(layer, on: [], above: [.preparation]) }
    }

    /// Only the promotion of a single primary can wait for a member of the group.
    private func checkOrder(in service: RgmanagerService) {
        let last = service.resources.lastIndex {
            $0.role != nil && replaces($0) && ($0.role != .replica || hasTwoPrimaries($0.source["resource"] ?? ""))
        }
        guard let last else { return }
        for member in service.resources[..<last] where member.type != .service && !replaces(member) {
            StorageOrder.reportReversal(of: member, before: service.resources[last], log: log)
        }
    }

    private func hasTwoPrimaries(_ resource: String) -> Bool {
        host.isDualPrimary(resource) || demands[.replica(resource: resource)]?.users.count ?? 0 > 1
    }

    /// How many members of `group` start before the promotion of `layer`.
    private func membersBefore(_ layer: Layer, in group: PacemakerConfiguration.Group, of service: RgmanagerService)
        -> Int
    {
        // With a clone above it, for which the whole group waits, that would be a cycle.
        guard case .replica(let name) = layer, !hasTwoPrimaries(name),
            !demands.values.contains(where: { $0.foundations.contains(layer) })
        else { return 0 }
        let earlier = Set(
            service.resources.prefix { $0.role != .replica || $0.source["resource"] != name }.map(\.origin)
        )
        return group.members.prefix { $0.origin.map(earlier.contains) == true }.count
    }

    // MARK: The clones

    private func write(to cib: inout PacemakerConfiguration) {
        var ids: [Layer: String] = [:]
        for layer in layers {
            var clone = clone(of: layer, identifiers: &cib.identifiers)
            clone.meta["failure-timeout"] = "\(RecoveryTranslation.shortestExpiry)s"
            ids[layer] = clone.id
            cib.clones.append(clone)
            log.note(.converted, nil, "clone \(clone.id) of \(clone.members.map(\.id).joined(separator: ", "))")
            // A file system has a journal only for each node that has mounted it.
            for node in nodes where demands[layer]?.nodes.contains(node) == false {
                cib.add(.ban(resource: clone.id, node: node), named: "\(clone.id)-avoids-\(node)")
            }
        }
        func link(_ id: String, to layer: Layer, on permitted: some Sequence<String>) {
            // What only some of a service's nodes set up at boot cannot be what the service needs.
            guard let clone = ids[layer], demands[layer]?.nodes.isSuperset(of: permitted) == true else { return }
            if case .replica = layer {
                cib.add(.startAfterPromotion(of: clone, then: id), named: "\(id)-after-\(clone)")
                return cib.add(.colocateWithPromoted(resource: id, with: clone), named: "\(id)-with-\(clone)")
            }
            cib.add(.order(first: clone, then: id, isSymmetrical: true), named: "\(id)-after-\(clone)")
            cib.add(.colocate(resource: id, with: clone), named: "\(id)-with-\(clone)")
        }
        for layer in layers {
            guard let id = ids[layer], let demand = demands[layer] else { continue }
            // With a shortcut past a held clone, the scheduler of Pacemaker 2.1 and 3.0 makes an invalid transition.
            let implied = Set(demand.foundations.flatMap { demands[$0]?.foundations ?? [] })
            for foundation in demand.foundations where !implied.contains(foundation) {
                link(id, to: foundation, on: demand.nodes.intersection(demands[foundation]?.nodes ?? []))
            }
        }
        for (index, service) in services.enumerated() {
            let group = cib.groups[index]
            for layer in needs[index] {
                let count = membersBefore(layer, in: group, of: service)
                guard count > 0, let clone = ids[layer] else {
                    link(group.id, to: layer, on: nodes.filter(service.mayRun))
                    continue
                }
                let previous = group.members[count - 1].id
                cib.add(.promoteAfterStart(of: previous, then: clone), named: "\(clone)-after-\(previous)")
                if let next = group.members.dropFirst(count).first {
                    cib.add(.startAfterPromotion(of: clone, then: next.id), named: "\(group.id)-after-\(clone)")
                }
                cib.add(.colocateWithPromoted(resource: group.id, with: clone), named: "\(group.id)-with-\(clone)")
            }
        }
    }

    private func clone(of layer: Layer, identifiers: inout Identifiers) -> PacemakerConfiguration.Clone {
        var meta = ["interleave": "true"]
        let name: String
        var agents: [(suffix: String, agent: AgentTranslation.Result)]
        switch layer {
        case .locking:
            name = "locking"
            // It owns no data, so it is not held.
            meta["target-role"] = "Started"
            agents = [("dlm", .init(.init(standard: "ocf", provider: "pacemaker", type: "controld")))]
            if !clusteredGroups.isEmpty { agents.append(("lvmlockd", .init(.heartbeat("lvmlockd")))) }
        case .replicaScript:
            name = "drbd"
            agents = [("script", .init(.init(standard: "service", type: "drbd")))]
        case .preparation:
            name = "storage-scripts"
            meta[ClusterConversion.storageMark] = "true"
            agents = order.commonScripts.map { ($0, .init(.init(standard: "service", type: $0))) }
        case .volume(let volume):
            name = ["lvm", volume.group, volume.name].compactMap(\.self).joined(separator: "-")
            agents = [("activation", AgentTranslation.lockedVolume(volume, isShared: true))]
        case .mount(let directory):
            name = "gfs2" + directory.replacing("/", with: "-")
            agents = mounts[directory].map { [("mount", $0)] } ?? []
        case .replica(let resource): return replica(resource, identifiers: &identifiers)
        }
        let group = identifiers.make(name)
        // Until a node that cannot stop has been fenced, its locks block all others.
        var operations = OperationTranslation.defaults(for: .fs)
        for index in operations.indices { operations[index].onFail = nil }
        let members = agents.map {
            Primitive(
                id: identifiers.make("\(group)-\($0.suffix)"),
                agent: $0.agent.agent,
                parameters: $0.agent.parameters,
                operations: operations
            )
        }
        return .init(id: identifiers.make("\(group)-clone"), group: group, members: members, meta: meta)
    }

    /// As a secondary, it replicates from the old side before the handover.
    private func replica(_ resource: String, identifiers: inout Identifiers)
        -> PacemakerConfiguration.Clone
    {
        let primaries = hasTwoPrimaries(resource) ? 2 : 1
        var parameters = ["drbd_resource": resource]
        // By default, the agent lets a copy be promoted while it still resynchronises from the other primary.
        if primaries > 1 { parameters["adjust_master_score"] = "0 0 1000 10000" }
        let primitive = Primitive(
            id: identifiers.make("drbd-\(resource)"),
            agent: Self.replicaAgent,
            parameters: parameters,
            operations: OperationTranslation.promotable
        )
        let meta = [
            "promotable": "true", "notify": "true", "clone-max": "2", "promoted-max": "\(primaries)",
            "target-role": "Unpromoted",
        ]
        let id = identifiers.make("\(primitive.id)-clone")
        log.note(
            .manualStep,
            nil,
            "\(id) runs only as a secondary; once both copies are UpToDate and no old node is primary, "
                + "run `pcs resource meta \(id) target-role=Started`"
        )
        return .init(id: id, members: [primitive], meta: meta)
    }

    private static func volume(of resource: ResourceTree) -> LogicalVolume? {
        switch resource.type {
        case .lvm: resource.source["vg_name"].map { LogicalVolume(group: $0, name: resource.source["lv_name"]) }
        case .fs, .clusterfs: resource.source["device"].flatMap(LogicalVolume.init(device:))
        default: nil
        }
    }

    private static func isPath(_ path: String, below directory: String) -> Bool { path.hasPrefix(directory + "/") }
}

extension ResourceTree {
    fileprivate var hasHiddenDevice: Bool { type == .fs && source["device"].map(LogicalVolume.mayHide) == true }
}
