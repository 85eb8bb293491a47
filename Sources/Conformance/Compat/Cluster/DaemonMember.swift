import Laboratory
import LinuxRuntime

/// A real corosync.
final class DaemonMember: Member {
    let process: HostProgram
    /// `COROSYNC_DONE_MAINCONFIGREAD` of `exec/util.h`.
    let refusalStatus: Int32 = 8

    private static let requestTimeout = Duration.seconds(20)

    private let node: Int
    private let build: Build
    private let host: Laboratory.Host.Access
    private var connection: CPGConnection?
    private var wantsConnection = false

    init(_ build: Build, node: Int, on host: Laboratory.Host.Access, log: String) throws {
        self.node = node
        self.build = build
        self.host = host
        process = try HostProgram(build.command("corosync") + ["-f"], on: host, log: log)
    }

    var ending: String? { process.ending }

    var group: CPGGroup? { connection?.state }

    var formations: Int { DaemonLog(lines: Files.lines(process.log), startupLines: nil).formations }

    func poll() throws -> [DeliveryLog.Entry] {
        if connection == nil, wantsConnection, process.status == nil {
            // Each start has a process ID of its own, as a real client would.
            connection = try CPGConnection(host: host.initPID, process: UInt32(process.child.processID))
        }
        return try connection?.poll() ?? []
    }

    func send(_ load: Load, inParts: Bool) { connection?.send(load, inParts: inParts) }

    func perform(_ request: NodeRequest) throws {
        switch request {
        case .kill(let victim): try require("corosync-cfgtool", "-k", "\(victim)")
        // The daemon may exit before it has answered.
        case .shutDown: _ = try tool("corosync-cfgtool", ["-H"])
        case .setVotes(let votes): try require("corosync-quorumtool", "-v", "\(votes)", "-n", "\(node)")
        case .cancelWaitForAll: try require("corosync-cmapctl", "-s", "quorum.cancel_wait_for_all", "u8", "1")
        case .device(let request, let name):
            let client = QuorumDeviceClient(host: host.initPID, timeout: Self.requestTimeout)
            try client.perform(request, name: name) { try report().ring }
        case .leaveGroup: disconnect()
        case .joinGroup:
            connection = nil
            wantsConnection = true
        case .callLeave: connection?.leave()
        case .callJoin: connection?.join()
        }
    }

    func report() throws -> QuorumReport { QuorumReport(quorumtool: try tool("corosync-quorumtool", ["-s"]).lines) }

    func reachable(among peers: [Int], over link: Int) throws -> [Int] {
        guard build.generation != 2 else {
            // status = Marking ringid 0 interface 10.77.2.1 FAULTY
            let lines = try tool("corosync-cfgtool", ["-s"]).lines
            return lines.contains { $0.contains("ringid \(link) ") && $0.contains("FAULTY") } ? [] : peers
        }
        // stats.knet.node2.link0.connected (u8) = 1
        let keys = peers.map { "stats.knet.node\($0).link\(link).connected" }
        let lines = try tool("corosync-cmapctl", ["-m", "stats", "-g"] + keys).lines
        return zip(peers, keys).filter { _, key in lines.contains { $0.hasPrefix(key) && $0.hasSuffix("= 1") } }.map(
            \.0
        )
    }

    func configVersion() throws -> Int? {
        // totem.config_version (u64) = 3
        let line = try tool("corosync-cmapctl", ["-g", "totem.config_version"]).lines.first
        return line?.split(separator: " ").last.flatMap { Int($0) }
    }

    func announcedVersions() throws -> [Int: Int]? {
        guard build.announcesReloads else { return nil }
        let prefix = build.generation == 2 ? "runtime.totem.pg.mrp.srp.members." : "runtime.members."
        var versions: [Int: Int] = [:]
        // runtime.members.2.config_version (u64) = 3
        for line in try tool("corosync-cmapctl", [prefix]).lines where line.contains(".config_version ") {
            guard let node = Int(line.dropFirst(prefix.count).prefix(while: \.isNumber)) else { continue }
            versions[node] = line.split(separator: " ").last.flatMap { Int($0) }
        }
        return versions
    }

    func setExpectedVotes(_ votes: Int) throws { _ = try tool("corosync-quorumtool", ["-e", "\(votes)"]) }

    func reload() throws { try require("corosync-cfgtool", "-R") }

    func disconnect() {
        connection = nil
        wantsConnection = false
    }

    private func require(_ name: String, _ arguments: String...) throws {
        let answer = try tool(name, arguments)
        guard answer.status != 0 else { return }
        let command = ([name] + arguments).joined(separator: " ")
        throw RunFailure(.failed, "\(command) fails: \(answer.lines.joined(separator: "; "))")
    }

    private func tool(_ name: String, _ arguments: [String]) throws -> (status: Int32, lines: [String]) {
        let answer = try Command.run(host.enter + build.command(name) + arguments, timeout: Self.requestTimeout)
        guard ![126, 127].contains(answer.status) else {
            throw RunFailure(
                .laboratory,
                "\(name) of \(build.name) does not run: \(answer.lines.joined(separator: "; "))"
            )
        }
        return answer
    }
}
