import Foundation
import Laboratory
import LaboratorySupport

/// The systems of a node before and after its upgrade, each with its corosync, its Pacemaker and the fence agent `fence_line`.
enum PacemakerSystems {
    /// The root of a system with corosync 2 and Pacemaker 1.1, if RINGBRIDGE_PACEMAKER names one.
    static let pacemaker1 = ProcessInfo.processInfo.environment["RINGBRIDGE_PACEMAKER"].map { URL(fileURLWithPath: $0).path }

    static let old = system(pacemaker1 ?? DebianRoot.bookworm.path)
    static let new = system((pacemaker1 == nil ? DebianRoot.trixie : .bookworm).path)

    /// Why clusters cannot run here, or nil.
    static let missing = Requirements.missing ?? DebianRoot.missing

    private static func system(_ root: String) -> Laboratory.System {
        Laboratory.System(root: root, layers: [URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/Host"])
    }
}
