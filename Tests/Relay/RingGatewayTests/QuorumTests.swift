import ClusterServices
import EngineKit
import RingGateway
import TestSupport
import Testing
import TotemNode
import TotemWire
import VirtualNetworking

@Suite(.slow) struct GatewayQuorumTests {
    /// Node 2 is cut off and quorate. Node 1 restarts before the gateway has missed it, and must wait for node 2.
    @Test(arguments: UInt64(1)...4) func aRestartedNodeIsNotReleasedFromWaitForAll(seed: UInt64) {
        let sites = SimulatedSites(.link, seed: seed)
        sites.generations = [.corosync3, .corosync3]
        sites.isTwoNode = true
        let (one, two, gateway) = (sites.hosts[0], sites.hosts[1], sites.hosts[3])
        for host in [one, two, gateway] { host.start() }
        sites.pass(.seconds(6))
        sites.network.isolate([two.number])
        sites.pass(.seconds(6))
        #expect([one, two].map { $0.daemon?.quorum?.isQuorate } == [true, true])
        one.crash()
        one.start()
        sites.pass(.seconds(6))
        #expect(one.daemon?.members == [1, 4])
        #expect(one.daemon?.quorum?.isQuorate == false)
        #expect(gateway.gateway?.ring.quorum?.isQuorate == false)
        sites.network.heal()
        sites.pass(.seconds(6))
        #expect(one.daemon?.quorum?.isQuorate == true && gateway.gateway?.ring.quorum?.isQuorate == true)
    }
}
