import Foundation

/// A real corosync 3 behind a relay, with the guard that watches it.
final class UpgradedMember: RingMember {
    private let daemon: CorosyncMember
    private let watcher: ChildProcess
    private let host: Laboratory.Host
    private let startRelay: () throws -> ChildProcess
    private var relays: [ChildProcess] = []
    /// What went wrong beyond what the programs say.
    private var failures: [String] = []

    private static let ready = "ready"

    /// Starts guard and relay, and the daemon when they are ready; `old` is what the old nodes read.
    init(
        node: UInt32,
        in laboratory: Laboratory,
        on host: Laboratory.Host,
        old: RingConfiguration,
        new: RingConfiguration,
        client program: String
    ) throws {
        self.host = host
        let files = ["old", "new"].map { laboratory.folder + "/relay\(node)-\($0).conf" }
        for (file, configuration) in zip(files, [old, new]) {
            try configuration.text(Int(node)).write(toFile: file, atomically: true, encoding: .utf8)
        }
        // Hosts of the laboratory share their files.
        let start = { (command: String, unit: ServiceUnit) in
            try laboratory.start(
                "\(command)\(node)",
                on: host,
                // Real-time daemons of many hosts would keep them from starting in time.
                ["chrt", "--rr", "99", "env", "RUNTIME_DIRECTORY=\(laboratory.folder)/relay\(node)"]
                    + unit.command(writing: laboratory.folder) + [Ringbridge.program, command, "--old", files[0], "--new", files[1]]
            )
        }
        watcher = try start("guard", .guardian)
        startRelay = { try start("relay", .relay) }
        relays = [try startRelay()]
        guard waitUntil(within: 20, { [relays] in relays[0].errorLines.contains { $0.contains(Self.ready) } }) else {
            throw CommandError(description: "the relay of \(node) does not start: \(relays[0].errorLines.suffix(5))")
        }
        daemon = try CorosyncMember(node: node, in: laboratory, on: host, configuration: new, of: .system, client: program)
        token = new.token
        socket = "\(laboratory.folder)/relay\(node)/relay.sock"
    }

    /// Seconds after which the others lose the token.
    private let token: Double

    /// Where the relay answers `ringbridge status`.
    private let socket: String

    var node: UInt32 { daemon.node }
    var log: DeliveryLog { daemon.log }
    var faultyNetworks: Set<Int> { [] }
    func ringView() throws -> RingView { try daemon.ringView() }
    func send(_ load: Load) throws { try daemon.send(load) }
    func expect(votes: Int) throws { try daemon.expect(votes: votes) }

    /// What the relay says of the upgrade, as lines for people.
    func status() throws -> String { try InteropTests.run([Ringbridge.program, "status", "--socket", socket], mayFail: true) }

    /// All that relay and guard have written, and what the relay answers to programs.
    var said: [String] {
        let answer = try? InteropTests.run([Ringbridge.program, "status", "--json", "--socket", socket], mayFail: true)
        return relays.flatMap(\.errorLines) + watcher.errorLines + [answer ?? ""]
    }

    func leave() {
        daemon.leave()
        relays.last?.stop()
        watcher.stop()
    }

    /// The host dies, with all that is on it.
    func kill() {
        watcher.killAndWait()
        relays.last?.killAndWait()
        daemon.kill()
    }

    /// Its relay dies, and the next one is there at once, as systemd starts it.
    func replaceRelay() throws {
        relays.last?.killAndWait()
        relays.append(try startRelay())
    }

    /// Its relay is away for a third of the token timeout, which costs knet a ping or two: dead, or else stopped. The ring has to stay.
    func delayRelay(isKilled: Bool) throws {
        // For its first ten seconds libknet gives a link more time (`threads_heartbeat.c:194@kn125`).
        sleep(11)
        let ring = try daemon.ringID()
        if isKilled { relays.last?.killAndWait() } else { relays.last?.kill(SIGSTOP) }
        Thread.sleep(forTimeInterval: token / 3)
        if isKilled { relays.append(try startRelay()) } else { relays.last?.kill(SIGCONT) }
        Thread.sleep(forTimeInterval: token * 1.25)
        if try daemon.ringID() != ring { failures.append("ring \(ring) has ended while the relay was away") }
    }

    /// Somebody removes the rules that lead the daemon's packets to the relay: it puts them back.
    func loseRules() throws {
        let before = relays.last?.errorLines.count ?? 0
        try InteropTests.run(["ip", "netns", "exec", host.namespace, "ip", "rule", "del", "priority", "5400"])
        let isMended = waitUntil(within: 5) { [relays] in
            relays.last?.errorLines.dropFirst(before).contains { $0.contains(Self.mended) } ?? false
        }
        if !isMended { failures.append("the relay did not put its rules back") }
    }

    private static let mended = "were gone, and are there again"

    /// Its relay dies for good: the guard has to end the daemon before the others lose the token.
    func loseRelay() {
        relays.last?.killAndWait()
        if !waitUntil(within: token, { !daemon.isRunning }) { failures.append("corosync outlived its relay") }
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
        daemon.tail + "\n--- its relay:\n" + (relays.flatMap(\.errorLines) + watcher.errorLines).suffix(25).joined(separator: "\n")
    }
}
