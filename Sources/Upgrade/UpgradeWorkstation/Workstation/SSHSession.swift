import EngineKit
import Glibc
import LinuxRuntime
import Synchronization
import UpgradeAgent
import UpgradeDriver

/// The connection to one node, through the system's `ssh` with the user's own configuration. It stays open between
/// requests.
///
/// The remote commands are fixed texts. Whatever comes from a file or a node travels on standard input.
final class SSHSession: @unchecked Sendable {
    struct Settings: Sendable {
        /// The output that `ringbridge --version` must have on the node.
        var version: String
        var configuration: String?
        /// The executable for a node that lacks that version; nil for this one.
        var program: String?
        /// The factor by which `--query-timeout` extends ssh's own timeouts.
        var slowness = 1.0
        /// No request waits longer for a keepalive. ssh does not notice a hung node whose sshd still answers.
        var longestSilence: Interval
        var ssh = ClusterTool.path(of: "ssh")
    }

    private static let uploadTimeout = Interval.seconds(600)
    /// How long a query that must not wait does so for a node that has answered before, and for one that is down.
    private static let silenceLimit = Interval.seconds(5)
    private static let silenceLimitWhileDown = Interval.milliseconds(900)
    /// The same for a node that another has lost. Its own sign of life comes every second.
    private static let silenceLimitOnceLost = Interval.seconds(2)

    private let destination: String
    private let settings: Settings
    private let launcher: String
    /// One thread at a time uses it.
    private var connection: AgentConnection?
    /// A connection that still owes the reply to a query.
    private var straggler: AgentConnection?
    /// Why the node could not be reached the last time.
    private var outage: DriverFinding?
    /// Whether the next request is a query that must not hold up the driver until ssh gives up.
    var isUrgent = false
    /// Whether another node's answer to the present query says that this one is lost.
    let isReportedLost = Mutex(false)
    private let currentSilence = Mutex<Interval?>(nil)
    let activities: Mutex<ActivityLog>

    /// For how long a request has had no sign of life. A login may be slow, so only a node that has answered counts.
    var silence: Interval? { currentSilence.withLock { $0 } }

    /// `launcher` is the script that starts the other end; by default that is the agent.
    init(to destination: String, named name: String, _ settings: Settings, launcher: String? = nil) {
        activities = Mutex(ActivityLog(node: name))
        self.launcher = launcher ?? Launcher.packaged(version: settings.version)
        self.destination = destination
        self.settings = settings
    }

    /// Whether `text` is a user and host, and can be nothing else to ssh or to a ProxyCommand.
    static func isDestination(_ text: String) -> Bool {
        !text.isEmpty && !text.hasPrefix("-") && !text.contains("@-")
            && text.unicodeScalars.allSatisfy {
                $0.isASCII && ($0.properties.isAlphabetic || "0123456789._-@:[]/+%".unicodeScalars.contains($0))
            }
    }

    /// Sends `line` and returns the reply. A request that changes something is sent at most once.
    func ask(_ line: [UInt8], isRepeatable: Bool, timeout: Interval) -> AgentProtocol.Response {
        var ending = NodeActivity.State.unanswered
        defer {
            currentSilence.withLock { $0 = nil }
            note(nil, previous: ending)
        }
        if connection?.isOpen == false { connection = nil }
        if let outage = awaitStraggler(timeout: timeout) { return AgentProtocol.Response(.failure(outage), log: nil) }
        let wasConnected = connection != nil
        do {
            var current = try connection ?? connect(launcher)
            var message: AgentOutput.Message?
            do {
                message = try exchange(line, over: current, timeout: timeout)
                if message != nil { outage = nil }
                if case .notice(.missing, let architecture) = message, !wasConnected {
                    current = try upload(for: architecture)
                    message = try exchange(line, over: current, timeout: timeout)
                }
            } catch is AgentConnection.Silence {
                return giveUp(current)
            }
            guard case .response(let response) = message else { throw failure(message, over: current) }
            connection = current
            ending = .ended
            return response
        } catch {
            connection = nil
            note(nil, previous: .unanswered)
            if wasConnected, isRepeatable { return ask(line, isRepeatable: false, timeout: timeout) }
            let finding =
                error as? DriverFinding ?? DriverFinding(.stepFailed, "the program cannot be run there: \(error)")
            outage = finding.isOf(.unreachable) ? finding : nil
            return AgentProtocol.Response(.failure(finding), log: nil)
        }
    }

    private var currentSilenceLimit: Interval {
        guard isUrgent else { return settings.longestSilence }
        // A first login may be slow.
        guard connection != nil else { return outage == nil ? settings.longestSilence : Self.silenceLimitWhileDown }
        let silenceLimit = isReportedLost.withLock { $0 } ? Self.silenceLimitOnceLost : Self.silenceLimit
        return silenceLimit * Int64(settings.slowness.rounded(.up))
    }

    private func giveUp(_ silent: AgentConnection) -> AgentProtocol.Response {
        let text = "gives no sign of life over ssh: check the node, or raise --query-timeout if it is only slow"
        let finding = outage ?? DriverFinding(.unreachable, text)
        outage = finding
        straggler = silent
        connection = nil
        return AgentProtocol.Response(.failure(finding), log: nil)
    }

    /// Takes the connection back if its reply has come. Returns the outage if it is still silent.
    private func awaitStraggler(timeout: Interval) -> DriverFinding? {
        guard let late = straggler else { return nil }
        straggler = nil
        guard isUrgent else { return nil }
        do {
            let message = try late.receive(
                until: MonotonicClock.now() + timeout,
                silenceLimit: Self.silenceLimitWhileDown
            )
            if case .response = message { connection = late }
            outage = message == nil ? failure(nil, over: late) : nil
        } catch is AgentConnection.Silence {
            straggler = late
            return outage
        } catch {
            outage = nil
        }
        return nil
    }

    private func exchange(_ line: [UInt8], over connection: AgentConnection, timeout: Interval) throws
        -> AgentOutput.Message?
    {
        let deadline = MonotonicClock.now() + timeout
        try line.withUnsafeBytes { try connection.send($0, until: deadline) }
        return try connection.receive(until: deadline, silenceLimit: currentSilenceLimit) { silence, command in
            let isKnown = connection === self.connection
            if isKnown { currentSilence.withLock { $0 = silence } }
            note(command.map(ActivityLog.name) ?? (isKnown ? "the request over ssh" : "the login over ssh"))
        }
    }

    private func note(_ activity: String?, previous: NodeActivity.State = .ended) {
        activities.withLock { $0.note(activity, at: Double(WallClock.now()) / 1e9, previous: previous) }
    }

    /// Returns a connection to our own copy of the program.
    private func upload(for architecture: String) throws -> AgentConnection {
        guard settings.program != nil || architecture == ThisHost.architecture else {
            let remedy =
                ["x86_64", "aarch64"].contains(architecture)
                ? "build Ringbridge on such a machine, and pass that executable with --program"
                : "Ringbridge does not support that architecture, because Swift has no release for it"
            let difference = "is a \(architecture) machine, and this one is \(ThisHost.architecture)"
            throw DriverFinding(.stepFailed, "\(difference): \(remedy)")
        }
        note("the upload of the program")
        let source = settings.program ?? ThisProcess.executable
        let (digest, size) = try ProgramFile.identify(source)
        let path = NodePaths.program(digest: digest)
        let connection = try connect(
            Launcher.uploading(to: path, digest: digest, size: size, version: settings.version)
        )
        let deadline = MonotonicClock.now() + Self.uploadTimeout
        var message = try connection.receive(until: deadline)
        if case .notice(.send, _) = message {
            try ProgramFile.read(source) { try connection.send($0, until: deadline) }
            message = try connection.receive(until: deadline)
        }
        guard case .notice(.ready, _) = message else { throw failure(message, over: connection) }
        return connection
    }

    func connect(_ script: String) throws -> AgentConnection {
        guard let ssh = settings.ssh else {
            throw DriverFinding(.stepFailed, "ssh is not installed on this host: install it")
        }
        guard Self.isDestination(destination) else {
            throw DriverFinding(
                .stepFailed,
                "`\(destination)` is not a valid ssh destination: pass one with --ssh-node"
            )
        }
        let options = [
            "BatchMode=yes", "ConnectTimeout=\(Int(10 * settings.slowness))", "ServerAliveInterval=5",
            "ServerAliveCountMax=\(Int(4 * settings.slowness))",
        ]
        var arguments = settings.configuration.map { ["-F", $0] } ?? []
        arguments += options.flatMap { ["-o", $0] }
        arguments += ["-T", "-x", "-a", "--", destination, Launcher.asRoot(script)]
        return try AgentConnection(ssh, arguments)
    }

    /// Explains a message that is not the expected one, or the end of the output.
    private func failure(_ message: AgentOutput.Message?, over connection: AgentConnection) -> DriverFinding {
        let error = connection.lastError()
        switch message {
        case .notice(.untrusted, let path):
            let remedy = "check what it holds, then run `chown root` and `chmod go-w` on it"
            return DriverFinding(
                .stepFailed,
                "another user than root could replace the program through \(path): \(remedy)"
            )
        case .notice(.refused, _):
            let cause = error ?? "it is not version \(settings.version)"
            let remedy =
                "use the static executable of `make package`; if /opt is read-only or noexec, "
                + "install Ringbridge's package on the nodes"
            return DriverFinding(.stepFailed, "the program cannot be installed there (\(cause)): \(remedy)")
        case .notice(.cman, _): return DriverFinding(.cman, "still runs cman: stop it")
        case .notice, .response:
            return DriverFinding(.stepFailed, "its messages are out of order: check the user's login scripts")
        case nil: break
        }
        // ssh exits with 255 for every failure of its own, so only its message has the cause.
        let words = error ?? "it ended without a reply"
        if words.contains("Host key verification failed") {
            let remedy = "verify it on the node's console, then update known_hosts; a reinstalled node has a new one"
            return DriverFinding(.hostKey, "ssh does not trust the host key of \(destination): \(remedy)")
        }
        if OldSSHD.symptoms.contains(where: words.contains),
            let remedy = OldSSHD.remedy(for: destination, configuration: settings.configuration)
        {
            return DriverFinding(
                .stepFailed,
                "its sshd offers only algorithms or keys that ssh has turned off: \(remedy)"
            )
        }
        if words.contains("sudo:"), words.contains("must have a tty") {
            let remedy = "add `Defaults:USER !requiretty` for that user with visudo, or log in as root"
            return DriverFinding(.stepFailed, "\(words): \(remedy)")
        }
        if words.contains("sudo:") {
            return DriverFinding(.stepFailed, "\(words): log in as root, or allow sudo without a password")
        }
        let remedy =
            words.contains("timed out")
            ? "check the node, or raise --query-timeout if it is only slow" : "make sure that it works without a prompt"
        return DriverFinding(.unreachable, "`ssh \(destination)` has failed (\(words)): \(remedy)")
    }
}
