import ClusterTransport
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import RelayConfiguration
import RelayStatusAPI
import RingRelay
import WireFormat

/// Starts a relay: chooses its settings, and decides whether it may take over from its predecessor.
public struct RelayLaunch {
    /// The old nodes' corosync.conf.
    public var old: String
    /// The upgraded nodes' corosync.conf.
    public var new: String
    /// The name of the relay's node; nil to derive it from the host's addresses.
    public var node: String?
    /// Whether to wait for a missing address, the resolver or a port, instead of failing.
    public var retries = false
    /// Whether the guard has started it, to carry the ring until a regular relay runs.
    public var isStandIn = false

    /// The state that the relay inherits from its predecessor.
    struct Succession {
        /// Whether a running daemon has depended on the predecessor until just now.
        var inheritsDaemon = false
        /// Whether the predecessor still exists, and may hold its sockets.
        var overlaps = false
    }

    public init(old: String, new: String) {
        self.old = old
        self.new = new
    }

    /// Runs the relay until a signal; returns the exit code.
    public func run() throws -> Int32 {
        ThisProcess.restoreName()
        let excess = Privileges.membership.keep()
        let logger = Logger(label: isStandIn ? "stand-in" : "relay", factory: LineLogHandler.init)
        if let excess { logger.warning("\(excess)") }
        let loop = try EventLoop(handlingSignals: true)
        var lastFailure = ""
        var attempts = 0
        while true {
            var process: RelayProcess
            do {
                guard let started = try attempt(loop, logger) else { return 0 }
                process = started
            } catch  where retries && RelayError.canPass(error) {
                if "\(error)" != lastFailure { logger.warning("waiting: \(error)") }
                lastFailure = "\(error)"
                attempts += 1
                // A predecessor that has just been killed frees its ports within moments.
                var pause = Pause(until: MonotonicClock.now() + .milliseconds(attempts < 20 ? 25 : 1000))
                try loop.run(&pause)
                if pause.isStopped { return 0 }
                continue
            }
            process.begin()
            try loop.run(&process)
            return 0
        }
    }

    /// Nil if no relay is needed.
    private func attempt(_ loop: EventLoop, _ logger: Logger) throws -> RelayProcess? {
        let setup: RelaySetup
        do {
            setup = try savedSetup() ?? setupFromFiles()
        } catch  where !isStandIn && CompletionRecord.isCommitted(old: old, new: new) {
            guard !retries || !RelayError.canPass(error) else {
                ServiceReadiness.announce()
                throw error
            }
            // corosync's drop-in waits for a relay, and the files of a finished upgrade need not be valid for one.
            logger.notice(
                """
                ready: the upgrade is complete, so this relay does nothing; \
                remove the drop-ins and disable it (\(error))
                """
            )
            ServiceReadiness.announce()
            var pause = Pause(until: nil)
            try loop.run(&pause)
            return nil
        }
        var logger = logger
        logger[metadataKey: "cluster"] = setup.settings.cluster.map { "\($0)" }
        try RuntimeDirectory.make(containing: RelayPaths.heartbeat)
        let heartbeat = try Heartbeat(path: RelayPaths.heartbeat)
        let upgrade = try CompletionRecord.Upgrade(setup.saved.inputs)
        let completion = try recordedCompletion(of: upgrade, isUrgent: heartbeat.timeouts != nil, logger)
        guard let succession = try succession(setup, heartbeat, completion) else { return nil }
        for warning in setup.settings.warnings { logger.warning("\(warning)") }
        return try RelayProcess(
            setup,
            CompletionRecord(completion, of: upgrade),
            succession,
            isStandIn: isStandIn,
            heartbeat: heartbeat,
            registry: loop.registry,
            logger: logger
        )
    }

    /// The predecessor's settings, if its daemon is still running.
    private func savedSetup() -> RelaySetup? {
        guard let setup = SavedRelay.read(),
            isStandIn || (setup.saved.inputs.old.path, setup.saved.inputs.new.path) == (old, new),
            PortWatch(Endpoint(setup.node.address, setup.settings.newPort)).isTaken
        else { return nil }
        return setup
    }

    private func setupFromFiles() throws -> RelaySetup {
        var inputs = try RelayInputs(old: old, new: new)
        var settings = try RelaySettings(&inputs)
        settings.localNodeName = node
        if let difference = settings.difference { throw difference }
        let own = try settings.ownNode()
        return RelaySetup(saved: SavedRelay(inputs, settings, node: own.id), settings: settings, node: own)
    }

    /// With `isUrgent` the predecessor was not bypassed, so a damaged record must not leave its daemon without a relay.
    private func recordedCompletion(of upgrade: CompletionRecord.Upgrade, isUrgent: Bool, _ logger: Logger) throws
        -> RelayCompletion
    {
        do throws(CompletionRecord.Damage) {
            return try CompletionRecord.latest(of: upgrade)?.completion ?? RelayCompletion()
        } catch {
            guard isUrgent else { throw error }
            logger.warning("\(error)")
            return RelayCompletion()
        }
    }

    /// Nil for a stand-in that is not needed any more.
    private func succession(_ setup: RelaySetup, _ heartbeat: Heartbeat, _ completion: RelayCompletion)
        throws(RelayError) -> Succession?
    {
        let settings = setup.settings
        let timeouts = heartbeat.timeouts ?? setup.saved.timeouts.forGuard
        let silence = MonotonicClock.now() - heartbeat.lastBeat
        let hasDaemon = PortWatch(Endpoint(setup.node.address, settings.newPort)).isTaken
        var succession = Succession()
        if !heartbeat.isOwn, HostProcesses.exists(heartbeat.process) {
            succession.overlaps = silence > timeouts.hang || (heartbeat.details?.isStandIn == true && !isStandIn)
            if isStandIn, !succession.overlaps { return nil }
        }
        if isStandIn, !hasDaemon || heartbeat.timeouts == nil { return nil }
        for (network, address) in zip(settings.oldNetworks, setup.node.addresses) where !succession.overlaps {
            let ports = (completion.phase == .committed ? [] : [network.port]) + [settings.relayPort]
            for port in ports where PortWatch(Endpoint(address, port)).isTaken {
                throw .portInUse(port, isOld: port == network.port)
            }
        }
        guard hasDaemon, !completion.isBypassed else { return succession }
        // An isolated daemon has formed its own ring, and older Pacemakers on the other members exit when it rejoins.
        guard heartbeat.timeouts != nil, silence <= max(timeouts.limit, setup.saved.timeouts.forGuard.limit) else {
            throw .daemonWasCutOff
        }
        succession.inheritsDaemon = true
        return succession
    }
}

/// Waits for a time or a signal.
private struct Pause: LoopParticipant {
    let nextDeadline: Instant?
    private(set) var isFinished = false
    private(set) var isStopped = false

    init(until end: Instant?) { nextDeadline = end }

    mutating func ready(_ token: EventLoop.Token, at now: Instant) {}

    mutating func advance(to now: Instant) { isFinished = true }

    mutating func stopRequested(at now: Instant) {
        isFinished = true
        isStopped = true
    }
}
