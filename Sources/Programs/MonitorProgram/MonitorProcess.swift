import Glibc
import LinuxRuntime
import Logging
import StatusAPI

/// Shows browsers and monitoring systems what a bridge or relay says of itself. It is a process of its own: whatever happens to it, the cluster
/// does not notice.
public enum MonitorProcess {
    /// Where it answers when it is not told. The name differs from those of the sockets that are asked, of which there may be only one.
    public static let defaultPath = "/run/ringbridge/monitor.http"

    /// Answers at `address` what `client` learns, until a signal; returns the exit code.
    public static func run(asking client: StatusClient, at address: ListenAddress) throws -> Int32 {
        let logger = Logger(label: "monitor", factory: LineLogHandler.init)
        // Threads have the mask of the one that starts them.
        var signals = sigset_t()
        sigemptyset(&signals)
        for signal in [SIGINT, SIGTERM] { sigaddset(&signals, signal) }
        pthread_sigmask(SIG_BLOCK, &signals, nil)

        if case .path(let path) = address { try RuntimeFolder.make(containing: path) }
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
