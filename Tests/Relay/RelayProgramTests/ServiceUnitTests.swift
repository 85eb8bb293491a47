import Foundation
import Testing

/// Settings of the packaged systemd units on which the safety of a node depends.
@Suite struct ServiceUnitTests {
    private static let directory = URL(filePath: #filePath).appending(path: "../../../../packaging/systemd")
        .standardized

    /// The words that `key` is set to in `section` of the unit or drop-in `file`.
    private func values(of key: String, in section: String, of file: String) throws -> [Substring] {
        let lines = try String(contentsOf: Self.directory.appending(path: file), encoding: .utf8).split(separator: "\n")
        let settings = lines.drop { $0 != "[\(section)]" }.dropFirst().prefix { !$0.hasPrefix("[") }
        return settings.filter { $0.hasPrefix("\(key)=") }.flatMap { $0.dropFirst(key.count + 1).split(separator: " ") }
    }

    @Test func corosyncDoesNotStartWhileTheLatchIsSet() throws {
        #expect(
            try values(of: "AssertPathExists", in: "Unit", of: "corosync-ringbridge.conf") == [
                "!/run/ringbridge/fence-required"
            ]
        )
    }

    /// A relay's first start waits for the guard.
    @Test func theGuardWaitsForNothingThatWaitsForTheRelay() throws {
        let (relay, guardian) = ("ringbridge-relay.service", "ringbridge-guard.service")
        #expect(try values(of: "Wants", in: "Unit", of: relay).contains(guardian[...]))
        for key in ["After", "Requires", "Requisite", "BindsTo"] {
            #expect(try values(of: key, in: "Unit", of: guardian) == [], "\(key)")
        }
        #expect(try values(of: "ExecStartPre", in: "Service", of: guardian) == [])
        for unit in try FileManager.default.contentsOfDirectory(atPath: Self.directory.path) {
            #expect(try !values(of: "Before", in: "Unit", of: unit).contains(guardian[...]), "\(unit)")
        }
    }

    @Test func theMonitorListensOnItsPrivateSocket() throws {
        let unit = "ringbridge-monitor.service"
        #expect(try values(of: "ExecStart", in: "Service", of: unit) == ["/usr/bin/ringbridge", "monitor"])
        #expect(try values(of: "RuntimeDirectory", in: "Service", of: unit) == ["ringbridge"])
        // Otherwise its stop would remove the relay's heartbeat.
        #expect(try values(of: "RuntimeDirectoryPreserve", in: "Service", of: unit) == ["yes"])
    }

    @Test func theGuardCanStartARelayThatOutlivesIt() throws {
        let (relay, guardian) = ("ringbridge-relay.service", "ringbridge-guard.service")
        for key in [
            "CapabilityBoundingSet", "StateDirectory", "RuntimeDirectory", "RestrictAddressFamilies",
            "SystemCallFilter",
        ] {
            #expect(
                Set(try values(of: key, in: "Service", of: relay)).isSubset(
                    of: try values(of: key, in: "Service", of: guardian)
                ),
                "\(key)"
            )
        }
        #expect(try values(of: "KillMode", in: "Service", of: guardian) == ["process"])
    }

    @Test(arguments: ["pacemaker-ringbridge.conf", "dlm-ringbridge.conf"]) func lockspacesWaitForTheRing(
        _ dropIn: String
    ) throws {
        #expect(
            try values(of: "ExecStartPre", in: "Service", of: dropIn).prefix(2) == [
                "/usr/bin/ringbridge", "wait-for-ring",
            ]
        )
    }

    /// Older systemd versions do not list `clone3` and `epoll_pwait2`. glibc and the event loop fall back only on
    /// ENOSYS.
    @Test func filteredSystemCallsLookUnimplemented() throws {
        let units = try FileManager.default.contentsOfDirectory(atPath: Self.directory.path).filter {
            $0.hasSuffix(".service")
        }
        try #require(!units.isEmpty)
        for unit in units {
            #expect(try values(of: "SystemCallErrorNumber", in: "Service", of: unit) == ["ENOSYS"], "\(unit)")
        }
    }

    @Test(arguments: ["ringbridge-relay.service", "ringbridge-bridge@.service", "ringbridge-gateway@.service"])
    func servicesThatNeedAnAddressWaitForTheNetwork(_ unit: String) throws {
        for key in ["Wants", "After"] {
            #expect(try values(of: key, in: "Unit", of: unit).contains("network-online.target"), "\(key)")
        }
    }
}
