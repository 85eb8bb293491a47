import CmanTools
import DaemonQueries
import Reporting
import UpgradeDriver

/// What the scripts of a test start get: the members of each group that can run in isolation, with their parameters.
struct SandboxJob: Encodable {
    struct Member: Encodable {
        var id: String
        var type: String
        var program: String
        var isScript: Bool
        var parameters: [String: String]
        /// In seconds.
        var startLimit: Double
        var otherLimit: Double
        var monitorDelay: Double
    }

    struct Service: Encodable {
        var id: String
        var mounts: [String]
        var sample: String?
        var members: [Member] = []
    }

    /// The sample stands in for these. The lists have the types of both Pacemaker and rgmanager.
    private static let storageTypes: Set = [
        "Filesystem", "LVM", "LVM-activate", "drbd", "quota", "controld", "lvmlockd", "fs", "clusterfs", "lvm",
    ]
    private static let nfsTypes: Set = ["nfsserver", "exportfs", "nfsnotify", "nfsexport", "nfsclient"]
    private static let machineTypes: Set = ["VirtualDomain", "vm", "Xen"]
    /// These cannot start without all of their data.
    private static let largeTypes: Set = [
        "ASEHAagent", "SAPDatabase", "SAPInstance", "db2", "oracle", "oracledb", "oradg", "orainstance", "oralistener",
        "oralsnr", "sybaseASE",
    ]
    private static let attributeTypes: Set = ["attribute", "ethmonitor", "ping"]

    private let node: String
    private let timeLimit: Int
    /// Those of all services. The sandbox must not see them.
    private let sharedMounts: [String]
    private(set) var ports: [TestStart.Port]
    private(set) var services: [Service] = []
    private var addresses: [String] = []
    private var allowsLeftovers = false
    private let enforcesSELinux = NodeSystem().enforcesSELinux
    /// What a pass will not cover.
    private(set) var omissions: [String] = []
    /// Why the service cannot be tested at all.
    private(set) var obstruction: String?

    /// `isPlanned` stands for a node that does not exist yet, and will get each of the services' scripts.
    init(_ request: TestStart, cib: CIBElement, on node: String, isPlanned: Bool = false) throws(DriverFinding) {
        let resources = ConfiguredResource.all(in: cib, on: node)
        self.node = node
        timeLimit = request.timeLimit
        sharedMounts = resources.compactMap { $0.mount ?? $0["mountpoint"] }
        ports = request.ports
        for group in request.groups {
            guard var element = cib.first(where: { $0.name == "group" && $0["id"] == group.id }) else {
                throw DriverFinding(.stepFailed, "the CIB lacks the group \(group.id)")
            }
            element.children += cib.descendants("template")
            var methods = ResourceProbes.methods(in: element, on: "")
            let members = resources.filter { methods[$0.id] != nil }
            for member in members where isPlanned && member.standard == "service" {
                methods[member.id] = .agent(path: "/etc/init.d/\(member.type)")
            }
            let (service, excluded) = Self.service(group, members, methods)
            services.append(service)
            addresses += members.compactMap { $0["ip"] }
            if group.id == request.groups.last?.id { noteCoverage(of: service, members, excluded: excluded) }
        }
    }

    /// `excluded` has the reasons for the members that cannot run.
    private static func service(
        _ group: TestStart.Group,
        _ members: [ConfiguredResource],
        _ methods: [String: ResourceProbes.Method]
    ) -> (Service, excluded: [String]) {
        var service = Service(id: group.id, mounts: group.mounts, sample: group.sample)
        var excluded: [String] = []
        for member in members {
            let type = member.standard == "ocf" && member["rgmanager_type"] != "script" ? member.unwrapped.type : ""
            let script = methods[member.id].flatMap { ResourceProbes.script(of: member, $0) }
            let agent: String? = if case .agent(let path) = methods[member.id] { path } else { nil }
            // A later member may need one that is left out, but an application does not need an export.
            if let mount = member.unwrapped.mount, !group.mounts.contains(mount) {
                return (service, excluded + ["the plan does not know the storage at \(mount)"])
            } else if storageTypes.contains(type) || attributeTypes.contains(type) {
                continue
            } else if nfsTypes.contains(type) {
                excluded.append("\(member.id) needs the kernel's NFS server")
            } else if machineTypes.contains(type) || largeTypes.contains(type) {
                return (service, excluded + ["\(member.id) needs its real storage"])
            } else if let program = script ?? agent {
                let limit = group.startLimits[member.id] ?? TestStart.usualStartLimit
                service.members.append(
                    Member(
                        id: member.id,
                        type: member.type,
                        program: program,
                        isScript: script != nil,
                        parameters: member.parameters,
                        startLimit: limit,
                        otherLimit: max(limit, TestStart.operationLimit),
                        monitorDelay: min(Double(member.monitorDelay), TestStart.operationLimit)
                    )
                )
            } else {
                return (service, excluded + ["\(member.id) is a unit, which needs systemd"])
            }
        }
        return (service, excluded)
    }

    private mutating func noteCoverage(of service: Service, _ members: [ConfiguredResource], excluded: [String]) {
        let hasApplication = service.members.contains { $0.parameters["ip"] == nil }
        if service.members.isEmpty || !hasApplication && !excluded.isEmpty {
            obstruction = excluded.last ?? "it consists of storage"
        }
        allowsLeftovers = members.contains { $0["rgmanager_leftovers"] == "keep" }
        if !service.mounts.isEmpty { omissions.append("the storage and the real data") }
        if let reason = excluded.last {
            let ids = Set(service.members.map(\.id))
            let rest = members.filter { !ids.contains($0.id) && !Self.storageTypes.contains($0.unwrapped.type) }
            omissions.append("its ports and \(Phrase.shortList(rest.map(\.id))), because \(reason)")
            ports = []
        } else if ports.isEmpty {
            omissions.append("whether it answers, because no TCP port of it is known")
        } else {
            omissions.append("any request of a client")
        }
    }
}
