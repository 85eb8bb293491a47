import Bridging
import ClusterServices
import CmanNode
import EngineKit
import Sides
import TestSupport
import Testing

/// Broadcasts and unicasts between native members of both sides.
@Suite struct MessageTests {
    private static let all: [UInt32] = [1, 2, 3, 4]

    private func agreed(isUDPU: Bool = true, seed: UInt64 = 1) -> Lab {
        let lab = MembershipTests.upgrading(isUDPU: isUDPU, seed: seed)
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: Self.all) }, "\(lab.description)")
        lab.run(for: .seconds(15))
        return lab
    }

    /// A broadcast of node 3.
    private static func forPort50(_ number: UInt8) -> [UInt8] {
        [50, 50, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, number, 0, 0, 0]
    }

    /// Everything that members across the bridge sent arrived, in order, once.
    static func expectComplete(_ lab: Lab, from sources: [UInt32], at receivers: [UInt32], numbers: ClosedRange<UInt32>)
    {
        for receiver in receivers {
            for source in sources where source != receiver {
                let got = lab.received(by: receiver, from: source).map(\.number)
                #expect(
                    got == Array(numbers),
                    "\(receiver) from \(source): \(got.count) of \(numbers.count); \(lab.description)"
                )
            }
        }
    }

    @Test(.slow, arguments: [true, false]) func everybodyBroadcastsAtOnce(isUDPU: Bool) {
        let lab = agreed(isUDPU: isUDPU)
        for id in [1, 2] as [UInt32] { lab.sendFromLegacy(id, numbers: 1...500) }
        for id in [3, 4] as [UInt32] { lab.sendFromTotem(id, numbers: 1...500) }
        lab.run(for: .seconds(20))
        Self.expectComplete(lab, from: [3, 4], at: [1, 2], numbers: 1...500)
        Self.expectComplete(lab, from: [1, 2], at: [3, 4], numbers: 1...500)
        Self.expectComplete(lab, from: [1, 2], at: [1, 2], numbers: 1...500)
        let counters = lab.bridge?.status(at: lab.now).counters
        #expect(counters?.carried == PerSide(legacy: 1000, totem: 1000))
        #expect(counters?.refused == PerSide(both: [:]))
        #expect(counters?.acknowledgedEarly == PerSide(both: 0))
        #expect(lab.legacy.values.allSatisfy { $0.lost.isEmpty })
    }

    @Test(.slow) func unicastsReachTheirTargetOnlyAndAnswersComeBack() {
        let lab = agreed()
        for source in [1, 2] as [UInt32] {
            lab.sendFromLegacy(source, to: 3, numbers: 1...100)
            lab.sendFromLegacy(source, to: 4, numbers: 101...200)
        }
        for source in [3, 4] as [UInt32] {
            lab.sendFromTotem(source, to: 1, numbers: 1...100)
            lab.sendFromTotem(source, to: 2, numbers: 101...200)
        }
        lab.run(for: .seconds(20))
        for (low, high, sources) in [(1, 2, [3, 4]), (3, 4, [1, 2])] as [(UInt32, UInt32, [UInt32])] {
            Self.expectComplete(lab, from: sources, at: [low], numbers: 1...100)
            Self.expectComplete(lab, from: sources, at: [high], numbers: 101...200)
            for receiver in [low, high] {
                for source in sources {
                    #expect(lab.received(by: receiver, from: source).allSatisfy { $0.target == receiver })
                }
            }
        }
    }

    @Test(.slow, arguments: [1, 2, 3] as [UInt64]) func lossDelaysButLosesNothing(seed: UInt64) {
        let lab = agreed(seed: seed)
        lab.setLoss(0.02)
        for id in [1, 2] as [UInt32] { lab.sendFromLegacy(id, numbers: 1...60) }
        for id in [3, 4] as [UInt32] { lab.sendFromTotem(id, numbers: 1...60) }
        lab.run(for: .seconds(30))
        lab.setLoss(0)
        lab.run(for: .seconds(60))
        Self.expectComplete(lab, from: [3, 4], at: [1, 2], numbers: 1...60)
        Self.expectComplete(lab, from: [1, 2], at: [3, 4], numbers: 1...60)
    }

    @Test(.slow) func forgedHeadersAreRefusedAndCounted() {
        let lab = agreed()
        func header(source: UInt32, port: UInt8) -> [UInt8] {
            [port, 1, 0, 0, 0, 0, 0, 0, UInt8(source), 0, 0, 0, 0, 0, 0, 0, 9, 9]
        }
        lab.sendGroup(3, "cman.20", header(source: 4, port: 20))
        lab.sendGroup(3, "cman.20", header(source: 3, port: 21))
        lab.sendGroup(3, "cman.20", [1, 2, 3])
        lab.sendGroup(3, "cman.20", header(source: 3, port: 20) + [UInt8](repeating: 0, count: 1480))
        // libcpg sends this one in pieces.
        lab.sendGroup(3, "cman.20", header(source: 3, port: 20) + [UInt8](repeating: 0, count: 3_000_000))
        lab.sendGroup(3, "cman.20", header(source: 3, port: 20))
        lab.run(for: .seconds(2))
        #expect(
            lab.bridge?.status(at: lab.now).counters.refused.totem == [
                .sourceMismatch: 1, .portMismatch: 1, .malformed: 1, .tooLarge: 2,
            ]
        )
        #expect(lab.refusedPackets.isEmpty)
        #expect(lab.received(by: 1, from: 3).count == 1)
        #expect(lab.received(by: 1, from: 4).isEmpty)
    }

    /// The other side has no listener. Messages that are dropped, or forwarded to no listener, appear in the status.
    @Test func messagesThatNobodyListensToAreCounted() {
        let lab = agreed()
        lab.joinGroup(3, "cman.50")
        lab.joinGroup(4, "group of programs that are not bridged")
        lab.run(for: .seconds(2))
        for _ in 0..<7 { lab.sendGroup(3, "cman.50", Self.forPort50(0)) }
        lab.sendGroup(4, "group of programs that are not bridged", [1])
        // A broadcast, which both proxies get, and a message to one of them.
        lab.sendFromLegacy(1, port: 60)
        lab.sendFromLegacy(2, port: 61, to: 4)
        lab.run(for: .seconds(2))
        let status = lab.bridge?.status(at: lab.now)
        #expect(status?.counters.withoutListener == PerSide(legacy: 2, totem: 7))
        #expect(status?.counters.refused == PerSide(both: [:]))
    }

    @Test func aListenerThatHasJustBoundMissesNothing() {
        let lab = agreed()
        lab.joinGroup(3, "cman.50")
        lab.run(for: .seconds(1))
        lab.listen(1, on: 50)
        for number: UInt8 in 1...48 { lab.sendGroup(3, "cman.50", Self.forPort50(number)) }
        lab.run(for: .seconds(1))
        #expect(lab.received(by: 1, from: 3).map(\.number) == Array(1...48))
    }

    @Test func aPortWithoutAListenerTakesFewTurnsFromTheOthers() throws {
        let lab = agreed()
        lab.joinGroup(3, "cman.50")
        let requests = lab.listenerRequests.count
        for number: UInt32 in 1...200 {
            lab.sendGroup(3, "cman.50", Self.forPort50(0))
            lab.sendFromTotem(3, numbers: number...number)
        }
        lab.run(for: .seconds(1))
        Self.expectComplete(lab, from: [3], at: [1, 2], numbers: 1...200)
        let counters = try #require(lab.bridge?.status(at: lab.now).counters)
        #expect(Int(counters.carried.totem) + lab.listenerRequests.count - requests < 220)
        #expect(counters.withoutListener.totem == 200 && counters.gaps.totem == 0)
    }

    @Test func groupsThatOnlyResembleAPortsAreNamed() {
        let lab = agreed()
        let wrong = ["cman.50\0", "cman.050", "cman.2", "cman_50", "CMAN.50"]
        for group in wrong + ["cman.50", "cman.query", "cmanager", "pacemakerd\0"] { lab.joinGroup(3, group) }
        lab.run(for: .seconds(1))
        #expect(lab.bridge?.misnamedGroups == Dictionary(uniqueKeysWithValues: wrong.map { ($0, [3]) }))
        lab.leaveTotem(3)
        lab.run(for: .seconds(1))
        #expect(lab.bridge?.misnamedGroups == [:])
    }

    @Test func programsThatListenAreKnownAcross() {
        let lab = agreed()
        let status = lab.bridge?.status(at: lab.now)
        #expect(status?.sides.totem.listeners == [3: [20], 4: [20]])
        #expect(status?.sides.legacy.listeners == [1: [20], 2: [20]])
        // The ring's members see the processes of the legacy nodes in the group.
        let processes = lab.processor(3)?.processes(in: "cman.20").map(\.node)
        #expect(processes == Self.all)
    }

    /// A member that passes the barrier before it has sent its own COMPLETE must not send application messages first.
    /// The other members would wait for it in silence, and be declared dead.
    @Test(.slow, arguments: 1...10 as ClosedRange<UInt64>) func waitingMessagesDoNotHoldUpTheEndOfATransition(
        seed: UInt64
    ) {
        let lab = Lab(nodes: [1, 2, 3, 4], seed: seed)
        let members: [UInt32] = [1, 2, 3]
        for id in members { lab.startLegacy(id, profile: .ringbridge) }
        #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: members) })
        lab.window = 200
        lab.setJitter(.milliseconds(60))
        for id in members { lab.sendFromLegacy(id, numbers: 1...1000) }
        lab.startLegacy(4, profile: .ringbridge)
        let hasEnded = lab.run(atMost: .seconds(60)) { lab in
            members.contains { lab.legacyMembers($0).count == 4 && lab.node($0)?.state == .member }
        }
        #expect(hasEnded)
        #expect(lab.run(atMost: .seconds(1)) { $0.agree(on: [1, 2, 3, 4]) })
    }
}
