import Bridging
import CmanNode
import EngineKit
import Foundation
import Sides
import TestSupport
import Testing

/// A bridge that is killed at any moment, and started again, costs no native member its cluster.
@Suite(.slow) struct KilledBridgeTests {
    static let profiles: [CmanConfiguration.Profile] = [.kernel, .daemon, .ringbridge]

    /// Three legacy members, two of the ring, and no bridge yet.
    static func divided(_ profile: CmanConfiguration.Profile) -> Lab {
        let lab = Lab(nodes: [1, 2, 3, 4, 5])
        lab.startLegacy(1, profile: profile)
        lab.run(for: .seconds(40))
        for id in [2, 3] as [UInt32] { lab.startLegacy(id, profile: profile) }
        for id in [4, 5] as [UInt32] { lab.startTotem(id) }
        lab.run(for: .seconds(40))
        return lab
    }

    /// The same with a bridge that has joined them.
    static func joined(_ profile: CmanConfiguration.Profile) -> Lab {
        let lab = divided(profile)
        lab.startBridge()
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        lab.run(for: .seconds(12))
        return lab
    }

    /// Whether the bridge has died when only the joining proxy had yet to acknowledge ENDTRANS. Unless it does so
    /// within 4 s, a master with the kernel's rules hangs in mid-transition, as it does for a kernel that dies at that
    /// moment (docs/protocol/cman-membership.md#b6).
    private static func awaitsOnlyTheJoiner(_ lab: Lab) -> Bool {
        lab.configuration.unfinishedJoin.map { $0.unanswered == [$0.joiner] } ?? false
    }

    /// The time that a service manager needs to restart the bridge.
    private static let atOnce = Interval.milliseconds(200)
    /// A manual restart, which is too late to answer in time.
    private static let late = Interval.seconds(5)

    /// Waits until the bridge is dead, starts another after `pause`, and expects all `nodes` together again. False when
    /// it did not die.
    private func expectRecovery(_ lab: Lab, of nodes: [UInt32], after pause: Interval, _ what: String) -> Bool {
        guard lab.run(atMost: .seconds(60), until: { $0.bridge == nil }) else { return false }
        lab.run(for: pause)
        lab.startBridge(seed: 99)
        #expect(lab.run(atMost: .seconds(180)) { $0.agree(on: nodes) }, "\(what): \(lab.description)")
        for (id, program) in lab.legacy {
            #expect(!program.ended, "\(what): native \(id) has left; \(lab.description)")
        }
        return true
    }

    @Test(arguments: profiles, 0..<Sweep.parts)
    func whileProxiesJoin(profile: CmanConfiguration.Profile, part: Int) {
        for datagrams in Sweep.values(0..<200, part) {
            let lab = Self.divided(profile)
            lab.startBridge()
            lab.killBridge(afterSending: datagrams, on: .legacy)
            guard lab.run(atMost: .seconds(60), until: { $0.bridge == nil }) else { return }
            if profile == .kernel, Self.awaitsOnlyTheJoiner(lab) { continue }
            guard expectRecovery(lab, of: lab.nodes, after: Self.late, "\(profile) after \(datagrams)") else { return }
        }
    }

    /// Every moment of the first joins, and some of the later ones.
    @Test(arguments: profiles, 0..<Sweep.parts)
    func whileProxiesJoinAndStartedAtOnce(profile: CmanConfiguration.Profile, part: Int) {
        for datagrams in (part * 15..<part * 15 + 15).sampled + Sweep.values(30..<200, part) {
            let lab = Self.divided(profile)
            lab.startBridge()
            lab.killBridge(afterSending: datagrams, on: .legacy)
            guard expectRecovery(lab, of: lab.nodes, after: Self.atOnce, "\(profile) after \(datagrams)") else {
                return
            }
        }
    }

    /// Members then remember the proxies, and a master would wait forever for one reply too many.
    @Test(arguments: profiles, 0..<Sweep.parts)
    func whileProxiesComeBack(profile: CmanConfiguration.Profile, part: Int) {
        for datagrams in (part * 15..<part * 15 + 15).sampled + Sweep.values(30..<200, part) {
            let lab = Self.joined(profile)
            lab.stopBridge()
            #expect(lab.run(atMost: .seconds(40)) { $0.bridge?.isStopped ?? true })
            lab.killBridge()
            lab.run(for: .seconds(12))
            lab.startBridge()
            lab.killBridge(afterSending: datagrams, on: .legacy)
            guard expectRecovery(lab, of: lab.nodes, after: Self.atOnce, "\(profile) after \(datagrams)") else {
                return
            }
        }
    }

    /// The moments that `whileProxiesJoin` leaves out, in which a late restart leaves the originals in need of repair.
    /// The documented repair must suffice.
    @Test func aMasterThatHangsIsRestarted() throws {
        var joiners: Set<UInt32> = []
        for datagrams in 0..<200 {
            let lab = Self.divided(.kernel)
            lab.startBridge()
            lab.killBridge(afterSending: datagrams, on: .legacy)
            try #require(lab.run(atMost: .seconds(60)) { $0.bridge == nil })
            guard let join = lab.configuration.unfinishedJoin else { continue }
            if joiners == [4, 5], join.unanswered.isEmpty { break }
            guard Self.awaitsOnlyTheJoiner(lab) else { continue }
            joiners.insert(join.joiner)
            lab.run(for: Self.late)
            lab.startBridge(seed: 99)
            // Before its CONFACK, the master has not yet counted on the proxy.
            if lab.run(atMost: .seconds(180), until: { $0.agree(on: $0.nodes) }) { continue }
            let master = try #require(lab.legacy.keys.first { lab.node($0)?.state == .master }, "\(lab.description)")
            lab.crash(master)
            lab.run(for: .seconds(5))
            lab.startLegacy(master, profile: .kernel)
            #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: $0.nodes) }, "\(datagrams): \(lab.description)")
            #expect(lab.legacy.values.allSatisfy { !$0.ended }, "\(datagrams): \(lab.description)")
        }
        #expect(joiners == [4, 5])
    }

    @Test(arguments: profiles, 0..<Sweep.parts)
    func whileAProxyLeaves(profile: CmanConfiguration.Profile, part: Int) {
        for datagrams in Sweep.values(0..<60, part) {
            let lab = Self.joined(profile)
            lab.leaveTotem(5)
            lab.killBridge(afterSending: datagrams, on: .legacy)
            guard expectRecovery(lab, of: [1, 2, 3, 4], after: Self.late, "\(profile) after \(datagrams)") else {
                return
            }
        }
    }

    /// A native member leaves and one dies: transitions that proxies take part in.
    @Test(arguments: profiles, 0..<Sweep.parts)
    func amidATransition(profile: CmanConfiguration.Profile, part: Int) {
        for datagrams in Sweep.values(0..<60, part) {
            let lab = Self.joined(profile)
            if datagrams % 2 == 0 { lab.leaveLegacy(2) } else { lab.crash(2) }
            lab.killBridge(afterSending: datagrams, on: .legacy)
            guard expectRecovery(lab, of: [1, 3, 4, 5], after: Self.late, "\(profile) after \(datagrams)") else {
                return
            }
        }
    }
}

/// Which of many similar cases the sample is taken from: every ninth, or all with `SIMULATION_SEEDS`.
enum Sweep {
    /// The cases are split among this many concurrent tests.
    static let parts = 2

    /// Those of `range` that belong to `part`.
    static func values(_ range: Range<Int>, _ part: Int) -> [Int] {
        let step = ProcessInfo.processInfo.environment["SIMULATION_SEEDS"] == nil ? 9 : 1
        return stride(from: range.lowerBound + part * step, to: range.upperBound, by: step * parts).sampled
    }
}
