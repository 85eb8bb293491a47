import Bridging
import EngineKit
import Testing

/// Nodes 1 and 2 are on the legacy side, which has expelled the proxies of 3 and 4.
@Suite struct ExclusionTests {
    private var bench = BridgeBench.upgrading()

    init() {
        for node: UInt32 in [3, 4] { bench.report(.proxy(node, .gone(.expelled("dead"))), from: .legacy) }
    }

    private mutating func claimQuorum(members: Int = 2, for time: Interval) {
        bench.report(.hasOwnQuorum(members: members), from: .legacy)
        bench.advance(by: time)
        bench.report(.hasOwnQuorum(members: members), from: .legacy)
    }

    private mutating func rejoin(_ node: UInt32) {
        bench.report(.proxy(node, .gone(.withdrawn)), from: .totem)
        bench.join(node, on: .totem)
    }

    private mutating func ringOrders() -> [String] {
        bench.orders(to: .totem).compactMap { order in
            switch order {
            case .withdraw(let node, _): "withdraw \(node)"
            case .admit(let proxy): "admit \(proxy.id) with \(proxy.votes)"
            default: nil
            }
        }
    }

    @Test(arguments: [SideReport.proxy(3, .member), .needsVotes])
    mutating func votesAreWithheldUntil(_ end: SideReport) {
        claimQuorum(for: .seconds(20))
        rejoin(1)
        rejoin(2)
        #expect(ringOrders() == ["withdraw 1", "withdraw 2", "admit 1 with 0", "admit 2 with 0"])
        bench.report(end, from: .legacy)
        rejoin(1)
        rejoin(2)
        #expect(ringOrders() == ["withdraw 1", "admit 1 with 1", "withdraw 2", "admit 2 with 1"])
    }

    @Test mutating func aProxyThatReturnsInTimeCostsNoVote() {
        claimQuorum(for: .seconds(19))
        bench.report(.proxy(3, .member), from: .legacy)
        claimQuorum(for: .seconds(19))
        #expect(ringOrders().isEmpty)
    }

    @Test mutating func membersThatStillCountOldProxiesExcludeNobody() {
        claimQuorum(members: Int(BridgeBench.nodeCount), for: .seconds(25))
        #expect(ringOrders().isEmpty)
    }
}
