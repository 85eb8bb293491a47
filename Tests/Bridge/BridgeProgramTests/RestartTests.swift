import EngineKit
import Glibc
import LinuxRuntime
import Sides
import TestSupport
import Testing

@testable import BridgeProgram

@Suite struct RestartTests {
    @Test func eachCaptureWithPacketsIsKept() throws {
        let folder = try TemporaryFolder()
        for size in [30, 24, 40] {
            try FormerCapture.setAside(try folder.write("all.pcap", String(repeating: "x", count: size)))
        }
        let sizes = ["", ".1", ".2", ".3"].map { try? SmallFile.read("\(folder.path)/all.pcap\($0)").count }
        #expect(sizes == [nil, 30, 40, nil])
    }

    private func state(of cluster: String) -> ResumeState {
        BridgeEngine(configuration: BridgeEngineConfiguration(clusterName: cluster, nodes: []), seed: 1).resumeState
    }

    @Test func theRecordHasTheLastRevisionAndAgesUntilItIsConfirmed() throws {
        let folder = try TemporaryFolder()
        let file = try StateFile(path: "\(folder.path)/state")
        let record = ResumeRecord(in: file)
        let now = Instant.zero + .seconds(100)
        #expect(record.read(at: now) == nil)
        record.store(state(of: "alpha"), revision: 1)
        record.confirm(at: now)
        record.store(state(of: "beta"), revision: 2)
        record.store(state(of: "gamma"), revision: 2)
        let found = try #require(ResumeRecord(in: file).read(at: now + .seconds(2)))
        #expect(found.state == state(of: "beta") && found.age == .seconds(2))
        record.discard()
        #expect(record.read(at: now) == nil)
        withExtendedLifetime(folder) {}
    }

    @Test func theLogHasItsLastContentUntilTheFileIsClosed() throws {
        let folder = try TemporaryFolder()
        func contents(of file: StateFile) throws -> [[UInt8]] {
            var found: [[UInt8]] = []
            try file.log().read {
                found.append(Array($0))
                return false
            }
            return found
        }
        do {
            let file = try StateFile(path: "\(folder.path)/state")
            for content: [UInt8] in [[1, 2, 3], [4], [5, 6]] {
                try content.withUnsafeBytes { try file.log().replace(with: $0) }
                try content.withUnsafeBytes { try file.log().append($0) }
                #expect(try contents(of: file) == [content + content])
            }
        }
        #expect(try contents(of: StateFile(path: "\(folder.path)/state")) == [])
    }

    @Test func theWatchdogIsFedOnlyIfSystemdWatchesThisProcess() throws {
        let folder = try TemporaryFolder()
        let path = "\(folder.path)/notify"
        let systemd = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(systemd) }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
        let result = withUnsafeBytes(of: address) {
            bind(systemd, $0.assumingMemoryBound(to: sockaddr.self).baseAddress, socklen_t($0.count))
        }
        try #require(result == 0)

        let variables = ["NOTIFY_SOCKET": path, "WATCHDOG_USEC": "1500000", "WATCHDOG_PID": "\(getpid())"]
        var watchdog = try #require(ServiceWatchdog { variables[$0] })
        let notifications = ([0, 249, 250] as [Int64]).map { time in
            watchdog.advance(to: Instant.zero + .milliseconds(time))
            var buffer = [UInt8](repeating: 0, count: 64)
            let count = recv(systemd, &buffer, buffer.count, 0)
            return String(decoding: buffer.prefix(max(0, count)), as: UTF8.self)
        }
        #expect(notifications == ["WATCHDOG=1", "", "WATCHDOG=1"])
        for name in ["WATCHDOG_USEC", "WATCHDOG_PID"] {
            #expect(ServiceWatchdog { $0 == name ? "0" : variables[$0] } == nil)
        }
        withExtendedLifetime(folder) {}
    }
}
