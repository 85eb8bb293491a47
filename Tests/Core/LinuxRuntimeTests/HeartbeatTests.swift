import EngineKit
import Foundation
import TestSupport
import Testing
import WireFormat

@testable import LinuxRuntime

@Suite struct HeartbeatTests {
    private let start = Instant(nanoseconds: 5_000_000_000)

    @Test(arguments: ["10.0.0.1", "fd00::1:2"]) func theWatcherReadsWhatTheRelayWrites(_ address: String) throws {
        let folder = try TemporaryFolder()
        let (relay, watcher) = (try Heartbeat(path: folder.path + "/beat"), try Heartbeat(path: folder.path + "/beat"))
        #expect(watcher.watchdogTimeout == nil && watcher.details == nil && !relay.isOwn)
        let daemon = Endpoint(try #require(IPAddress(address)), 5406)
        let details = Heartbeat.Details(limit: .seconds(2), started: 77, isStandIn: true, daemon: daemon)
        relay.beat(at: start)
        relay.claim(details)
        relay.expect(within: .milliseconds(600))
        #expect(
            watcher.lastBeat == start && watcher.watchdogTimeout == .milliseconds(600) && watcher.details == details
        )
        #expect(watcher.process == getpid() && relay.isOwn)
        relay.expect(within: nil)
        #expect(watcher.watchdogTimeout == nil)
    }

    @Test func aProcessIsKilledOnlyIfItIsTheOneThatWasMeant() throws {
        let child = try ChildProcess("/bin/sleep", ["600"])
        let started = try #require(HostProcesses.startTime(of: child.processID))
        #expect(!HostProcesses.kill(child.processID, startedAt: started + 1) && HostProcesses.exists(child.processID))
        #expect(HostProcesses.kill(child.processID, startedAt: started))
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
        (try? String(contentsOfFile: "/proc/self/comm", encoding: .utf8))?.split(separator: "\n").first.map(String.init)
            ?? ""
    }
}
