import Foundation
import Laboratory
import LaboratorySupport
import TestSupport
import Testing

/// The messages of the guard, the relay and `ringbridge status` after the guard has failed the node. The guard
/// identifies processes only by name and port, so idle processes replace the daemons. It runs with `--no-reset`,
/// because only the virtual machine tests may reset a host.
@Suite(.slow, .needsLaboratory, Lanes(3)) struct GuardActionTests {
    private static let notice = "the guard killed corosync"
    private static let fencing =
        "start nothing and stop nothing on this node; fence it from another node, or power-cycle it"

    /// An upgraded node with a working relay and guard.
    private final class Node {
        let testbed: Testbed
        let host: Testbed.Host
        var guardProcess: TestProcess
        var relay: TestProcess
        let files: [String]

        init() throws {
            let testbed = try Testbed()
            let host = try testbed.addHost(1, addresses: ["10.77.1.1"])
            let nodes = (1...2).map { "node {\nnodeid: \($0)\nname: node\($0)\nring0_addr: 10.77.1.\($0)\n}\n" }
                .joined()
            let files = try [("old", 5405), ("new", 5406)].flatMap { name, port in
                let totem =
                    "version: 2\ntransport: udpu\nsecauth: off\ntoken: 3000\ninterface {\nmcastport: \(port)\n}\n"
                let path = "\(testbed.folder)/\(name).conf"
                try "totem {\n\(totem)}\nnodelist {\n\(nodes)}\nsystem {\nsched_rr: no\n}\n"
                    .write(toFile: path, atomically: false, encoding: .utf8)
                return ["--\(name)", path]
            }
            (self.testbed, self.host, self.files) = (testbed, host, files)
            guardProcess = try Self.start("guard", files + ["--no-reset"], on: host, until: "guard of this node")
            relay = try Self.start("relay", files, on: host, until: "ready")
        }

        static func start(_ command: String, _ files: [String], on host: Testbed.Host, until text: String)
            throws -> TestProcess
        {
            let process = try host.start(command, [BuiltProgram.path, command] + files)
            _ = try line(of: process, with: text)
            return process
        }

        func restartGuard() throws {
            guardProcess.killAndWait()
            guardProcess = try Self.start("guard", files + ["--no-reset"], on: host, until: "guard of this node")
        }

        /// Kills the relay, after making sure that no stand-in can start.
        func loseRelay() throws {
            try FileManager.default.moveItem(atPath: files[1], toPath: files[1] + ".away")
            defer { try? FileManager.default.moveItem(atPath: files[1] + ".away", toPath: files[1]) }
            try host.run(["rm", "/run/ringbridge/relay-settings.json"])
            relay.killAndWait()
            _ = try line(of: guardProcess, with: "no heartbeat from the relay")
        }

        func restartRelay() throws {
            relay.killAndWait()
            relay = try Self.start("relay", files, on: host, until: "ready")
        }

        /// Starts an idle process called `name`, which holds a UDP port.
        func startDaemon(_ name: String, port: Int = 0) throws -> TestProcess {
            try host.run(["ln", "-sf", "/usr/bin/perl", "/tmp/\(name)"])
            let script =
                "my $s = IO::Socket::INET->new(Proto => 'udp', LocalAddr => '10.77.1.1:\(port)') or die; warn 'bound'; sleep"
            let daemon = try host.start(name, ["/tmp/\(name)", "-MIO::Socket::INET", "-e", script])
            try #require(waitUntil { !daemon.isRunning || daemon.errorLines.contains { $0.hasPrefix("bound") } })
            return daemon
        }

        /// The output of `ringbridge status`, with its exit status as the last line.
        func status() throws -> String {
            try host.run(["sh", "-c", "\"$0\" status 2>&1; printf 'exit %s' $?", BuiltProgram.path])
        }

        /// The status as soon as the relay answers.
        func statusOfRunningRelay() throws -> String {
            var text = ""
            try #require(
                waitUntil {
                    text = (try? status()) ?? ""
                    return text.hasSuffix("exit 1")
                },
                "\(text)"
            )
            return text
        }
    }

    /// Waits for a line of the log that contains `text`.
    private static func line(of process: TestProcess, with text: String) throws -> String {
        _ = waitUntil { process.errorLines.contains { $0.contains(text) } }
        return try #require(process.errorLines.first { $0.contains(text) }, "\(process.errorLines)")
    }

    @Test(arguments: ["SBD", "DLM"]) func withSharedStorageTheNodeIsLatched(_ name: String) throws {
        let node = try Node()
        let bystander = try node.startDaemon(name == "SBD" ? "sbd" : "dlm_controld")
        if name == "DLM" {
            try node.host.run(["sh", "-ec", "mount -t tmpfs tmpfs /sys/kernel; mkdir -p /sys/kernel/dlm/shared"])
        }
        let (corosync, pacemaker) = (try node.startDaemon("corosync", port: 5406), try node.startDaemon("pacemakerd"))
        try node.loseRelay()

        let advice = "\(name) active: \(Self.fencing)"
        let logged = try Self.line(of: node.guardProcess, with: "no heartbeat from the relay")
        #expect(logged.contains(advice) && logged.contains("never run `reboot`"))
        #expect(waitUntil { !corosync.isRunning })
        #expect(bystander.isRunning && pacemaker.isRunning)
        let unanswered = try node.status()
        #expect(
            unanswered.contains(Self.notice) && unanswered.contains(advice) && unanswered.hasSuffix("exit 2"),
            "\(unanswered)"
        )

        // Against that advice the operator stops the daemon, restarts guard and relay, and starts corosync. The node
        // still is not safe.
        bystander.killAndWait()
        try node.restartGuard()
        try node.restartRelay()
        #expect(try Self.line(of: node.relay, with: "ready").contains(advice))
        let second = try node.startDaemon("corosync", port: 5406)
        #expect(try Self.line(of: node.guardProcess, with: "has not been fenced").contains(advice))
        #expect(waitUntil { !second.isRunning })
        let answered = try node.statusOfRunningRelay()
        #expect(answered.contains("next step: \(Self.fencing)") && !answered.contains("start it"), "\(answered)")

        try node.host.run(["rm", "/run/ringbridge/fence-required"])
        let third = try node.startDaemon("corosync", port: 5406)
        _ = try Self.line(of: node.guardProcess, with: "corosync is running again")
        #expect(third.isRunning)
    }

    @Test func aFirstStartWaitsForAGuardAndARestartDoesNot() throws {
        let node = try Node()
        node.guardProcess.killAndWait()
        // So long does the last look of a guard count.
        sleep(1)
        try node.restartRelay()
        try #require(node.relay.stop())

        // A relay that is killed while it waits has not started yet.
        for _ in 0..<2 {
            node.relay.killAndWait()
            node.relay = try Node.start("relay", node.files, on: node.host, until: "waiting for a guard")
            #expect(!node.relay.errorLines.contains { $0.contains("ready") })
        }
        try node.restartGuard()
        #expect(try Self.line(of: node.relay, with: "ready").contains("corosync can be started"))
    }

    @Test func theGuardFollowsATimeoutThatCmapctlHasLowered() throws {
        let node = try Node()
        let corosync = try node.host.start("corosync", ["corosync", "-f", "-c", node.files[3]])
        let lowering = ["corosync-cmapctl", "-s", "totem.token", "u32", "1500"]
        try #require(waitUntil { (try? node.host.run(lowering)) != nil }, "\(corosync.errorLines)")
        // 1.4 times the token timeout.
        let limit = "acts after 2.1"
        #expect(waitUntil { (try? node.status())?.contains(limit) == true }, "\((try? node.status()) ?? "")")
        #expect(corosync.isRunning)
        try node.loseRelay()
        #expect(waitUntil { !corosync.isRunning })
    }

    @Test func withoutSharedStorageTheNoticeEndsWhenCorosyncRunsAgain() throws {
        let node = try Node()
        #expect(try !node.statusOfRunningRelay().contains(Self.notice))
        let corosync = try node.startDaemon("corosync", port: 5406)
        try node.loseRelay()
        #expect(
            try Self.line(of: node.guardProcess, with: "no heartbeat from the relay").contains(
                "then start corosync and Pacemaker"
            )
        )
        #expect(waitUntil { !corosync.isRunning })
        try node.restartRelay()
        let status = try node.statusOfRunningRelay()
        #expect(status.contains(Self.notice) && !status.contains(Self.fencing), "\(status)")

        try node.restartGuard()
        let restarted = try node.startDaemon("corosync", port: 5406)
        _ = try Self.line(of: node.guardProcess, with: "corosync is running again")
        #expect(try !node.statusOfRunningRelay().contains(Self.notice))
        #expect(restarted.isRunning)
    }
}
