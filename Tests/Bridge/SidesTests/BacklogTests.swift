import Bridging
import CmanNode
import EngineKit
import Sides
import TestSupport
import Testing
import TotemNode
import VirtualNetworking

/// A backlog of the bridge's making overflows no socket whose reader is half again as fast as the senders.
@Suite(.slow) struct BacklogTests {
    enum Fault: CaseIterable {
        case legacyCut, cutFromOneKernel, ringCut, stall, kill
        /// The ring still waits for the proxies, but their state is too old to resume.
        case longKill
        /// The ring waits for less time than an idle one holds its token.
        case shortStall
    }

    /// The small messages that fit into a kernel's socket by default.
    private static let socketCapacity = 370
    private static let senders: [UInt32] = [4, 5]

    /// The most messages that waited in the socket, if its reader takes one in each `period`.
    private func peak(of arrivals: [Instant], period: Interval) -> Int {
        var idle = Instant.zero
        return arrivals.map { arrival in
            idle = max(idle, arrival) + period
            return Int((idle - arrival).nanoseconds / period.nanoseconds)
        }.max() ?? 0
    }

    /// Both senders go on for `length`, each with a message in each `period`.
    private func stream(_ lab: Lab, for length: Interval, period: Interval, next: inout UInt32) {
        for _ in 0..<length.nanoseconds / period.nanoseconds {
            for sender in Self.senders { lab.sendFromTotem(sender, numbers: next...next) }
            next += 1
            lab.run(for: period)
        }
    }

    /// A bridged cluster with the long token timeout that `convert` writes.
    private func converted(ring: [UInt32] = senders) -> Lab {
        let lab = Lab(nodes: [1, 2, 3, 4, 5])
        lab.configuration.totem.timers = TotemTimers(token: .seconds(10))
        let kernels = lab.nodes.filter { !ring.contains($0) }
        lab.startLegacy(kernels[0])
        lab.run(for: .seconds(40))
        for id in kernels.dropFirst() { lab.startLegacy(id) }
        for id in ring { lab.startTotem(id) }
        lab.run(for: .seconds(40))
        lab.keepResumeState()
        lab.startBridge()
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: $0.nodes) }, "\(lab.description)")
        lab.run(for: .seconds(12))
        return lab
    }

    @Test(arguments: Fault.allCases.flatMap { fault in (0..<4 as Range<UInt64>).map { (fault, $0) } }.sampled)
    func aFasterReaderLosesNothing(fault: Fault, seed: UInt64) {
        var random = RandomSource(seed: seed)
        var period = random.interval(in: .milliseconds(10)...(.milliseconds(30)))
        var length = random.interval(in: .seconds(2)...(.seconds(fault == .longKill ? 4 : 8)))
        if fault == .shortStall { (period, length) = (period / 3, .seconds(1) + length / 8) }
        let lab = converted()
        var next: UInt32 = 1
        stream(lab, for: .seconds(2), period: period, next: &next)
        let during = { stream(lab, for: length, period: period, next: &next) }
        switch fault {
        case .legacyCut, .cutFromOneKernel:
            lab.cutLegacy(true, fault == .legacyCut ? [1, 2, 3] : [2])
            during()
            lab.cutLegacy(false)
        case .ringCut:
            lab.cutTotem(true)
            during()
            lab.cutTotem(false)
        case .stall, .shortStall: lab.pauseBridge(during: during)
        case .kill, .longKill:
            lab.killBridge()
            if fault == .longKill { stream(lab, for: .seconds(13), period: period, next: &next) }
            during()
            lab.startBridge()
        }
        // The proxies may have to rejoin, and the backlog then takes two and a half times its length to drain.
        let recovery: Int64 =
            switch fault {
            case .shortStall: 10
            case .ringCut, .stall, .kill: 45
            case .legacyCut, .cutFromOneKernel: 90
            case .longKill: 120
            }
        stream(lab, for: .seconds(recovery), period: period, next: &next)
        lab.run(for: .seconds(1))
        for id in [1, 2, 3] as [UInt32] {
            let arrivals = lab.legacy[id]?.arrivals ?? []
            let peak = peak(of: arrivals, period: period * 2 / 3 / Int64(Self.senders.count))
            #expect(peak < Self.socketCapacity, "node \(id), every \(period), for \(length)")
            for sender in Self.senders { #expect(lab.received(by: id, from: sender).last?.number == next - 1) }
        }
    }

    /// The token is held by a proxy or by a native member, whichever has the lowest id.
    @Test(arguments: [[4, 5], [1, 5]] as [[UInt32]], (0..<16 as Range<UInt64>).sampled)
    func aSenderMayBeginDuringAShortStall(ring: [UInt32], seed: UInt64) {
        var random = RandomSource(seed: seed)
        let period = random.interval(in: .microseconds(700)...(.microseconds(1500)))
        let length = random.interval(in: .milliseconds(600)...(.milliseconds(1700)))
        let lab = converted(ring: ring)
        lab.run(for: random.interval(upTo: .seconds(2)))
        var next: UInt32 = 1
        let send = { (length: Interval) in
            for _ in 0..<length.nanoseconds / period.nanoseconds {
                lab.sendFromTotem(5, numbers: next...next)
                next += 1
                lab.run(for: period)
            }
        }
        if seed.isMultiple(of: 2) {
            lab.pauseBridge { send(length) }
        } else {
            lab.cutTotem(true)
            send(length)
            lab.cutTotem(false)
        }
        send(.seconds(3))
        lab.run(for: .seconds(10))
        let peak = peak(of: lab.legacy[2]?.arrivals ?? [], period: period * 2 / 3)
        #expect(peak < Self.socketCapacity, "every \(period), for \(length)")
        #expect(lab.received(by: 2, from: 5).count == Int(next - 1))
    }

    @Test(arguments: [0, 300, 700, 1100, 1500, 2500, 5000] as [Int64]) func aFloodIsNotSlowedDown(silence: Int64) {
        let lab = converted()
        for flood in 0..<3 as Range<UInt32> {
            lab.sendFromTotem(4, numbers: flood * 2000 + 1...flood * 2000 + 2000)
            let isDone = lab.run(atMost: .milliseconds(600)) { $0.received(by: 1, from: 4).count == 2000 * (flood + 1) }
            #expect(isDone, "\(lab.received(by: 1, from: 4).count)")
            lab.run(for: .milliseconds(silence))
        }
    }

    /// No proxy can join while one kernel is out of reach, but the others are heard, so the backlog grows.
    @Test func anOldBacklogBecomesAGap() throws {
        let lab = KilledBridgeTests.joined(.kernel)
        let period = Interval.milliseconds(100)
        var next: UInt32 = 1
        lab.cutLegacy(true, [2], toBridge: false)
        stream(lab, for: .seconds(200), period: period, next: &next)
        lab.cutLegacy(false)
        stream(lab, for: .seconds(90), period: period, next: &next)
        let numbers = lab.received(by: 1, from: 4).map(\.number)
        #expect(numbers.last == next - 1, "\(lab.description)")
        #expect((lab.bridge?.status(at: lab.now).counters.refused.totem[.queueFull] ?? 0) > 0)
        let program = try #require(lab.legacy[1])
        var last: UInt32?
        var isAnnounced = false
        for (position, message) in program.inbox.enumerated() {
            isAnnounced = isAnnounced || program.notices[position]?.contains(4) == true
            guard message.source == 4 else { continue }
            #expect(last.map { $0 + 1 == message.number } ?? true || isAnnounced, "before \(message.number)")
            (last, isAnnounced) = (message.number, false)
        }
    }
}
