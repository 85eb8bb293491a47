import EngineKit
import Foundation
import RingGateway
import TestSupport
import Testing
import TotemWire
import VirtualNetworking

@Suite struct GatewaySimulationTests {
    private static func number(_ name: String) -> UInt64? {
        ProcessInfo.processInfo.environment[name].flatMap { UInt64($0) }
    }

    @Test(.slow, arguments: SimulatedSites.Family.allCases) func promisesHold(_ family: SimulatedSites.Family) {
        let (first, count) = (Self.number("SIMULATION_FIRST_SEED") ?? 1, Self.number("SIMULATION_SEEDS") ?? 40)
        var (crossings, reasons, rivals) = (0, Set<GapReason>(), 0)
        let seeds = (first..<first + count).sampled
        for seed in seeds {
            let sites = SimulatedSites(family, seed: seed)
            let violations = sites.run()
            #expect(violations.isEmpty, "seed \(seed) of \(family), \(sites.generations): \(violations.prefix(3))")
            crossings += sites.judge.crossings
            for event in sites.hosts.flatMap(\.events) {
                if case .gap(let reason, _, _) = event { reasons.insert(reason) }
                if case .rival = event { rivals += 1 }
            }
        }
        // The seeds must have exercised what the family is for.
        guard seeds.count >= 40 else { return }
        #expect(crossings > 100 * count)
        switch family {
        case .link: #expect(reasons == [.start])
        case .overflow: #expect(reasons == [.start, .overflow])
        case .crashes, .everything: #expect(reasons == [.start, .restart, .overflow, .partition])
        case .rival: #expect(rivals > count / 2)
        }
    }

    @Test(
        .slow,
        arguments: [(SimulatedSites.Family.everything, 58), (.rival, 366)] as [(SimulatedSites.Family, UInt64)]
    )
    func seedsThatOnceFailedPass(family: SimulatedSites.Family, seed: UInt64) {
        #expect(SimulatedSites(family, seed: seed).run() == [])
    }

    /// A sender may have come and gone while the gateway was away, and CPG then reports nothing.
    @Test(.slow, arguments: UInt64(1)...8) func aMergeIsAnnouncedWithoutAnyChangeOfTheGroups(seed: UInt64) {
        let sites = SimulatedSites(.link, seed: seed)
        for host in sites.hosts where host.node <= 4 { host.start() }
        sites.pass(.seconds(6))
        for host in sites.daemons where host.ring == 0 { host.endApplication() }
        sites.pass(.seconds(1))
        sites.network.isolate(Set(sites.hosts.filter { $0.ring == 0 && $0.isGateway }.map(\.number)))
        sites.pass(.seconds(6))
        let healed = sites.network.now
        sites.network.heal()
        sites.pass(.seconds(6))
        #expect(sites.daemons.compactMap(\.application).map { $0.lastAnnouncement > healed } == [true, true, true])
    }

    @Test(.slow, arguments: UInt64(1)...8) func oneOfTwoGatewaysThatStartTogetherStays(seed: UInt64) {
        let sites = SimulatedSites(.rival, seed: seed)
        for host in sites.hosts { host.start() }
        sites.pass(.seconds(8), sending: true)
        #expect(sites.carrying == [1, 1])
        #expect(sites.judge.violations == [])
    }

    @Test(
        arguments: [([0, 1, 2], nil), ([0, 0], "twice"), ([1, 0], "depends on it"), ([0, 2], "announced gap")]
            as [([Int], String?)]
    )
    func theJudgeFindsFaults(order: [Int], fault: String?) {
        let judge = Judge()
        let (one, other, far) = (
            judge.addApplication(ring: 0), judge.addApplication(ring: 0), judge.addApplication(ring: 1)
        )
        let time = Instant(nanoseconds: 1)
        let cause = judge.nextMessage(of: one, padding: 1, at: time)
        judge.deliver(cause, to: other)
        let messages = [
            cause, judge.nextMessage(of: other, padding: 1, at: time),
            judge.nextMessage(of: other, padding: 1, at: time),
        ]
        for index in order { judge.deliver(messages[index], to: far) }
        #expect(fault.map { text in judge.violations.contains { $0.contains(text) } } ?? judge.violations.isEmpty)
    }
}
