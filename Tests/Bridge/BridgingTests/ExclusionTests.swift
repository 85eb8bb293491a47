import Bridging
import EngineKit
import Testing

/// Nodes 1 and 2 are on the legacy side, which has expelled the proxies of 3 and 4.
@Suite struct ExclusionTests {
    private var bench = BridgeBench.upgrading()

    init() {
        for node: UInt32 in [3, 4] { bench.report(.proxy(node, .gone(.expelled("dead"))), from: .legacy) }
    }

    @Test(arguments: [SideReport.proxy(3, .member), .needsVotes, .countsProxies])
    mutating func votesAreWithheldAtOnceAndUntil(_ end: SideReport) {
        bench.report(.hasOwnQuorum(members: 2), from: .legacy)
        #expect(bench.orders(to: .totem) == [.setVotes(0, proxy: 1), .setVotes(0, proxy: 2)])
        bench.report(.memberChanged(NativeMember(id: 2, votes: 3)), from: .legacy)
        bench.advance(by: .seconds(20))
        #expect(bench.orders(to: .totem).isEmpty)
        bench.report(end, from: .legacy)
        #expect(bench.orders(to: .totem) == [.setVotes(1, proxy: 1), .setVotes(3, proxy: 2)])
    }

    @Test mutating func aProxyThatWasJoiningLosesItsVotesToo() {
        bench.report(.proxy(1, .joining), from: .totem)
        bench.report(.hasOwnQuorum(members: 2), from: .legacy)
        bench.report(.proxy(1, .member), from: .totem)
        #expect(bench.orders(to: .totem) == [.setVotes(0, proxy: 2), .setVotes(0, proxy: 1)])
    }

    @Test mutating func membersThatStillCountOldProxiesExcludeNobody() {
        bench.report(.hasOwnQuorum(members: Int(BridgeBench.nodeCount)), from: .legacy)
        #expect(bench.orders(to: .totem).isEmpty)
    }
}
