import Configuration
import EngineKit
import Foundation
import LinuxRuntime
import RelayConfiguration
import RelayStatusAPI
import TestSupport
import Testing
import WireFormat

@testable import RingRelay

/// What a released relay left on a node of a real cluster.
@Suite(.slow) struct RelayFileCompatibilityTests {
    private static let releases = Release.having("relay/completion.json")

    @Test(arguments: releases) func theCompletionRecordIsReadAndWrittenWhole(_ release: Release) throws {
        let text = try release.text(of: "relay/completion.json")
        let record = try JSONDecoder().decode(CompletionRecord.self, from: Data(text.utf8))
        #expect(record.completion.phase == .committed)
        let written = try JSONEncoder().encode(CompletionRecord(record.completion, of: record.upgrade))
        #expect(try JSONValue(String(decoding: written, as: UTF8.self)) == JSONValue(text))
    }

    @Test(arguments: releases) func theSavedInputsGiveSettings(_ release: Release) throws {
        struct Saved: Decodable {
            var inputs: RelayInputs
            var node: UInt32
        }
        let text = try release.text(of: "relay/relay-settings.json")
        var saved = try JSONDecoder().decode(Saved.self, from: Data(text.utf8))
        let written = String(decoding: try JSONEncoder().encode(saved.inputs), as: UTF8.self)
        #expect(try JSONValue(written).difference(from: try #require(try JSONValue(text)["inputs"])) == nil)
        // Neither the files nor the key exist here.
        let settings = try RelaySettings(&saved.inputs)
        #expect(settings.nodes.map(\.id).contains(saved.node))
        #expect(settings.newSecurity != nil)
    }

    @Test(arguments: releases) func theHeartbeatKeepsItsDetails(_ release: Release) throws {
        let folder = try TemporaryFolder()
        let released = try release.bytes(of: "relay/relay.beat")
        try Data(released).write(to: URL(fileURLWithPath: "\(folder.path)/released"))
        let details = try #require(try Heartbeat(path: "\(folder.path)/released").details)
        #expect(details.daemon.port == 5406)
        try Heartbeat(path: "\(folder.path)/new").claim(details)
        let written = [UInt8](try Data(contentsOf: URL(fileURLWithPath: "\(folder.path)/new")))
        let afterPIDs = 48
        #expect(written.dropFirst(afterPIDs).starts(with: released.dropFirst(afterPIDs)))
    }

    @Test(arguments: releases) func theGreetingsExtensionKeepsItsBytes(_ release: Release) throws {
        let line = try #require(try release.lines(of: "relay/greeting.txt").first)
        let released = Array(try bytes(hexadecimal: line).dropFirst(GreetingExtension.offset))
        try #require(!released.isEmpty)
        var fields = try released.withUnsafeBytes { try GreetingExtension(reading: $0) }
        var effects = RelayEffects()
        let range = try effects.keep(&fields)
        #expect(effects.withBytes(range) { Array($0.prefix(released.count)) } == released)
    }
}
