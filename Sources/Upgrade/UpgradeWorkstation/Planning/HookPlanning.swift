import FoundationEssentials
import LinuxRuntime
import Reporting
import UpgradeDriver

extension Planner {
    /// Records the hooks in the plan, so that `apply` notices one that goes missing.
    func planHooks() throws {
        let found = Hooks.present(in: plan.hooks)
        plan.hookNames = found
        if let directory = plan.hooks { findings += try Self.findings(ofHooks: found, in: directory) }
        if plan.isPatchRun { try shipHooks(besides: found) }
        plan.healthyKnowsStandby = plan.shippedHooks.contains(.healthy) || Self.knowsStandby(plan.hooks)
        site.learn(plan)
        guard let system = plan.system else { return }
        if plan.hasPacemaker, !plan.method.leavesCman, site.hookTestsApplication, !found.contains(.serving),
            !plan.healthyKnowsStandby
        {
            let summary =
                "no hook will test the application while a node is in standby: "
                + "healthy is asked then only if it mentions \(Self.standbyVariable)"
            let remedy = "add a hook serving; if healthy can succeed without a node, `ln -s healthy serving` will do"
            findings.append(.warn(summary, remedy: remedy, about: "hooks"))
        }
        if !site.hooks.contains(.upgradeSystem) {
            note("hooks", "without an upgrade-system hook, `apply` waits for you to upgrade each node")
        }
        if system.release == nil, plan.method == .relay {
            let remedy = "pass --release, so that a failed upgrade is noticed"
            note("release", "any release is accepted after the reboot", remedy: remedy)
        }
    }

    private static let standbyVariable = "RINGBRIDGE_STANDBY"

    /// Whether the hook `healthy` in `directory` expects to be asked while a node is in standby.
    static func knowsStandby(_ directory: String?) -> Bool {
        guard let directory, let bytes = try? SmallFile.read("\(directory)/\(Hook.healthy.rawValue)") else {
            return false
        }
        return bytes.firstRange(of: standbyVariable.utf8) != nil
    }

    private func shipHooks(besides own: [Hook]) throws {
        let needed = ShippedHooks.needed(besides: own)
        guard !needed.isEmpty else { return }
        for node in plan.nodes where survey[node.name]?.system.packageManager == nil {
            let summary =
                "\(node.name) runs \(survey[node.name]?.system.release ?? ""), whose package manager is unknown"
            fail("hooks", summary, remedy: "pass your own upgrade-system hook with --hooks")
        }
        try ShippedHooks.install(in: directory)
        plan.shippedHooks = needed
        plan.shippedHookDirectory = directory.shippedHooksPath
        if !FilePaths.isExecutable("\(directory.shippedHooksPath)/\(needed[0].rawValue)") {
            fail(
                "hooks",
                "the hooks cannot run in \(directory.path)",
                remedy: "choose an --output that is not mounted noexec"
            )
        }
    }

    /// Runs the hooks that change nothing, on every node.
    func consultHooks() throws { try directory.withDraft(of: plan, askHooks) }

    private func askHooks() {
        for hook in plan.system == nil ? [Hook.healthy] : [.healthy, .check] where site.hooks.contains(hook) {
            progress("running the hook \(hook.rawValue) on \(Phrase.count(plan.nodes.count, "node"))")
            let results = site.consult(
                hook,
                about: plan.nodes,
                services: [:],
                standby: nil,
                timeout: Driver.Options().timeout
            )
            let before = findings.count
            for (node, result) in zip(plan.order, results) {
                switch result {
                case .failed(let text), .running(let text):
                    findings.append(Finding(.critical, about: "hooks", "\(node): \(text)"))
                case .succeeded(let output):
                    findings += output.warnings.map { Finding(.warning, about: "hooks", "\(node): \($0)") }
                    guard hook == .check else { continue }
                    checks[node] = output
                    if plan.hasNothingToDo(output) { plan.idleNodes.append(node) }
                }
            }
            guard !findings[before...].contains(where: { $0.severity == .critical }) else { continue }
            findings.append(.ok("the hook \(hook.rawValue) succeeds on every node", about: "hooks"))
        }
        guard site.hooks.contains(.serving), plan.hasPacemaker, plan.system != nil, !plan.accepted.contains(.serving),
            !hasFailed
        else { return }
        progress("running the hook serving")
        let failures = driver.requestFindings().sentences.map { Finding(.critical, about: "hooks", $0) }
        findings +=
            failures.isEmpty ? [.ok("the hook serving succeeds for the running services", about: "hooks")] : failures
    }

    /// Lists the updates that each node would install.
    var updateLines: [String] {
        let shown = 10
        let updates = updates
        let lines = plan.order.flatMap { node -> [String] in
            guard let list = updates[node], !plan.idleNodes.contains(node) else { return [] }
            guard !list.isEmpty else { return ["\(node) installs nothing, and only reboots."] }
            if let same = plan.order.first(where: { updates[$0] == list }), same != node {
                return ["\(node) installs the same as \(same)."]
            }
            let rest =
                list.count > shown ? ["  and \(list.count - shown) more, which \(PlanDirectory.planPage) lists"] : []
            return ["\(node) changes \(PackageChange.count(list)):"] + list.prefix(shown).map { "  \($0.text)" } + rest
        }
        return lines.isEmpty ? [] : lines.map(\.visible) + [""]
    }

    static func findings(ofHooks found: [Hook], in directory: String) throws -> [Finding] {
        func list(_ hooks: [Hook]) -> String { hooks.map(\.rawValue).joined(separator: ", ") }
        func letters(_ name: String) -> String { name.lowercased().filter(\.isLetter) }
        var findings: [Finding] = [
            found.isEmpty
                ? .fail(nil, "\(directory) contains no hooks", remedy: "name the files \(list(Hook.allCases))")
                : .ok("\(directory) has \(list(found))")
        ]
        for hook in found where !FilePaths.isExecutable("\(directory)/\(hook.rawValue)") {
            findings.append(
                .fail(nil, "the hook \(hook.rawValue) is not an executable file", remedy: "run `chmod +x` on it")
            )
        }
        let absent = Hook.allCases.filter { !found.contains($0) }
        for name in try FileManager.default.contentsOfDirectory(atPath: directory).sorted() {
            // Many a script has "check" or "prepare" somewhere in its name.
            let hook = absent.first { hook in
                let isCommonWord = [.check, .prepare, .serving].contains(hook)
                return isCommonWord
                    ? letters(name).hasPrefix(hook.rawValue) : letters(name).contains(letters(hook.rawValue))
            }
            guard let hook else { continue }
            findings.append(
                .warn(nil, "\(name) will not run", remedy: "if it is a hook, rename it to \(hook.rawValue)")
            )
        }
        return findings.map { $0.about("hooks") }
    }
}
