import Compat
import Foundation
import Laboratory
import LaboratorySupport

/// A real corosync 3 behind a relay, with the guard that watches it.
final class UpgradedMember: RingMember {
    private let daemon: CorosyncMember
    private let watcher: TestProcess
    private let host: Testbed.Host
    private let startRelay: () throws -> TestProcess
    private var relays: [TestProcess] = []
    /// Failures that the programs' logs do not show.
    private var failures: [String] = []
    /// The number of link changes when the links were last known to be more than ten seconds old.
    private var agedAtLinkChange: Int?

    private static let ready = "ready"

    /// Starts the guard and the relay and, once they are ready, the daemon. `old` is the old nodes' configuration.
    init(
        node: UInt32,
        in testbed: Testbed,
        on host: Testbed.Host,
        old: RingConfiguration,
        new: RingConfiguration,
        client command: [String]
    ) throws {
        self.host = host
        let files = ["old", "new"].map { testbed.folder + "/relay\(node)-\($0).conf" }
        for (file, configuration) in zip(files, [old, new]) {
            try configuration.text(Int(node)).write(toFile: file, atomically: true, encoding: .utf8)
        }
        let start = { (role: String, unit: ServiceUnit) in
            try host.start(
                "\(role)\(node)",  // Real-time daemons of many hosts would keep them from starting in time.
                ["chrt", "--rr", "99", "env", "RUNTIME_DIRECTORY=\(testbed.folder)/relay\(node)"]
                    + unit.command(writing: testbed.folder) + [
                        Ringbridge.program, role, "--old", files[0], "--new", files[1],
                    ]
                    + (role == "guard" ? ["--no-reset"] : ["--retry"])
            )
        }
        watcher = try start("guard", .guardian)
        startRelay = { try start("relay", .relay) }
        relays = [try startRelay()]
        guard waitUntil({ [relays] in relays[0].errorLines.contains { $0.contains(Self.ready) } }) else {
            throw CommandError(description: "the relay of \(node) does not start: \(relays[0].errorLines.suffix(5))")
        }
        daemon = try CorosyncMember(node: node, on: host, configuration: new, of: .system, client: command)
        token = new.token
        socket = "\(testbed.folder)/relay\(node)/relay.sock"
        inputs = files + ["\(testbed.folder)/relay\(node)/relay-settings.json"]
    }

    /// The files that a relay needs in order to start.
    private let inputs: [String]

    /// The token timeout in seconds.
    private let token: Double

    /// Where the relay answers `ringbridge status`.
    private let socket: String

    var node: UInt32 { daemon.node }
    var log: DeliveryLog { daemon.log }
    var faultyNetworks: Set<Int> { [] }
    func ringView() throws -> RingView { try daemon.ringView() }
    func send(_ load: Load) throws { try daemon.send(load) }
    func expect(votes: Int) throws { try daemon.expect(votes: votes) }

    /// The text output of `ringbridge status`.
    func status() throws -> String { try host.run([Ringbridge.program, "status", "--socket", socket], mayFail: true) }

    /// All output of the relay and the guard, and the relay's JSON status.
    var said: [String] {
        let answer = try? LaboratorySupport.run(
            [Ringbridge.program, "status", "--json", "--socket", socket],
            mayFail: true
        )
        return relays.flatMap(\.errorLines) + watcher.errorLines + [answer ?? ""]
    }

    func leave() {
        daemon.leave()
        relays.last?.stop()
        watcher.stop()
    }

    /// Kills the host with all its processes.
    func kill() {
        watcher.killAndWait()
        relays.last?.killAndWait()
        daemon.kill()
    }

    /// Kills the relay and restarts it immediately, as systemd does.
    func replaceRelay() throws {
        try withoutStandIns {
            killRelays()
            relays.append(try startRelay())
            // It carries packets before it is ready, and until then installs missing rules without a warning.
            awaitRelay()
        }
    }

    /// Holds the guard, which would otherwise race `body` with a stand-in.
    private func withoutStandIns(_ body: () throws -> Void) rethrows {
        watcher.kill(SIGSTOP)
        defer { watcher.kill(SIGCONT) }
        try body()
    }

    /// On a busy machine, the guard may have replaced a late relay with a stand-in, which the test has not started.
    private var runningRelays: [Int32] {
        host.processes.filter { $0.arguments.dropFirst().first == "relay" }.map(\.pid)
    }

    private func killRelays() {
        relays.last?.killAndWait()
        let standIns = runningRelays
        for standIn in standIns { _ = Foundation.kill(standIn, SIGKILL) }
        let haveEnded = waitUntil { !host.processes.contains { standIns.contains($0.pid) } }
        if !haveEnded { failures.append("a stand-in survives SIGKILL") }
    }

    private func awaitRelay() {
        let isReady = waitUntil { [relays] in relays.last?.errorLines.contains { $0.contains(Self.ready) } ?? false }
        if !isReady { failures.append("the relay does not become ready") }
    }

    /// Kills or stops the relay for a third of the token timeout, which costs knet a ping or two. The membership must
    /// not change.
    func delayRelay(isKilled: Bool) throws {
        // For its first ten seconds libknet gives a link more time (`threads_heartbeat.c:194@kn125`), and reports
        // nothing when they are over.
        if agedAtLinkChange != daemon.linkChanges {
            sleep(11)
            agedAtLinkChange = daemon.linkChanges
        }
        let ring = try daemon.ringID()
        try withoutStandIns {
            if isKilled { killRelays() } else { relays.last?.kill(SIGSTOP) }
            Thread.sleep(forTimeInterval: token / 3)
            if isKilled { relays.append(try startRelay()) } else { relays.last?.kill(SIGCONT) }
            Thread.sleep(forTimeInterval: token * 1.25)
        }
        if try daemon.ringID() != ring { failures.append("ring \(ring) has ended while the relay was away") }
    }

    /// Removes the routing rules that redirect the daemon's packets to the relay, which must restore them.
    func loseRules() throws {
        // A stand-in writes to the guard's log.
        var repairs: Int { (relays + [watcher]).flatMap(\.errorLines).count { $0.contains(Self.mended) } }
        let before = repairs
        try host.ip("rule", "del", "priority", "5400")
        let isMended = waitUntil { repairs > before }
        if !isMended { failures.append("the relay did not put its rules back") }
    }

    private static let mended = "restored the missing routing rules"

    /// Stops the relay until the guard has replaced it with a stand-in.
    func hangRelay() {
        var standIns: Int { watcher.errorLines.count { $0.contains("\(Self.ready): ") } }
        let before = standIns
        for relay in runningRelays { _ = Foundation.kill(relay, SIGSTOP) }
        if !waitUntil({ standIns > before }) { failures.append("the guard did not replace the hung relay") }
    }

    /// Its relay dies, and no stand-in can start: the guard has to kill the daemon before that forms a ring of its own.
    func loseRelay() {
        withoutStandIns {
            // In this order, because a relay that runs can save its settings again.
            killRelays()
            for file in inputs { unlink(file) }
        }
        if !waitUntil({ !daemon.isRunning }) {
            failures.append("corosync outlived its relay; the guard logged \(watcher.errorLines.suffix(5))")
        }
        daemon.kill()
        watcher.stop()
    }

    func freeze() { daemon.freeze() }
    func thaw() { daemon.thaw() }

    var complaints: [String] {
        failures + daemon.complaints
            + relays.flatMap(\.errorLines).filter {
                ($0.contains(" warning ") || $0.contains(" error ")) && !$0.contains(Self.mended)
            }
    }

    var clientComplaints: [String] { daemon.clientComplaints }
    var tail: String {
        daemon.tail + "\n--- its relay:\n"
            + (relays.flatMap(\.errorLines) + watcher.errorLines).suffix(25).joined(separator: "\n")
    }
}
