import NIOCore
import Synchronization

/// Counts open connections of one kind.
final class ConnectionLimit: Sendable {
    private let limit: Int
    private let count = Mutex(0)

    init(_ limit: Int) { self.limit = limit }

    /// Counts `channel` until it closes, and returns whether it is within the limit.
    func admits(_ channel: any Channel) -> Bool {
        let isWithinLimit = count.withLock { count in
            count += 1
            return count <= limit
        }
        channel.closeFuture.whenComplete { _ in self.count.withLock { $0 -= 1 } }
        return isWithinLimit
    }
}
