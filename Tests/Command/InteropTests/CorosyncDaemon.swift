import Foundation
import LaboratorySupport

/// A real corosync daemon on a host of the laboratory.
final class CorosyncDaemon: Sendable {
    /// The output of `corosync-quorumtool`.
    struct Quorum: Equatable, CustomStringConvertible {
        /// Votes by node id.
        var votes: [UInt32: Int] = [:]
        var isQuorate = false
        var expectedVotes = 0
        var neededVotes = 0
        var totalVotes = 0
        var ring = ""

        /// Reads the tool's output.
        init(_ text: String) {
            var inMembers = false
            for line in text.split(separator: "\n") {
                let words = line.split(separator: " ", omittingEmptySubsequences: true)
                if line.hasPrefix("Quorate:") { isQuorate = words.last == "Yes" }
                if line.hasPrefix("Expected votes:") { expectedVotes = Int(words.last ?? "") ?? 0 }
                // Quorum:           2 Activity blocked
                if line.hasPrefix("Quorum:"), words.count > 1 { neededVotes = Int(words[1]) ?? 0 }
                if line.hasPrefix("Total votes:") { totalVotes = Int(words.last ?? "") ?? 0 }
                if line.hasPrefix("Ring ID:") { ring = String(words.last ?? "") }
                if words.first == "Nodeid" {
                    inMembers = true
                } else if inMembers, words.count >= 2, let node = UInt32(words[0]), let count = Int(words[1]) {
                    votes[node] = count
                }
            }
        }

        /// Parses `cman_tool nodes` and `cman_tool status`. They give only the total votes; every node has one here.
        init(ofCman nodes: String, _ status: String) {
            for line in nodes.split(separator: "\n") {
                let words = line.split(separator: " ", omittingEmptySubsequences: true)
                if words.count > 1, words[1] == "M", let node = UInt32(words[0]) { votes[node] = 1 }
            }
            let lines = status.split(separator: "\n")
            isQuorate = lines.contains { $0.hasPrefix("Quorum:") && !$0.contains("blocked") }
            totalVotes =
                lines.first { $0.hasPrefix("Total votes:") }.flatMap { Int($0.split(separator: " ").last ?? "") } ?? 0
            if totalVotes != votes.count { votes = [:] }
        }

        var description: String {
            "members \(votes.sorted { $0.key < $1.key }.map { "\($0.key):\($0.value)" }) expected \(expectedVotes) total \(totalVotes) "
                + "quorate \(isQuorate) ring \(ring)"
        }
    }

    /// Its node id.
    let node: UInt32

    private let process: TestProcess
    let host: Testbed.Host
    private let configurationPath: String
    private let installation: DaemonInstallation

    /// Starts a daemon with a configuration file's text; `name` is what cman calls its node. The host must have booted
    /// the installation's system.
    init(
        node: UInt32,
        on host: Testbed.Host,
        configuration: String,
        name: String = "",
        of installation: DaemonInstallation = .system
    ) throws {
        self.node = node
        self.installation = installation
        self.host = host
        configurationPath = host.disk + "/etc/corosync/" + installation.configurationFile
        try configuration.write(toFile: configurationPath, atomically: true, encoding: .utf8)
        // Every daemon starts without a stored ring ID, as on a reinstalled node.
        for file in try FileManager.default.contentsOfDirectory(atPath: host.disk + "/var/lib/corosync") {
            try FileManager.default.removeItem(atPath: host.disk + "/var/lib/corosync/" + file)
        }
        var environment: [String] = []
        if installation.dialect == .openais080 {
            environment += [
                "OPENAIS_MAIN_CONFIG_FILE=/etc/corosync/corosync.conf", "OPENAIS_RUN_DIR=/var/lib/corosync",
            ]
        }
        if installation.runsCman {
            try host.run(["sh", "-c", "rm -rf /etc/cluster && ln -s corosync /etc/cluster"])
            environment += [
                "CMAN_NODENAME=\(name)", "OPENAIS_DEFAULT_CONFIG_IFACE=cmanconfig",
                "COROSYNC_DEFAULT_CONFIG_IFACE=xmlconfig:cmanpreconfig",
            ]
        }
        process = try host.start("corosync\(node)", ["env"] + environment + installation.daemon)
    }

    /// Whether it still runs.
    var isRunning: Bool { process.isRunning }

    /// Everything it logged.
    var log: [String] { process.errorLines + process.lines }

    /// Lines of its log that a faulty peer causes.
    var complaints: [String] {
        var signs = [
            "Invalid", "incompatible", "FAILED TO RECEIVE", "not supported", "Digest", "digest", "corrupted",
            "ignoring", "Rejecting",
        ]
        // corosync 1 daemons log this even among themselves, whenever a ring forms under load.
        if installation.dialect != .corosync1 { signs.append("JOIN or LEAVE message was thrown away") }
        return log.filter { line in signs.contains { line.contains($0) } }
    }

    /// Runs a tool beside the daemon.
    func tool(_ arguments: [String]) throws -> String { try host.run(arguments, mayFail: true) }

    /// The quorum state of the daemon, or of cman above it. openais alone has no quorum.
    func quorum() throws -> Quorum {
        if installation.runsCman {
            let tool = installation.command("cman_tool")
            return Quorum(ofCman: try self.tool(tool + ["nodes"]), try self.tool(tool + ["status"]))
        }
        let tool = installation.command("corosync-quorumtool")
        // corosync 1's tool prints either the totals or the nodes.
        return Quorum(
            try self.tool(tool + ["-s"]) + (installation.dialect == .corosync1 ? self.tool(tool + ["-l"]) : "")
        )
    }

    /// Sets the expected votes on all members.
    func expect(votes: Int) throws { _ = try tool(installation.command("corosync-quorumtool") + ["-e", "\(votes)"]) }

    /// The networks that it has marked faulty.
    var faultyNetworks: Set<Int> {
        if installation.dialect == .corosync3 { return KnetLinks(log).faulty }
        var faulty: Set<Int> = []
        for line in log {
            let words = line.split(separator: " ")
            func number(after word: Substring) -> Int? {
                words.firstIndex(of: word).flatMap { $0 + 1 < words.count ? Int(words[$0 + 1]) : nil }
            }
            if line.contains("FAULTY"), let network = number(after: "ringid") { faulty.insert(network) }
            if line.contains("Automatically recovered"), let network = number(after: "ring") { faulty.remove(network) }
        }
        return faulty
    }

    /// Replaces the configuration file, which takes effect only at the next reload.
    func setConfiguration(_ text: String) throws {
        try text.write(toFile: configurationPath, atomically: true, encoding: .utf8)
    }

    /// Makes every member of the ring reload its configuration file.
    func reload() throws { _ = try tool(installation.command("corosync-cfgtool") + ["-R"]) }

    /// Starts a libcpg client beside the daemon.
    func client(_ command: [String]) throws -> TestProcess { try host.start("client of \(node)", command) }

    /// Stops the daemon cleanly.
    func stop() {
        // cman ignores signals.
        if installation.runsCman { _ = try? tool(installation.command("cman_tool") + ["leave", "force"]) }
        process.stop()
    }

    /// Sends it a signal.
    func signal(_ number: Int32) { process.kill(number) }

    /// kill -9.
    func kill() { process.killAndWait() }
}
