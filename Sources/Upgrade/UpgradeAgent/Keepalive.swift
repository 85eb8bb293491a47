import Glibc
import LinuxRuntime
import Synchronization

/// Prints an empty line each second while a request is under way, so that the driver can tell a slow node from a dead
/// one long before ssh does.
final class Keepalive: Sendable {
    /// The lock also keeps an empty line out of the middle of a reply.
    private let isActive = Mutex(false)

    init() throws {
        try BackgroundThread.start { [self] in
            while true {
                sleep(1)
                isActive.withLock { if $0 { _ = SmallFile.write("\n".utf8, to: STDOUT_FILENO) } }
            }
        }
    }

    func begin() { isActive.withLock { $0 = true } }

    func end() { isActive.withLock { $0 = false } }
}
