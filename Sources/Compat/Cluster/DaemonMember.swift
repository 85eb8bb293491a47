import CompatCases
import Laboratory
import LinuxRuntime

/// A real corosync.
final class DaemonMember: Member {
    let process: HostProgram
    /// `COROSYNC_DONE_MAINCONFIGREAD` of `exec/util.h`.
    let refusalStatus: Int32 = 8

    private let build: Build
    private let host: Laboratory.Host.Access
    private var connection: CPGConnection?
    private var wantsConnection = true

    init(_ build: Build, on host: Laboratory.Host.Access, log: String) throws {
        (self.build, self.host) = (build, host)
        process = try HostProgram(build.command("corosync") + ["-f"], on: host, log: log)
    }

    var ending: String? { process.ending }

    func poll() throws -> [DeliveryLog.Entry] {
        if connection == nil, wantsConnection, process.status == nil {
            // Each start has a process ID of its own, as a real client would.
            connection = try CPGConnection(host: host.initPID, process: UInt32(process.child.processID))
        }
        return try connection?.poll() ?? []
    }

    func send(_ load: Load) { connection?.send(load) }

    func report() throws -> QuorumReport { QuorumReport(quorumtool: try tool("corosync-quorumtool", "-s").lines) }

    func configVersion() throws -> Int? {
        // totem.config_version (u64) = 3
        try tool("corosync-cmapctl", "-g", "totem.config_version").lines.first?.split(separator: " ").last.flatMap { Int($0) }
    }

    func setExpectedVotes(_ votes: Int) throws { _ = try tool("corosync-quorumtool", "-e", "\(votes)") }

    func reload() throws {
        let answer = try tool("corosync-cfgtool", "-R")
        guard answer.status == 0 else { throw RunFailure(.failed, "corosync-cfgtool -R fails: \(answer.lines.joined(separator: "; "))") }
    }

    func disconnect() { (connection, wantsConnection) = (nil, false) }

    private func tool(_ name: String, _ arguments: String...) throws -> (status: Int32, lines: [String]) {
        let answer = try Command.run(host.enter + build.command(name) + arguments, timeout: .seconds(20))
        guard ![126, 127].contains(answer.status) else {
            throw RunFailure(.laboratory, "\(name) of \(build.name) does not run: \(answer.lines.joined(separator: "; "))")
        }
        return answer
    }
}
