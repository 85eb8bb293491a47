import Glibc
import LinuxRuntime
import Logging
import StatusQueries

/// Serves the status of a bridge or relay to browsers and monitoring systems. It is a separate process, so that its
/// failure cannot affect the cluster.
public enum MonitorProcess {
    /// The default socket. Its suffix differs from that of status sockets, because the status client expects to find
    /// only one of those.
    public static let defaultPath = "/run/ringbridge/monitor.http"

    /// Serves the status from `client` at `address` until a signal arrives. Returns the exit code.
    public static func run(asking client: StatusClient, at address: ListenAddress) throws -> Int32 {
        let logger = Logger(label: "monitor", factory: LineLogHandler.init)
        // Threads inherit the signal mask, so set it first.
        var signals = sigset_t()
        sigemptyset(&signals)
        for signal in [SIGINT, SIGTERM] { sigaddset(&signals, signal) }
        pthread_sigmask(SIG_BLOCK, &signals, nil)

        if case .path(let path) = address { try RuntimeDirectory.make(containing: path) }
        let watch = StatusWatch(client)
        let server = try MonitorServer(Site(watch: watch), at: address)
        try watch.begin(logger: logger)
        logger.info("listening on \(server.address)")
        ServiceReadiness.announce()
        var signal: Int32 = 0
        sigwait(&signals, &signal)
        server.stop()
        logger.info("stopped")
        return 0
    }
}
