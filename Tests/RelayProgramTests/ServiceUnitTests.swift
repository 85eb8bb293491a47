import Foundation
import Testing

/// Settings of the packaged systemd units on which the safety of a node depends.
@Suite struct ServiceUnitTests {
    private static let directory = URL(filePath: #filePath).appending(path: "../../../packaging/systemd").standardized

    /// The words that `key` is set to in `section` of the unit or drop-in `file`.
    private func values(of key: String, in section: String, of file: String) throws -> [Substring] {
        let lines = try String(contentsOf: Self.directory.appending(path: file), encoding: .utf8).split(separator: "\n")
        let settings = lines.drop { $0 != "[\(section)]" }.dropFirst().prefix { !$0.hasPrefix("[") }
        return settings.filter { $0.hasPrefix("\(key)=") }.flatMap { $0.dropFirst(key.count + 1).split(separator: " ") }
    }

    /// A restarted Pacemaker starts corosync too. SBD then turns healthy, and the node survives although it counts as fenced.
    @Test func systemdDoesNotRestartAPacemakerThatTheGuardKilled() throws {
        #expect(try values(of: "Restart", in: "Service", of: "pacemaker-ringbridge.conf") == ["no"])
    }

    /// Older systemd versions do not list `clone3` and `epoll_pwait2`. glibc and the event loop fall back only on ENOSYS.
    @Test func filteredSystemCallsLookUnimplemented() throws {
        let units = try FileManager.default.contentsOfDirectory(atPath: Self.directory.path).filter { $0.hasSuffix(".service") }
        try #require(!units.isEmpty)
        for unit in units { #expect(try values(of: "SystemCallErrorNumber", in: "Service", of: unit) == ["ENOSYS"], "\(unit)") }
    }

    /// Without the node's address they exit with status 2, after which systemd does not restart them.
    @Test(arguments: ["ringbridge-guard.service", "ringbridge-relay.service", "ringbridge-bridge@.service"])
    func servicesThatNeedAnAddressWaitForTheNetwork(_ unit: String) throws {
        for key in ["Wants", "After"] { #expect(try values(of: key, in: "Unit", of: unit).contains("network-online.target"), "\(key)") }
    }
}
