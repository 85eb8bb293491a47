import CmanTools

/// Services that go from one upgraded node to another.
struct DiskMove: Sendable {
    var services: [CmanPlan.Service]
    var giver: String
    var receiver: String

    init(services: [CmanPlan.Service], from giver: String, to receiver: String) {
        self.services = services
        self.giver = giver
        self.receiver = receiver
    }
}

extension Check {
    /// What the latest proof has found. Without `includesUnproved`, the comparison after the stop may still decide.
    fileprivate static func doubts(
        includesUnproved: Bool = false,
        _ select: @escaping @Sendable (GateEvaluation, CmanState) throws -> [DiskProof]
    ) -> Check {
        sameDisk.variant(parts: [.devicesKnown]) {
            try select($0, $0.sides.state).filter { includesUnproved || $0.verdict != .unproved }.compactMap(\.finding)
        }
    }

    static func noCopies(of services: [CmanPlan.Service], on node: String) -> Check {
        doubts { $1.doubts(about: services.map(\.name), on: [node]) }
    }

    /// For the handover of the gate.
    static func noCopies(on side: ClusterSide) -> Check {
        doubts { evaluation, state in
            let users = try state.resources(of: [evaluation.stageIndex]).map(\.name)
            return state.doubts(about: users, on: state.nodes(of: side).map(\.name))
        }
    }

    /// The services of the gate's node go to the other nodes of its side.
    static func noCopiesOnPeers(of side: ClusterSide) -> Check {
        doubts { evaluation, state in
            let node = try evaluation.node.name
            let users = try evaluation.sides.owners.filter { $0.value == node }.map(\.key)
            return state.doubts(about: users, on: state.nodes(of: side).map(\.name))
        }
    }

    /// rgmanager has no constraint that could keep a service off a restored node.
    static let disksProvedForRgmanager = doubts(includesUnproved: true) { evaluation, state in
        try state.doubts(about: state.oldServices.map(\.name), on: [evaluation.node.name])
    }

    /// Nothing would lift a constraint after `finish`.
    static let disksProvedToFinish = doubts(includesUnproved: true) { $1.doubtsOfRing }

    static func sameDisks(in move: DiskMove) -> Check {
        sameDisk.variant(parts: [.devicesReleased, .devicesKnown, .replication]) {
            try $0.devices.faults(of: move, into: $0.diskVerdicts)
        }
    }
}

extension DeviceChecks {
    /// By disk, while the giver still uses them.
    func marks(of move: DiskMove) -> [String: DiskMark] {
        let reports = reports(of: move, on: [move.giver]).byNode
        return comparisons(of: move, in: reports).reduce(into: [:]) { marks, comparison in
            marks.merge(comparison.marks(with: snapshot.owners)) { first, _ in first }
        }
    }

    /// Why the receiver must not start the services, which have stopped.
    func faults(of move: DiskMove, into verdicts: DiskVerdicts) -> [DriverFinding] {
        let answers = reports(of: move, on: snapshot.state.newNodes.map(\.name))
        let names = move.services.map(\.name)
        let remains = answers.findings { report in
            snapshot.state.handovers(of: move.services).flatMap { snapshot.state.uses(of: $0, in: report) }
                .filter { $0.service.map(names.contains) == true }.map {
                    DriverFinding(.resource, "still \($0.text): \($0.remedy)").lasting(HandoverChecks.lag)
                        .found(by: .devicesReleased)
                }
        }
        guard remains.isEmpty else { return remains }
        (verdicts.confirmed, verdicts.notCompared, verdicts.proofs) = ([], [], [])
        return comparisons(of: move, in: answers.byNode).flatMap { comparison -> [DriverFinding] in
            let own = DiskVerdicts()
            let marks = snapshot.state.journal.failover.marks
            let faults = judge(comparison, since: marks, mayLoseDisks: false, needsProof: true, into: own)
            verdicts.confirmed += own.confirmed
            verdicts.notCompared += own.notCompared
            verdicts.proofs += own.proofs
            return faults
        }
    }

    private func reports(of move: DiskMove, on nodes: [String]) -> [NodeAnswer<DeviceReport>] {
        let query = snapshot.state.diskQuery(for: snapshot.state.handovers(of: move.services))
        return query.isEmpty ? [] : site.ask(.readDevices(query), on: nodes, for: \.asDevices)
    }

    private func comparisons(of move: DiskMove, in reports: [String: DeviceReport]) -> [DiskComparison] {
        snapshot.state.handovers(of: move.services).map { index in
            var disks = DiskChecks(state: snapshot.state, index: index, reports: reports)
            disks.selection = move.services.map(\.name)
            return DiskComparison(disks: disks, givers: [move.giver], receivers: [move.receiver])
        }
    }
}
