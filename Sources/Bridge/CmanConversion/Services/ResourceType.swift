/// The rgmanager agents that can be converted, with the rules of their metadata (resource-agents,
/// rgmanager/src/resources).
enum ResourceType: String {
    case service, vm, lvm, fs, netfs, nfsserver, nfsexport, nfsclient, ip, script, apache, mysql
    case postgres = "postgres-8"

    /// The attribute that names a resource.
    var primaryAttribute: String { self == .ip ? "address" : "name" }

    /// No two resources of a type may agree in one of these. A `ref` matches the first, or else any other.
    var uniqueAttributes: [String] {
        switch self {
        case .fs: ["name", "mountpoint", "device"]
        case .netfs: ["name", "mountpoint"]
        case .script: ["name", "file"]
        default: [primaryAttribute]
        }
    }

    /// Whether one definition may be referred to more than once.
    var isReusable: Bool { ![.service, .vm, .lvm, .fs, .nfsserver, .ip].contains(self) }

    /// Whether running it twice is known to put data at risk.
    var holdsData: Bool { ![.service, .ip, .script, .apache].contains(self) }

    /// Children of these types start first, in this order. All others follow in the order of the file.
    var startOrder: [ResourceType] {
        switch self {
        case .service: [.lvm, .fs, .netfs, .nfsexport, .nfsclient, .ip, .script]
        case .fs: [.fs, .nfsexport]
        case .nfsserver: [.nfsclient, .ip]
        default: []
        }
    }

    var forbiddenChildren: [ResourceType] {
        switch self {
        case .ip, .netfs: [.nfsexport, .nfsclient]
        case .nfsexport: [.nfsexport]
        case .nfsserver: [.nfsexport, .nfsserver]
        default: []
        }
    }
}
