import FoundationEssentials
import LinuxRuntime
import Reporting
import UpgradeEngine

extension Planner {
    /// Records the hooks in the plan, so that `apply` notices one that goes missing.
    func planHooks() throws {
        let found = Hooks.present(in: plan.hooks)
        plan.hookNames = found
        if let directory = plan.hooks { findings += try Self.findings(ofHooks: found, in: directory) }
        guard let system = plan.system else { return }
        if !found.contains(.upgradeSystem) {
            note("hooks", "without an upgrade-system hook, `apply` waits for you to upgrade each node")
        }
        if system.release == nil, plan.method == .relay {
            let remedy = "pass --release, so that a failed upgrade is noticed"
            note("release", "any release is accepted after the reboot", remedy: remedy)
        }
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
            guard let hook = absent.first(where: { letters(name).contains(letters($0.rawValue)) }) else { continue }
            findings.append(
                .warn(nil, "\(name) will not run", remedy: "if it is a hook, rename it to \(hook.rawValue)")
            )
        }
        return findings.map { $0.about("hooks") }
    }
}
