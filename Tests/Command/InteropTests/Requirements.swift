import Foundation
import Laboratory

/// The prerequisites of the interop tests. CI has them all; elsewhere the tests are skipped with the reason.
enum Requirements {
    /// Why the tests cannot run here, or nil.
    static let missing: String? = {
        if let missing = Prerequisites.missing { return missing }
        for program in ["corosync", "nft", "chrt", "tcpdump", "cc"] where !isOnPath(program) {
            return "needs the program \(program)"
        }
        guard DaemonInstallation.ofRings != nil else {
            return "no daemon is under the folder that RINGBRIDGE_DAEMON names"
        }
        guard FileManager.default.fileExists(atPath: "/usr/include/corosync/cpg.h") else { return "needs libcpg-dev" }
        return nil
    }()

    /// How many rings may run at a time. They mostly wait for token timeouts, but more would starve each other.
    static let ringsAtATime = Int(ProcessInfo.processInfo.environment["RINGBRIDGE_LANES"] ?? "") ?? 6

    /// Whether CI demands that nothing is skipped.
    static let mustRun = ProcessInfo.processInfo.environment["CI"] != nil

    private static func isOnPath(_ program: String) -> Bool {
        let path = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/sbin:/usr/bin:/sbin:/bin"
        return path.split(separator: ":").contains { FileManager.default.isExecutableFile(atPath: "\($0)/\(program)") }
    }
}
