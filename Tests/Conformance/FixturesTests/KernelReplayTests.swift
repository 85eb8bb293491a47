import Captures
import CmanNode
import DaemonReplay
import Foundation
import TestSupport
import Testing

/// The simulator's kernel profile in the roles of the recorded kernels (docs/internals/replay.md#the-kernel-module).
@Suite struct KernelReplayTests {
    static let table = "cman-kernel"

    static let names = [
        "01-form-join-leave", "02-messages", "03-barriers", "04-reconfigure-kill", "05-service-groups",
        "06-fence-domain", "07-dlm-locks",
        "07b-dlm0-locks", "08-dlm-recovery", "08b-dlm0-recovery", "09-ringbridge-node", "10-ringbridge-node-first",
        "11-bridge-groups-upgrade", "12-payload-731", "12b-bridge-payload-1000", "13-bridge-killed-deadlock",
        "14-bridge-last-node-restarts", "15-bridge-node-dies-fenced", "16-bridge-stopped",
        "17-bridge-cut-off-node-expelled",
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

    /// Races whose outcome differs from the order at the switch.
    private static func races(_ name: String, node: UInt32) -> [KernelReplay.Race] {
        switch (name.prefix(3), node) {
        // The node had just booted, and read a HELLO only after the JOINACK.
        case ("06-", 3): [.read(128, after: 130)]
        // The killed node's ACK and LEAVE arrived before the thread had marked it as dead.
        case ("09-", 2): [.stalled(521...523)]
        // The NODEDOWN was acknowledged before the thread had read the KILL.
        case ("09-", 3): [.stalled(711...716)]
        // A program sent before the thread had read the STARTTRANS.
        case ("11-", 1): [.stalled(2164...2168)]
        // A program sent to node 3 before the thread had read its LEAVE.
        case ("16-", 2): [.stalled(17...20)]
        // The older acknowledgement came last.
        case ("17-", 3): [.read(11, after: 12)]
        default: []
        }
    }

    private static func replay(_ name: String) throws -> KernelReplay {
        KernelReplay(name: name, datagrams: try TestSupport.datagrams(of: "kernel/\(name).pcap"))
    }

    private static func run(_ name: String, node: UInt32, life: Int = 0, until frame: Int = 0, reordering: Bool = true)
        throws
        -> KernelReplay.Outcome
    {
        let replay = try replay(name)
        let life = try #require(replay.lives(of: node).dropFirst(life).first)
        return replay.run(life, until: frame, races: reordering ? races(name, node: node) : [])
    }

    @Test(.slow) func sendsWhatTheKernelsSent() throws {
        var table = try ReplayTable(dialect: Self.table)
        let isRenewing = ProcessInfo.processInfo.environment["RINGBRIDGE_RENEW_REPLAYS"] == "1"
        for name in Self.names {
            let replay = try Self.replay(name)
            // In 11, node 3 comes back as a proxy.
            let lives = Self.kernels(name).flatMap { replay.lives(of: $0).prefix(name.hasPrefix("11") ? 1 : .max) }
            let results = lives.map { life in
                let outcome = replay.run(life, races: Self.races(name, node: life.node))
                #expect(outcome.result.isWhole, "\(outcome.result.role): \(outcome.differences.prefix(12))")
                return outcome.result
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

    /// Node 1 backs down in favour of node 2, and waits for it until the NOMINATE in frame 849.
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
        let states = try Self.run("14-bridge-last-node-restarts", node: 1, life: 1, until: 45).events.compactMap {
            event in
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
