import EngineKit
import Foundation
import TestSupport
import Testing

@testable import HostRuntime

@Suite struct HeartbeatTests {
    private let start = Instant(nanoseconds: 5_000_000_000)

    @Test func silenceIsOverdueOnlyWhereItDoesHarm() throws {
        let folder = try TemporaryFolder()
        let (relay, watcher) = (try Heartbeat(path: folder.path + "/beat"), try Heartbeat(path: folder.path + "/beat"))
        #expect(watcher.overdue(at: start) == nil && !watcher.isRecent(at: start, within: .seconds(9)))
        #expect(!watcher.isExpected)
        relay.expect(within: .milliseconds(600), at: start)
        #expect(watcher.isExpected)
        #expect(watcher.overdue(at: start + .milliseconds(600)) == nil)
        #expect(watcher.overdue(at: start + .milliseconds(700)) == .milliseconds(700))
        relay.beat(at: start + .milliseconds(500))
        #expect(watcher.overdue(at: start + .milliseconds(700)) == nil)
        #expect(watcher.isRecent(at: start + .seconds(1), within: .seconds(1)))
        #expect(!watcher.isRecent(at: start + .seconds(2), within: .seconds(1)))
        relay.expect(within: nil, at: start)
        #expect(watcher.overdue(at: start + .seconds(99)) == nil && watcher.isRecent(at: start + .seconds(99), within: .seconds(1)))
    }

    @Test func tellsWhetherSomebodyWatches() throws {
        let folder = try TemporaryFolder()
        let (relay, watcher) = (try Heartbeat(path: folder.path + "/beat"), try Heartbeat(path: folder.path + "/beat"))
        #expect(!relay.isWatched(at: start))
        watcher.watch(at: start)
        #expect(relay.isWatched(at: start + .milliseconds(900)) && !relay.isWatched(at: start + .seconds(2)))
    }

    /// By name, and in this network only.
    @Test func findsProcessesOfThisHost() {
        let own = HostProcesses.named(["no such program", "systemd", ownName()])
        #expect(own.contains { $0.id == getpid() })
    }

    private func ownName() -> String {
        (try? String(contentsOfFile: "/proc/self/comm", encoding: .utf8))?.split(separator: "\n").first.map(String.init) ?? ""
    }
}
