import Foundation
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
        let records = FencingFile(besideState: "\(release.folder)/bridge/state", logger: logger).read()
        let file = FencingFile(besideState: "\(folder.path)/state", logger: logger)
        file.save(records)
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

    @Test(arguments: releases) func nothingOfThePairsStatusIsLost(_ release: Release) throws {
        let old = try release.text(of: "bridge/status.json")
        let new = try JSONValue(try StatusCoding.encode(try StatusCoding.decode(Data(old.utf8))))
        #expect(new.difference(from: try JSONValue(old)) == nil)
    }

    @Test(arguments: releases) func theHeartbeatIsUnderstood(_ release: Release) throws {
        struct Content: Decodable { var pair: [String] }
        let datagram = try release.bytes(of: "bridge/heartbeat")
        let pair = try JSONDecoder().decode(Content.self, from: Data(text(in: datagram).utf8)).pair
        let codec = try PairCodec(key: try release.bytes(of: "bridge/authkey"), pair: pair)
        let opened = datagram.withUnsafeBytes { codec.open($0) }
        let heartbeat = try #require(opened)
        #expect(heartbeat.briefing != nil)
        // An optional key that has been renamed would merely be ignored.
        let old = try JSONValue(text(in: datagram))
        let new = try JSONValue(text(in: try codec.seal(heartbeat)))
        #expect(new.missingKeys(of: old) == [])
    }

    /// The JSON between the envelope's header and its HMAC.
    private func text(in datagram: [UInt8]) -> String {
        String(decoding: datagram.dropFirst(4).dropLast(32), as: UTF8.self)
    }
}
