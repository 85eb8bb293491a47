import Dispatch
import Glibc
import Synchronization
import Testing

@testable import LinuxRuntime

@Suite struct BackgroundThreadTests {
    private static func isBlocked(_ signal: Int32) -> Bool {
        var mask = sigset_t()
        pthread_sigmask(SIG_BLOCK, nil, &mask)
        return sigismember(&mask, signal) == 1
    }

    /// A relay that logged a warning before it had its event loop died of `systemctl stop`, instead of waiting for
    /// corosync.
    @Test(arguments: [SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGPIPE])
    func leavesSignalsToTheEventLoop(_ signal: Int32) throws {
        var (open, previous) = (sigset_t(), sigset_t())
        sigaddset(&open, signal)
        pthread_sigmask(SIG_UNBLOCK, &open, &previous)
        defer { pthread_sigmask(SIG_SETMASK, &previous, nil) }

        let isBlockedInThread = Mutex(false)
        let done = DispatchSemaphore(value: 0)
        try BackgroundThread.start {
            isBlockedInThread.withLock { $0 = Self.isBlocked(signal) }
            done.signal()
        }
        done.wait()
        let wasBlocked = isBlockedInThread.withLock { $0 }
        #expect(wasBlocked)
        #expect(!Self.isBlocked(signal))
    }
}
