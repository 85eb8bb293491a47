import EngineKit
import Testing
import VirtualNetworking
import WireFormat

@Suite struct EngineClusterTests {
    @Test func aRuleJudgesWhatPassesToWhom() {
        let cluster = BeaconCluster(count: 3, seed: 1)
        cluster.network.rule = { from, to, datagram in !(from == 0 && to == 1 && datagram[0] % 2 == 1) }
        cluster.run(for: .milliseconds(1050))
        func numbers(_ host: Int) -> [UInt8] {
            cluster.heard[host].filter { $0.from == cluster.address(0) }.map(\.number)
        }
        #expect(numbers(1) == [2, 4, 6, 8, 10])
        #expect(numbers(2) == Array(1...10))
    }

    @Test func aHostWithoutCableHearsNothingUntilTheNetworkIsWhole() {
        let cluster = BeaconCluster(count: 3, seed: 2)
        cluster.network.disconnect([2], from: 0)
        cluster.run(for: .milliseconds(1050))
        #expect(cluster.heard.map(\.count) == [10, 10, 0])
        cluster.network.heal()
        cluster.run(for: .seconds(1))
        #expect(cluster.heard.map(\.count) == [30, 30, 20])
    }

    @Test func eachNetworkHasLinksOfItsOwn() {
        let cluster = BeaconCluster(count: 2, seed: 3)
        cluster.network.setProfile(LinkProfile(loss: 1), network: 0)
        cluster.run(for: .milliseconds(1050))
        #expect(cluster.heard.map(\.count) == [0, 0])
        cluster.network.setProfile(nil, network: 0)
        cluster.run(for: .seconds(1))
        #expect(cluster.heard.map(\.count) == [10, 10])
    }

    @Test func timeStopsWhenTheConditionHolds() {
        let cluster = BeaconCluster(count: 2, seed: 4)
        let start = cluster.network.now
        #expect(cluster.engines.run(atMost: .seconds(5)) { cluster.heard[0].count == 3 })
        #expect(cluster.network.now == cluster.heard[0].last?.time)
        #expect(!cluster.engines.run(atMost: .milliseconds(50)) { cluster.heard[0].count == 4 })
        #expect(cluster.network.now - start < .milliseconds(400))
    }

    @Test func aSuspendedHostGoesOnWhereItWas() {
        let cluster = BeaconCluster(count: 2, seed: 5)
        cluster.run(for: .milliseconds(250))
        cluster.engines.suspend(0)
        cluster.run(for: .seconds(1))
        #expect(cluster.heard.map(\.count) == [2, 2])
        cluster.engines.resume(0)
        cluster.run(for: .milliseconds(10))
        #expect(cluster.late == [.milliseconds(950)])
        #expect(cluster.heard[1].last?.number == 3)
    }

    @Test func aProgramAnswersWhatItsEngineReported() {
        let cluster = BeaconCluster(count: 2, seed: 6)
        var hasAnswered = false
        cluster.engines.program = { host, _, _, effects in
            guard host == 1, !hasAnswered, !cluster.heard[1].isEmpty else { return }
            hasAnswered = true
            effects.transmit([200 as UInt8].withUnsafeBytes { effects.keep($0) }, to: .group)
        }
        cluster.run(for: .milliseconds(150))
        #expect(cluster.heard[0].map(\.number).sorted() == [1, 200])
        cluster.engines.program = { _, _, _, _ in }
    }

    @Test func aDatagramCanBeHandedOverWithoutTheNetwork() {
        let cluster = BeaconCluster(count: 1, seed: 7)
        let stranger = Endpoint(IPAddress(ipv4: 0x0A09_0001), 1)
        cluster.engines.deliver([42], from: stranger, to: 0)
        #expect(cluster.heard[0].map(\.number) == [42])
        #expect(cluster.heard[0].map(\.from) == [stranger])
        #expect(cluster.network.deliveries == 0)
    }

    @Test func nothingOfARunStaysInMemory() {
        weak var network: VirtualNetwork?
        do {
            let cluster = BeaconCluster(count: 2, seed: 8)
            cluster.run(for: .seconds(1))
            network = cluster.network
        }
        #expect(network == nil)
    }
}
