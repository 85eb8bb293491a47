import Glibc

/// A thread that runs until the process ends or its work is done; nobody waits for it.
package enum BackgroundThread {
    private final class Work {
        let body: @Sendable () -> Void
        init(_ body: @escaping @Sendable () -> Void) { self.body = body }
    }

    /// Runs `body` on a thread of its own, which never takes the signals that are meant for the event loop.
    package static func start(_ body: @escaping @Sendable () -> Void) throws(SystemCallError) {
        // The log's thread can be older than the loop. It inherits this mask; with any of these signals open, it would end the process.
        var (blocked, previous) = (sigset_t(), sigset_t())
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
                // What runs here is less urgent than an event loop with real-time priority, from which a thread would have it too.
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
