import Glibc

/// A detached thread that runs until its work is done or the process exits.
package enum BackgroundThread {
    private final class Work {
        let body: @Sendable () -> Void
        init(_ body: @escaping @Sendable () -> Void) { self.body = body }
    }

    /// Runs `body` on a new thread that blocks the signals meant for the event loop.
    package static func start(_ body: @escaping @Sendable () -> Void) throws(SystemCallError) {
        // The log thread can start before the event loop. It inherits this mask; an unblocked signal would terminate
        // the process.
        var blocked = sigset_t()
        var previous = sigset_t()
        for signal in [SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGPIPE] { sigaddset(&blocked, signal) }
        pthread_sigmask(SIG_BLOCK, &blocked, &previous)
        defer { pthread_sigmask(SIG_SETMASK, &previous, nil) }
        var thread = pthread_t()
        let work = Unmanaged.passRetained(Work(body))
        let code = pthread_create(
            &thread,
            nil,
            { data in
                guard let data else { return nil }
                // Background work must not inherit the event loop's real-time priority.
                var parameter = sched_param()
                _ = sched_setscheduler(0, SCHED_OTHER, &parameter)
                Unmanaged<Work>.fromOpaque(data).takeRetainedValue().body()
                return nil
            },
            work.toOpaque()
        )
        guard code == 0 else {
            work.release()
            throw SystemCallError("start a thread", code: code)
        }
        pthread_detach(thread)
    }
}
