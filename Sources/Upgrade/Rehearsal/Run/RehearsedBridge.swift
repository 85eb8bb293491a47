import CmanNode
import EngineKit
import Sides
import Simulation

/// The simulator's bridged cluster, with the settings of a bridge.yaml. The addresses are placeholders, which neither
/// identify nor order the nodes.
final class RehearsedBridge: RehearsedCluster {
    /// The largest message that both protocols carry in one packet, and that is safe for kernel cman.
    private static let longest = CmanNode.unsafePayloads.lowerBound - 1
    /// The delay after which systemd restarts a killed bridge.
    private static let restart = Interval.milliseconds(100)

    let timeouts: RehearsalTimeouts

    private let cluster: BridgedCluster
    private let ids: [UInt32]
    /// Nodes that start as soon as the bridge has released their address.
    private var waiting: Set<Int> = []
    private var leaving: Set<Int> = []
    /// Fenced nodes, which the cluster restarts.
    private var rebooting: Set<Int> = []

    /// All nodes start out stopped. Those in `upgraded` are already on the new side.
    init(_ setup: BridgedSetup, upgraded: Set<Int>, seed: UInt64) {
        timeouts = setup.timeouts
        ids = setup.bridge.nodes.map(\.id)
        cluster = BridgedCluster(setup, isLegacy: ids.indices.map { !upgraded.contains($0) }, seed: seed)
    }

    var network: VirtualNetwork { cluster.network }
    var changes: [NoticedChanges.Change] { cluster.noticed.all }

    /// The bridge's machine follows those of the nodes.
    private var bridge: Int { ids.count }

    // MARK: Actions

    func run(for interval: Interval) {
        cluster.run(for: interval)
        rebooting = rebooting.filter { !cluster.isRunning($0) }
        for node in leaving.sorted() where cluster.hasLeft(node) { crash(node) }
        for node in waiting.sorted() { start(node) }
    }

    func start(_ node: Int) {
        cluster.start(bridge)
        guard !cluster.isRunning(node), !rebooting.contains(node) else { return }
        if cluster.isAddressHeld(of: node) {
            waiting.insert(node)
        } else {
            waiting.remove(node)
            cluster.start(node)
        }
    }

    func isRunning(_ node: Int) -> Bool {
        cluster.isRunning(node) || waiting.contains(node) || rebooting.contains(node)
    }

    func leave(_ node: Int) {
        leaving.insert(node)
        cluster.leave(node)
    }

    func switchSoftware(_ node: Int) { cluster.isLegacy[node].toggle() }

    func hasNewSoftware(_ node: Int) -> Bool { !cluster.isLegacy[node] }

    func crash(_ node: Int) {
        leaving.remove(node)
        waiting.remove(node)
        cluster.crash(node)
    }

    func restartGateway(beside node: Int) {
        cluster.crash(bridge)
        run(for: Self.restart)
        cluster.start(bridge)
    }

    func loseGateway(beside node: Int) { cluster.crash(bridge) }

    func setFrozen(_ isFrozen: Bool, _ node: Int) { cluster.apply(isFrozen ? .pause(host: node) : .resume(host: node)) }

    func isolate(_ nodes: Set<Int>) { cluster.apply(.isolate(hosts: nodes)) }

    /// Two legacy clusters never merge: the smaller one is fenced, and its nodes restart.
    func fenceIsolatedNodes() {
        run(for: timeouts.loss)
        rebooting.formUnion(cluster.fence())
    }

    func send(from node: Int, length: Int) {
        cluster.send(min(length, Self.longest), from: node, to: nil, isOwedToAll: isWhole)
    }

    // MARK: State

    func isQuorate(_ node: Int) -> Bool { cluster.noticed.isQuorate[node] }

    var isWhole: Bool {
        let running = ids.indices.filter(isRunning)
        let expected = running.map { ids[$0] }
        return running.allSatisfy { cluster.members(seenBy: $0) == expected }
    }

    /// `UpgradeRun` checks members and quorum itself, because they depend on the plan.
    func messageViolations(expectsAll: Bool) -> [Violation] {
        cluster.messageViolations(expectsDelivery: expectsAll, checksViews: false)
    }
}
