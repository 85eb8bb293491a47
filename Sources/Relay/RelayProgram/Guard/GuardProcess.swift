import ClusterTransport
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import RelayConfiguration
import RelayStatusAPI
import RingRelay
import WireFormat

/// Watches this host's relay, and executes the decisions of `GuardRules`. It needs no address, resolver or key.
///
/// A node that is merely cut off can stay quorate, through `two_node` or a quorum device, and then has the healthy
/// nodes fenced. So either the relay is replaced, or the node must be down before it forms its own ring.
public struct GuardProcess: LoopParticipant {
    private static let reviewPeriod = Interval.milliseconds(500)

    private let heartbeat: Heartbeat
    /// The options that name the stand-in's files, in case the relay has saved no settings.
    private let fileOptions: [String]
    private let mayReset: Bool
    /// Whether this process only stands in for a guard that was stopped.
    private let isStandIn: Bool
    private let logger: Logger
    private var lastWatch: Instant?
    private var rules = GuardRules()
    private var failure: NodeFailure
    private var standIn: ChildProcess?
    private var nextReview = Instant.zero

    public private(set) var isFinished = false

    /// Watches the relay of the two files until a signal; returns the exit code. Without `mayReset` it never resets the
    /// host.
    public static func run(old: String, new: String, mayReset: Bool, isStandIn: Bool) throws -> Int32 {
        ThisProcess.restoreName()
        // Keep a relay's capabilities too, because a stand-in relay inherits them.
        let excess = Privileges.membership.union([.ending, .processes]).union(mayReset ? .reset : []).keep()
        let settings = try settings(old: old, new: new)
        var logger = Logger(label: isStandIn ? "stand-in guard" : "guard", factory: LineLogHandler.init)
        logger[metadataKey: "cluster"] = settings?.cluster.map { "\($0)" }
        if let excess { logger.warning("\(excess)") }
        do {
            try watch(settings, old: old, new: new, mayReset: mayReset, isStandIn: isStandIn, logger: logger)
            return 0
        } catch  where RelayError.canPass(error) {
            // Exit with 1, because systemd does not restart the guard after status 2.
            logger.error("\(error)")
            return 1
        }
    }

    private static func watch(
        _ settings: RelaySettings?,
        old: String,
        new: String,
        mayReset: Bool,
        isStandIn: Bool,
        logger: Logger
    ) throws {
        let loop = try EventLoop(handlingSignals: true)
        try RuntimeDirectory.make(containing: RelayPaths.heartbeat)
        let heartbeat = try Heartbeat(path: RelayPaths.heartbeat)
        var process = GuardProcess(
            heartbeat: heartbeat,
            fileOptions: ["--old", old, "--new", new],
            mayReset: mayReset,
            isStandIn: isStandIn,
            logger: logger
        )
        try RunningTimeouts.follow(heartbeatAt: RelayPaths.heartbeat, logger: logger)
        if settings?.usesRealTimePriority ?? true {
            for problem in RealTimePriority.acquire() { logger.warning("\(problem)") }
        }
        let task = settings.map { GuardTimeouts(token: $0.token, consensus: $0.consensus) }.map {
            "replaces a relay that is silent for \($0.hang), and kills corosync if none is back after \($0.limit)"
        }
        logger.info(
            """
            guard of this node: \
            \(task ?? "the files are not a valid relay configuration, so only the heartbeat is used")
            """
        )
        try loop.run(&process)
    }

    /// The guard needs the settings only for its priority. Unusable files are fatal only if no relay can be active and
    /// the upgrade is not committed.
    private static func settings(old: String, new: String) throws(ConfigurationError) -> RelaySettings? {
        do {
            if let saved = SavedRelay.read() { return saved.settings }
            return try RelaySettings(old: old, new: new, isRehearsal: true)
        } catch {
            guard Heartbeat.isExpected(at: RelayPaths.heartbeat) || CompletionRecord.isCommitted(old: old, new: new)
            else { throw error }
            return nil
        }
    }

    private init(
        heartbeat: Heartbeat,
        fileOptions: [String],
        mayReset: Bool,
        isStandIn: Bool,
        logger: Logger
    ) {
        self.heartbeat = heartbeat
        self.fileOptions = fileOptions
        self.mayReset = mayReset
        self.isStandIn = isStandIn
        self.logger = logger
        failure = NodeFailure(mayReset: mayReset, logger: logger)
    }

    public var nextDeadline: Instant? { rules.nextLook }

    public mutating func ready(_ token: EventLoop.Token, at now: Instant) {}

    public mutating func advance(to now: Instant) {
        if isStandIn, let reason = reasonToYield, !isFinished {
            logger.info("exiting: \(reason)")
            isFinished = true
        }
        guard !isFinished else { return }
        heartbeat.watch(at: now)
        lastWatch = now
        if standIn?.exitStatus() != nil { standIn = nil }
        let details = heartbeat.details
        let sighting = GuardRules.Sighting(
            relay: heartbeat.process,
            beat: heartbeat.lastBeat,
            timeouts: heartbeat.timeouts
        )
        let daemon = daemon
        let action = rules.look(sighting, at: now) { Self.runs(daemon) }
        switch action {
        case nil: break
        case .killRelay(let relay):
            if HostProcesses.kill(relay, startedAt: details?.started) {
                logger.warning("killed the relay (process \(relay)), which hung")
            }
        case .startStandIn: startStandIn()
        case .failNode(let silence):
            failure.trigger(because: "no heartbeat from the relay for \(silence.milliseconds) ms")
        case .cleanUp:
            removeRules()
            isFinished = isStandIn
        }
        if nextReview <= now {
            nextReview = now + Self.reviewPeriod
            failure.review()
        }
    }

    /// The endpoint of the corosync that depends on the relay; nil if unknown.
    private var daemon: Endpoint? { heartbeat.details?.daemon }

    private static func runs(_ daemon: Endpoint?) -> Bool {
        daemon.map { PortWatch($0).isTaken } ?? !HostProcesses.named(["corosync"]).isEmpty
    }

    /// Why a stand-in guard is no longer needed.
    private var reasonToYield: String? {
        if heartbeat.timeouts == nil { return "no relay carries the ring" }
        return lastWatch.map { $0 != heartbeat.lastWatch } == true ? "another guard watches the relay" : nil
    }

    private mutating func startStandIn() {
        guard standIn == nil else { return }
        do throws(SystemCallError) {
            let child = try ChildProcess(ThisProcess.executable, ["relay", "--stand-in"] + fileOptions)
            // corosync depends on the stand-in, even after the guard exits.
            child.isDetached = true
            standIn = child
            logger.warning("no relay is back yet: started a stand-in (process \(child.processID))")
        } catch {
            logger.error("no relay is back yet, and a stand-in cannot be started: \(error)")
        }
    }

    /// Stale rules would cut off a corosync that is started without a relay. A new relay adds its own.
    private func removeRules() {
        guard let setup = SavedRelay.read() else { return }
        var routing = RelayRouting(setup, logger: logger)
        routing.remove()
        SavedRelay.remove()
    }

    /// Deferring the stop, as the relay does, would hang `systemctl restart`, so a stand-in takes over instead.
    public mutating func stopRequested(at now: Instant) {
        defer { isFinished = true }
        guard !isFinished, !isStandIn, heartbeat.timeouts != nil, Self.runs(daemon) else { return }
        do throws(SystemCallError) {
            let options = fileOptions + (mayReset ? [] : ["--no-reset"])
            let child = try ChildProcess(ThisProcess.executable, ["guard", "--stand-in"] + options)
            child.isDetached = true
            logger.warning(
                """
                corosync still depends on the relay: started a stand-in guard (process \(child.processID)), which \
                exits when the guard is back or the relay is no longer needed
                """
            )
        } catch {
            logger.error("corosync still depends on the relay, and a stand-in guard cannot be started: \(error)")
        }
    }
}
