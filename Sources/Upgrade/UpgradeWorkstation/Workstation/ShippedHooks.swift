import Glibc
import LinuxRuntime
import UpgradeDriver

/// The hooks of `--patch`. The program has them inside, so that it stays one file.
enum ShippedHooks {
    static let directoryName = "shipped-hooks"

    private static let files: [String: [UInt8]] = [
        Hook.check.rawValue: PackageResources.check_sh,
        Hook.prepare.rawValue: PackageResources.prepare_sh,
        Hook.upgradeSystem.rawValue: PackageResources.upgrade_system_sh,
        Hook.healthy.rawValue: PackageResources.healthy_sh,
        "common.sh": PackageResources.common_sh,
        "job.sh": PackageResources.job_sh,
        "settings.sh": PackageResources.settings_sh,
        "apt.sh": PackageResources.apt_sh,
        "dnf.sh": PackageResources.dnf_sh,
        "zypper.sh": PackageResources.zypper_sh,
    ]

    /// Those that the site does not replace. The others would not know what its own upgrade-system installs.
    static func needed(besides own: [Hook]) -> [Hook] {
        own.contains(.upgradeSystem) ? [] : Hook.allCases.filter { files[$0.rawValue] != nil && !own.contains($0) }
    }

    /// The plan keeps its own copy, so that a later release of Ringbridge resumes it with the same hooks.
    static func install(in directory: PlanDirectory) throws {
        for (name, bytes) in files {
            let path = "\(directory.shippedHooksPath)/\(name)"
            try SmallFile.replace(path, with: bytes, isDurable: true)
            guard Hook(rawValue: name) == nil || chmod(path, 0o700) == 0 else {
                throw SystemCallError("write \(path)", code: errno)
            }
        }
    }
}
