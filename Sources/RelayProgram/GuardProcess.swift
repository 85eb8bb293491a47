import Configuration
import EngineKit
import HostRuntime
import Logging

/// Watches the relay of this host, and ends this host's corosync and Pacemaker when it is gone for too long.
///
/// A node that is merely cut off can stay quorate, with `two_node` or by a quorum device, and then has the healthy ones fenced. It must be
/// gone before the others lose the token, as if its host had crashed.
public struct GuardProcess: LoopParticipant {
    /// What has to go, in this order: `pacemakerd` would start its children again. The short names are those of Pacemaker 1.1.
    static let programs = [
        "pacemakerd", "pacemaker-controld", "pacemaker-execd", "pacemaker-fenced", "pacemaker-based", "pacemaker-attrd",
        "pacemaker-schedulerd", "crmd", "lrmd", "stonithd", "cib", "attrd", "pengine", "corosync",
    ]

    /// How often it looks.
    private static let period = Interval.milliseconds(50)

    private let heartbeat: Heartbeat
    private let interceptions: [PortInterception]
    private let logger: Logger
    private var nextLook = Instant.zero
    /// Whether it has acted upon this silence.
    private var hasActed = false

    public private(set) var isFinished = false

    /// Watches the relay that `settings` describes, until a signal; returns the exit code.
    public static func run(_ settings: RelaySettings) throws -> Int32 {
        let excess = Privileges([.files, .network, .memory, .priority, .ending, .processes]).keep()
        var logger = Logger(label: "guard", factory: LineLogHandler.init)
        logger[metadataKey: "cluster"] = settings.cluster.map { "\($0)" }
        if let excess { logger.warning("\(excess)") }
        let node = try settings.ownNode()
        let loop = try EventLoop(handlingSignals: true)
        try RuntimeFolder.make(containing: settings.heartbeatFile)
        var process = GuardProcess(
            heartbeat: try Heartbeat(path: settings.heartbeatFile),
            interceptions: settings.interceptions(beside: node),
            logger: logger
        )
        if settings.usesRealTimePriority { for problem in RealTimePriority.take() { logger.warning("\(problem)") } }
        logger.info(
            "guard of node \(node.id) (\(node.name)): ends corosync and Pacemaker here when the relay is silent for \(settings.patience)"
        )
        try loop.run(&process)
        return 0
    }

    private init(heartbeat: Heartbeat, interceptions: [PortInterception], logger: Logger) {
        self.heartbeat = heartbeat
        self.interceptions = interceptions
        self.logger = logger
    }

    public var nextDeadline: Instant? { nextLook }

    public mutating func ready(_ token: EventLoop.Token, at now: Instant) {}

    public mutating func advance(to now: Instant) {
        nextLook = now + Self.period
        heartbeat.watch(at: now)
        guard let silence = heartbeat.overdue(at: now) else {
            hasActed = false
            return
        }
        let found = HostProcesses.named(Self.programs)
        guard !found.isEmpty else { return }
        HostProcesses.kill(found)
        // The node may come back as an old one, which the relay's rules would cut off. A relay puts its own.
        for interception in interceptions { try? interception.end() }
        guard !hasActed else { return }
        hasActed = true
        logger.error(
            "the relay has been silent for \(silence.milliseconds) ms: ended \(found.map(\.name).joined(separator: ", ")), before others take this node for cut off; start the relay, then corosync"
        )
    }

    public mutating func stopRequested(at now: Instant) { isFinished = true }
}
