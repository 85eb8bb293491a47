import Captures
import Configuration
import EngineKit
import Foundation
import LinuxRuntime
import Logging
import TestSupport
import Testing
import WireFormat

@testable import ClusterTransport

/// The file system of a capture file can stall, like a pipe without a reader.
@Suite struct PacketRecorderTests {
    /// A capture file that blocks writes until `drain` is called.
    private final class StandingFile {
        let folder: TemporaryFolder
        let path: String
        private let reading: Int32

        init() throws {
            folder = try TemporaryFolder()
            path = "\(folder.path)/standing.pcap"
            try #require(mkfifo(path, 0o600) == 0)
            reading = open(path, O_RDONLY | O_NONBLOCK)
            try #require(reading >= 0)
        }

        deinit { close(reading) }

        /// Reads datagrams until at least `expected` have arrived and no more follow for a moment.
        func drain(atLeast expected: Int) throws -> [[UInt8]] {
            var all: [UInt8] = []
            var buffer = [UInt8](repeating: 0, count: 65_536)
            var watched = pollfd(fd: reading, events: Int16(POLLIN), revents: 0)
            let copy = "\(folder.path)/copy.pcap"
            // The bound only serves to fail instead of hanging.
            let end = MonotonicClock.now() + .seconds(60)
            while true {
                while poll(&watched, 1, 100) > 0 {
                    let count = read(reading, &buffer, buffer.count)
                    guard count > 0 else { break }
                    all += buffer[..<count]
                }
                try Data(all).write(to: URL(fileURLWithPath: copy))
                if let datagrams = try? CaptureFile.datagrams(atPath: copy), datagrams.count >= expected {
                    return datagrams.map { Array($0.payload) }
                }
                try #require(
                    MonotonicClock.now() < end,
                    "\(all.count) bytes came, which are no \(expected) whole datagrams"
                )
            }
        }
    }

    private let source = Endpoint(LoopbackDatagrams.loopback(1), 5405)
    private let target = Endpoint(LoopbackDatagrams.loopback(2), 5405)

    private func payload(_ number: Int) -> [UInt8] { Array("\(number) \(String(repeating: "x", count: 1000))".utf8) }

    /// logrotate renames the file, and the next one begins.
    @Test func aFileThatIsMovedAwayIsFollowedByAnother() throws {
        let folder = try TemporaryFolder()
        let path = "\(folder.path)/alpha.pcap"
        let recorder = try PacketRecorder(path: path, direction: .all, logger: Logger(label: "test"))
        func record(_ number: Int) throws {
            payload(number).withUnsafeBytes { recorder.received($0, from: source, at: target) }
            let end = MonotonicClock.now() + .seconds(20)
            while ((try? CaptureFile.datagrams(atPath: path)) ?? []).isEmpty {
                try #require(MonotonicClock.now() < end, "datagram \(number) is not recorded")
                usleep(10_000)
            }
        }
        try record(1)
        try FileManager.default.moveItem(atPath: path, toPath: path + ".1")
        try record(2)
        #expect(try CaptureFile.datagrams(atPath: path + ".1").map { Array($0.payload) } == [payload(1)])
        #expect(try CaptureFile.datagrams(atPath: path).map { Array($0.payload) } == [payload(2)])
    }

    @Test func aFrozenFileSystemStopsNobody() throws {
        let file = try StandingFile()
        let recorder = try PacketRecorder(path: file.path, direction: .all, logger: Logger(label: "test"))
        // Nothing is read until the loop has ended, so a recorder that blocked would hang here.
        for number in 0..<1000 { payload(number).withUnsafeBytes { recorder.received($0, from: source, at: target) } }
        #expect(try file.drain(atLeast: 1000) == (0..<1000).map(payload))
    }

    @Test func whatFindsNoRoomIsLostAndTheRestIsNot() throws {
        let file = try StandingFile()
        let queue = try RecordingQueue(limit: 300_000)
        try queue.begin(CaptureWriter(path: file.path), logger: Logger(label: "test"))
        for number in 0..<1000 { payload(number).withUnsafeBytes { queue.add($0, from: source, to: target, time: 0) } }
        let first = try file.drain(atLeast: 250)
        #expect(first.count < 1000)
        #expect(first.prefix(250) == (0..<250).map(payload)[...])
        payload(1000).withUnsafeBytes { queue.add($0, from: source, to: target, time: 0) }
        queue.finish()
    }
}
