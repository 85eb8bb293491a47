import Foundation

/// A Debian release with its corosync and Pacemaker, which `scripts/setup interop` unpacks into a directory.
package enum DebianRoot: String, Sendable, CaseIterable {
    /// Debian 12: corosync 3.1.7, Pacemaker 2.1.5.
    case bookworm
    /// Debian 13: corosync 3.1.9, Pacemaker 3.0.0.
    case trixie

    /// The root directory.
    package var path: String {
        (0..<4).reduce(URL(fileURLWithPath: #filePath)) { path, _ in path.deletingLastPathComponent() }.path
            + "/.build/debian/\(rawValue)"
    }

    /// Which release is missing and how to get it, or nil.
    package static let missing = allCases.first { !FileManager.default.fileExists(atPath: $0.path) }
        .map { "needs Debian \($0) in \($0.path): run scripts/setup interop" }
}
