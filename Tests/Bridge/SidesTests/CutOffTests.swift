import Bridging
import CmanNode
import CmanWire
import EngineKit
import Sides
import TestSupport
import Testing
import WireFormat

/// The bridge's host temporarily loses its legacy network. Its proxies must not conclude that all other members have
/// died.
@Suite struct CutOffTests {
    /// Outages longer and shorter than the dead-node timeout, at every phase of the HELLOs.
    @Test(.slow, arguments: KilledBridgeTests.profiles, 0..<Sweep.parts)
    func nativesSurviveACut(profile: CmanConfiguration.Profile, part: Int) {
        for tenths in Sweep.values(20..<320, part) {
            let lab = KilledBridgeTests.joined(profile)
            lab.run(for: .milliseconds(Int64(tenths * 370 % 5000)))
            // In some runs the proxies have messages to send, and in others only HELLOs.
            if tenths % 2 == 0 { for id in [4, 5] as [UInt32] { lab.sendFromTotem(id, numbers: 1...20) } }
            lab.cutLegacy(true)
            lab.run(for: .milliseconds(Int64(tenths * 100)))
            lab.cutLegacy(false)
            #expect(
                lab.run(atMost: .seconds(180)) { $0.agree(on: $0.nodes) },
                "\(profile) after \(tenths)/10 s: \(lab.description)"
            )
            for (id, program) in lab.legacy {
                #expect(!program.ended, "\(profile), \(tenths)/10 s: native \(id) has left; \(lab.description)")
                #expect(
                    !program.lost.contains { $0 <= 3 },
                    "\(profile), \(tenths)/10 s: native \(id) lost \(program.lost)"
                )
            }
        }
    }

    /// The longest pause between nodes 1 and 2 when `depart` is called, `delay` into a flood.
    private func longestPause(in lab: Lab, after delay: Interval = .milliseconds(40), depart: () -> Void) -> Interval {
        for id in [1, 2, 3] as [UInt32] { lab.sendFromLegacy(id, numbers: 1...1000) }
        lab.run(for: delay)
        depart()
        var longest = Interval.zero
        var last = lab.now
        var count = 0
        _ = lab.run(atMost: .seconds(60)) { lab in
            let received = lab.received(by: 2, from: 1).count
            if received > count {
                longest = max(longest, lab.now - last)
                (count, last) = (received, lab.now)
            }
            return received == 1000
        }
        #expect(lab.received(by: 2, from: 1).map(\.number) == Array(1...1000), "\(lab.description)")
        return longest
    }

    /// The ring nodes vanish together, and the native members must soon be able to exchange messages again.
    @Test(.slow, arguments: KilledBridgeTests.profiles, [true, false])
    func nativesTalkOnWhenTheRingIsGone(profile: CmanConfiguration.Profile, isOrderly: Bool) {
        guard profile != .kernel || !isOrderly else { return expectNoLongerPausesThanAmongKernels() }
        let lab = KilledBridgeTests.joined(profile)
        let longest = longestPause(in: lab) {
            for id in [4, 5] as [UInt32] { if isOrderly { lab.leaveTotem(id) } else { lab.crash(id) } }
        }
        // The ring needs time to detect a death, and a daemon checks its timers only when an event wakes it
        // (docs/protocol/cman-membership.md#b2).
        #expect(longest < (isOrderly && profile == .ringbridge ? .seconds(3) : .seconds(12)))
    }

    /// A busy kernel waits 4 s for a member that has left. Its HELLO meanwhile can make the others compete for the
    /// transition, so the pause depends on the moment.
    private func expectNoLongerPausesThanAmongKernels() {
        var bridged: [Int64] = []
        var pure: [Int64] = []
        for moment in 0..<20 as Range<Int64> {
            let lab = KilledBridgeTests.joined(.kernel)
            let control = Lab(nodes: lab.nodes)
            for id in control.nodes { control.startLegacy(id) }
            control.run(for: lab.now - control.now)
            #expect(control.agree(on: control.nodes))
            for each in [lab, control] { each.run(for: .seconds(moment % 5)) }
            let delay = Interval.milliseconds(40 + moment)
            bridged.append(longestPause(in: lab, after: delay) { [4, 5].forEach(lab.leaveTotem) }.milliseconds)
            pure.append(longestPause(in: control, after: delay) { [4, 5].forEach(control.leaveLegacy) }.milliseconds)
        }
        #expect(bridged.reduce(0, +) <= pure.reduce(0, +), "\(bridged) against \(pure)")
    }

    /// A quorate cluster on the same network does not keep proxies from one that has no quorum without them.
    @Test func aForeignClusterIsNoDeadEnd() throws {
        let lab = Lab(nodes: [1, 2, 3, 4, 5])
        lab.startLegacy(1)
        lab.run(for: .seconds(40))
        for id in [3, 4, 5] as [UInt32] { lab.startTotem(id) }
        lab.run(for: .seconds(10))
        #expect(lab.node(1)?.quorum.isQuorate == false)
        lab.startBridge()
        var packet = CmanPacket()
        packet.header.cluster = cmanClusterNumber("another".utf8)
        packet.header.flags = [.noAck, .multicast]
        packet.header.sourceID = 1
        var hello = CmanHello()
        hello.members = 3
        hello.flags = CmanHello.quorateFlag
        packet.body = .hello(hello)
        let datagram = try packet.bytes()
        for _ in 0..<30 {
            lab.tellBridge(datagram, from: Endpoint(IPAddress(ipv4: 0x0A01_0909), 6809))
            lab.run(for: .seconds(2))
        }
        #expect(lab.agree(on: [1, 3, 4, 5]), "\(lab.description)")
    }

    @Test func aSideWithoutAMemberProxyHasNoKnownQuorum() {
        let lab = KilledBridgeTests.joined(.kernel)
        #expect(lab.bridge?.status(at: lab.now).sides.legacy.quorum?.totalVotes == 5)
        lab.cutLegacy(true)
        lab.run(for: .seconds(60))
        #expect(SideID.allCases.map { lab.bridge?.status(at: lab.now).sides[$0].quorum == nil } == [true, true])
    }
}
