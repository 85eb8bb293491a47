import Foundation

/// A system in a folder of its own, with its corosync and Pacemaker. `scripts/setup test` puts Debian's releases there.
enum DebianSystem: String, Sendable {
    /// Debian 12: corosync 3.1.7, Pacemaker 2.1.5.
    case bookworm
    /// Debian 13: corosync 3.1.9, Pacemaker 3.0.0.
    case trixie
    /// What somebody made by hand with corosync 2 and Pacemaker 1.1, in the folder that RINGBRIDGE_PACEMAKER names.
    case pacemaker1

    /// What nodes have before and after their upgrade.
    static let way: (old: DebianSystem, new: DebianSystem) = folderByHand == nil ? (.bookworm, .trixie) : (.pacemaker1, .bookworm)

    private static let folderByHand = ProcessInfo.processInfo.environment["RINGBRIDGE_PACEMAKER"]

    /// The folder.
    var path: String { self == .pacemaker1 ? Self.folderByHand ?? "" : Self.repository + "/.build/debian/\(rawValue)" }

    /// Why clusters cannot run here, or nil.
    static let missing: String? = {
        if let missing = Requirements.missing { return missing }
        for system in [way.old, way.new] {
            guard FileManager.default.fileExists(atPath: system.path) else {
                return "needs the system \(system) in \(system.path): run scripts/setup test"
            }
        }
        return nil
    }()

    /// What hosts are made with.
    static let hostFiles = repository + "/Tests/InteropTests/Pacemaker/Host"

    private static let repository = (0..<4).reduce(URL(fileURLWithPath: #filePath)) { path, _ in path.deletingLastPathComponent() }.path
}
