import Captures
import EngineKit
import Foundation
import Logging
import TestSupport
import Testing
import WireFormat

@testable import ClusterTransport

@Suite struct FlightRecorderTests {
    private let folder: TemporaryFolder
    private let source = Endpoint(LoopbackDatagrams.loopback(1), 5405)
    private let target = Endpoint(LoopbackDatagrams.loopback(2), 6809)
    private let start = Instant(nanoseconds: 1_000_000_000)

    init() throws { folder = try TemporaryFolder() }

    private func recorder(_ change: (inout FlightRecorder.Limits) -> Void = { _ in }) -> FlightRecorder {
        var limits = FlightRecorder.Limits()
        change(&limits)
        return FlightRecorder(
            directory: "\(folder.path)/recordings",
            name: "alpha",
            limits: limits,
            logger: Logger(label: "test")
        )
    }

    private func fill(_ recorder: FlightRecorder, _ numbers: Range<Int>) {
        for number in numbers {
            Array("\(number) \(String(repeating: "x", count: 1000))".utf8).withUnsafeBytes {
                recorder.add($0, from: source, to: target, time: Int64(number) * 1000)
            }
        }
    }

    /// The file that follows `earlier`.
    private func file(of recorder: FlightRecorder, after earlier: String? = nil) throws -> String {
        for _ in 0..<3000 {
            if let path = recorder.latestFile, path != earlier { return path }
            usleep(10_000)
        }
        return try #require(nil, "no file within 30 s")
    }

    private func numbers(in path: String) throws -> [Int] {
        try CaptureFile.datagrams(atPath: path).map { datagram in
            #expect(datagram.source == source && datagram.destination == target)
            return try #require(
                Int(String(decoding: datagram.payload.prefix { $0 != UInt8(ascii: " ") }, as: UTF8.self))
            )
        }
    }

    @Test func theLastPacketsAreInTheFile() throws {
        let recorder = recorder { $0.memory = 320_000 }
        fill(recorder, 0..<1000)
        recorder.record("request", at: start)
        // Packets that arrive in the meantime do not change the file.
        fill(recorder, 1000..<3000)
        let path = try file(of: recorder)
        let found = try numbers(in: path)
        #expect(found.last == 999)
        #expect(found == Array(1000 - found.count..<1000))
        #expect((200...320).contains(found.count))
        #expect(path.hasPrefix("\(folder.path)/recordings/alpha-request-") && path.hasSuffix(".pcapng"))
    }

    @Test func anEventIsWrittenWithWhatFollows() throws {
        let recorder = recorder()
        fill(recorder, 0..<10)
        recorder.note("new-ring", at: start)
        recorder.note("lost-proxy", at: start + .seconds(1))
        #expect(recorder.nextDeadline == start + .seconds(5))
        recorder.advance(to: start + .seconds(4))
        fill(recorder, 10..<20)
        recorder.advance(to: start + .seconds(5))
        #expect(try numbers(in: try file(of: recorder)) == Array(0..<20))
        recorder.note("new-ring", at: start + .seconds(64))
        #expect(recorder.nextDeadline == nil)
        recorder.note("new-ring", at: start + .seconds(65))
        #expect(recorder.nextDeadline == start + .seconds(70))
    }

    private func waitForWriter(_ recorder: FlightRecorder) throws {
        for _ in 0..<6000 where recorder.isWriting { usleep(10_000) }
        try #require(!recorder.isWriting)
    }

    /// Each packet is appended once, even across buffer segments, and only while the file is open.
    @Test func anOpenFileGrows() throws {
        let recorder = recorder { $0.memory = 320_000 }
        fill(recorder, 0..<10)
        recorder.record("ring", at: start, keepingOpen: true)
        var next = 10
        for count in [3, 0, 1, 200, 9, 150, 5] {
            fill(recorder, next..<next + count)
            next += count
            try waitForWriter(recorder)
            recorder.extend(closing: count == 150)
        }
        try waitForWriter(recorder)
        #expect(try numbers(in: try file(of: recorder)) == Array(0..<373))
    }

    @Test func framesKeepTheirLinkTypeAndLength() throws {
        let recorder = recorder()
        let bytes: [UInt8] = [1, 2, 3]
        bytes.withUnsafeBytes {
            recorder.add(CapturedPacket(frame: 1, time: 5, linkType: .linuxCooked, originalLength: 90, bytes: $0))
        }
        recorder.record("ring", at: start)
        let reader = try PacketReader(path: try file(of: recorder))
        let packet = try #require(try reader.next())
        #expect(
            Array(packet.bytes) == [1, 2, 3] && packet.linkType == .linuxCooked && packet.originalLength == 90
                && packet.time == 5
        )
    }

    @Test func theNewFileStaysWhenTheClockWasSetBack() throws {
        try FileManager.default.createDirectory(atPath: "\(folder.path)/recordings", withIntermediateDirectories: false)
        try folder.write("recordings/alpha-ring-29990101T000000Z.pcapng", "")
        let recorder = recorder { $0.files = 1 }
        fill(recorder, 0..<1)
        recorder.record("ring", at: start)
        #expect(try numbers(in: try file(of: recorder)) == [0])
    }

    @Test func olderFilesGo() throws {
        let kept = "\(folder.path)/recordings"
        try FileManager.default.createDirectory(atPath: kept, withIntermediateDirectories: false)
        let older = ["alpha-request-20200101T000000Z.pcapng", "alpha-request-20200102T000000Z.pcapng"]
        let others = [
            "alpha-new-ring-20200101T000000Z.pcapng", "beta-request-20200101T000000Z.pcapng", "alpha-request-notes.txt",
        ]
        for name in older + others { try Data().write(to: URL(fileURLWithPath: "\(kept)/\(name)")) }
        let recorder = recorder()
        fill(recorder, 0..<1)
        recorder.record("request", at: start)
        let new = try #require(try file(of: recorder).split(separator: "/").last.map(String.init))
        #expect(Set(try FileManager.default.contentsOfDirectory(atPath: kept)) == Set(others + [older[1], new]))
    }
}
