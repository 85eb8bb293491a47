import ArgumentParser
import Glibc
import Reporting
import UpgradeEngine
import UpgradeProgram

/// The directory of an upgrade.
struct PlanArgument: ParsableArguments {
    @Argument(help: "The directory that `ringbridge upgrade plan` has written.", completion: .directory)
    var directory: String
}

/// What `apply`, `rollback` and `finish` share.
struct DriverOptions: ParsableArguments {
    private static let defaults = Driver.Options()

    @OptionGroup var plan: PlanArgument

    @Flag(help: "Confirm that you have upgraded or restored the operating system of the waiting node.")
    var systemDone = false

    @Option(help: ArgumentHelp("A resource that may stay stopped while its node is offline; repeatable.", valueName: "resource"))
    var allowStop: [String] = []

    @Option(help: ArgumentHelp("Continue even if this check fails: scheduler, agents or standby; repeatable.", valueName: "check"))
    var accept: [String] = []

    @Option(help: ArgumentHelp("How long to wait for a gate to pass.", valueName: "seconds"))
    var timeout = Int(defaults.timeout)

    @Option(help: ArgumentHelp("How long to wait for a hook. It is never killed.", valueName: "seconds"))
    var hookTimeout = Int(defaults.hookTimeout)

    @Option(help: ArgumentHelp("How long the cluster must be healthy before the next node.", valueName: "seconds"))
    var settle = Int(defaults.settle)

    @Flag(help: "Take over the nodes' locks from a driver that is no longer running.")
    var takeOver = false

    @Flag(help: "Print one JSON object for each event, and one for the result.")
    var json = false

    func validate() throws {
        guard Set(accept).isSubset(of: ["scheduler", "agents", "standby"]) else {
            throw ValidationError("--accept takes scheduler, agents or standby")
        }
        let week = 604_800
        guard [timeout, hookTimeout].allSatisfy((1...week).contains), (0...week).contains(settle) else {
            throw ValidationError("--timeout and --hook-timeout need 1 to \(week) seconds, and --settle 0 to \(week)")
        }
    }

    var options: Driver.Options {
        var options = Driver.Options()
        (options.timeout, options.hookTimeout, options.settle) = (Double(timeout), Double(hookTimeout), Double(settle))
        (options.isSystemDone, options.expendable, options.takesOver, options.accepted) = (systemDone, allowStop, takeOver, accept)
        return options
    }

    /// Runs `body` as the plan's only driver, and exits with its outcome.
    func run(_ options: Driver.Options, node: String? = nil, _ body: (Driver) throws -> DriverOutcome) throws {
        let display = DriverDisplay(json: json)
        var outcome: DriverOutcome
        do {
            let directory = try PlanDirectory(plan.directory)
            let rollout = try directory.plan()
            if let node, rollout[node] == nil {
                throw ValidationError("the plan has no node \(node); it has \(rollout.order.joined(separator: ", "))".visible)
            }
            guard node == nil || rollout.method != .reload else {
                throw ValidationError("a reload changes all nodes together: do not name a node")
            }
            try directory.acquire()
            let site = Workstation(for: rollout, in: directory, version: Version.text, listener: display.show)
            outcome = try body(Driver(rollout, progress: try directory.progress(), site: site, options: options))
        } catch  where json {
            outcome = DriverOutcome(.unusable, "\(error)")
        }
        display.show(outcome)
        throw ExitCode(outcome.exitStatus)
    }
}

/// Shows the driver's progress: in a terminal the last line is live, in a pipe each event is a plain line.
private final class DriverDisplay {
    private let json: Bool
    private let isTerminal = isatty(STDOUT_FILENO) == 1
    /// Whether the cursor is on a line that the next one replaces.
    private var isLineOpen = false
    private var lastLine = ""

    init(json: Bool) { self.json = json }

    func show(_ event: DriverEvent) {
        if json { return put((try? JSON.line(event)) ?? "") }
        // A step is shown when it starts. Those that take no time are only ever done.
        let isInstant = event.step == .begin || event.step == .end
        guard !event.text.isEmpty, event.event == .waiting || event.state == .started || isInstant else { return }
        guard event.event != .waiting || event.line != lastLine else { return }
        lastLine = event.line
        let line = "\(Self.clock(event.time))  \(event.line)"
        let isLive = isTerminal && event.event == .waiting
        put(isLive ? String(line.prefix(Terminal.width - 1)) : line + "\n")
        isLineOpen = isLive
    }

    func show(_ outcome: DriverOutcome) { put(json ? (try? JSON.line(outcome)) ?? "" : outcome.text) }

    private func put(_ text: String) {
        print((isLineOpen ? "\r\u{1B}[K" : "") + text, terminator: "")
        isLineOpen = false
        fflush(nil)
    }

    private static func clock(_ seconds: Double) -> String {
        var (time, parts) = (time_t(seconds), tm())
        localtime_r(&time, &parts)
        return [parts.tm_hour, parts.tm_min, parts.tm_sec].map { $0 < 10 ? "0\($0)" : "\($0)" }.joined(separator: ":")
    }
}
