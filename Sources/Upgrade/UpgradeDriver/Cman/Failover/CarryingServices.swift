import Reporting
import UpgradeModel

/// Pacemaker would move a service to a node that joins, or off one that leaves, with no time for a copy of its local
/// data. The driver therefore makes such a service stay where it runs, asks crm_simulate where it would go, and takes
/// it there itself. Stickiness hinders no failover, so it is safe while the driver is away.
extension CmanMethod {
    private struct Way: Equatable {
        var giver: String
        var receiver: String
    }

    /// Before a node's Pacemaker starts or stops.
    func makeServicesStay(observed: () -> ClusterSnapshot) throws {
        let services = try servicesWithData
        guard !services.isEmpty else { return }
        let node = try driver.require { try observed().cibNode(besides: nil) }
        try remember(staying: state.journal.staying.union(services.map(\.name)))
        for service in services { try driver.send(.set(service.staying(true)), to: [node]) }
    }

    /// Makes the moves that the stickiness has put off, and removes it. It waits for a cluster that is whole.
    func failBack() throws {
        let journal = state.journal
        guard !journal.staying.isEmpty, progress.visit == nil, journal.handover == nil, journal.fencedNodes.isEmpty,
            !state.newNodes.isEmpty, !isRollingBack, !progress.isBeingAbandoned
        else { return }
        // The end of a ban would draw the service to that node too.
        let banned = Set(journal.disks.bans.compactMap(\.placement?.resource))
        let services = cman.services.filter { journal.staying.contains($0.name) && !banned.contains($0.group) }
        guard !services.isEmpty else { return }
        let changes = services.map { $0.staying(false) }
        let present = try carry(servicesWithData, aheadOf: changes)
        let node = try driver.require { try present.cibNode(besides: nil) }
        for change in changes { try driver.send(.set(change), to: [node]) }
        try remember(staying: journal.staying.subtracting(services.map(\.name)))
    }

    /// Before the rollback of `node` begins. If Pacemaker cannot say where they would go, that rollback's gate closes.
    func evacuate(_ node: UpgradePlan.Node) throws {
        let wanted = try servicesWithData.filter { !options.accepted.covers(Self.waiver(ofFailover: $0.name)) }
        guard !wanted.isEmpty, state.newNodes.count > 1, state.newNodes.contains(node) else { return }
        let snapshot = driver.surveyCluster()
        let owners = sides(of: snapshot).owners
        let leaving = wanted.filter { owners[$0.name] == node.name }
        guard !leaving.isEmpty, snapshot.dc != nil else { return }
        try makeServicesStay { snapshot }
        do { try carry(leaving, aheadOf: [CIBChange(.standby(node: node.name), "on")]) } catch var failure
            as DriverOutcome
        {
            let options = leaving.map { Self.waiver(ofFailover: $0.name).option }.joined(separator: " ")
            let wayOut = "To let Pacemaker move the services without their latest local files, pass \(options)."
            failure.remedy = [failure.remedy, wayOut].compactMap(\.self).joined(separator: "\n")
            throw failure
        }
    }

    static func waiver(ofFailover service: String) -> Waiver { Waiver(.recorded, of: "failover-of-\(service)") }

    private var servicesWithData: [CmanPlan.Service] {
        get throws {
            guard state.movesFiles, let records = try site.systemRecords() else { return [] }
            return state.services(of: state.journal.released).filter { records.mayHaveData(of: $0.name) }
        }
    }

    /// Moves `services` until `changes` would move none of them. Returns the cluster as it is then.
    @discardableResult
    private func carry(_ services: [CmanPlan.Service], aheadOf changes: [CIBChange]) throws -> ClusterSnapshot {
        var carried: Set<String> = []
        while true {
            let snapshot = try driver.waitForGate(GateDefinition(.failback, [.restingWithoutFailedStop]))
            let sides = sides(of: snapshot)
            let (owners, places) = (sides.owners, try driver.require { try sides.places(after: changes, on: site) })
            func route(of service: CmanPlan.Service) -> Way? {
                guard let giver = owners[service.name], let receiver = places[service.name] else { return nil }
                return giver == receiver ? nil : Way(giver: giver, receiver: receiver)
            }
            guard let service = services.first(where: { route(of: $0) != nil }), let way = route(of: service) else {
                return snapshot
            }
            guard carried.insert(service.name).inserted else {
                let text = "Pacemaker would move \(service.name) again, to \(way.receiver): check its constraints"
                throw driver.failure(at: nil, nil, [DriverFinding(.notMoved, text)])
            }
            // Any service of its handover may be colocated with it, or restart with it.
            let related = state.services(of: state.handovers(of: [service])).filter { owners[$0.name] != nil }
            let movers = related.filter { route(of: $0) == way }.map(\.name)
            var homes = owners.filter { name, _ in related.contains { $0.name == name } }
            for name in movers { homes[name] = way.receiver }
            let followers = movers.filter { $0 != service.name }
            let move = FailoverProcedure(of: service, homes: homes, followers: followers, origin: way.giver, by: self)
            do { try driver.run(move.returning(from: way.giver) + [move.clearing()]) } catch let failure
                as DriverOutcome
            {
                throw try undoMove(of: move, after: failure)
            }
        }
    }

    private func remember(staying: Set<String>) throws {
        var entry = JournalEntry(time: site.now, step: .remember, state: .done)
        entry.staying = staying.sorted()
        try driver.remember(entry)
    }
}

extension CmanPlan.Service {
    func staying(_ stays: Bool) -> CIBChange { CIBChange(.stickiness(group: group), stays ? "INFINITY" : nil) }
}

extension CmanSnapshot {
    /// By service, the node on which crm_simulate would run it after `changes`.
    fileprivate func places(after changes: [CIBChange], on site: any UpgradeSite) throws(DriverFinding) -> [String:
        String]
    {
        let after = try cluster.simulating(changes, on: site).after
        var places: [String: String] = [:]
        for service in state.cman.services {
            places[service.name] = after.first { $0.resource == service.resources.first }?.node
        }
        return places
    }
}
