import Bridging
import CmanNode
import EngineKit

/// Keeps the proxies of lost nodes from giving a minority of the kernels the quorum to fence
/// (docs/internals/bridge-design.md#when-a-partition-splits-both-sides).
///
/// Among kernels, a transition ends with the nodes that answer. A proxy answers even if its node is in another
/// partition, until the ring has given that node up and it is the proxy's turn to leave.
struct StaleVotes: Sendable {
    fileprivate var silentNodes: Set<UInt32> = []
    /// Whether the present transition has lost a native member, which `fenced` fences if it ends with quorum.
    var hasVictim = false
}

extension LegacySide {
    mutating func followOtherSide(silentNodes: Set<UInt32>) { staleVotes.silentNodes = silentNodes }

    /// Makes such proxies vanish, as their nodes would have, if the quorum depends on them.
    mutating func dropStaleProxies(at now: Instant) {
        guard let authority, proxies[authority].node.isInTransition else { return }
        let stale = proxies.filter { proxy in
            proxy.isMember && proxy.end == nil
                && (staleVotes.silentNodes.contains(proxy.id) || (proxy.farewell?.reason ?? proxy.departure) == .dead)
        }.map(\.id)
        guard !stale.isEmpty else { return }
        let members = proxies[authority].node.members.filter { $0.state == .member }
        func hasQuorum(without absent: [UInt32]) -> Bool {
            let present = members.filter {
                !absent.contains($0.id) && (natives[$0.id] != nil || index(of: $0.id) != nil)
            }
            return present.reduce(0) { $0 + UInt32($1.votes) } >= proxies[authority].node.quorum.quorum
        }
        guard hasQuorum(without: []), !hasQuorum(without: stale) else { return }
        for proxy in proxies where stale.contains(proxy.id) {
            reports.append(.proxy(proxy.id, .gone(proxy.isLeaving ? .withdrawn : .expelled("its node is silent"))))
        }
        removeProxies(at: now) { stale.contains($0.id) }
        reportChanges(at: now)
    }
}
