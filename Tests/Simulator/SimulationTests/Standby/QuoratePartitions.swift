import CmanNode
import EngineKit
import VirtualNetworking

@testable import Simulation

/// Looks for two native members that both have quorum, while neither counts the other. It reads only their own views.
struct QuoratePartitions {
    private(set) var violation: Violation?
    private var since: [[UInt32]: Instant] = [:]

    /// Even without a bridge, a kernel counts a silent member for 26 s. The other side learns of its verdict later.
    private static let grace = Interval.seconds(35)

    mutating func sample(_ cluster: BridgedCluster) {
        let now = cluster.network.now
        let views = Self.quorateViews(in: cluster)
        var current: [[UInt32]: Instant] = [:]
        for one in views {
            for other in views
            where one.node < other.node && !one.members.contains(other.node) && !other.members.contains(one.node) {
                let began = since[[one.node, other.node]] ?? now
                current[[one.node, other.node]] = began
                guard violation == nil, now - began > Self.grace else { continue }
                violation = Violation("one quorate partition", "\(one) and \(other) since \(began.seconds)")
            }
        }
        since = current
    }

    private static func quorateViews(in cluster: BridgedCluster) -> [(node: UInt32, members: [UInt32])] {
        var views: [(node: UInt32, members: [UInt32])] = []
        for host in cluster.legacyHosts where !cluster.network.isPaused(host.number) {
            guard let engine = host.engine, engine.state == .member, engine.quorum.isQuorate else { continue }
            views.append((cluster.nodeIDs[host.number], engine.members.filter { $0.state == .member }.map(\.id)))
        }
        for host in cluster.totemHosts where !cluster.network.isPaused(host.number) {
            guard let engine = host.engine, let program = cluster.parts?.totem.program,
                program.quorum(of: engine)?.isQuorate == true
            else { continue }
            views.append((cluster.nodeIDs[host.number], program.members(of: engine)))
        }
        return views
    }
}
