import ArgumentParser
import Reporting
import UpgradeDriver
import UpgradeWorkstation

/// The directory of an upgrade.
struct PlanArgument: ParsableArguments {
    @Argument(help: "The directory that `ringbridge upgrade plan` has written.", completion: .directory)
    var directory: String
}

/// The option for a cluster that answers slowly.
struct QueryTimeout: ParsableArguments {
    private static let limit: UInt16 = 3600

    @Option(
        help: ArgumentHelp(
            "How long the nodes may take to report their state. (default: \(Int(UpgradePlan.usualAnswerLifetime)))",
            valueName: "seconds"
        )
    )
    var queryTimeout: UInt16?

    func validate() throws {
        guard (1...Self.limit).contains(queryTimeout ?? 1) else {
            throw ValidationError("--query-timeout needs 1 to \(Self.limit) seconds")
        }
    }

    /// For this run only.
    func applied(to plan: UpgradePlan) -> UpgradePlan {
        var plan = plan
        plan.queryTimeout = queryTimeout ?? plan.queryTimeout
        return plan
    }
}

/// What counts as a service that has started. The plan keeps these options, whichever command gets them.
struct ServiceOptions: ParsableArguments {
    @Option(help: ArgumentHelp("A further port on which a service must answer; repeatable.", valueName: "address:port"))
    var port: [String] = []

    @Option(help: ArgumentHelp("A port that need not answer any more; repeatable.", valueName: "address:port"))
    var ignorePort: [String] = []

    @Option(
        help: ArgumentHelp(
            "How long a resource may take to start in a handover, and a port to answer after any start. "
                + "(default: as `plan` shows)",
            valueName: "seconds"
        )
    )
    var startTimeout: UInt16?

    var corrections: PortCorrections {
        var corrections = PortCorrections()
        corrections.added = port.compactMap { Endpoint($0) }
        corrections.ignored = ignorePort.compactMap { Endpoint($0) }
        return corrections
    }

    var isEmpty: Bool { corrections.isEmpty && startTimeout == nil }

    func validate() throws {
        if let text = (port + ignorePort).first(where: { Endpoint($0) == nil }) {
            throw ValidationError("\(text.visible) is no port of an address: write 192.0.2.1:80 or [2001:db8::1]:80")
        }
        guard startTimeout != 0 else { throw ValidationError("--start-timeout needs 1 to \(UInt16.max) seconds") }
    }

    func applied(to plan: UpgradePlan) throws -> UpgradePlan {
        var plan = plan
        if !corrections.isEmpty { try plan.correct(corrections) }
        plan.startTimeout = startTimeout ?? plan.startTimeout
        return plan
    }
}

/// The answers to the questions of `plan`. The plan keeps them, whichever command gets them.
struct AnswerOptions: ParsableArguments {
    enum Answer: String, CaseIterable, ExpressibleByArgument {
        case yes, no
    }

    @Option(
        help: """
            From cman: whether rgmanager may start a service again, after a failure or in a rollback, once the new \
            system's programs have used its data.
            """
    )
    var oldProgramsMayOpenData: Answer?

    @Flag(help: "From cman: state that every node has a backup, so that none is archived before it is erased.")
    var backupExists = false

    @Flag(help: "Accept that PostgreSQL is closed until its indexes are rebuilt, if the new systems sort differently.")
    var allowReindex = false

    @Flag(help: "From cman: accept that a cutover separates the old and new nodes of your programs that use cman.")
    var allowSplitPrograms = false

    @Flag(
        help: """
            With the bridge: state that no program of yours elects its master by quorum, or that a new master waits \
            until the old one has lost it.
            """
    )
    var allowQuorumOverlap = false

    @Option(
        help: ArgumentHelp(
            "State that a promotable resource keeps no data, so that its switchover needs no proof; repeatable.",
            valueName: "resource"
        )
    )
    var withoutData: [String] = []

    var isEmpty: Bool { applied(to: PlanAnswers()) == PlanAnswers() }

    func applied(to stored: PlanAnswers) -> PlanAnswers {
        var answers = stored
        if let oldProgramsMayOpenData { answers.oldProgramsMayOpenData = oldProgramsMayOpenData == .yes }
        if backupExists { answers.backupExists = true }
        answers.resourcesWithoutData = Set(stored.resourcesWithoutData + withoutData).sorted()
        if allowReindex { answers.allowsReindex = true }
        if allowSplitPrograms { answers.allowsSplitPrograms = true }
        if allowQuorumOverlap { answers.allowsQuorumOverlap = true }
        return answers
    }
}

/// The checks that the administrator overrides. Given to `plan`, they apply to all runs.
struct CheckOverrides: ParsableArguments {
    private static let acceptable = Check.acceptable.map(\.name).joined(separator: ", ")
    private static let risks = Check.acceptable.map { "\($0): \($0.risk ?? "")" }.joined(separator: "\n")

    @Option(
        help: ArgumentHelp(
            "A resource or group that may stay stopped while its node is away; repeatable.",
            valueName: "resource"
        )
    )
    var allowStop: [String] = []

    @Option(
        help: ArgumentHelp(
            "Go on despite one finding, as its message advises; repeatable. Some waivers give up writes.",
            discussion: "The name of a check alone waives all of its findings. These are the risks:\n\(risks)",
            valueName: "check:finding"
        )
    )
    var accept: [String] = []

    @OptionGroup var services: ServiceOptions

    @OptionGroup var answers: AnswerOptions

    @OptionGroup var queries: QueryTimeout

    var accepted: Waivers { Waivers(accept.compactMap(Waiver.init(parsing:))) }

    var changesPlan: Bool { !services.isEmpty || !answers.isEmpty }

    func applied(to stored: UpgradePlan) throws -> UpgradePlan {
        var plan = try services.applied(to: stored)
        plan.answers = answers.applied(to: plan.answers)
        return plan
    }

    func validate() throws {
        guard accepted.all.count == accept.count else {
            throw ValidationError("--accept takes one of \(Self.acceptable), optionally followed by :FINDING")
        }
    }
}

/// The options that `apply`, `rollback` and `finish` share.
struct DriverOptions: ParsableArguments {
    private static let defaults = Driver.Options()

    @OptionGroup var argument: PlanArgument

    @Flag(help: "Confirm that you have upgraded or restored the operating system of the waiting node.")
    var systemDone = false

    @OptionGroup var overrides: CheckOverrides

    @Option(help: ArgumentHelp("How long to wait for a gate to pass.", valueName: "seconds"))
    var timeout = Int(defaults.timeout)

    @Option(help: ArgumentHelp("How long to wait for a hook, which then keeps running.", valueName: "seconds"))
    var hookTimeout = Int(defaults.hookTimeout)

    @Option(help: ArgumentHelp("How long to wait for a replica that is catching up.", valueName: "seconds"))
    var syncTimeout = Int(defaults.syncTimeout)

    @Option(help: ArgumentHelp("How long the cluster must be healthy before the next node.", valueName: "seconds"))
    var settle = Int(defaults.settle)

    @Flag(help: "Take over the nodes' locks from a driver that is no longer running.")
    var takeOver = false

    @Flag(help: "Print every step, wait and note. The plan's runs.log has them in any case.")
    var verbose = false

    @Flag(help: "Print one JSON object for each event, and one for the result.")
    var json = false

    func validate() throws {
        let week = 604_800
        guard [timeout, hookTimeout, syncTimeout].allSatisfy((1...week).contains), (0...week).contains(settle) else {
            throw ValidationError("the timeouts need 1 to \(week) seconds, and --settle 0 to \(week)")
        }
    }

    var options: Driver.Options {
        var options = Driver.Options()
        options.timeout = Double(timeout)
        options.hookTimeout = Double(hookTimeout)
        options.syncTimeout = Double(syncTimeout)
        options.settle = Double(settle)
        options.isSystemDone = systemDone
        options.expendable = overrides.allowStop
        options.directory = argument.directory
        options.takesOver = takeOver
        options.accepted = overrides.accepted
        options.isAttended = !json && DriverDisplay.isInteractive
        return options
    }

    /// Runs `body` as the plan's only driver, and exits with its outcome. `release` replaces the plan's release.
    func run(
        _ options: Driver.Options,
        node: String? = nil,
        release: String? = nil,
        _ body: (Driver) throws -> DriverOutcome
    ) throws {
        try withPlan(node: node) { directory, _, display in
            try directory.acquire()
            var plan = try overrides.applied(to: directory.plan())
            if let release {
                guard plan.system != nil else { throw ValidationError("--release: this plan keeps the systems") }
                plan.system?.release = release
            }
            if release != nil || overrides.changesPlan { try directory.save(plan) }
            plan = overrides.queries.applied(to: plan)
            let site = Workstation(for: plan, in: directory, version: Version.text, listener: display.show)
            try display.start { [path = directory.path, hooks = site.hooks] in
                let progress = try? PlanDirectory(path).progress()
                let notice = progress?.interruptionNotice(hooks: hooks) ?? "Run `ringbridge upgrade status`."
                return options.completingCommands(in: notice)
            } hangUp: { [path = directory.path] in
                // Nobody is left to repeat the command, so the current node has to return first.
                try? PlanDirectory(path).requestPause()
            }
            site.exposureListener = display.note
            let command = Shell.line(["ringbridge"] + CommandLine.arguments.dropFirst())
            display.transcribe(to: "\(directory.path)/\(PlanDirectory.runLog)", under: command)
            let driver = Driver(plan, progress: try directory.progress(), site: site, options: options)
            var outcome = try body(driver)
            var pointer: [String] = []
            if outcome.outcome != .unusable {
                do {
                    try directory.save(driver.report(of: outcome))
                    pointer = ["The report for the change ticket is \(directory.path)/\(PlanDirectory.runPage)."]
                } catch {
                    outcome.notes.append("The report could not be written: \(error).")
                }
            }
            var own = driver.abridging(outcome)
            display.transcribe(own)
            outcome.notes += pointer
            guard !json else { throw outcome }
            let findingsFile = own.hasFindingsAboutServices ? try? directory.saveFindings(of: own) : nil
            if !verbose {
                own = driver.essentials(of: own)
                own.findingsFile = findingsFile.map { "\(directory.path)/\($0)" }
            }
            if verbose || [.upgraded, .finished, .rolledBack].contains(own.outcome) { own.notes += pointer }
            throw own
        }
    }

    /// Prints the remaining steps, or else the findings of one `service`. It takes no lock, so the steps can also be
    /// listed beside a running driver.
    func dryRun(_ options: Driver.Options, service: String?) throws {
        try withPlan(node: options.node) { directory, stored, display in
            let plan = overrides.queries.applied(to: try overrides.applied(to: stored))
            let site = Workstation(for: plan, in: directory, version: Version.text) { [json] event in
                if !json, event.event == .notice { display.show(event) }
            }
            let driver = Driver(plan, progress: try directory.progress(), site: site, options: options)
            // The probes could keep a file system busy that a running driver is about to move.
            let mayProbe = !directory.isBeingDriven
            guard mayProbe || service == nil else {
                throw DriverOutcome(.unusable, "A driver is running.", remedy: "Repeat the command once it has ended.")
            }
            var listing = try service.map(driver.dryRun(of:)) ?? driver.dryRun()
            if mayProbe, service == nil { listing.notes = driver.examineUpgradedNodes() }
            print(json ? try JSON.line(listing) : listing.text, terminator: "")
        }
    }

    /// Opens and checks the plan. If `body` throws an outcome, this prints it and exits with its status.
    private func withPlan(node: String?, _ body: (PlanDirectory, UpgradePlan, DriverDisplay) throws -> Void) throws {
        let display = DriverDisplay(json ? .json : verbose ? .verbose : .brief) { Terminal.width }
        do {
            let directory = try PlanDirectory(argument.directory)
            let plan = try directory.plan()
            if let node, plan[node] == nil {
                let names = plan.order.joined(separator: ", ")
                throw ValidationError("the plan has no node \(node); it has \(names)".visible)
            }
            guard node == nil || plan.method != .reload else {
                throw ValidationError("a reload changes all nodes together: do not name a node")
            }
            if try !directory.progress().hasEnded {
                try plan.checkInputs()
                try plan.requireHooks()
            }
            try body(directory, plan, display)
        } catch let error where json || error is DriverOutcome {
            let outcome = error as? DriverOutcome ?? DriverOutcome(.unusable, "\(error)")
            display.show(outcome)
            throw ExitCode(outcome.exitStatus)
        }
    }
}
