import Bridging
import EngineKit
import Testing

@Suite struct ProxyLifecycleTests {
    @Test func firstSideAloneGetsAProxyPerNativeMember() {
        var bench = BridgeBench()
        bench.memberUp(1, on: .legacy)
        bench.memberUp(2, on: .legacy)
        let actions = bench.take()
        #expect(actions.filter { $0 == .acquireAddress(node: 1, side: .totem) }.count == 1)
        #expect(actions.filter { $0 == .acquireAddress(node: 2, side: .totem) }.count == 1)
        #expect(bench.phase(1, on: .totem) == .joining)
        #expect(bench.phase(2, on: .totem) == .joining)
        #expect(bench.bridge.status(at: bench.now).sides.legacy.proxies.isEmpty)
    }

    @Test func noProxyIsAdmittedBeforeItsAddressIsHeld() {
        var bench = BridgeBench()
        bench.grantsAddresses = false
        bench.memberUp(1, on: .legacy)
        #expect(bench.orders(to: .totem).isEmpty)
        #expect(bench.phase(1, on: .totem) == .acquiring)
        bench.perform { $0.bridge.addressHeld(1, on: .totem, at: $0.now, into: &$1) }
        #expect(bench.orders(to: .totem) == [.admit(ProxyIdentity(id: 1, name: "node1", votes: 1))])
    }

    @Test func anAddressInOtherHandsIsAskedForAgainLater() {
        var bench = BridgeBench()
        bench.grantsAddresses = false
        bench.memberUp(1, on: .legacy)
        bench.perform { $0.bridge.addressRefused(1, on: .totem, holder: "02:00:00:00:00:01", at: $0.now, into: &$1) }
        let refused = bench.take()
        #expect(refused.contains(.alarm(.addressRefused(node: 1, side: .totem, holder: "02:00:00:00:00:01"))))
        #expect(!refused.contains(.releaseAddress(node: 1, side: .totem)))
        bench.advance(by: .milliseconds(4999))
        #expect(bench.take().isEmpty)
        bench.advance(by: .milliseconds(1))
        #expect(bench.take().contains(.acquireAddress(node: 1, side: .totem)))
        // The second wait is twice as long.
        bench.perform { $0.bridge.addressRefused(1, on: .totem, holder: "02:00:00:00:00:01", at: $0.now, into: &$1) }
        bench.advance(by: .milliseconds(9999))
        #expect(!bench.take().contains(.acquireAddress(node: 1, side: .totem)))
        bench.advance(by: .milliseconds(1))
        #expect(bench.take().contains(.acquireAddress(node: 1, side: .totem)))
    }

    @Test func proxiesWaitForASideThatTheyMayNotForm() {
        var bench = BridgeBench()
        bench.memberUp(3, on: .totem)
        bench.memberUp(4, on: .totem)
        #expect(bench.bridge.status(at: bench.now).sides.legacy.proxies.isEmpty)
        bench.memberUp(1, on: .legacy)
        #expect(bench.phase(3, on: .legacy) == .joining)
        #expect(bench.phase(4, on: .legacy) == .joining)
        #expect(bench.phase(1, on: .totem) == .joining)
    }

    @Test func aNodeMovesAcrossAndBack() {
        var bench = BridgeBench.upgrading()
        // Node 2 leaves the first side: its proxy on the second leaves, and the address is free before the host needs
        // it.
        bench.report(.memberDown(2, .left), from: .legacy)
        #expect(bench.orders(to: .totem) == [.withdraw(2, .left)])
        bench.report(.proxy(2, .gone(.withdrawn)), from: .totem)
        #expect(bench.take().contains(.releaseAddress(node: 2, side: .totem)))
        #expect(bench.phase(2, on: .totem) == .absent)
        // The node comes up on the second side: the bridge acquires its other address, and its proxy joins the first
        // side under its name.
        bench.memberUp(2, on: .totem)
        let actions = bench.take()
        #expect(actions.contains(.acquireAddress(node: 2, side: .legacy)))
        #expect(actions.contains(.order(.admit(ProxyIdentity(id: 2, name: "node2", votes: 1)), on: .legacy)))
        bench.join(2, on: .legacy)
        #expect(bench.bridge.status(at: bench.now).isConverged)
        // Rollback.
        bench.report(.memberDown(2, .left), from: .totem)
        bench.report(.proxy(2, .gone(.withdrawn)), from: .legacy)
        #expect(bench.take().contains(.releaseAddress(node: 2, side: .legacy)))
        bench.memberUp(2, on: .legacy)
        bench.join(2, on: .totem)
        #expect(bench.bridge.status(at: bench.now).isConverged)
    }

    @Test func departuresKeepTheirReason() {
        for departure in Departure.allCases {
            var bench = BridgeBench.upgrading()
            bench.report(.memberDown(1, departure), from: .legacy)
            #expect(bench.orders(to: .totem) == [.withdraw(1, departure)])
        }
    }

    @Test func aNodeThatComesBackAtOnceIsSeenToHaveGone() {
        var bench = BridgeBench.upgrading()
        bench.report(.memberDown(1, .died), from: .legacy)
        bench.memberUp(1, on: .legacy)
        #expect(bench.orders(to: .totem) == [.withdraw(1, .died)])
        bench.report(.proxy(1, .gone(.withdrawn)), from: .totem)
        let actions = bench.take()
        let release = actions.firstIndex(of: .releaseAddress(node: 1, side: .totem))
        let acquire = actions.firstIndex(of: .acquireAddress(node: 1, side: .totem))
        #expect(release != nil && acquire != nil && (release ?? 0) < (acquire ?? 0))
        #expect(bench.phase(1, on: .totem) == .joining)
    }

    @Test func aLostProxyComesBackWithBoundedBackoff() {
        var bench = BridgeBench.upgrading()
        var waits: [Int64] = []
        for _ in 0..<5 {
            bench.report(.proxy(3, .gone(.expelled("no response"))), from: .legacy)
            let start = bench.now
            #expect(bench.phase(3, on: .legacy) == .waiting)
            while bench.phase(3, on: .legacy) == .waiting { bench.advance(by: .seconds(1)) }
            waits.append((bench.now - start).milliseconds / 1000)
        }
        #expect(waits == [11, 22, 44, 60, 60])
        // A success clears the record.
        bench.join(3, on: .legacy)
        bench.report(.proxy(3, .gone(.expelled("no response"))), from: .legacy)
        bench.advance(by: .seconds(11))
        #expect(bench.phase(3, on: .legacy) == .joining)
        #expect(bench.bridge.status(at: bench.now).counters.proxiesLost.legacy == 6)
    }

    @Test func aSideThatDoesNotLetGoIsMadeTo() {
        var bench = BridgeBench.upgrading()
        bench.report(.memberDown(1, .left), from: .legacy)
        _ = bench.take()
        bench.advance(by: .seconds(6))
        #expect(bench.orders(to: .totem) == [.drop(1)])
        bench.report(.proxy(1, .gone(.withdrawn)), from: .totem)
        #expect(bench.take().contains(.releaseAddress(node: 1, side: .totem)))
    }

    @Test func nativeOnBothSidesMeansNoProxy() {
        var bench = BridgeBench.upgrading()
        bench.memberUp(1, on: .totem)
        let actions = bench.take()
        #expect(actions.contains { if case .alarm(.doubleIdentity(node: 1, _)) = $0 { true } else { false } })
        #expect(actions.contains(.order(.withdraw(1, .left), on: .totem)))
        bench.report(.proxy(1, .gone(.withdrawn)), from: .totem)
        #expect(bench.phase(1, on: .totem) == .absent)
        #expect(bench.phase(1, on: .legacy) == .absent)
        #expect(bench.bridge.status(at: bench.now).doubleIdentities == [1])
        // When one of the two leaves, the other gets its proxy.
        bench.report(.memberDown(1, .left), from: .legacy)
        #expect(bench.phase(1, on: .legacy) == .joining)
    }

    @Test func aNativeHostWithAProxysAddressWins() {
        var bench = BridgeBench.upgrading()
        bench.perform { $0.bridge.addressLost(3, on: .legacy, holder: "02:00:00:00:00:03", at: $0.now, into: &$1) }
        #expect(bench.orders(to: .legacy) == [.withdraw(3, .left)])
        bench.report(.proxy(3, .gone(.withdrawn)), from: .legacy)
        #expect(bench.take().contains(.releaseAddress(node: 3, side: .legacy)))
        bench.advance(by: .seconds(59))
        #expect(!bench.take().contains(.acquireAddress(node: 3, side: .legacy)))
        bench.advance(by: .seconds(1))
        #expect(bench.take().contains(.acquireAddress(node: 3, side: .legacy)))
    }

    @Test func aProxyThatWaitsGivesUpAClaimedAddress() {
        var bench = BridgeBench.upgrading()
        bench.report(.proxy(3, .gone(.expelled("no response"))), from: .legacy)
        bench.perform { $0.bridge.addressLost(3, on: .legacy, holder: "02:00:00:00:00:03", at: $0.now, into: &$1) }
        #expect(bench.take().contains(.releaseAddress(node: 3, side: .legacy)))
        bench.report(.needsVotes, from: .legacy)
        bench.advance(by: .seconds(59))
        #expect(bench.phase(3, on: .legacy) == .waiting)
    }

    @Test func anUnknownNodeIsNamedAndGetsNoProxy() {
        var bench = BridgeBench()
        bench.memberUp(77, on: .legacy)
        #expect(bench.take() == [.alarm(.unknownNode(77, side: .legacy))])
        #expect(bench.bridge.status(at: bench.now).counters.refused.legacy[.unknownNode] == 1)
    }

    @Test func votesListenersAndKillsCross() {
        var bench = BridgeBench.upgrading()
        bench.report(.memberChanged(NativeMember(id: 1, votes: 3)), from: .legacy)
        bench.report(.expectedVotes(5, by: 1), from: .legacy)
        bench.report(.listening(node: 1, port: 11, true), from: .legacy)
        bench.report(.listening(node: 1, port: 11, true), from: .legacy)
        bench.report(.killed(proxy: 3, by: 1), from: .legacy)
        #expect(
            bench.orders(to: .totem) == [
                .setVotes(3, proxy: 1), .setExpectedVotes(5, proxy: 1), .openPort(11, proxy: 1), .kill(3, by: 1),
            ]
        )
        bench.report(.listening(node: 1, port: 11, false), from: .legacy)
        #expect(bench.orders(to: .totem) == [.closePort(11, proxy: 1)])
    }

    @Test func stoppingWithdrawsEveryProxy() {
        var bench = BridgeBench.upgrading()
        bench.perform { $0.bridge.stop(at: $0.now, into: &$1) }
        #expect(!bench.bridge.isStopped)
        for node: UInt32 in [1, 2] { bench.report(.proxy(node, .gone(.withdrawn)), from: .totem) }
        for node: UInt32 in [3, 4] { bench.report(.proxy(node, .gone(.withdrawn)), from: .legacy) }
        #expect(bench.bridge.isStopped)
        bench.memberUp(5, on: .legacy)
        #expect(bench.phase(5, on: .totem) == .absent)
    }
}
