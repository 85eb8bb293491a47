import CmanTools
import EngineKit
import Glibc
import LinuxRuntime
import PacemakerPreflight
import Reporting
import UpgradeAgent
import UpgradeDriver

/// Runs the site's hooks on the workstation. A hook that changes something outlives the driver, and leaves its exit
/// status in a file.
struct Hooks {
    let plan: UpgradePlan
    let planDirectory: String
    /// Those that the hook is to test or to convert.
    var services: [String] = []

    /// A dangling link counts, so that it is reported instead of being skipped.
    static func present(in directory: String?) -> [Hook] {
        guard let directory else { return [] }
        var status = stat()
        return Hook.allCases.filter { lstat("\(directory)/\($0.rawValue)", &status) == 0 }
    }

    /// The hooks that `plan` recorded, and those that were added since.
    static func expected(by plan: UpgradePlan) -> [Hook] {
        let all =
            present(in: plan.hooks).filter(plan.knownHooks.contains) + plan.hookNames + plan.shippedHooks
        return Hook.allCases.filter(all.contains)
    }

    /// The arguments of `env` that run `script` with the hook's own command as its arguments.
    private func command(
        _ hook: Hook,
        _ node: UpgradePlan.Node,
        standby: String? = nil,
        script: String,
        named name: String
    )
        -> [String]
    {
        let release = plan.system?.release
        let variables: [String: String?] = [
            "NODE": node.name,
            "SSH": node.destination,
            "PLAN": planDirectory,
            "SSH_CONFIG": plan.sshConfiguration,
            "STANDBY": standby,
            "OLD_ADDRESS": plan.cman?.nodes[node.name]?.oldAddress?.text,
            "NEW_ADDRESS": plan.cman?.nodes[node.name]?.newAddress?.text,
            "SECOND_ADDRESS": plan.cman?.nodes[node.name]?.secondAddress?.text,
            "PREPARATION": plan.hasRecords
                ? RecordStore(in: planDirectory).directory(of: node.name) : nil,
            "SERVICES": services.isEmpty ? nil : services.joined(separator: "\n"),
            "METHOD": plan.method.rawValue,
            "PATCH": plan.isPatchRun ? "yes" : "no",
            "REBOOT": (plan.system?.reboot ?? .never).rawValue,
            "RELEASE": release ?? "",
            "CODENAME": release.flatMap(SystemRelease.init(named:))?.codename ?? "",
        ]
        let assignments = variables.compactMap { name, value in value.map { "RINGBRIDGE_\(name)=\($0)" } }
        return assignments + ["sh", "-c", script, name] + hook.command(in: plan.directory(of: hook), for: node)
    }

    /// Runs a hook that only answers a question.
    func ask(_ hook: Hook, about node: UpgradePlan.Node, standby: String? = nil, timeout: Interval) -> HookResult {
        do {
            let arguments = command(hook, node, standby: standby, script: #"exec "$@""#, named: "hook")
            let deadline = MonotonicClock.now() + timeout
            let answer = try ClusterTool.run(
                "env",
                arguments,
                withErrors: true,
                limit: HookLog.resultBytes,
                until: deadline
            )
            return result(hook, node, status: answer.status, HookOutput(answer.output))
        } catch {
            return unknownResult(hook, node, "gave no answer (\(error.description.replacing("env ", with: "it ")))")
        }
    }

    func state(ofRun name: String) -> HookRunState {
        let base = "\(planDirectory)/hooks/\(name)"
        if access("\(base).exit", F_OK) == 0 { return .ended }
        if PlanDirectory.isLocked("\(base).lock") { return .running }
        return access("\(base).started", F_OK) == 0 ? .ended : .notStarted
    }

    private func result(_ hook: Hook, _ node: UpgradePlan.Node, status: Int32, _ output: HookOutput, log: String? = nil)
        -> HookResult
    {
        record(hook, node, status: status)
        guard status != 0 else { return .succeeded(output) }
        let quotation = output.quotation.isEmpty ? "" : " (\(output.quotation))"
        return .failed("the hook \(hook.rawValue) exited with \(status)\(quotation)\(log.map { "; see \($0)" } ?? "")")
    }

    private func unknownResult(_ hook: Hook, _ node: UpgradePlan.Node, _ cause: String) -> HookResult {
        record(hook, node, status: nil)
        return .failed("the hook \(hook.rawValue) \(cause)")
    }

    private func record(_ hook: Hook, _ node: UpgradePlan.Node, status: Int32?) {
        let command = Shell.line(hook.command(in: plan.directory(of: hook), for: node))
        // A hook that has succeeded must not run again because the log is full. The journal's next line reports that.
        try? CommandRecord(node: nil, command: command, status: status)
            .append(to: "\(planDirectory)/\(PlanDirectory.commandLog)")
    }

    /// Starts the run called `name` unless that has happened, and waits for its result. `progress` gets its latest line
    /// when that changes, and the path of its log.
    func run(
        _ hook: Hook,
        for node: UpgradePlan.Node,
        named name: String,
        timeout: Interval,
        progress: (_ line: String, _ log: String) -> Void = { _, _ in },
        meanwhile: () -> Void = {}
    ) -> HookResult {
        let base = "\(planDirectory)/hooks/\(name)"
        let log = HookLog(path: "\(base).log")
        let deadline = MonotonicClock.now() + timeout
        var starter: ChildProcess?
        var shown: String?
        var nextLook = MonotonicClock.now()
        while true {
            // The lock is looked at first: the status is written before it is released.
            let isRunning = PlanDirectory.isLocked("\(base).lock")
            let exit = (try? SmallFile.read("\(base).exit")).map { String(decoding: $0, as: UTF8.self) }
            if let status = exit.flatMap({ Int32($0.filter { !$0.isWhitespace }) }) {
                return result(hook, node, status: status, log.output, log: log.path)
            }
            if !isRunning || exit != nil {
                guard access("\(base).started", F_OK) != 0, starter == nil else {
                    let cause = exit == nil ? "was killed" : "ended while the plan's file system was full"
                    let remedy = "read \(log.path), and check the node"
                    return unknownResult(hook, node, "\(cause), with an unknown result: \(remedy)")
                }
                do {
                    starter = try start(
                        command(hook, node, script: EmbeddedFiles.supervise_hook_sh, named: base),
                        base: base
                    )
                } catch {
                    return .failed("the hook \(hook.rawValue) cannot be started: \(error)")
                }
            } else if MonotonicClock.now() >= deadline {
                return .running("the hook \(hook.rawValue) is still running, and was left alone; see \(log.path)")
            } else if MonotonicClock.now() >= nextLook {
                let line = log.latestLine ?? ""
                if line != shown { progress(line, log.path) }
                shown = line
                meanwhile()
                nextLook = MonotonicClock.now() + .seconds(1)
            }
            _ = starter?.exitStatus()
            usleep(100_000)
        }
    }

    private func start(_ arguments: [String], base: String) throws(SystemCallError) -> ChildProcess {
        try RuntimeDirectory.make(containing: base)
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
}
