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

/// Runs a relay beside the corosync 3 of an upgraded node: sockets, routing rules, and the engine between them, on one
/// thread.
struct RelayProcess: LoopParticipant {
    private var setup: RelaySetup
    private let upgrade: CompletionRecord.Upgrade
    private let isStandIn: Bool
    private let logger: Logger
    private let sockets: RelaySockets
    private let routing: RoutingKeeper
    private let files: RelayFileWatch
    private let heartbeat: Heartbeat
    private let daemon: PortWatch
    private let status: RelayStatusBoard
    /// The latest routing report.
    private var routed = RoutingKeeper.Report()
    private var engine: RelayEngine
    private var effects = RelayEffects()
    private var latency = AddedLatency()
    private var beatPeriod: Interval
    /// Whether systemd has been notified that corosync can start.
    private var isReady = false
    /// Until a guard watches, corosync must not start. Nil after that, and in a restart, which must never wait.
    private var guardWait: GuardWait?
    /// Whether the daemon's packets are redirected to the relay.
    private var intercepts = false
    /// Whether a running daemon's packets do not reach this relay. The relay then stops its heartbeat, and the guard
    /// fails the node.
    private var isCutOff = false
    private var isStopping = false
    private var saveFailure: String?
    private var nextCheck = Instant.zero
    private var lastBeat = Instant.zero
    private var nextLookAhead = Instant.zero
    private var nextEarlyCheck = Instant.zero

    private(set) var isFinished = false

    private enum GuardWait {
        case silent(until: Instant)
        case logged
    }

    /// A guard that starts together with the relay needs no mention in the log.
    private static let usualGuardDelay = Interval.seconds(2)
    private static let guardPollPeriod = Interval.milliseconds(50)
    /// The interval for checking the files and updating the status.
    private static let checkPeriod = Interval.seconds(1)
    /// The minimum interval between file checks that are triggered by an unknown node.
    private static let reactionPeriod = Interval.milliseconds(50)
    /// When a packet wakes the relay, everything due within this time is sent early, because a wakeup costs more than a
    /// send. Even an idle ring has a packet this often, through corosync's `merge` timer.
    private static let lookAhead = Interval.milliseconds(200)
    private static let routingToken = EventLoop.Token(rawValue: RelaySockets.firstFreeToken)
    private static let filesToken = EventLoop.Token(rawValue: RelaySockets.firstFreeToken + 1)

    init(
        _ setup: RelaySetup,
        _ record: CompletionRecord,
        _ succession: RelayLaunch.Succession,
        isStandIn: Bool,
        heartbeat: Heartbeat,
        registry: EventLoop.Registry,
        logger: Logger
    ) throws {
        let settings = setup.settings
        let node = setup.node
        self.setup = setup
        upgrade = record.upgrade
        self.isStandIn = isStandIn
        self.heartbeat = heartbeat
        self.logger = logger
        daemon = PortWatch(Endpoint(node.address, settings.newPort))
        let isRestart = daemon.isTaken || SavedRelay.hasBeenReady
        guardWait = isRestart ? nil : .silent(until: MonotonicClock.now() + Self.usualGuardDelay)
        let recorder = try RelayRecorder(keepsPayloads: !settings.isEncrypted, logger: logger)
        // If the daemon has been talking to its peers directly since the bypass, the relay must not send anything in
        // their names.
        let isSilent = heartbeat.timeouts == nil && (record.completion.isBypassed || daemon.isTaken)
        sockets = try RelaySockets(settings, beside: node, isSilent: isSilent, registry: registry, recorder: recorder)
        try sockets.setOldPort(isOpen: record.completion.phase != .committed)
        if succession.overlaps { unlink(RelayPaths.statusSocket) }
        status = try RelayStatusBoard(
            setup,
            isStandIn: isStandIn,
            hasDaemon: daemon.isTaken,
            recorder: recorder,
            logger: logger
        )
        routing = try RoutingKeeper(setup, logger: logger)
        files = try RelayFileWatch(setup.saved.inputs, record)
        try registry.watch(routing.wakeUp.reading, as: Self.routingToken)
        try registry.watch(files.wakeUp.reading, as: Self.filesToken)
        beatPeriod = setup.saved.timeouts.forGuard.beatPeriod
        var configuration = RelayConfiguration(
            node: node.id,
            nodes: settings.nodes.map { RelayNode(id: $0.id, addresses: $0.addresses, name: $0.name) },
            relayPort: settings.relayPort
        )
        configuration.links = settings.isTrial ? 0 : node.links.count
        configuration.isOverKnet = settings.knet != nil
        configuration.completion = record.completion
        configuration.inheritsDaemon = succession.inheritsDaemon
        configuration.memory = succession.inheritsDaemon ? setup.saved.memory : nil
        configuration.incarnation = UInt64.random(in: 1...UInt64.max)
        engine = RelayEngine(configuration)
        engine.tokenTimeout = settings.token
    }

    mutating func begin() {
        let settings = setup.settings
        func list(_ ports: [UInt16]) -> String { ports.map { "\($0)" }.joined(separator: " and ") }
        logger.info(
            """
            relay of node \(setup.node.id) (\(setup.node.name)): old nodes at port \
            \(list(settings.oldNetworks.map(\.port))), corosync 3 at port \(list(settings.newPorts)), \
            relays at port \(settings.relayPort)
            """
        )
        if settings.isTrial {
            logger.notice(
                "all nodes are on the loopback interface: no routing rules are set, and only one node can be upgraded"
            )
        }
        let now = MonotonicClock.now()
        lastBeat = now
        if heartbeat.timeouts != nil { sockets.resume(at: now) }
        engine.start(at: now, into: &effects)
        carryOut(at: now)
        sockets.flush()
        beat(at: now)
        claimHeartbeat()
        if settings.usesRealTimePriority { for problem in RealTimePriority.acquire() { logger.warning("\(problem)") } }
    }

    // MARK: The loop

    var nextDeadline: Instant? {
        var next = min(nextCheck + beatPeriod / 2, lastBeat + beatPeriod)
        if intercepts, guardWait != nil { next = min(next, lastBeat + Self.guardPollPeriod) }
        if let deadline = engine.nextDeadline { next = min(next, deadline) }
        if let deadline = sockets.nextDeadline { next = min(next, deadline) }
        return next
    }

    mutating func ready(_ token: EventLoop.Token, at now: Instant) {
        exitIfReplaced()
        guard token.rawValue < RelaySockets.firstFreeToken else { return handleWakeUp(token, at: now) }
        latency.begin()
        sockets.receive(token, at: now) { datagram, source, way in
            switch way {
            case .old: engine.receiveOld(datagram, from: source, at: now, into: &effects)
            case .relay(let isAtOldPort):
                engine.receiveFromRelay(
                    datagram,
                    from: source.address,
                    on: isAtOldPort ? .oldPort : .relayPort,
                    at: now,
                    into: &effects
                )
            case .probe(let node, let link):
                engine.receiveProbe(datagram, from: node, link: Int(link), at: now, into: &effects)
            case .daemon(let id): engine.receiveFromDaemon(datagram, to: id, at: now, into: &effects)
            }
        }
        carryOut(at: now)
    }

    private mutating func handleWakeUp(_ token: EventLoop.Token, at now: Instant) {
        (token == Self.filesToken ? files.wakeUp : routing.wakeUp).wait(atMost: .zero)
        followRouting(at: now)
        nextCheck = now
    }

    mutating func finishTurn(at now: Instant) {
        engine.finishTurn(at: now, into: &effects)
        carryOut(at: now)
        sockets.flush()
        latency.end(sockets.arrival)
        if nextLookAhead <= now { sendAhead(at: now) }
        runPeriodicTasks(at: now)
    }

    mutating func advance(to now: Instant) {
        exitIfReplaced()
        engine.advance(to: now, into: &effects)
        carryOut(at: now)
        sockets.advance(to: now)
        sockets.flush()
        runPeriodicTasks(at: now)
    }

    private mutating func sendAhead(at now: Instant) {
        nextLookAhead = now + Self.lookAhead / 4
        engine.greetAhead(until: now + Self.lookAhead, at: now, into: &effects)
        carryOut(at: now)
        sockets.pingAhead(until: now + Self.lookAhead, at: now)
        sockets.flush()
    }

    private mutating func runPeriodicTasks(at now: Instant) {
        // The loop wakes no later than the next beat, so a longer gap means that this process has stalled.
        if intercepts, now > lastBeat + beatPeriod * 3 / 2 { sockets.resume(at: now) }
        beat(at: now)
        if intercepts, guardWait != nil { announceReadiness(at: now) }
        if nextCheck <= now, !isFinished {
            nextCheck = now + Self.checkPeriod
            check(at: now)
        }
    }

    mutating func recordingRequested(at now: Instant) { status.recorder.record("request", at: now) }

    // MARK: Heartbeat and shutdown

    private mutating func beat(at now: Instant) {
        lastBeat = now
        if !isCutOff { heartbeat.beat(at: now) }
    }

    private func claimHeartbeat() {
        let limit = setup.saved.timeouts.forGuard.limit
        let started = HostProcesses.startTime(of: getpid())
        heartbeat.claim(
            Heartbeat.Details(limit: limit, started: started, isStandIn: isStandIn, daemon: daemon.endpoint)
        )
    }

    /// The rules, files and status socket now belong to the successor, so nothing is cleaned up. Without `mutating`,
    /// each call would copy the whole struct.
    private mutating func exitIfReplaced() {
        guard !heartbeat.isOwn else { return }
        logger.notice("process \(heartbeat.process) has taken over from this relay")
        exit(isStandIn ? 0 : 1)
    }

    mutating func stopRequested(at now: Instant) {
        exitIfReplaced()
        if !intercepts || !daemon.isTaken || isStopping { return stop(at: now) }
        isStopping = true
        if let action = GuardAction.recorded(), action.needsFencing {
            return logger.warning("shutdown deferred while corosync runs; \(action.notice)")
        }
        logger.warning(
            """
            shutdown deferred: corosync needs the relay to leave the cluster cleanly; stop corosync first, and the relay will exit. A \
            second signal stops the relay immediately, and the guard then starts a stand-in
            """
        )
    }

    private mutating func stop(at now: Instant) {
        isFinished = true
        defer { logger.info("stopped") }
        // The guard deals with a daemon that is left without a relay.
        guard !intercepts || !daemon.isTaken else { return }
        if !daemon.isTaken { engine.leave(at: now, into: &effects) }
        carryOut(at: now)
        release(at: now)
        sockets.flush()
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
                    logger.error("cannot send a packet: \(error)")
                }
            case .event(let event): handle(event, at: now)
            }
        }
        effects.removeAll()
    }

    private mutating func handle(_ event: RelayEvent, at now: Instant) {
        status.note(event, at: now)
        switch event {
        case .completion(let completion):
            // The copy on disk follows, and `status` reports if that fails.
            try? CompletionRecord(completion, of: upgrade).write(.ofThisBoot)
            setOldPort(for: completion)
            nextCheck = now
        case .intercepts(let intercepts):
            if intercepts { intercept(at: now) } else { release(at: now) }
            announceReadiness(at: now)
            nextCheck = now
        case .refused(_, .unknownAddress), .refused(_, .unknownNode):
            // The node may just have been added to the files.
            guard now >= nextEarlyCheck else { return }
            nextEarlyCheck = now + Self.reactionPeriod
            files.requestCheck(setup.saved.inputs, engine.completion)
        case .standing, .progress, .otherConfiguration, .startedToken, .refused: break
        }
    }

    private mutating func announceReadiness(at now: Instant) {
        guard !isReady, !isFinished, !intercepts || (routed.isEstablished && !routed.isCutOff) else { return }
        if intercepts, let guardWait, !heartbeat.isWatched(at: now) {
            guard case .silent(let end) = guardWait, end <= now else { return }
            self.guardWait = .logged
            return logger.warning("waiting for a guard, without which corosync must not start: start ringbridge-guard")
        }
        isReady = true
        guardWait = nil
        if intercepts { SavedRelay.noteReadiness() }
        if let action = GuardAction.recorded(), action.needsFencing {
            logger.warning("ready, but \(action.notice)")
        } else {
            logger.info("ready: corosync can be started")
        }
        ServiceReadiness.announce()
    }

    /// Redirects the daemon's packets to the relay.
    private mutating func intercept(at now: Instant) {
        intercepts = true
        sockets.setBypassed(false, at: now)
        save()
        routing.establish()
        routed = routing.report
        isCutOff = routed.isCutOff && daemon.isTaken
        beat(at: now)
        heartbeat.expect(within: setup.saved.timeouts.forGuard.patience)
    }

    /// Lets the daemon's packets go directly to the other hosts.
    private mutating func release(at now: Instant) {
        intercepts = false
        isCutOff = false
        saveFailure = nil
        sockets.setBypassed(true, at: now)
        // Disarm the watchdog first, because removing the rules can block indefinitely.
        heartbeat.expect(within: nil)
        routing.remove()
        routed = routing.report
        SavedRelay.remove()
    }

    // MARK: Routing and configuration changes

    private mutating func followRouting(at now: Instant) {
        let before = routed
        routed = routing.report
        if routed.interfaces != before.interfaces { sockets.renewGroups() }
        guard intercepts else { return }
        if routed.repairs != before.repairs { sockets.resume(at: now) }
        announceReadiness(at: now)
    }

    /// `status` reports a port that cannot be reopened, and each check retries.
    private func setOldPort(for completion: RelayCompletion) {
        try? sockets.setOldPort(isOpen: completion.phase != .committed)
    }

    private mutating func save() {
        do {
            try setup.saved.write()
            saveFailure = nil
        } catch {
            saveFailure = "a restart of the relay would depend on its files and on DNS: \(error)"
        }
    }

    private mutating func check(at now: Instant) {
        let found = files.result
        let hasDaemon = daemon.isTaken
        let isFinal = found.completion.phase == .committed && found.completion == engine.completion
        let mayStop = isStopping && (isFinal || !hasDaemon)
        let isIdleStandIn = isStandIn && !hasDaemon
        if mayStop || isIdleStandIn { return stop(at: now) }
        engine.noteRecord(found.completion, isOnDisk: found.isRecorded, at: now, into: &effects)
        carryOut(at: now)
        sockets.flush()
        setOldPort(for: engine.completion)
        if sockets.lacksGroup { sockets.renewGroups() }
        isCutOff = routed.isCutOff && hasDaemon
        let ring = engine.ring.state(at: now, token: setup.saved.timeouts.token)
        let reload = RelayReload(
            engine.completion.phase == .committed ? nil : found.edit,
            of: setup,
            ring: hasDaemon ? ring : nil,
            running: found.running
        )
        if !isStopping { follow(reload) }
        files.requestCheck(setup.saved.inputs, engine.completion)
        let limit = setup.saved.timeouts.forGuard.limit
        let host = RelayFindings.Host(
            hasDaemon: hasDaemon,
            isWatched: heartbeat.isWatched(at: now),
            ring: ring,
            isRecorded: found.isRecorded && found.completion == engine.completion,
            recordFailure: found.recordFailure,
            problems: routed.problems + [sockets.problem, saveFailure, reload.problem].compactMap(\.self),
            shortenedLimit: limit
                < GuardTimeouts(token: setup.settings.token, consensus: setup.settings.consensus).limit ? limit : nil
        )
        status.update(engine, sockets, latency.take(), host, at: now)
    }

    private mutating func follow(_ reload: RelayReload) {
        let before = setup
        setup.saved = reload.saved
        setup.settings = reload.settings
        setup.saved.memory = engine.memory
        engine.tokenTimeout = setup.settings.token
        let isNew = setup.saved != before.saved
        if intercepts, isNew || saveFailure != nil { save() }
        if setup.saved.timeouts != before.saved.timeouts {
            beatPeriod = setup.saved.timeouts.forGuard.beatPeriod
            claimHeartbeat()
            if intercepts { heartbeat.expect(within: setup.saved.timeouts.forGuard.patience) }
        }
        guard reload.restarts else { return }
        // A successor would find the old settings, so leave the restart to the next check.
        guard saveFailure == nil else { return setup = before }
        logger.notice("the configuration has changed: restarting with it")
        routing.remove(
            except: setup.settings.nodes.first { $0.id == setup.node.id }.map(setup.settings.interceptions) ?? []
        )
        BackgroundOutput.log.finish(within: .milliseconds(20))
        logger.error("\(ThisProcess.restart())")
        exit(1)
    }
}
