@testable import CmanTools
@testable import ModelClusters
@testable import UpgradeDriver

enum Remnant: CaseIterable {
    case mount, volume, unknown

    var text: String {
        switch self {
        case .mount: "still has the file system of /m mounted"
        case .volume: "still has the volume my--vg-data active"
        case .unknown: "blkid has failed"
        }
    }
}

/// n1 is upgraded first. service:db has an ordinary file system on a volume of HA-LVM.
///
/// A kernel has the storage while its node runs the service, or while the node has a remnant.
final class Kernels {
    let cluster: TwoSidedCluster
    var remnants: [String: Remnant] = [:]
    var isBlind = false
    var hasWWIDs = true
    /// Changes what a node sees of the disks.
    var edit: (String, inout DeviceReport) -> Void = { _, _ in }
    var servers: [Bool: String] = [:]
    /// Whether the file of a proof can be written, and the paths on which it then shows.
    var hasRoom = { true }
    var reachedByProof = ["/dev/sdb", "/dev/sdc"]
    /// The paths on which a node has a copy, which misses every later write.
    var copies: [String: String] = [:]
    /// The content of that file, while it exists.
    private(set) var proof: String?

    init(isMeasured: Bool = true, size: Int = 2) {
        cluster = TwoSidedCluster(.cutover, size: size)
        var storage = ServiceStorage()
        storage.mounts = ["/m"]
        let answers = ["/dev/sdb\n/dev/sdb: UUID=\"1-2\"", "", ""].map { ShellAnswer(listing: $0) }
        cluster.facts = ServiceFacts(of: storage, answers: answers)
        storage.volumes = [.init(group: "my-vg", name: nil)]
        cluster.editServices { service in
            guard service.group == "db" else { return }
            service.storage = storage
            if isMeasured { service.facts = cluster.facts }
        }
        cluster.interceptor = { [unowned self] node, request in
            switch request {
            case .query(.readDevices(let query)): reply(to: query, on: node)
            case .change(.shell(.storage(let change))) where cluster.life > 0: make(change, on: node)
            case .query(.readMySQLServers): .text("mysqld  Ver \(servers[node.isNew] ?? "") for Linux\nend")
            default: nil
            }
        }
    }

    func leave(_ remnant: Remnant, on node: String, at step: UpgradeStep) {
        cluster.onEntry = { [unowned self] in if $0.step == step { remnants[node] = remnant } }
    }

    func repair() {
        cluster.onEntry = { _ in }
        remnants = [:]
    }

    private func make(_ change: StorageChange, on node: TwoSidedCluster.Node) -> AgentReply? {
        let isMounted = node.active.contains("db")
        switch change {
        case .writeProof(let token, _):
            guard isMounted, hasRoom() else { return .failure(DriverFinding(.stepFailed, "No space left on device")) }
            proof = token
        case .removeProof: if isMounted { proof = nil }
        default: break
        }
        return nil
    }

    private func reply(to query: DeviceQuery, on node: TwoSidedCluster.Node) -> AgentReply {
        let remnant = remnants[node.name]
        guard remnant != .unknown else { return .failure(DriverFinding(.stepFailed, Remnant.unknown.text)) }
        let runs = node.active.contains("db") && !isBlind
        var report = DeviceReport()
        report.fileSystems = query.fileSystems.map {
            .init("/dev/sdb", name: $0, isBusy: runs || remnant == .mount)
        }
        report.mappings = ["my-vg", "my--vg--2-root"] + (runs || remnant == .volume ? ["my--vg-data"] : [])
        report.volumes = query.volumeGroups.map {
            .init(path: "/dev/sdc", id: "p", group: $0, groupID: "g", isHidden: false)
        }
        report.contents = ["/dev/sdb": "unchanging", "/dev/sdc": "unchanging"]
        if hasWWIDs { report.wwids = ["/dev/sdb": ["6001"], "/dev/sdc": ["6002"]] }
        if let proof, query.search?.token == proof {
            for path in reachedByProof where copies[node.name] != path { report.tokens[path] = [4096] }
        }
        edit(node.name, &report)
        return .devices(report)
    }
}
