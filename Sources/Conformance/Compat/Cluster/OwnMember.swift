import Glibc
import Laboratory
import LinuxRuntime

/// `ringbridge node`, driven through its line interface.
final class OwnMember: Member {
    let process: HostProgram
    let refusalStatus: Int32 = 2
    let group: CPGGroup? = nil
    private(set) var formations = 0

    private var reader = LineReader()
    /// The fields of the last event of each name.
    private var latest: [Substring: [Substring: Substring]] = [:]
    /// The links of knet that are up, each as its node and its number.
    private var links: Set<[Int?]> = []
    private var faultyNetworks: Set<Int?> = []
    private let usesKnet: Bool
    /// The signal that stops it can overtake commands, which it then refuses.
    private var isDisconnected = false

    init(node: Int, dialect: String, program: CompatProgram, on host: Laboratory.Host.Access, log: String) throws {
        usesKnet = dialect == "corosync-3"
        let options = ["--config", "/etc/corosync/corosync.conf", "--name", "node\(node)", "--dialect", dialect]
        process = try HostProgram(
            [program.path, "node"] + options + ["--state", "/var/lib/ringbridge"],
            on: host,
            log: log,
            isInteractive: true
        )
    }

    var ending: String? { process.ending ?? latest["left"].map { "left the cluster: \($0["reason"] ?? "")" } }

    func poll() throws -> [DeliveryLog.Entry] {
        try reader.lines(from: process.child).compactMap { line in
            let words = line.utf8.split(separator: UInt8(ascii: " ")).map { Substring($0) }
            guard let name = words.first else { return nil }
            guard name != "error" || isDisconnected else {
                throw RunFailure(.failed, "ringbridge node reports \(line)")
            }
            var fields: [Substring: Substring] = [:]
            for word in words.dropFirst().reversed() {
                if let sign = word.firstIndex(of: "=") { fields[word[..<sign]] = word[sign...].dropFirst() }
            }
            latest[name] = fields
            if name == "ring" { formations += 1 }
            if name == "link" || name == "network" { recordLinkEvent(fields) }
            if name == "group" { return .view(Self.numbers(fields["nodes"])) }
            guard name == "message", let sender = UInt32(fields["from"] ?? ""),
                let length = Int(fields["length"] ?? ""),
                let hash = UInt32(fields["fnv1a32"] ?? "", radix: 16)
            else { return nil }
            return .message(DeliveryLog.Message(sender: sender, length: length, hash: hash))
        }
    }

    /// Our member decides by the size alone whether it sends a message in parts.
    func send(_ load: Load, inParts: Bool) {
        write("load \(CPGConnection.group) \(load.count) \(load.size) \(load.tag)")
    }

    func perform(_ request: NodeRequest) throws {
        switch request {
        case .kill(let victim): write("kill \(victim)")
        case .shutDown: write("quit")
        case .setVotes(let votes): write("votes \(votes)")
        case .leaveGroup, .callLeave: write("close \(CPGConnection.group)")
        case .joinGroup, .callJoin: write("join \(CPGConnection.group)")
        case .cancelWaitForAll, .device: throw RunFailure(.unsupported, "ringbridge node cannot \(request)")
        }
    }

    func report() -> QuorumReport {
        var report = QuorumReport()
        guard let ring = latest["ring"], let quorum = latest["quorum"], latest["synchronised"]?["ring"] == ring["ring"]
        else { return report }
        report.members = Self.numbers(ring["members"])
        report.totalVotes = Int(quorum["votes"] ?? "") ?? 0
        report.quorum = RingQuorum(
            expectedVotes: Int(quorum["expected"] ?? "") ?? 0,
            neededVotes: Int(quorum["needed"] ?? "") ?? 0,
            isQuorate: quorum["quorate"] == "yes"
        )
        return report
    }

    func reachable(among peers: [Int], over link: Int) -> [Int] {
        peers.filter { usesKnet ? links.contains([$0, link]) : !faultyNetworks.contains(link) }
    }

    func configVersion() -> Int? { Int(latest["configuration"]?["version"] ?? "") }

    func announcedVersions() -> [Int: Int]? { nil }

    func setExpectedVotes(_ votes: Int) { write("expected \(votes)") }

    func reload() { write("reread") }

    func disconnect() { isDisconnected = true }

    private func recordLinkEvent(_ fields: [Substring: Substring]) {
        let number = Int(fields["number"] ?? "")
        let link = [Int(fields["node"] ?? ""), number]
        if fields["up"] == "yes" { links.insert(link) } else { links.remove(link) }
        if fields["faulty"] == "yes" { faultyNetworks.insert(number) } else { faultyNetworks.remove(number) }
    }

    private static func numbers(_ list: Substring?) -> [UInt32] {
        (list ?? "").split(separator: ",").compactMap { UInt32($0) }.sorted()
    }

    /// A failure means that the member has exited, which the run notices.
    private func write(_ command: String) {
        if let pipe = process.child.input?.descriptor.number {
            _ = Glibc.write(pipe, command + "\n", command.utf8.count + 1)
        }
    }
}
