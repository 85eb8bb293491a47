import Captures
import CmanNode
import DaemonReplay
import Foundation
import TestSupport
import Testing

/// The simulator's kernel profile in the roles of the recorded kernels (docs/replay.md#the-kernel-module).
@Suite struct KernelReplayTests {
    static let table = "cman-kernel"

    static let names = [
        "01-form-join-leave", "02-messages", "03-barriers", "04-reconfigure-kill", "05-service-groups", "06-fence-domain", "07-dlm-locks",
        "07b-dlm0-locks", "08-dlm-recovery", "08b-dlm0-recovery", "09-ringbridge-node", "10-ringbridge-node-first",
        "11-bridge-groups-upgrade", "12-payload-731", "12b-bridge-payload-1000", "13-bridge-killed-deadlock",
        "14-bridge-last-node-restarts", "15-bridge-node-dies-fenced", "16-bridge-stopped", "17-bridge-cut-off-node-expelled",
        "18-bridge-cut-off-proxy-expels-two", "18b-bridge-cut-off-staggered",
    ]

    /// The nodes that run the kernel module; the others are Ringbridge.
    private static func kernels(_ name: String) -> [UInt32] {
        switch name.prefix(2) {
        case "09", "10": [2, 3]
        case "14": [1]
        case "16": [1, 2]
        case "17", "18": [2, 3, 4]
        default: [1, 2, 3]
        }
    }

    private static func replay(_ name: String, reordering: Bool = true) throws -> KernelReplay {
        var datagrams = try TestSupport.datagrams(of: "kernel/\(name).pcap")
        // Node 3 read these two in the other order, since they came on two sockets.
        if name.hasPrefix("17"), reordering {
            let index = try #require(datagrams.firstIndex { $0.frame == 11 })
            datagrams[index].time = datagrams[index + 1].time
            datagrams.swapAt(index, index + 1)
        }
        return KernelReplay(name: name, datagrams: datagrams)
    }

    private static func run(_ name: String, node: UInt32, life: Int = 0, until frame: Int = 0, reordering: Bool = true) throws
        -> KernelReplay.Outcome
    {
        let replay = try replay(name, reordering: reordering)
        return replay.run(try #require(replay.lives(of: node).dropFirst(life).first), until: frame)
    }

    @Test func sendsWhatTheKernelsSent() throws {
        var table = try ReplayTable(dialect: Self.table)
        let isRenewing = ProcessInfo.processInfo.environment["RINGBRIDGE_RENEW_REPLAYS"] == "1"
        for name in Self.names {
            let replay = try Self.replay(name)
            // In 11, node 3 comes back as a proxy.
            let lives = Self.kernels(name).flatMap { replay.lives(of: $0).prefix(name.hasPrefix("11") ? 1 : .max) }
            let earlier = table.results(of: name)
            let results = lives.map { life in
                var result = replay.run(life).result
                if result.differences > 0 { result.reason = earlier.first { $0.role == result.role }?.reason ?? "" }
                return result
            }
            if isRenewing { table.renew(name, with: results) }
            #expect(!results.isEmpty && results == table.results(of: name), "\(name) differs from \(table.file)")
        }
        guard isRenewing else { return }
        try table.text.write(toFile: table.file, atomically: true, encoding: .utf8)
        try ReplayPage.renew(table.totals(of: Self.table))
    }

    @Test func aPayloadOf1000BytesCrashesEveryListener() throws {
        for node in [1, 2, 3] as [UInt32] {
            let outcome = try Self.run("12b-bridge-payload-1000", node: node)
            #expect(outcome.events.contains { if case .left(.panic) = $0 { true } else { false } })
        }
    }

    /// Node 1 gives way to node 2, and waits for it until the NOMINATE in frame 849.
    @Test func aMasterThatGaveWayWaitsForever() throws {
        var datagrams = try TestSupport.datagrams(of: "kernel/13-bridge-killed-deadlock.pcap")
        datagrams.removeAll { $0.frame >= 849 }
        let replay = KernelReplay(name: "13", datagrams: datagrams)
        #expect(replay.run(try #require(replay.lives(of: 1).first)).state == .transition)
        let events = try Self.run("13-bridge-killed-deadlock", node: 1).events
        #expect(events.contains { if case .transitionEnded(generation: 48) = $0 { true } else { false } })
    }

    /// Frame 42 is the last proxy's LEAVE. A minute later, frame 43 is a JOINACK WAIT.
    @Test func aKernelWaitsForAnAnswerUntilItGetsOne() throws {
        let states = try Self.run("14-bridge-last-node-restarts", node: 1, life: 1, until: 45).events.compactMap { event in
            if case .state(let state) = event { state } else { nil }
        }
        #expect(states == [.starting, .joining, .joinWait, .left])
    }

    @Test(arguments: [true, false]) func aStaleAcknowledgementCostsAHealthyNode(isReordered: Bool) throws {
        let outcome = try Self.run("17-bridge-cut-off-node-expelled", node: 3, reordering: isReordered)
        let reasons = outcome.events.compactMap { event in
            if case .memberDown(let member, let reason) = event, member.id == 4 { reason } else { nil }
        }
        #expect((reasons.first == .noResponse) == isReordered)
    }
}
