import EngineKit
import Glibc
import LinuxRuntime
import UpgradeAgent
import UpgradeEngine

/// Runs the site's hooks on the workstation. A hook that changes something outlives the driver, and leaves its exit
/// status in a file.
struct Hooks {
    /// Where the executables are; nil if there are none.
    let directory: String?
    let planDirectory: String
    let sshConfiguration: String?

    /// It inherits the lock on `$0.lock`, and so does the hook.
    private static let supervisor =
        #"trap '' HUP; : >"$0.started"; sync "$0.started"; "$@"; echo $? >"$0.new"; mv "$0.new" "$0.exit""#

    /// A dangling link counts, so that it is reported instead of being skipped.
    static func present(in directory: String?) -> [Hook] {
        guard let directory else { return [] }
        var status = stat()
        return Hook.allCases.filter { lstat("\(directory)/\($0.rawValue)", &status) == 0 }
    }

    /// The hooks that `plan` recorded, and those that were added since.
    static func expected(by plan: Rollout) -> [Hook] {
        let present = present(in: plan.hooks)
        return Hook.allCases.filter { present.contains($0) || plan.hookNames?.contains($0) == true }
    }

    /// The arguments of `env` that run `script` with the hook's own command as its arguments.
    private func command(_ hook: Hook, _ node: Rollout.Node, standby: String? = nil, script: String, named name: String)
        -> [String]
    {
        let variables = [
            "NODE": node.name, "SSH": node.destination, "PLAN": planDirectory, "SSH_CONFIG": sshConfiguration,
            "STANDBY": standby,
        ]
        let assignments = variables.compactMap { name, value in value.map { "RINGBRIDGE_\(name)=\($0)" } }
        return assignments + ["sh", "-c", script, name] + hook.command(in: directory, for: node)
    }

    /// Runs a hook that only answers a question.
    func ask(_ hook: Hook, about node: Rollout.Node, standby: String? = nil, timeout: Interval) -> HookResult {
        do {
            let arguments = command(hook, node, standby: standby, script: #"exec "$@""#, named: "hook")
            let deadline = MonotonicClock.now() + timeout
            let answer = try ClusterTool.run("env", arguments, withErrors: true, limit: 1 << 20, until: deadline)
            return result(
                hook,
                node,
                status: answer.status,
                "exited with \(answer.status)\(Self.lastLines(of: answer.output))"
            )
        } catch {
            return result(
                hook,
                node,
                status: nil,
                "gave no answer (\(error.description.replacing("env ", with: "it ")))"
            )
        }
    }

    func state(ofRun name: String) -> HookRunState {
        let base = "\(planDirectory)/hooks/\(name)"
        if access("\(base).exit", F_OK) == 0 { return .ended }
        if PlanDirectory.isLocked("\(base).lock") { return .running }
        return access("\(base).started", F_OK) == 0 ? .ended : .notStarted
    }

    /// Logs the run. `failure` describes it in case its status is not 0.
    private func result(_ hook: Hook, _ node: Rollout.Node, status: Int32?, _ failure: @autoclosure () -> String)
        -> HookResult
    {
        let record = CommandRecord(
            node: nil,
            command: Shell.line(hook.command(in: directory, for: node)),
            status: status
        )
        // A hook that has succeeded must not run again because the log is full. The journal's next line reports that.
        try? record.append(to: "\(planDirectory)/\(PlanDirectory.commandLog)")
        return status == 0 ? .succeeded : .failed("the hook \(hook.rawValue) \(failure())")
    }

    /// Starts the run called `name` unless that has happened, and waits for its result.
    func run(_ hook: Hook, for node: Rollout.Node, named name: String, timeout: Interval) -> HookResult {
        let base = "\(planDirectory)/hooks/\(name)"
        let deadline = MonotonicClock.now() + timeout
        func text(_ suffix: String) -> String? {
            (try? SmallFile.read("\(base).\(suffix)")).map { String(decoding: $0, as: UTF8.self) }
        }
        var starter: ChildProcess?
        while true {
            // The lock is looked at first: the status is written before it is released.
            let isRunning = PlanDirectory.isLocked("\(base).lock")
            let exit = text("exit")
            if let status = exit.flatMap({ Int32($0.filter { !$0.isWhitespace }) }) {
                return result(
                    hook,
                    node,
                    status: status,
                    "exited with \(status)\(Self.lastLines(of: text("log") ?? "")); see \(base).log"
                )
            }
            if !isRunning || exit != nil {
                guard text("started") == nil, starter == nil else {
                    let cause = exit == nil ? "was killed" : "ended while the plan's file system was full"
                    return result(
                        hook,
                        node,
                        status: nil,
                        "\(cause), with an unknown result: read \(base).log, and check the node"
                    )
                }
                do { starter = try start(command(hook, node, script: Self.supervisor, named: base), base: base) } catch
                {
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

    /// A script often prints the cause before its last line.
    private static func lastLines(of output: String) -> String {
        let lines = output.suffix(2000).split(whereSeparator: \.isNewline).suffix(4).map { $0.prefix(200) }
        return lines.isEmpty ? "" : " (\(lines.joined(separator: " | ")))"
    }
}
