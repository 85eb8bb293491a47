import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// A cluster whose service db writes an order to a local ledger after every change.
final class Shop {
    let cluster: TwoSidedCluster
    let records = ModelRecords()
    var acknowledged: [Int] = []
    var losses: Set<String> = []

    init(_ method: UpgradePlan.Method = .cutover, size: Int = 2, onlyOn node: String? = nil) {
        cluster = TwoSidedCluster(method, size: size)
        cluster.plan.missingSafeguards = []
        if let node { cluster.editServices { if $0.group == "db" { $0.nodes = [node] } } }
        cluster.savedSystems = records
        records.summary = LocalFileSummary(hasData: true)
        records.now = { [unowned self] in cluster.now }
        cluster.onChange = { [unowned self] in takeOrder() }
        cluster.onEntry = { [unowned self] entry in
            if entry.step == .upgradeSystem || entry.step == .restoreSystem, let name = entry.node {
                records.ledgers[FileHost(name, isNew: true)] = nil
            }
            takeOrder(isFirst: true)
        }
    }

    var owner: FileHost? {
        cluster.nodes.first { $0.isOn && $0.active.contains("db") }.map { FileHost($0.name, isNew: $0.isNew) }
    }

    /// Applies until the services have moved, or something fails.
    @discardableResult func handOver() throws -> DriverOutcome {
        let outcome = try cluster.driver().apply()
        return outcome.reason == .firstNode ? try cluster.driver().apply() : outcome
    }

    func takeOrder(isFirst: Bool = false) {
        guard let owner, isFirst || !acknowledged.isEmpty else { return }
        if records.ledgers[owner] ?? [] != acknowledged { losses.insert("\(owner) lacks orders") }
        if records.resting.contains(owner) { losses.insert("\(owner) lacks its queue") }
        records.ledgers[owner, default: []].append(acknowledged.count)
        acknowledged.append(acknowledged.count)
    }

    func expectService(onNew isNew: Bool, at place: SourceLocation = #_sourceLocation) {
        takeOrder()
        #expect(owner?.isNew == isNew, sourceLocation: place)
        #expect(losses == [], sourceLocation: place)
    }
}
