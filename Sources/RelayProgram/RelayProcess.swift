import Configuration
import EngineKit
import HostRuntime
import Logging
import RingRelay
import WireFormat

/// Runs a relay beside the corosync 3 of an upgraded node: sockets, rules of the kernel, and the engine between them, on one thread.
public struct RelayProcess: LoopParticipant {
    private let settings: RelaySettings
    private let node: RelaySettings.Node
    private let logger: Logger
    private let sockets: RelaySockets
    private let interceptions: [PortInterception]
    private let routing: RoutingWatch
    private let heartbeat: Heartbeat
    private let status: RelayStatusBoard
    private let recorder: RelayRecorder
    /// How many rings the recorder was told of.
    private var notedRings = 0
    private var engine: RelayEngine
    private var effects = RelayEffects()
    private var refusals = RefusalLog()
    private var unconfirmed = RefusalLog()
    private var latency = AddedLatency()
    /// Whether it has found out how far the upgrade is.
    private var isReady = false
    /// Whether the daemon's packets come here.
    private var intercepts = false
    private var nextCheck = Instant.zero
    private var lastBeat = Instant.zero
    private var nextLookAhead = Instant.zero
    private var isStopping = false

    public private(set) var isFinished = false

    /// How often rules are mended that others have removed, tools for networks and firewalls, or operators; and how often it is told how
    /// things stand.
    private static let checkPeriod = Interval.seconds(1)
    /// The guard hears of this relay whenever that wakes up, and after so long at the latest: a quarter of the guard's patience, so that a short
    /// pause of this process or its host does not end a healthy corosync.
    private var beatPeriod: Interval { settings.patience / 4 }
    /// What is due within this time is sent when a packet has woken the relay: to wake up costs more than to send. Even an idle ring has a
    /// packet so often, by corosync's `merge`.
    private static let lookAhead = Interval.milliseconds(200)
    /// Whether the last attempt to put the rules failed.
    private var lacksRules = false

    /// Runs the relay that `settings` describes, until a signal; returns the exit code.
    public static func run(_ settings: RelaySettings) throws -> Int32 {
        let excess = Privileges.membership.keep()
        var logger = Logger(label: "relay", factory: LineLogHandler.init)
        logger[metadataKey: "cluster"] = settings.cluster.map { "\($0)" }
        if let excess { logger.warning("\(excess)") }
        for warning in settings.warnings { logger.warning("\(warning)") }
        let loop = try EventLoop(handlingSignals: true)
        var process = try RelayProcess(settings, registry: loop.registry, logger: logger)
        if settings.usesRealTimePriority { for problem in RealTimePriority.take() { logger.warning("\(problem)") } }
        process.begin()
        try loop.run(&process)
        logger.info("stopped")
        return 0
    }

    private init(_ settings: RelaySettings, registry: EventLoop.Registry, logger: Logger) throws {
        self.settings = settings
        self.logger = logger
        node = try settings.ownNode()
        try RuntimeFolder.make(containing: settings.heartbeatFile)
        heartbeat = try Heartbeat(path: settings.heartbeatFile)
        // A daemon that was alone has gone on by itself: members with an older Pacemaker quit when it comes back.
        let daemon = PortWatch(Endpoint(node.address, settings.newPort))
        let now = MonotonicClock.now()
        guard !daemon.isTaken || heartbeat.isRecent(at: now, within: settings.token) else { throw RelayError.daemonWasCutOff }
        // The guard waits for it.
        heartbeat.beat(at: now)
        for (network, address) in zip(settings.oldNetworks, node.addresses) {
            for port in [network.port, settings.relayPort] where PortWatch(Endpoint(address, port)).isTaken {
                throw RelayError.portInUse(port, isOld: port == network.port)
            }
        }
        recorder = try RelayRecorder(logger: logger)
        sockets = try RelaySockets(settings, beside: node, registry: registry, recorder: recorder)
        status = try RelayStatusBoard(settings, node: node, daemon: daemon, recorder: recorder)
        interceptions = settings.interceptions(beside: node)
        routing = try RoutingWatch()
        engine = RelayEngine(
            RelayConfiguration(
                node: node.id,
                nodes: settings.nodes.map { RelayNode(id: $0.id, addresses: $0.addresses, name: $0.name) },
                relayPort: settings.relayPort
            )
        )
    }

    private mutating func begin() {
        logger.info(
            "relay of node \(node.id) (\(node.name)): old nodes at port \(settings.oldNetworks.map { "\($0.port)" }.joined(separator: " and ")), corosync 3 at port \(settings.newPorts.map { "\($0)" }.joined(separator: " and ")), relays at port \(settings.relayPort)"
        )
        if settings.isTrial { logger.notice("all nodes are on the loopback interface: no rules are set, and one node can be upgraded") }
        let now = MonotonicClock.now()
        if heartbeat.isExpected { sockets.resume(at: now) }
        engine.start(at: now, into: &effects)
        carryOut(at: now)
        sockets.flush()
    }

    // MARK: The loop

    public var nextDeadline: Instant? {
        var next = min(nextCheck + beatPeriod / 2, lastBeat + beatPeriod)
        if let deadline = engine.nextDeadline { next = min(next, deadline) }
        if let deadline = sockets.nextDeadline { next = min(next, deadline) }
        return next
    }

    public mutating func ready(_ token: EventLoop.Token, at now: Instant) {
        latency.begin()
        sockets.receive(token, at: now) { datagram, source, way in
            switch way {
            case .old: engine.receiveOld(datagram, from: source, at: now, into: &effects)
            case .relay: engine.receiveFromRelay(datagram, from: source.address, at: now, into: &effects)
            case .daemon(let id): engine.receiveFromDaemon(datagram, to: id, at: now, into: &effects)
            }
        }
        carryOut(at: now)
    }

    public mutating func finishTurn(at now: Instant) {
        engine.finishTurn(at: now, into: &effects)
        carryOut(at: now)
        sockets.flush()
        latency.end(sockets.arrival)
        if nextLookAhead <= now { sendAhead(at: now) }
        doWhatIsRegular(at: now)
    }

    public mutating func advance(to now: Instant) {
        engine.advance(to: now, into: &effects)
        carryOut(at: now)
        sockets.advance(to: now)
        sockets.flush()
        doWhatIsRegular(at: now)
    }

    private mutating func sendAhead(at now: Instant) {
        nextLookAhead = now + Self.lookAhead / 4
        engine.greetAhead(until: now + Self.lookAhead, at: now, into: &effects)
        carryOut(at: now)
        sockets.pingAhead(until: now + Self.lookAhead, at: now)
        sockets.flush()
    }

    private mutating func doWhatIsRegular(at now: Instant) {
        // The loop wakes when a beat is due at the latest, unless this process has stood still.
        if intercepts, now > lastBeat + beatPeriod * 3 / 2 { sockets.resume(at: now) }
        lastBeat = now
        heartbeat.beat(at: now)
        if nextCheck <= now {
            nextCheck = now + Self.checkPeriod
            check(at: now)
        }
    }

    public mutating func recordingRequested(at now: Instant) { recorder.record("request", at: now) }

    public mutating func stopRequested(at now: Instant) {
        if !intercepts || !status.hasDaemon || isStopping { return stop(at: now) }
        isStopping = true
        if let action = GuardAction.recorded(), action.needsFencing {
            return logger.warning("shutdown deferred while corosync runs; \(action.notice)")
        }
        logger.warning(
            "corosync still runs, and can say goodbye to the others only through this relay: stop it first; the relay ends then. At a second signal it ends at once, and the guard ends corosync"
        )
    }

    private mutating func stop(at now: Instant) {
        isFinished = true
        // A daemon that is left alone is the guard's affair.
        let isLeftAlone = intercepts && status.hasDaemon
        release(at: now)
        if isLeftAlone { heartbeat.expect(within: settings.patience, at: now) }
    }

    // MARK: Effects

    private mutating func carryOut(at now: Instant) {
        guard !effects.isEmpty else { return }
        for effect in effects.effects {
            switch effect {
            case .transmit(let range, let destination):
                do {
                    try effects.withBytes(range) { try sockets.send($0, to: destination, at: now) }
                } catch {
                    logger.error("a packet was not sent: \(error)")
                }
            case .event(let event): handle(event, at: now)
            }
        }
        effects.removeAll()
    }

    private mutating func handle(_ event: RelayEvent, at now: Instant) {
        switch event {
        case .standing(let node, let standing):
            tell(.notice, standing == .silent ? .down : .up, node: node, "\(name(of: node)) is \(standing)")
        case .progress(.mixed): tell(.notice, .progress, "not every node is upgraded: packets go through the relays")
        case .progress(.complete): tell(.notice, .progress, "every node is upgraded: the relays agree to step aside")
        case .progress(.aside):
            tell(.notice, .progress, "every node is upgraded: the daemons talk to each other, and this relay can be stopped")
        case .intercepts(let intercepts):
            if intercepts { intercept(at: now) } else { release(at: now) }
            guard !isReady else { return }
            isReady = true
            if let action = GuardAction.recorded() {
                logger.warning("ready, but \(action.notice)")
            } else {
                logger.info("ready: corosync can be started")
            }
            ServiceReadiness.announce()
        case .otherConfiguration(let node):
            tell(
                .error,
                .alarm,
                node: node,
                "the relay of \(name(of: node)) has other nodes, names or addresses and is not listened to; give both nodes the same corosync.conf"
            )
        case .startedToken(let sequence):
            tell(.info, .ring, "no member would have begun ring \(sequence): its commit token was started in the name of \(node.name)")
        case .refused(let node, let error):
            status.note(error)
            guard let others = refusals.admit(at: now) else { return }
            recorder.note("refused-packet", at: now)
            tell(
                .warning,
                .refused,
                node: node,
                "refused: a packet\(node.map { " of \(name(of: $0))" } ?? ""): \(error)\(Self.more(others))"
            )
        }
    }

    /// Writes `text` to the log, and has `ringbridge status` tell it.
    private func tell(_ level: Logger.Level, _ kind: StatusEvent.Kind, node: UInt32? = nil, _ text: String) {
        logger.log(level: level, "\(text)", metadata: node.map { ["node": "\($0)"] })
        status.note(kind, node: node, text)
    }

    private func name(of id: UInt32) -> String {
        settings.nodes.first { $0.id == id }.map { "node \(id) (\($0.name))" } ?? "node \(id)"
    }

    private static func more(_ count: UInt64) -> String { count > 0 ? " (\(count) more since the last such line)" : "" }

    // MARK: What happens regularly

    private mutating func check(at now: Instant) {
        if intercepts, routing.hasChanged || lacksRules { putRules(isRepair: true) }
        if let reason = status.update(engine, sockets, latency.take(), isWatched: heartbeat.isWatched(at: now)),
            let others = unconfirmed.admit(at: now)
        {
            logger.warning("refused: datagrams that the key of \(reason) does not confirm\(Self.more(others))")
            recorder.note("refused-packet", at: now)
        }
        if engine.ringCount != notedRings { recorder.note("new-ring", at: now) }
        notedRings = engine.ringCount
        recorder.advance(to: now)
        if isStopping, !status.hasDaemon { stop(at: now) }
    }

    // MARK: Rules

    /// Has the daemon's packets come here.
    private mutating func intercept(at now: Instant) {
        intercepts = true
        sockets.setAside(false, at: now)
        putRules(isRepair: false)
        heartbeat.expect(within: settings.patience, at: now)
    }

    private mutating func putRules(isRepair: Bool) {
        do throws(SystemCallError) {
            var missing: [IPAddress] = []
            for interception in interceptions { missing += try interception.begin() }
            if isRepair, !missing.isEmpty {
                logger.warning("the rules for \(missing.map(\.description).joined(separator: ", ")) were gone, and are there again")
            }
            lacksRules = false
        } catch {
            lacksRules = true
            logger.error("\(error): this node's corosync does not reach the others")
        }
    }

    /// Lets the daemon's packets go to the other hosts.
    private mutating func release(at now: Instant) {
        intercepts = false
        heartbeat.expect(within: nil, at: now)
        sockets.setAside(true, at: now)
        for interception in interceptions {
            do throws(SystemCallError) {
                try interception.end()
            } catch {
                logger.error("\(error): upgraded nodes do not reach this one until it is removed")
            }
        }
    }
}
