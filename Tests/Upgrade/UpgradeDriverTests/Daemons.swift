import CmanTools
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// Gives each service of a cluster a daemon that may outlive its stop, and counts the starts beside such a daemon.
///
/// As after `su -`, only its pid file leads to a daemon. After the stop, a node finds it only if it was noted.
final class Daemons {
    private struct Daemon {
        let id: Int
        let group: String
        let boot: String
        /// Nil until its stop.
        var end: Double?
    }

    let cluster: TwoSidedCluster
    /// For how many seconds the daemon of service:db outlives a stop, by whether its node is upgraded.
    var delays: [Bool: Double] = [:]
    /// The nodes on which the listing fails, and those on which it finds nothing.
    var broken: Set<String> = []
    var blind: Set<String> = []
    private(set) var doubleStarts = 0
    private(set) var listings = 0
    private var all: [Daemon] = []

    init(_ method: UpgradePlan.Method = .cutover, size: Int = 2) {
        cluster = TwoSidedCluster(method, size: size)
        cluster.onChange = { [unowned self] in follow() }
        cluster.interceptor = { [unowned self] node, request in
            guard case .query(let query) = request else { return nil }
            return reply(to: query, on: node)
        }
        follow()
    }

    /// The ids of the daemons that have outlived their stop.
    var remaining: [Int] { living.filter { $0.end != nil }.map(\.id) }

    func kill() {
        delays = [:]
        for index in all.indices where all[index].end != nil { all[index].end = 0 }
    }

    private var living: [Daemon] {
        let boots = cluster.nodes.filter(\.isOn).map(boot)
        return all.filter { boots.contains($0.boot) && $0.end ?? .infinity > cluster.now }
    }

    private func boot(of node: TwoSidedCluster.Node) -> String { "\(node.name)-\(node.boots)" }

    private func follow() {
        for node in cluster.nodes {
            for daemon in living where daemon.boot == boot(of: node) && daemon.end == nil {
                guard !node.active.contains(daemon.group) else { continue }
                all[daemon.id].end = cluster.now + (daemon.group == "db" ? delays[node.isNew] ?? 0 : 0)
            }
        }
        for node in cluster.nodes {
            for group in node.active.sorted() {
                let others = living.filter { $0.group == group }
                guard !others.contains(where: { $0.end == nil }) else { continue }
                if !others.isEmpty { doubleStarts += 1 }
                all.append(Daemon(id: all.count, group: group, boot: boot(of: node)))
            }
        }
    }

    private func find(_ arguments: [String], readsPidFile: Bool, on node: TwoSidedCluster.Node) -> [Daemon] {
        living.filter { daemon in
            let isNoted = arguments.contains { $0.hasPrefix("noted=\(daemon.boot),\(daemon.id),") }
            return daemon.boot == boot(of: node) && arguments.first == "service=service:\(daemon.group)"
                && (isNoted || readsPidFile && daemon.end == nil) && !blind.contains(node.name)
        }
    }

    private func reply(to query: NodeQuery, on node: TwoSidedCluster.Node) -> AgentReply? {
        let isBroken = broken.contains(node.name)
        switch query {
        case .readProcesses(let query):
            listings += 1
            guard !isBroken else { return .failure(DriverFinding(.stepFailed, "Python has failed")) }
            let found = find(query.arguments, readsPidFile: query.neighbours != nil, on: node)
            return .processes(
                ProcessList(boot: boot(of: node), processes: found.map { .init($0.id, name: "\($0.group)d", start: 1) })
            )
        case .probeByShell(let probes) where probes.values.contains(where: \.isOfProcesses):
            return .answers(
                probes.mapValues { probe in
                    guard probe.isOfProcesses else { return ProbeAnswer(node.active.contains(probe.rawValue)) }
                    let found = find(Array(probe.words.dropFirst()), readsPidFile: false, on: node)
                    return isBroken ? .absent : ProbeAnswer(!found.isEmpty)
                }
            )
        default: return nil
        }
    }
}
