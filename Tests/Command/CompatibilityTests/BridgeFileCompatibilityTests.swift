import EngineKit
import Foundation
import LinuxRuntime
import Logging
import Sides
import TestSupport
import Testing

@testable import BridgeProgram
@testable import BridgeStandby
@testable import BridgeStatusAPI

/// What a released bridge left on a node of a real cluster, and what it sent to its standby.
@Suite(.slow) struct BridgeFileCompatibilityTests {
    private static let releases = Release.having("bridge")

    @Test(arguments: releases) func theFencingRecordIsReadAndWrittenWhole(_ release: Release) throws {
        let folder = try TemporaryFolder()
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let memory = try #require(FencingFile(besideState: "\(release.folder)/bridge/state", logger: logger).read())
        let file = FencingFile(besideState: "\(folder.path)/state", logger: logger)
        file.save(memory)
        file.flush()
        let written = try JSONValue(try String(contentsOfFile: "\(folder.path)/state.fencing", encoding: .utf8))
        let released = try JSONValue(try release.text(of: "bridge/state.fencing"))
        #expect(written.difference(from: released) == nil)
    }

    @Test(arguments: releases) func theTermIsRead(_ release: Release) throws {
        let folder = try TemporaryFolder()
        let file = try TenureFile(besideState: "\(release.folder)/bridge/state", adminSocket: "\(folder.path)/socket")
        let tenure = try file.read()?.tenure
        #expect(tenure?.hasStarted == true)
        #expect(tenure?.isPaired == true)
    }

    @Test(arguments: Release.having("bridge/resume-state")) func theResumeStateIsRead(_ release: Release) throws {
        let released = try release.bytes(of: "bridge/resume-state")
        let state = ResumeState(bytes: released)
        #expect(state != nil)
    }

    @Test(arguments: Release.having("bridge/resume-memory")) func theCheckpointIsRead(_ release: Release) throws {
        let folder = try TemporaryFolder()
        let file = try StateFile(path: "\(folder.path)/state")
        let memory = try release.bytes(of: "bridge/resume-memory")
        try #require(memory.count == StateFile.annexSize)
        file.annex.copyMemory(from: memory, byteCount: memory.count)
        let state = ResumeRecord(in: file).read(at: Instant(nanoseconds: 0))?.state
        let checkpoint = try release.bytes(of: "bridge/checkpoint")
        #expect(state?.checkpointBytes == checkpoint)
    }

    @Test(arguments: releases) func nothingOfThePairsStatusIsLost(_ release: Release) throws {
        let old = try release.text(of: "bridge/status.json")
        let new = try JSONValue(try StatusCoding.encode(try StatusCoding.decode(Data(old.utf8))))
        #expect(new.difference(from: try JSONValue(old)) == nil)
    }

    @Test(arguments: releases) func theHeartbeatIsUnderstood(_ release: Release) throws {
        let heartbeat = try readWhole("bridge/heartbeat", of: release)
        #expect(heartbeat.briefing != nil)
    }

    @Test(arguments: Release.having("bridge/role-swap")) func aRoleSwapKeepsTheCheckpoint(_ release: Release) throws {
        let heartbeat = try readWhole("bridge/role-swap", of: release)
        let parcel = try #require(heartbeat.parcel)
        let checkpoint = try #require(parcel.checkpoint)
        var state = ResumeState(bytes: parcel.state)
        state?.checkpointBytes = checkpoint
        #expect(state?.progress != nil)
    }

    private func readWhole(_ name: String, of release: Release) throws -> PairHeartbeat {
        struct Content: Decodable { var pair: [String] }
        let datagram = try release.bytes(of: name)
        let pair = try JSONDecoder().decode(Content.self, from: Data(text(in: datagram).utf8)).pair
        let codec = try PairCodec(key: try release.bytes(of: "bridge/authkey"), pair: pair)
        let opened = datagram.withUnsafeBytes { codec.open($0) }
        let heartbeat = try #require(opened)
        // An optional key that has been renamed would merely be ignored.
        let old = try JSONValue(text(in: datagram))
        let new = try JSONValue(text(in: try codec.seal(heartbeat)))
        #expect(new.missingKeys(of: old) == [])
        return heartbeat
    }

    /// The JSON between the envelope's header and its HMAC.
    private func text(in datagram: [UInt8]) -> String {
        String(decoding: datagram.dropFirst(4).dropLast(32), as: UTF8.self)
    }
}
