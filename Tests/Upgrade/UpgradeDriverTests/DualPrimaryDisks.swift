import CmanTools
import Testing
import UpgradeModel

@testable import ModelClusters
@testable import UpgradeDriver

/// DRBD with two primaries below `SharedDisks`. Only a primary can read or write, and one that is in use stays one.
final class DualPrimaryDisks {
    enum Start: CaseIterable {
        /// What runs the init script, which promotes the node.
        case boot, service
    }

    private unowned let cluster: TwoSidedCluster
    private let start: Start
    private var connected: Set<String>
    private var startsAtBoot: Set<String>
    private(set) var oldPrimaries: Set<String>
    private(set) var isPromoted = false
    var canPromote = true
    var exposesDisk = false
    /// The node on which somebody has run the init script.
    var strayPrimary: String?
    var disklessNode: String?

    init(_ cluster: TwoSidedCluster, startedBy start: Start) {
        self.cluster = cluster
        self.start = start
        connected = Set(cluster.plan.order)
        oldPrimaries = connected
        startsAtBoot = connected
    }

    var replica: CmanPlan.Replica {
        var replica = CmanPlan.Replica("r0", clone: "drbd-clone", nodes: cluster.plan.order)
        replica.isDualPrimary = true
        return replica
    }

    func rebootOldNodes() {
        // DRBD also starts on a node that cman has rejected for its version, at the latest when that has joined.
        let old = cluster.nodes.filter { !$0.isNew && ($0.hasCman || $0.startsAtBoot) }
        let starting = old.filter { start == .boot ? startsAtBoot.contains($0.name) : $0.file.services.contains("db") }
        connected = Set(starting.map(\.name))
        oldPrimaries = connected
        checkSafety()
    }

    /// Nil leaves the answer to others. `isInUse` is whether the node has GFS2 mounted.
    func reply(to request: AgentRequest, on node: TwoSidedCluster.Node, isInUse: Bool) -> AgentReply? {
        // rgmanager may start the service, and so the init script, without a request.
        if start == .service, !node.isNew, node.active.contains("db") {
            connected.insert(node.name)
            oldPrimaries.insert(node.name)
        }
        switch request {
        case .change(let change) where cluster.life > 0:
            make(change, on: node, isInUse: isInUse)
            checkSafety()
            return nil
        case .query(.probeByShell(let probes)) where probes.values.contains { $0.rawValue.hasSuffix(" r0") }:
            return .answers(probes.mapValues { ProbeAnswer(holds($0, on: node)) })
        default: return nil
        }
    }

    private var isInSync: Bool {
        cluster.nodes.allSatisfy { $0.isNew ? $0.units.contains(.pacemaker) : connected.contains($0.name) }
    }

    private func isPrimary(_ node: TwoSidedCluster.Node) -> Bool {
        node.isNew ? isPromoted : oldPrimaries.contains(node.name)
    }

    private func holds(_ probe: ShellProbe, on node: TwoSidedCluster.Node) -> Bool {
        switch probe {
        case StorageProbe.isInSync("r0"): isInSync && disklessNode == nil
        case StorageProbe.hasLatestCopy("r0"): node.name != disklessNode && (isInSync || isPrimary(node))
        case StorageProbe.isPrimary("r0"): isPrimary(node) || node.name == strayPrimary
        case StorageProbe.exposesDisk("r0"): exposesDisk
        default: false
        }
    }

    private func checkSafety() { #expect(!isPromoted || oldPrimaries.isEmpty, "each side has a primary") }

    private func takeDown(on node: String) {
        connected.remove(node)
        oldPrimaries.remove(node)
    }

    private func make(_ change: NodeChange, on node: TwoSidedCluster.Node, isInUse: Bool) {
        switch change {
        case .shell(.storage(.release)): startsAtBoot.remove(node.name)
        case .shell(.storage(.resume)):
            #expect(isPrimary(node))
            startsAtBoot.insert(node.name)
        case .shell(.storage(.setClustered)), .shell(.storage(.setShared)), .shell(.storage(.changeLockTables)):
            #expect(isPrimary(node))
        case .shell(.storage(.connect)): connected.insert(node.name)
        case .shell(.join): #expect(connected.contains(node.name), "a peer that reboots would wait for this copy")
        case .shell(.storage(.disconnect)): takeDown(on: node.name)
        case .shell(.disable("service:db")) where start == .service: takeDown(on: node.name)
        case .shell(.enable("service:db", _)) where start == .service, .shell(.storage(.reconnect)):
            connected.insert(node.name)
            oldPrimaries.insert(node.name)
        case .shell(.storage(.setPrimary(true, _))):
            #expect(!node.isNew && isInSync)
            oldPrimaries.insert(node.name)
        case .shell(.storage(.setPrimary(false, _))):
            #expect(!isInUse)
            oldPrimaries.remove(node.name)
        case .set(let change) where change.setting == .meta(resource: replica.clone, name: "target-role"):
            let promotes = change.value == "Started"
            #expect(promotes ? isPromoted || isInSync : !isInUse)
            isPromoted = promotes && canPromote
        default: break
        }
    }
}
