import EngineKit
import Glibc
import LinuxRuntime
import UpgradeEngine

/// Runs the site's hooks on the workstation. A hook that changes something outlives the driver, and leaves its exit status in a file.
struct Hooks {
    /// Where the executables are; nil if there are none.
    let directory: String?
    let planDirectory: String
    let sshConfiguration: String?

    /// It inherits the lock on `$0.lock`, and so does the hook.
    private static let supervisor = #"trap '' HUP; : >"$0.started"; sync "$0.started"; "$@"; echo $? >"$0.new"; mv "$0.new" "$0.exit""#

    func has(_ hook: Hook) -> Bool { directory.map { access("\($0)/\(hook.rawValue)", F_OK) == 0 } ?? false }

    /// The arguments of `env` that run `script` with the hook's own command as its arguments.
    private func command(_ hook: Hook, _ node: Rollout.Node, script: String, named name: String) -> [String] {
        let variables = ["NODE": node.name, "SSH": node.destination, "PLAN": planDirectory, "SSH_CONFIG": sshConfiguration]
        return variables.compactMap { name, value in value.map { "RINGBRIDGE_\(name)=\($0)" } }
            + ["sh", "-c", script, name, "\(directory ?? "")/\(hook.rawValue)", node.name, node.destination]
    }

    /// Runs a hook that only answers a question.
    func ask(_ hook: Hook, about node: Rollout.Node, timeout: Interval) -> HookResult {
        do {
            let arguments = command(hook, node, script: #"exec "$@""#, named: "hook")
            let answer = try ClusterTool.run("env", arguments, withErrors: true, limit: 1 << 20, until: MonotonicClock.now() + timeout)
            guard answer.status != 0 else { return .succeeded }
            return .failed("the hook \(hook.rawValue) exited with \(answer.status)\(Self.lastLine(of: answer.output))")
        } catch {
            return .failed("the hook \(hook.rawValue) gave no answer (\(error.description.replacing("env ", with: "it ")))")
        }
    }

    /// Starts the run called `name` unless that has happened, and waits for its result.
    func run(_ hook: Hook, for node: Rollout.Node, named name: String, timeout: Interval) -> HookResult {
        let (base, deadline) = ("\(planDirectory)/hooks/\(name)", MonotonicClock.now() + timeout)
        func text(_ suffix: String) -> String? { (try? SmallFile.read("\(base).\(suffix)")).map { String(decoding: $0, as: UTF8.self) } }
        var starter: ChildProcess?
        while true {
            // The lock is looked at first: the status is written before it is released.
            let isRunning = PlanDirectory.isLocked("\(base).lock")
            if let status = text("exit")?.filter({ !$0.isWhitespace }) {
                guard status != "0" else { return .succeeded }
                return .failed("the hook \(hook.rawValue) exited with \(status)\(Self.lastLine(of: text("log") ?? "")); see \(base).log")
            }
            if !isRunning {
                guard text("started") == nil, starter == nil else {
                    return .failed("the hook \(hook.rawValue) was killed, with an unknown result: read \(base).log, and check the node")
                }
                do { starter = try start(command(hook, node, script: Self.supervisor, named: base), base: base) } catch {
                    return .failed("the hook \(hook.rawValue) cannot be started: \(error)")
                }
            } else if MonotonicClock.now() >= deadline {
                return .running("the hook \(hook.rawValue) is still running, and was left alone; see \(base).log")
            }
            _ = starter?.exitStatus()
            usleep(100_000)
        }
    }

    private func start(_ arguments: [String], base: String) throws(SystemCallError) -> ChildProcess {
        try RuntimeFolder.make(containing: base)
        // Not closed on exec, so the run is locked from before it exists until after it has ended.
        let lock = open("\(base).lock", O_RDWR | O_CREAT, 0o600)
        defer { close(lock) }
        guard lock >= 0, flock(lock, LOCK_EX) == 0 else { throw SystemCallError("lock \(base).lock", code: errno) }
        let child = try ChildProcess(
            ClusterTool.path(of: "setsid") ?? "setsid",
            ["env"] + arguments,
            output: .file("\(base).log"),
            error: .output
        )
        child.isDetached = true
        return child
    }

    private static func lastLine(of output: String) -> String {
        output.suffix(2000).split(whereSeparator: \.isNewline).last.map { " (\($0.prefix(200)))" } ?? ""
    }
}
