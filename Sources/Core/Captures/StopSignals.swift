import CPcap
import Glibc

/// Blocks SIGINT and SIGTERM for its lifetime, so that the program can shut down cleanly. Create it before starting any
/// thread.
public final class StopSignals {
    private var signals = sigset_t()
    private var before = sigset_t()

    /// Blocks the signals.
    public init() {
        sigemptyset(&signals)
        sigaddset(&signals, SIGINT)
        sigaddset(&signals, SIGTERM)
        pthread_sigmask(SIG_BLOCK, &signals, &before)
    }

    /// Whether one of the signals has arrived.
    public var isPending: Bool {
        var pending = sigset_t()
        sigpending(&pending)
        return sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1
    }

    /// Discards pending signals and unblocks them, so that the next one terminates the program.
    deinit {
        var none = timespec()
        while sigtimedwait(&signals, nil, &none) > 0 {}
        pthread_sigmask(SIG_SETMASK, &before, nil)
    }
}
