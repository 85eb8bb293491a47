import Glibc
import Laboratory
import LinuxRuntime

/// One run of a daemon on a node, with a client in the group.
protocol Member: AnyObject {
    var process: HostProgram { get }
    /// Why the member is out of the cluster for good; nil while it takes part.
    var ending: String? { get }
    /// The exit status with which it refuses a configuration.
    var refusalStatus: Int32 { get }
    /// What its CPG client knows about the processes in the group; nil if that cannot be observed.
    var group: CPGGroup? { get }
    /// A count that grows with each ring that it enters, even if the services have yet to synchronise.
    var formations: Int { get }

    /// The events delivered to its client since the last call. Never waits.
    func poll() throws -> [DeliveryLog.Entry]
    func send(_ load: Load, inParts: Bool)
    func perform(_ request: NodeRequest) throws
    func report() throws -> QuorumReport
    /// Those of `peers` to which its transport considers this link to be up.
    func reachable(among peers: [Int], over link: Int) throws -> [Int]
    func configVersion() throws -> Int?
    /// The `config_version` that each node has announced to this one; nil if that cannot be observed.
    func announcedVersions() throws -> [Int: Int]?
    func setExpectedVotes(_ votes: Int) throws
    /// Makes all members reload their configuration.
    func reload() throws
    /// Ends the client, ahead of a clean shutdown.
    func disconnect()
}

/// A program that runs on a host, without real-time priority or locked memory, which would starve a small machine.
final class HostProgram {
    let child: ChildProcess
    let log: String

    /// Starts it with its messages appended to `log`. An interactive program has pipes for its input and output.
    init(_ arguments: [String], on host: Laboratory.Host.Access, log: String, isInteractive: Bool = false) throws {
        let limits = [
            "prlimit", "--rtprio=0", "--memlock=0", "setpriv", "--bounding-set=-sys_nice,-ipc_lock,-sys_resource", "--",
        ]
        self.log = log
        child = try Command.start(
            host.enter + limits + arguments,
            input: isInteractive ? .pipe : .null,
            output: isInteractive ? .pipe : .file(log),
            error: .file(log)
        )
    }

    var status: Int32? { child.exitStatus() }

    /// Its process ID on this machine; nil if it does not run.
    var identifier: Int32? {
        guard status == nil else { return nil }
        let parent = child.processID
        return LoadedLibraries.lines(ofProcFile: "/proc/\(parent)/task/\(parent)/children").first?.split(separator: " ")
            .first
            .flatMap { Int32($0) } ?? HostProcess.started(by: parent)?.pid
    }

    var isStopped: Bool {
        guard let identifier else { return false }
        return !LoadedLibraries.lines(ofProcFile: "/proc/\(identifier)/status", containing: "State:\tT").isEmpty
    }

    func signal(_ number: Int32) {
        if let identifier { kill(identifier, number) }
    }

    /// The exit status with the last line of the log that explains it; nil while the program runs.
    var ending: String? {
        status.map { status in
            let lines = Files.lines(log).suffix(40)
            let signs = ["Assertion", "parse error", "error ", "ringbridge:"]
            let causes = signs.lazy.compactMap { sign in
                lines.last { $0.contains(sign) && !$0.contains("exiting with status") }
            }
            let cause = (causes.first ?? lines.last).map { line in
                line.firstIndex(of: "]").map { line[$0...].dropFirst(2) } ?? line[...]
            }
            return (status > 128 ? "was ended by signal \(status - 128)" : "exited with status \(status)")
                + (cause.map { ": \($0)" } ?? "")
        }
    }
}
