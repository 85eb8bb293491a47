import ClusterServices
import EngineKit
import RingRelay
import Simulation
import TotemNode

/// The simulator's relayed hosts, with the settings of two corosync.conf files.
final class RehearsedRing: RehearsedCluster {
    let timeouts: RehearsalTimeouts

    private let files: RingFiles
    private let hosts: RelayedHosts
    private var leaving: Set<Int> = []
    private var random: RandomSource

    /// All nodes start out stopped. Those in `upgraded` already have the new software.
    init(_ files: RingFiles, upgraded: Set<Int>, seed: UInt64) {
        self.files = files
        timeouts = files.timeouts
        random = RandomSource(seed: seed)
        hosts = RelayedHosts(files.networks, upgraded: files.votes.indices.map(upgraded.contains), seed: random.next())
    }

    var network: VirtualNetwork { hosts.network }
    var changes: [NoticedChanges.Change] { hosts.noticed.all }

    // MARK: Actions

    func run(for interval: Interval) {
        network.run(until: network.now + interval) { _ in }
        for node in leaving.sorted() where hosts[node]?.processor.state == .left { crash(node) }
    }

    func start(_ node: Int) {
        let side = hosts.isUpgraded[node] ? files.new : files.old
        hosts.start(node, timers: side.timers) { generation, totem in
            var configuration = ProcessorConfiguration(nodeID: totem.nodeID, nodes: totem.nodes)
            configuration.totem = totem
            configuration.configurationVersion = side.configVersion == 0 ? nil : side.configVersion
            configuration.quorum = side.quorum(of: files.votes[node], stored: hosts.storedExpectedVotes[node])
            return RelayedProcessor(ClusterProcessor(of: generation, configuration: configuration, seed: random.next()))
        }
    }

    func isRunning(_ node: Int) -> Bool { hosts[node] != nil }

    func leave(_ node: Int) {
        leaving.insert(node)
        hosts.leave(node)
    }

    /// A rollback after the bypass begins with `ringbridge reopen`.
    func switchSoftware(_ node: Int) {
        hosts.isUpgraded[node].toggle()
        if !hosts.isUpgraded[node] { hosts.reopen() }
    }

    func hasNewSoftware(_ node: Int) -> Bool { hosts.isUpgraded[node] }

    func crash(_ node: Int) {
        leaving.remove(node)
        hosts.end(node)
    }

    func restartGateway(beside node: Int) { hosts.replaceRelay(of: node) }

    /// The guard kills corosync when no relay comes back. A node whose relay is bypassed does not need one, and simply
    /// crashes.
    func loseGateway(beside node: Int) {
        hosts.hangRelay(of: node, isReplaceable: false)
        while !hosts.completions[node].isBypassed, hosts[node]?.hasFailed == false { run(for: .milliseconds(25)) }
        crash(node)
    }

    func setFrozen(_ isFrozen: Bool, _ node: Int) { network.apply(isFrozen ? .pause(host: node) : .resume(host: node)) }

    func isolate(_ nodes: Set<Int>) { network.isolate(nodes) }

    /// Totem rings merge automatically.
    func fenceIsolatedNodes() {}

    func send(from node: Int, length: Int) { hosts.send(length, from: node) }

    // MARK: State

    func isQuorate(_ node: Int) -> Bool { !files.old.countsVotes || hosts.noticed.isQuorate[node] }

    var isWhole: Bool {
        let running = hosts.numbers.filter(isRunning)
        let members = running.map { files.networks.nodes[$0] }
        return running.allSatisfy { node in
            guard let processor = hosts[node]?.processor else { return false }
            return processor.isSettled && processor.members.sorted() == members
                && processor.ring.sequence == hosts[running[0]]?.processor.ring.sequence
        }
    }

    /// Extended virtual synchrony defines the receivers of every message, even with faults.
    func messageViolations(expectsAll: Bool) -> [Violation] {
        ExtendedVirtualSynchrony.violations(of: hosts.history, expectsSelfDelivery: true)
    }
}
