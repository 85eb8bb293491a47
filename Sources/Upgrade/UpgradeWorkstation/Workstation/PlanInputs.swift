import Configuration
import Glibc
import LinuxRuntime
import Reporting
import UpgradeAgent
import UpgradeDriver

/// The files outside its directory through which a plan runs code as root.
extension UpgradePlan {
    /// Refuses those that another user can replace. A missing one fails where it is needed.
    package func checkInputs() throws {
        let modes = StrictModes()
        for path in [program, sshConfiguration].compactMap(\.self) where path != "/dev/null" && access(path, F_OK) == 0
        {
            try modes.check(path)
        }
        for directory in [hooks, shippedHookDirectory].compactMap(\.self) where access(directory, F_OK) == 0 {
            try modes.checkWithEntries(directory)
        }
    }

    /// Refuses to go on without a hook that `plan` has found.
    package func requireHooks() throws {
        guard let hooks = hooks ?? shippedHookDirectory, method != .reload else { return }
        let expected = Hooks.expected(by: self)
        let missing = expected.filter { !FilePaths.isExecutable("\(directory(of: $0) ?? hooks)/\($0.rawValue)") }
            .map(\.rawValue)
        guard !missing.isEmpty || expected.isEmpty && missingSafeguards.contains(.hookNames) else { return }
        let names = missing.isEmpty ? "" : ": \(missing.joined(separator: ", "))"
        throw ConfigurationError(
            ConfigurationPlace(file: hooks),
            "the plan's hooks are missing or not executable\(names)",
            remedy: "restore them, or correct `hooks` and `hookNames` in plan.json"
        )
    }
}
