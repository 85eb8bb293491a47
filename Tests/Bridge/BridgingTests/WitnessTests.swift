import Bridging
import EngineKit
import Testing

@Suite struct WitnessTests {
    private var bench = BridgeBench.upgrading()

    private mutating func setWitness(_ node: UInt32?) {
        bench.perform { bench, actions in bench.bridge.setWitness(node, on: .totem, at: bench.now, into: &actions) }
    }

    private mutating func loseNode1() -> [SideOrder] {
        bench.report(.listening(node: 1, port: 11, true), from: .legacy)
        _ = bench.take()
        bench.report(.memberDown(1, .died), from: .legacy)
        setWitness(1)
        bench.report(.proxy(1, .gone(.withdrawn)), from: .totem)
        bench.join(1, on: .totem)
        return bench.orders(to: .totem)
    }

    @Test mutating func theProxyLeavesAndRejoinsWithoutVotesOrPorts() {
        #expect(loseNode1() == [.withdraw(1, .died), .admit(ProxyIdentity(id: 1, name: "node1", votes: 0))])
        setWitness(nil)
        #expect(bench.orders(to: .totem) == [.withdraw(1, .left)])
    }

    @Test mutating func aNodeThatReturnsGetsItsVotesBack() {
        _ = loseNode1()
        bench.memberUp(1, on: .legacy)
        setWitness(1)
        bench.report(.proxy(1, .gone(.withdrawn)), from: .totem)
        let orders = bench.orders(to: .totem)
        #expect(orders == [.withdraw(1, .left), .admit(ProxyIdentity(id: 1, name: "node1", votes: 1))])
    }
}
