import Configuration

/// Block storage that only one side may use at a time. It is inferred from names, so a label or a UUID hides the disk
/// behind it.
package enum SharedStorage: Sendable, Hashable {
    case volumeGroup(String)
    case disk(String)
    /// A resource of DRBD.
    case replica(String)
    /// All that needs the DLM.
    case locks

    // These are not storage, but tie services together in the same way.

    /// While one service runs it on the node, nothing shows whether it has stopped for another.
    case program(String, node: String)
    /// A libvirtd that a service runs.
    case hypervisor

    /// Disks whose partitions are named by appending only a number.
    private static let letteredDisks = ["/dev/sd", "/dev/vd", "/dev/xvd", "/dev/hd", "/dev/emcpower"]

    /// An agent whose rules are not known counts too, if it has a `device`.
    static func all(in resources: [RgmanagerResource]) -> Set<SharedStorage> {
        Set(
            resources.compactMap { resource -> SharedStorage? in
                guard resource.storageRole?.needsLocks != true else { return .locks }
                return switch resource.type {
                case nil where resource.storageRole == .replica: resource["resource"].map { .replica($0) }
                case .lvm: resource["vg_name"].map { .volumeGroup($0) }
                case .fs, .clusterfs, nil: resource["device"].map { SharedStorage(device: $0) }
                default: nil
                }
            }
        ).union(
            resources.filter { $0.storageRole == .mount }.compactMap { $0["device"].map(SharedStorage.init(device:)) }
        )
    }

    /// The scripts and applications of a service that can run on `nodes`.
    static func programs(in resources: [RgmanagerResource], on nodes: [String]) -> [SharedStorage] {
        resources.compactMap(\.program).flatMap { program in nodes.map { .program(program, node: $0) } }
    }

    init(device: String) {
        self = LogicalVolume(device: device).map { .volumeGroup($0.group) } ?? .disk(Self.withoutPartition(device))
    }

    private static func withoutPartition(_ device: String) -> String {
        let digits = device.reversed().prefix(while: \.isNumber).count
        guard digits > 0, device.hasPrefix("/dev/") else { return device }
        let stem = device.dropLast(digits)
        if letteredDisks.contains(where: { stem.hasPrefix($0) }) { return String(stem) }
        return ["-part", "p"].first { stem.hasSuffix($0) }.map { String(stem.dropLast($0.count)) } ?? device
    }
}
