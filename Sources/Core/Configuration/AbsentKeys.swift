import Glibc
import Reporting
import Synchronization
import TotemSecurity

/// Lets a check that sends no packet read a configuration on a host without the cluster's key.
package final class AbsentKeys: Sendable {
    @TaskLocal private static var current: AbsentKeys?
    /// That of a key from corosync 2's `corosync-keygen`, which every generation accepts.
    private static let standInSize = 128

    private let paths = Mutex<Set<String>>([])

    /// Runs `read`, which gets a stand-in for each key file that is missing or not readable, and reports those files.
    /// Its result must never protect a packet.
    package static func tolerating<Value>(_ read: () throws -> Value) rethrows -> (value: Value, findings: [Finding]) {
        let keys = AbsentKeys()
        let value = try $current.withValue(keys, operation: read)
        let findings = keys.paths.withLock { $0.sorted() }.map {
            Finding.warn(
                "not checked: the key file \($0), which cannot be read on this host",
                remedy: "the bridge does not start without it, so repeat the check as root on the bridge's host",
                about: "keys"
            ).omitting(.unchecked("the key"))
        }
        return (value, findings)
    }

    /// Nil outside `tolerating`, and if the file can be read.
    static func standIn(for path: String) -> SecurityKey? {
        guard let current, access(path, R_OK) != 0 else { return nil }
        current.paths.withLock { _ = $0.insert(path) }
        return SecurityKey(name: path, bytes: [UInt8](repeating: 0, count: standInSize))
    }
}
