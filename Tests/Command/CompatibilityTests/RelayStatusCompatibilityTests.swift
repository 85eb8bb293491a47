import ClusterTransport
import EngineKit
import Foundation
import LinuxRuntime
import StatusAPI
import TestSupport
import Testing

/// A package upgrade restarts neither the relay nor the guard, so either can meet the last release's programs.
@Suite(.slow, Lanes(2)) struct RelayStatusCompatibilityTests {
    private static let releases = Release.having("outputs/relay-status.json")

    /// A released `status` needs every key that is always there, and a released guard needs `relay.beat`.
    @Test(arguments: releases) func aRunningRelayServesReleasedPrograms(_ release: Release) throws {
        let (folder, site) = (try TemporaryFolder(), try LoopbackSite())
        defer { withExtendedLifetime((folder, site)) {} }
        try folder.write(
            "old.conf",
            try release.text(of: "relay/old.conf").replacing("5405", with: "\(site.totemPort)")
        )
        // The relay also takes the port above the new one, so neighbouring sites must be two apart.
        let port = site.legacyPort * 2 - 30_000
        try folder.write("new.conf", try release.text(of: "relay/plain.conf").replacing("5406", with: "\(port)"))
        let arguments = ["relay", "--old", "old.conf", "--new", "new.conf", "--node", "node3"]
        let relay = try Program.start(arguments, in: folder.path)
        var status: JSONValue?
        try Program.wait(for: "the relay's status", in: folder.path) {
            let answer = (try? StatusEndpoint.ask("\(folder.path)/relay.sock")) ?? []
            status = try? JSONValue(String(decoding: answer, as: UTF8.self))
            return status != nil
        }
        let released = try JSONValue(try release.text(of: "outputs/relay-status-alone.json"))
        #expect(try #require(status).missingKeys(of: released) == [])
        let heartbeat = try Heartbeat(path: "\(folder.path)/relay.beat")
        try Program.wait(for: "a heartbeat", in: folder.path) { heartbeat.watchdogTimeout != nil }
        #expect(MonotonicClock.now() - heartbeat.lastBeat < .seconds(40))

        relay.send(signal: SIGTERM)
        try Program.wait(for: "the relay's exit", in: folder.path) { relay.exitStatus() != nil }
        #expect(relay.exitStatus() == 0)
        #expect(heartbeat.watchdogTimeout == nil)
    }

    @Test(arguments: releases) func statusUnderstandsAReleasedRelay(_ release: Release) throws {
        let name = "outputs/relay-status.json"
        for hasGuard in [true, false] {
            let folder = try TemporaryFolder()
            try Program.installCorosyncTools(in: folder)
            let endpoint = try release.serveStatus(
                name,
                at: "\(folder.path)/relay.sock",
                changes: ["hasGuard": hasGuard]
            )
            defer { withExtendedLifetime(endpoint) {} }
            let result = try Program.run(["status", "--socket", "relay.sock", "--json"], in: folder.path)
            let status = try JSONValue(result.output)
            #expect(result.status == (status["problems"] == .list([]) ? 0 : 1) && (hasGuard || result.status == 1))
            // On a busy machine the tools may be too slow, which is reported as unknown.
            guard status["observed"]?["corosync"]?["state"] == .text("running") else { continue }
            #expect(status["next"]?["action"] == .text(hasGuard ? "upgrade" : "fix"))
            if !hasGuard { #expect(status.missingKeys(of: try JSONValue(try release.text(of: name))) == []) }
        }
    }
}
