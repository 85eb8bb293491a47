import Glibc
import LinuxRuntime
import UpgradeDriver

/// The hooks of `--patch`. The program has them inside, so that it stays one file.
enum ShippedHooks {
    static let directoryName = "shipped-hooks"

    private static let files: [String: String] = [
        Hook.check.rawValue: EmbeddedFiles.check_sh,
        Hook.prepare.rawValue: EmbeddedFiles.prepare_sh,
        Hook.upgradeSystem.rawValue: EmbeddedFiles.upgrade_system_sh,
        Hook.healthy.rawValue: EmbeddedFiles.healthy_sh,
        "common.sh": EmbeddedFiles.common_sh,
        "job.sh": EmbeddedFiles.job_sh,
        "settings.sh": EmbeddedFiles.settings_sh,
        "apt.sh": EmbeddedFiles.apt_sh,
        "dnf.sh": EmbeddedFiles.dnf_sh,
        "zypper.sh": EmbeddedFiles.zypper_sh,
    ]

    /// Those that the site does not replace. The others would not know what its own upgrade-system installs.
    static func needed(besides own: [Hook]) -> [Hook] {
        own.contains(.upgradeSystem) ? [] : Hook.allCases.filter { files[$0.rawValue] != nil && !own.contains($0) }
    }

    /// Only the package's unchanged hook `restore-system` is known to leave every other disk alone.
    static func restoresOnlySystem(in directory: String?) -> Bool {
        guard let directory else { return false }
        return [Hook.restoreSystem.rawValue: EmbeddedFiles.restore_system_sh, "lvm.sh": EmbeddedFiles.lvm_sh]
            .allSatisfy { (try? SmallFile.read("\(directory)/\($0.key)")) == Array($0.value.utf8) }
    }

    /// The plan keeps its own copy, so that a later release of Ringbridge resumes it with the same hooks.
    static func install(in directory: PlanDirectory) throws {
        for (name, text) in files {
            let path = "\(directory.shippedHooksPath)/\(name)"
            try SmallFile.replace(path, with: Array(text.utf8), isDurable: true)
            guard Hook(rawValue: name) == nil || chmod(path, 0o700) == 0 else {
                throw SystemCallError("write \(path)", code: errno)
            }
        }
    }
}
