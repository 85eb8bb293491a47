import Compat
import Foundation
import LaboratorySupport

/// A node of the ring under test, of any implementation, with one process in the group.
protocol RingMember: AnyObject {
    /// Its node id.
    var node: UInt32 { get }

    /// The deliveries and membership changes that its process has received.
    var log: DeliveryLog { get }

    /// The ring members that it counts, with their votes, and quorum. openais has no quorum without cman.
    func ringView() throws -> RingView

    /// The networks that it has marked faulty.
    var faultyNetworks: Set<Int> { get }

    /// Sends a load.
    func send(_ load: Load) throws

    /// Sets the expected votes on all members.
    func expect(votes: Int) throws

    /// Leaves cleanly and exits.
    func leave()

    /// kill -9.
    func kill()

    /// SIGSTOP.
    func freeze()

    /// SIGCONT.
    func thaw()

    /// Its log lines that report a faulty peer or an error of its own.
    var complaints: [String] { get }

    /// The errors that its process received.
    var clientComplaints: [String] { get }

    /// The end of its output, for failure messages.
    var tail: String { get }
}

/// Members with their votes, and quorum.
struct RingView: Equatable, CustomStringConvertible {
    var votes: [UInt32: Int] = [:]
    var quorum = RingQuorum()

    var description: String { "\(votes.sorted { $0.key < $1.key }.map { "\($0.key):\($0.value)" }) \(quorum)" }
}

/// A real daemon and its libcpg client.
final class CorosyncMember: RingMember {
    private let daemon: CorosyncDaemon
    private let client: TestProcess
    private var reader = LogReader()

    init(
        node: UInt32,
        on host: Testbed.Host,
        configuration: RingConfiguration,
        of installation: DaemonInstallation,
        client command: [String]
    ) throws {
        daemon = try CorosyncDaemon(
            node: node,
            on: host,
            configuration: configuration.text(Int(node)),
            name: configuration.address(Int(node)),
            of: installation
        )
        guard waitUntil({ [daemon] in daemon.log.contains { $0.contains(installation.readySign) } }) else {
            throw CommandError(description: "corosync \(node) does not start: \(daemon.log.suffix(5))")
        }
        client = try daemon.client(command)
        try client.write("digest")
        try client.write("join \(RingUnderTest.group)")
    }

    var node: UInt32 { daemon.node }

    var log: DeliveryLog {
        reader.take(client) { line in
            let words = line.split(separator: " ", omittingEmptySubsequences: false)
            switch (words.first, words.count) {
            case ("DIGEST", 5):
                guard let sender = UInt32(words[2]), let length = Int(words[3]), let hash = UInt32(words[4], radix: 16)
                else { return nil }
                return .message(.init(sender: sender, length: length, hash: hash))
            case ("MEMBERS", 3):
                return .view(words[2].split(separator: ",").compactMap { UInt32($0.split(separator: "/")[0]) }.sorted())
            default: return nil
            }
        }
        return reader.log
    }

    func ringView() throws -> RingView {
        let quorum = try daemon.quorum()
        return RingView(
            votes: quorum.votes,
            quorum: RingQuorum(
                expectedVotes: quorum.expectedVotes,
                neededVotes: quorum.neededVotes,
                isQuorate: quorum.isQuorate
            )
        )
    }

    var faultyNetworks: Set<Int> { daemon.faultyNetworks }

    func send(_ load: Load) throws {
        try client.write("load \(RingUnderTest.group) \(load.count) \(load.size) \(load.tag)")
    }

    func expect(votes: Int) throws { try daemon.expect(votes: votes) }

    /// The id of the daemon's ring.
    func ringID() throws -> String { try daemon.quorum().ring }

    /// How often the daemon has seen a knet link go up or down.
    var linkChanges: Int { daemon.log.count { $0.contains(/link: \d+ is (up|down)/) } }

    /// Whether the daemon still runs.
    var isRunning: Bool { daemon.isRunning }

    func leave() {
        client.killAndWait()
        daemon.stop()
    }

    func kill() {
        daemon.kill()
        client.killAndWait()
    }

    func freeze() { daemon.signal(SIGSTOP) }

    func thaw() { daemon.signal(SIGCONT) }

    var complaints: [String] { daemon.complaints }

    var clientComplaints: [String] { client.lines.filter { $0.hasPrefix("ERROR") } }

    var tail: String { (daemon.log.suffix(25) + client.lines.suffix(5)).joined(separator: "\n") }
}

/// A process of `ringbridge node`.
final class RingbridgeMember: RingMember {
    let node: UInt32
    private let hasQuorum: Bool
    private let isOverKnet: Bool
    private let child: TestProcess
    private var reader = LogReader()

    init(node: UInt32, in testbed: Testbed, on host: Testbed.Host, configuration: RingConfiguration) throws {
        self.node = node
        hasQuorum = configuration.hasQuorum
        isOverKnet = configuration.scenario.network.isKnet
        var file = testbed.folder + "/ringbridge\(node).conf"
        try configuration.text(Int(node)).write(toFile: file, atomically: true, encoding: .utf8)
        if let nodes = configuration.nodes(for: Int(node), besides: file) {
            file = testbed.folder + "/ringbridge\(node).yaml"
            try nodes.write(toFile: file, atomically: true, encoding: .utf8)
        }
        child = try host.start(
            "node \(node)",  // Real-time priority, like the daemons, so that load cannot make it miss the token.
            ["chrt", "--rr", "1", Ringbridge.program, "node", "--config", file, "--name", "node\(node)"]
                + ["--dialect", configuration.dialect.name, "--without-checkpoints"]
        )
        try child.write("join \(RingUnderTest.group)")
    }

    var log: DeliveryLog {
        reader.take(child) { line in
            let group = RingUnderTest.group
            if line.hasPrefix("message from="), line.contains(" group=\(group) ") {
                guard let sender = UInt32(Self.value("from", of: line)),
                    let length = Int(Self.value("length", of: line)),
                    let hash = UInt32(Self.value("fnv1a32", of: line), radix: 16)
                else { return nil }
                return .message(.init(sender: sender, length: length, hash: hash))
            }
            guard line.hasPrefix("group group=\(group) ") else { return nil }
            return .view(Self.value("nodes", of: line).split(separator: ",").compactMap { UInt32($0) })
        }
        return reader.log
    }

    /// The value of `key=value` in a line.
    private static func value(_ key: String, of line: String) -> Substring {
        for word in line.split(separator: " ") where word.hasPrefix(key + "=") { return word.dropFirst(key.count + 1) }
        return ""
    }

    func ringView() throws -> RingView {
        let lines = child.lines
        guard hasQuorum, let ring = lines.last(where: { $0.hasPrefix("ring ring=") }),
            let quorum = lines.last(where: { $0.hasPrefix("quorum ") }),
            let synchronised = lines.last(where: { $0.hasPrefix("synchronised ring=") }),
            Self.value("ring", of: ring) == Self.value("ring", of: synchronised)
        else { return RingView() }
        let members = Self.value("members", of: ring).split(separator: ",").compactMap { UInt32($0) }
        let votes = Int(Self.value("votes", of: quorum))
        // It reports only the total; the real daemons show each node's votes.
        guard votes == members.count else { return RingView() }
        return RingView(
            votes: Dictionary(uniqueKeysWithValues: members.map { ($0, 1) }),
            quorum: RingQuorum(
                expectedVotes: Int(Self.value("expected", of: quorum)) ?? 0,
                neededVotes: Int(Self.value("needed", of: quorum)) ?? 0,
                isQuorate: Self.value("quorate", of: quorum) == "yes"
            )
        )
    }

    var faultyNetworks: Set<Int> {
        if isOverKnet { return KnetLinks(child.lines).faulty }
        var faulty: Set<Int> = []
        for line in child.lines where line.hasPrefix("network number=") {
            guard let network = Int(Self.value("number", of: line)) else { continue }
            if line.hasSuffix("faulty=yes") { faulty.insert(network) } else { faulty.remove(network) }
        }
        return faulty
    }

    func send(_ load: Load) throws {
        try child.write("load \(RingUnderTest.group) \(load.count) \(load.size) \(load.tag)")
    }

    func expect(votes: Int) throws { try child.write("expected \(votes)") }

    func leave() { child.stop() }

    func kill() { child.killAndWait() }

    func freeze() { child.kill(SIGSTOP) }

    func thaw() { child.kill(SIGCONT) }

    var complaints: [String] {
        // Messages about a failing network are checked through `faultyNetworks`.
        child.errorLines.filter { !$0.contains(" network ") && !$0.contains(" info ") }
            + child.lines.filter { $0.hasPrefix("duplicate-identity") }
    }

    var clientComplaints: [String] { child.lines.filter { $0.hasPrefix("error ") } }

    var tail: String {
        (child.lines.filter { !$0.hasPrefix("message ") }.suffix(30) + child.errorLines.suffix(15)).joined(
            separator: "\n"
        )
    }
}

/// Reads the lines of a program once each.
private struct LogReader {
    private(set) var log = DeliveryLog()
    private var position = 0

    mutating func take(_ child: TestProcess, _ parse: (String) -> DeliveryLog.Entry?) {
        let lines = child.lines(since: position)
        position += lines.count
        for line in lines {
            if let entry = parse(line) { log.entries.append(entry) }
        }
    }
}
