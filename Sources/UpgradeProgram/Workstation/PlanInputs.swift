import Configuration
import Glibc
import LinuxRuntime
import Reporting
import UpgradeAgent
import UpgradeEngine

/// The files outside its directory through which a plan runs code as root.
extension Rollout {
    /// Refuses those that another user can replace. A missing one fails where it is needed.
    package func checkInputs() throws {
        let modes = StrictModes()
        for path in [program, sshConfiguration].compactMap(\.self) where path != "/dev/null" && access(path, F_OK) == 0
        {
            try modes.check(path)
        }
        if let hooks, access(hooks, F_OK) == 0 { try modes.checkWithEntries(hooks) }
    }

    /// Refuses to go on without a hook that `plan` has found.
    package func requireHooks() throws {
        guard let hooks, method != .reload else { return }
        let expected = Hooks.expected(by: self)
        let missing = expected.map(\.rawValue).filter { !FilePaths.isExecutable("\(hooks)/\($0)") }
        // Release 159edb5 did not record the names, but its `plan` required at least one.
        guard !missing.isEmpty || expected.isEmpty && hookNames == nil else { return }
        let names = missing.isEmpty ? "" : ": \(missing.joined(separator: ", "))"
        throw ConfigurationError(
            ConfigurationPlace(file: hooks),
            "the plan's hooks are missing or not executable\(names)",
            remedy: "restore them, or correct `hooks` and `hookNames` in plan.json"
        )
    }
}
