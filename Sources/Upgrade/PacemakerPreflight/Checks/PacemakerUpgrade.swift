import Reporting

/// A planned rolling upgrade as Pacemaker sees it.
public struct PacemakerUpgrade {
    /// A node as corosync.conf lists it.
    public struct Member: Sendable {
        public var id: UInt32
        /// Pacemaker's name for the node after the upgrade; nil if the file leaves that to the host name.
        public var name: String?
        public var place: ConfigurationPlace

        public init(id: UInt32, name: String?, place: ConfigurationPlace) {
            self.id = id
            self.name = name
            self.place = place
        }
    }

    /// The sections of the checks, in the order of the report. The raw value is the subject of their findings.
    package enum Subject: String, CaseIterable {
        case cib, names, pacemaker, schema
        case state = "cluster state"
        case replicas, applications, constraints, stickiness, fencing
        case twoNodeFencing = "two nodes: fencing"
        case fenceRace = "two nodes: delay"
        case twoNodeGuard = "two nodes: guard"
        case resources, agents, scheduler, sbd, dlm
        case untested = "not tried"
    }

    let cib: PacemakerCIB
    let members: [Member]
    let clusterName: String?
    let target: PacemakerTarget
    /// The members that Pacemaker knows, in the order of their upgrade.
    let nodes: [PacemakerCIB.Node]
    /// Has its nodes in the same order as `nodes`.
    let placement: Placement
    /// Whether corosync.conf has `two_node`.
    public var isTwoNode = false
    /// The node that has the target's tools, if it is known. It needs the agent of every resource that may run there.
    package var examinedNode: String?
    /// The resources that could not run there before its upgrade either.
    package var uninstalledResources: Set<String> = []
    /// The ids of the members that run only corosync. The CIB lists them as offline.
    package var voters: Set<UInt32> = []

    /// `members` are in the order of their upgrade. `clusterName` is corosync's.
    public init(cib: PacemakerCIB, members: [Member], clusterName: String?, target: PacemakerTarget) {
        self.cib = cib
        self.members = members
        self.clusterName = clusterName
        self.target = target
        nodes = members.compactMap { member in
            cib.nodes.first { $0.id == member.id } ?? cib.nodes.first { $0.name == member.name }
        }
        placement = Placement(cib, nodes: nodes.map(\.name))
    }

    /// Runs every check. Only the tools of the target do any I/O.
    public func findings() -> [Finding] {
        let sections = sections()
        return Subject.allCases.flatMap { sections[$0, default: []].about($0.rawValue) }
    }

    /// The findings of each section that could be run.
    package func sections() -> [Subject: [Finding]] {
        // The other checks would be about the wrong cluster.
        guard !nodes.isEmpty else {
            let agents = target.release?.findings(forAgentsOf: cib.resourcesWithHostAgents) ?? []
            return [.cib: source, .names: names, .agents: agents]
        }
        let comparison = SchedulerComparison(cib: cib, nodes: nodes.map(\.name), target: target).run()
        let fencing = Fencing(self)
        let isPair = members.count == 2
        return [
            .cib: source, .names: names, .pacemaker: versions, .schema: schema, .state: state,
            .replicas: replicas, .applications: applications, .constraints: bans + cloneOrders, .stickiness: stickiness,
            isPair ? .twoNodeFencing : .fencing: fencing.findings + FenceTimeouts(fencing: fencing).findings,
            .fenceRace: isPair ? FenceRace(fencing).findings : [],
            .resources: compatibility(isSimulated: comparison.isComplete), .agents: agents,
            .scheduler: comparison.findings, .sbd: sbd, .dlm: dlm, .untested: untested,
        ]
    }

    /// A parameter of a fence device, or else a cluster property, with the value that it needs; nil to remove it.
    package struct DelayChange: Equatable {
        package var device: String?
        package var name: String
        package var value: String?
    }

    /// The changes that let the old one of two nodes win a fence race.
    package var fenceDelayChanges: [DelayChange] { FenceRace(Fencing(self)).changes }

    /// The finding of `check` if there is no CIB.
    public static let missingCIB = Finding(
        .warning,
        about: "pacemaker",
        "no CIB can be read on this host, so nothing about Pacemaker was checked",
        remedy: "run `check` as root on a node, or pass the output of `cibadmin --query` with --cib; "
            + "if the cluster has no Pacemaker, run `check` with --pacemaker none"
    ).omitting(.unchecked("Pacemaker"))

    /// The finding of `check --pacemaker none`.
    package static let absence = Finding(
        .notice,
        about: "pacemaker",
        "the cluster has no Pacemaker, so only corosync is judged, and neither fencing nor any service"
    ).omitting(.leftOut("fencing and the services"))
}

extension [Finding] {
    fileprivate func about(_ subject: String) -> [Finding] { map { $0.about(subject) } }
}

extension Finding {
    /// Nil if it is not one of the Pacemaker checks.
    package var section: PacemakerUpgrade.Subject? { PacemakerUpgrade.Subject(rawValue: subject) }

    /// The same finding with `details`.
    func listing(_ details: [String]) -> Finding {
        var copy = self
        copy.details = details
        return copy
    }
}
