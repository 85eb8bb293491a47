import EngineKit
import RingGateway
import TestSupport
import Testing
import VirtualNetworking

@Suite(.slow) struct GatewayRestartTests {
    /// Restarts the gateway of ring 0 while ring 1 sends. Returns how many of those messages each application missed.
    private func missed(seed: UInt64, isClean: Bool) -> [Int] {
        let sites = SimulatedSites(.link, seed: seed)
        for host in sites.hosts where host.node <= 4 { host.start() }
        sites.pass(.seconds(6))
        let (half, sender) = (sites.hosts[3], sites.daemons[3])
        func send(_ count: Int) {
            for _ in 0..<count {
                sender.send(to: SimulatedSites.groups[0], padding: 0)
                sites.pass(.milliseconds(10))
            }
        }
        send(20)
        if isClean { half.leave() } else { half.crash() }
        send(300)
        half.start()
        sites.pass(.seconds(8))
        #expect(sites.judge.violations == [])
        let index = sender.application?.index ?? 0
        return sites.daemons.prefix(3).map { 320 - ($0.application?.received[index].count ?? 0) }
    }

    @Test(arguments: UInt64(1)...8) func aCleanRestartKeepsTheFarQueue(seed: UInt64) {
        #expect(missed(seed: seed, isClean: true) == [0, 0, 0])
    }

    /// The remote half sends for the 2 s of its timeout, and cannot know whether those 200 messages arrived.
    @Test(arguments: UInt64(1)...8) func aCrashCostsOnlyWhatWasSent(seed: UInt64) {
        #expect(missed(seed: seed, isClean: false).allSatisfy { (1...220).contains($0) })
    }
}
