import Configuration

/// What a service uses although another one sets it up. cluster.conf needs no `depend` for that, because rgmanager
/// leaves GFS2 mounted, and because administrators start their virtual machines by hand.
struct UndeclaredNeeds {
    /// The mount points of GFS2 in the services.
    private let mounts: Set<String>
    private let hasLocks: Bool
    /// Whether a service runs libvirtd for the cluster's virtual machines.
    let hasHypervisor: Bool

    /// `resources` are those of all services.
    init(among resources: [RgmanagerResource]) {
        mounts = Set(
            resources.filter { $0.storageRole == .mount }.compactMap { $0["mountpoint"].map(HostStorage.normal) }
        )
        hasLocks = resources.contains { $0.storageRole?.needsLocks == true }
        hasHypervisor = resources.contains(where: \.isHypervisorScript) && resources.contains { $0.type == .vm }
    }

    /// Those that hold a path in one of `resources`. Only libvirt knows where a virtual machine has its disks.
    func mounts(usedBy resources: [RgmanagerResource]) -> [String] {
        guard !mounts.isEmpty, !resources.contains(where: { $0.type == .vm }) else { return mounts.sorted() }
        let values = resources.filter { $0.storageRole != .mount }.flatMap(\.parameters.values)
        let paths = Set(values.filter { $0.hasPrefix("/") }.map { HostStorage.normal($0) + "/" })
        return mounts.filter { mount in paths.contains { $0.hasPrefix(mount + "/") } }.sorted()
    }

    /// What ties the service with `resources` to the ones that it needs.
    func links(of resources: [RgmanagerResource]) -> Set<SharedStorage> {
        let hasMachine = resources.contains { $0.type == .vm }
        var links: Set<SharedStorage> = []
        if hasLocks, hasMachine || !mounts(usedBy: resources).isEmpty { links.insert(.locks) }
        if hasHypervisor, hasMachine || resources.contains(where: \.isHypervisorScript) { links.insert(.hypervisor) }
        return links
    }
}

extension RgmanagerResource {
    var isHypervisorScript: Bool { ["libvirtd", "libvirt-bin"].contains(initScript) }
}
