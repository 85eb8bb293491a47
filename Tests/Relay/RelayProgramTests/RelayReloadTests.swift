import Configuration
import EngineKit
import Foundation
import RelayConfiguration
import RelayStatusAPI
import RingRelay
import TestSupport
import Testing

@testable import RelayProgram

/// The settings that a relay uses after its files have been edited or removed.
@Suite struct RelayReloadTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func setup(
        nodes: [Int] = [1, 2, 3],
        token: Int = 3000,
        newPort: Int = 5406,
        key: UInt8 = 1,
        oldCoefficient: Int = 0
    ) throws
        -> RelaySetup
    {
        let keyFile = "\(folder.path)/authkey"
        _ = FileManager.default.createFile(
            atPath: keyFile,
            contents: Data(repeating: key, count: 128),
            attributes: [.posixPermissions: 0o600]
        )
        let list = nodes.map { "node {\nnodeid: \($0)\nname: node\($0)\nring0_addr: 10.0.0.\($0)\n}\n" }.joined()
        let paths = try [("old", 5405), ("new", newPort)].map { name, port in
            let totem =
                "version: 2\ntransport: udpu\nkeyfile: \(keyFile)\ntoken: \(token)\ntoken_coefficient: \(name == "old" ? oldCoefficient : 0)\n"
            return try folder.write(
                "\(name).conf",
                "totem {\n\(totem)interface {\nmcastport: \(port)\n}\n}\nnodelist {\n\(list)}\n"
            )
        }
        var inputs = try RelayInputs(old: paths[0], new: paths[1])
        let settings = try RelaySettings(&inputs)
        return RelaySetup(saved: SavedRelay(inputs, settings, node: 1), settings: settings, node: settings.nodes[0])
    }

    private func reload(
        to edited: RelaySetup,
        from running: RelaySetup,
        ring: RingWatch.State? = .running(members: [1, 2, 3])
    )
        -> RelayReload
    {
        RelayReload(.usable(edited.saved.inputs, edited.settings), of: running, ring: ring)
    }

    @Test func savedInputsNeedNoFile() throws {
        let running = try setup()
        #expect(running.saved.inputs.isCurrent)
        var saved = try JSONDecoder().decode(SavedRelay.self, from: try JSONEncoder().encode(running.saved))
        _ = try setup(key: 2)
        #expect(!saved.inputs.isCurrent)
        for name in ["old.conf", "new.conf", "authkey"] {
            try FileManager.default.removeItem(atPath: "\(folder.path)/\(name)")
        }
        #expect(try RelaySettings(&saved.inputs) == running.settings)
    }

    @Test(arguments: [200, 2000, 9000]) func theGuardFollowsTheRunningTimeouts(token: Int64) throws {
        let files = try setup()
        let running = RunningTimeouts.timeouts(
            in: "runtime.config.totem.token (u32) = \(token)\nruntime.config.totem.consensus (u32) = 3600\n"
        )
        let timeouts = RelayReload(nil, of: files, ring: .running(members: [1, 2]), running: running).saved.timeouts
        #expect(
            timeouts.forGuard == GuardTimeouts(token: .milliseconds(min(token, 3000)), consensus: .milliseconds(3600))
        )
        #expect(timeouts.token == .milliseconds(max(token, 3000)))
        #expect(RelayReload(nil, of: files, ring: nil, running: running).saved.timeouts == files.saved.timeouts)
    }

    @Test func anAddedNodeIsFollowedByARestart() throws {
        let (running, edited) = (try setup(), try setup(nodes: [1, 2, 3, 4]))
        let reload = reload(to: edited, from: running)
        #expect(
            reload.restarts && reload.settings == edited.settings && reload.saved.inputs == edited.saved.inputs
                && reload.problem == nil
        )
    }

    @Test func aNodeIsFollowedAlthoughItMakesTheTimeoutsDiffer() throws {
        let (running, edited) = (try setup(nodes: [1, 2], oldCoefficient: 650), try setup(oldCoefficient: 650))
        let beside = reload(to: edited, from: running, ring: .running(members: [1, 2]))
        #expect(
            beside.restarts && beside.settings.nodes.count == 3 && beside.problem?.contains("token timeout") == true
        )
        #expect(RelayReload(nil, of: edited, ring: .withoutToken).problem == beside.problem)
        // Without a daemon the relay would not start again.
        #expect(!reload(to: edited, from: running, ring: nil).restarts)
    }

    @Test func aRemovedNodeIsKeptUntilItHasLeft() throws {
        let (running, edited) = (try setup(), try setup(nodes: [1, 2]))
        let early = reload(to: edited, from: running)
        #expect(
            !early.restarts && early.saved.inputs == running.saved.inputs && early.problem?.contains("node3") == true
        )
        #expect(!reload(to: edited, from: running, ring: .running(members: nil)).restarts)
        #expect(reload(to: edited, from: running, ring: .running(members: [1, 2])).restarts)
    }

    /// corosync may not have reloaded the file yet.
    @Test(arguments: [1000, 20_000]) func theGuardKeepsToTheShorterTimeout(_ token: Int) throws {
        let running = try setup()
        let reload = reload(to: try setup(token: token), from: running)
        #expect(!reload.restarts && reload.problem == nil)
        #expect(reload.saved.timeouts.forGuard.limit == .milliseconds(Int64(min(token, 3000) * 14 / 10)))
        #expect(reload.saved.timeouts.token == .milliseconds(Int64(max(token, 3000))))
    }

    @Test func aMistypedTimeoutDoesNotMakeTheGuardHasty() throws {
        let running = try setup()
        let edit = RelayFileWatch.Edit.unusable(
            "",
            timeouts: .init(token: .milliseconds(30), consensus: .milliseconds(36))
        )
        #expect(
            RelayReload(edit, of: running, ring: .withoutToken).saved.timeouts.forGuard.limit == .milliseconds(1400)
        )
    }

    @Test func aPortOrKeyIsFollowedOnlyWithoutADaemon() throws {
        let running = try setup()
        for edited in [try setup(newPort: 5410), try setup(key: 2)] {
            let beside = reload(to: edited, from: running)
            #expect(
                !beside.restarts && beside.saved == running.saved && beside.problem?.contains("undo the change") == true
            )
            #expect(reload(to: edited, from: running, ring: nil).restarts)
        }
    }

    @Test func filesThatDisagreeAreReportedAndNotUsed() throws {
        let running = try setup()
        let timeouts = SavedRelay.Timeouts(token: .seconds(1), consensus: .seconds(2))
        let reload = RelayReload(.unusable("the token differs", timeouts: timeouts), of: running, ring: .withoutToken)
        #expect(reload.saved.inputs == running.saved.inputs && reload.problem?.hasSuffix("the token differs") == true)
        #expect(reload.saved.timeouts.forGuard.limit == .milliseconds(1400))
    }

    @Test func aCompletionRecordBelongsToOnePairOfFiles() throws {
        let text =
            #"{"phase":"committed","round":2,"upgrade":{"new":"udpu 5406","nodes":["10.0.0.1"],"old":"udpu 5405"},"version":1}"#
        let record = try JSONDecoder().decode(CompletionRecord.self, from: Data(text.utf8))
        #expect(record.completion == RelayCompletion(round: 2, phase: .committed))
        func belongs(_ setup: RelaySetup) throws -> Bool {
            record.upgrade.isSame(as: try CompletionRecord.Upgrade(setup.saved.inputs))
        }
        #expect(try belongs(setup()) && belongs(setup(nodes: [1, 2, 3, 4], token: 9000)))
        #expect(try !belongs(setup(newPort: 5410)) && !belongs(setup(nodes: [5, 6])))
    }
}
