import EngineKit
import Foundation
import LinuxRuntime
import TestSupport
import Testing
import WireFormat

/// A package upgrade restarts neither the relay nor the guard, so either may later share `relay.beat` with a released
/// version of the other.
@Suite(.slow) struct HeartbeatCompatibilityTests {
    /// A line of `relay/heartbeats.txt`.
    struct Sample {
        var beat: Instant
        /// Nil after a clean stop of the relay.
        var timeout: Interval?
        var watch: Instant
        var content: [UInt8]

        static func all(of release: Release) throws -> [Sample] {
            let samples = try release.rows(of: "relay/heartbeats.txt").map { row in
                let numbers = try row[1...3].map { try #require(Int64($0)) }
                return Sample(
                    beat: Instant(nanoseconds: numbers[0]),
                    timeout: numbers[1] == 0 ? nil : Interval(nanoseconds: numbers[1]),
                    watch: Instant(nanoseconds: numbers[2]),
                    content: try bytes(hexadecimal: row[4])
                )
            }
            try #require(!samples.isEmpty)
            return samples
        }
    }

    @Test(arguments: Release.having("relay/heartbeats.txt"))
    func aReleasedFileIsUnderstood(_ release: Release) throws {
        for sample in try Sample.all(of: release) {
            let folder = try TemporaryFolder()
            let file = URL(fileURLWithPath: "\(folder.path)/relay.beat")
            try Data(sample.content).write(to: file)
            let heartbeat = try Heartbeat(path: file.path)
            #expect(
                heartbeat.watchdogTimeout == sample.timeout && heartbeat.lastBeat == sample.beat
                    && heartbeat.details == nil
            )
            #expect(heartbeat.isWatched(at: sample.watch) && !heartbeat.isWatched(at: sample.watch + .seconds(60)))
            // The released process still has the file mapped.
            #expect(try Data(contentsOf: file).starts(with: sample.content))
        }
    }

    @Test(arguments: Release.having("relay/heartbeats.txt"))
    func theSameBytesAreWritten(_ release: Release) throws {
        for sample in try Sample.all(of: release) {
            let folder = try TemporaryFolder()
            let file = URL(fileURLWithPath: "\(folder.path)/relay.beat")
            let heartbeat = try Heartbeat(path: file.path)
            heartbeat.beat(at: sample.beat)
            heartbeat.claim(
                .init(limit: .seconds(1), started: nil, isStandIn: false, daemon: Endpoint(IPAddress(ipv4: 1), 5406))
            )
            heartbeat.expect(within: sample.timeout)
            heartbeat.watch(at: sample.watch)
            var expected = sample.content
            withUnsafeBytes(of: Int64(getpid())) { expected.replaceSubrange(24..<32, with: $0) }
            #expect(Array(try Data(contentsOf: file).prefix(expected.count)) == expected)
        }
    }
}
