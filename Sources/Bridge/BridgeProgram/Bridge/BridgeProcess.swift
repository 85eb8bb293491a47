import BridgeConfiguration
import BridgeStandby
import BridgeStatusAPI
import Bridging
import ClusterTransport
import CmanNode
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import Reporting
import Sides
import StatusAPI
import TotemNode
import WireFormat

/// Runs a bridge: sockets, addresses, state file, admin endpoint and the engine between them, on one thread.
public struct BridgeProcess: LoopParticipant {
    public struct Options: Sendable {
        /// Stop cleanly when standard input closes, for parent processes that may die without sending a signal.
        public var stopsWithInput = false

        public init() {}
    }

    var settings: BridgeSettings
    let logger: Logger
    private let registry: EventLoop.Registry
    private let interfaces: PerSide<NetworkInterface>
    let sockets: BridgeSockets
    let addresses: AddressManager
    let state: StateFile
    private var resumeRecord: ResumeRecord
    private var hasLoggedResumption = false
    private var watchdog = ServiceWatchdog()
    private let admin: AdminEndpoint
    private let flight: FlightRecorder?
    var snapshots: SnapshotSchedule
    private var refusals = PerSide(both: RefusalLog())
    private var sightings: Sightings
    private var history = MembershipHistory()
    var fencer: Fencer
    private var members: BridgedView
    var events = StatusEvents()
    private var sending = SendFailureWatch()
    private var beginning = MonotonicClock.now()
    private let hostNode: UInt32?
    private var control: ControlSocket?

    let standby: Standby?
    /// False while this bridge is the standby.
    var isActive: Bool
    /// Set while a handover waits for the proxies to settle.
    var handOverDeadline: Instant?

    var engine: BridgeEngine
    var effects = BridgeEffects()
    var hasStopped = false
    /// The reload in progress.
    private var reload: SettingsReload?
    /// Whether another reload must follow the current one.
    private var mustReload = false
    private var nextReloadPoll = Instant.zero
    /// Addresses that were requested and have no outcome yet.
    private var awaitedAddresses: Set<IPAddress> = []
    /// Held addresses that have disappeared from this host, each with its remedy.
    private var missingAddresses: [IPAddress: String] = [:]
    private var deadlineOfStop: Instant?
    private var isInterrupted = false
    private var input = LineInput()

    private static let inputToken = EventLoop.Token(rawValue: 3)
    private static let firstAddressToken: UInt64 = 1 << 48
    /// The timeout for a clean stop, including the draining of queues. A ring with cman may have to lose its token
    /// first.
    private var stopLimit: Interval {
        let timers = settings.corosyncConf.timers
        return settings.totemClusterConf == nil ? .seconds(40) : .seconds(40) + timers.token + timers.consensus
    }
    /// The interval at which a reload in progress is polled.
    private static let reloadPoll = Interval.milliseconds(50)

    /// Runs the bridge that `settings` describes; returns the exit code.
    public static func run(_ settings: BridgeSettings, options: Options) throws -> Int32 {
        // A hook may need any capability.
        let hasHook = if case .hook = settings.fencing.method { true } else { settings.addressHook != nil }
        let excess = Privileges.membership.keep(bindsChildren: !hasHook)
        var logger = Logger(label: "bridge", factory: LineLogHandler.init)
        logger[metadataKey: "cluster"] = "\(settings.cluster)"
        if let excess { logger.warning("\(excess)") }
        for warning in settings.warnings { logger.warning("\(warning)") }
        for finding in HostChecks(settings).transport { logger.warning("\(finding.sentence)") }
        let loop = try EventLoop(handlingSignals: true)
        var process = try BridgeProcess(settings, registry: loop.registry, logger: logger)
        // No real-time priority on the loopback interface, where the members share this host's CPUs, or if
        // corosync.conf disables it.
        if settings.corosyncConf.usesRealTimePriority, !process.interfaces.totem.isLoopback {
            for problem in RealTimePriority.acquire() { logger.warning("\(problem)") }
        }
        if options.stopsWithInput, !loop.registry.watchStandardInput(as: inputToken) {
            throw SystemCallError("watch the standard input: it is a file", code: 1)
        }
        defer { process.fencer.shutDown() }
        defer { process.control?.remove() }
        try process.begin()
        defer { process.releaseAllAddresses() }
        try loop.run(&process)
        process.resumeRecord.discard()
        logger.info("stopped")
        return process.isInterrupted ? 1 : 0
    }

    private init(_ settings: BridgeSettings, registry: EventLoop.Registry, logger: Logger) throws {
        self.settings = settings
        self.registry = registry
        self.logger = logger
        interfaces = try settings.interfaces()
        try RuntimeDirectory.make(containing: settings.stateFile)
        try RuntimeDirectory.make(containing: settings.adminSocket)
        state = try StateFile(path: settings.stateFile)
        flight = settings.recordings.map { FlightRecorder(directory: $0, name: settings.cluster, logger: logger) }
        let recorder =
            settings.capture == nil && flight == nil
            ? nil
            : try PacketRecorder(
                path: settings.capture,
                direction: settings.captureDirection,
                flight: flight,
                logger: logger
            )
        sockets = try BridgeSockets(
            settings,
            interfaces: interfaces,
            registry: registry,
            recorder: recorder,
            logger: logger
        )
        if let hook = settings.addressHook, !FilePaths.isExecutable(hook) {
            throw ConfigurationError(
                settings.place,
                "addressHook: \(hook) cannot be run",
                remedy: "give the path of an executable"
            )
        }
        let policy: AddressManager.Policy =
            if let hook = settings.addressHook { .hook(hook) } else if settings.manageAddresses { .managed } else {
                .present
            }
        addresses = AddressManager(policy: policy, registry: registry, firstToken: Self.firstAddressToken)
        let local = LocalHost(settings)
        hostNode = local.node?.id
        standby = try Standby(settings, on: local, registry: registry, logger: logger)
        isActive = standby?.machine.isActive ?? true
        resumeRecord = ResumeRecord(in: state)
        var configuration = settings.engineConfiguration(state: state)
        if isActive, let (stored, age) = resumeRecord.read(at: MonotonicClock.now()) {
            configuration.resumeMembers(of: stored, age: age)
        }
        engine = BridgeEngine(configuration: configuration, seed: UInt64.random(in: 0 ... .max))
        members = BridgedView(of: settings.nodes)
        sightings = Sightings(settings)
        snapshots = SnapshotSchedule()
        fencer = try Fencer(settings, logger: logger)
        admin = try AdminEndpoint(path: settings.adminSocket)
        do { control = try ControlSocket(beside: settings.adminSocket) } catch {
            logger.warning("\(error); --confirm-fenced and --hand-over will not work")
        }
    }

    /// Forgets the engine, and everything that was observed through it.
    mutating func replaceEngine(_ configuration: BridgeEngineConfiguration) {
        engine = BridgeEngine(configuration: configuration, seed: UInt64.random(in: 0 ... .max))
        resumeRecord = ResumeRecord(in: state)
        resumeRecord.discard()
        hasLoggedResumption = false
        members = BridgedView(of: settings.nodes)
        sightings = Sightings(settings)
        history = MembershipHistory()
        beginning = MonotonicClock.now()
    }

    private mutating func begin() throws(SystemCallError) {
        let now = MonotonicClock.now()
        if settings.corosyncConf.knet?.links.count ?? 1 > 1 {
            logger.info("proxies use only the first link; native members keep using all links between themselves")
        }
        let inUse = try addressesInUse()
        logger.info(
            """
            bridge of cluster \(settings.cluster): \(settings.nodes.count) nodes, legacy on \(interfaces.legacy.name), \
            totem on \(interfaces.totem.name)
            """
        )
        if isActive { engine.start(at: now, into: &effects) }
        if engine.isResuming { logger.notice("resuming with the members that the previous bridge process knew") }
        for side in SideID.allCases {
            for node in settings.nodes {
                for (address, interface) in sockets.addresses(of: node.id, on: side) where !inUse.contains(address) {
                    if engine.heirs[side].contains(node.id), addresses.keepLeftover(address, on: interface, at: now) {
                        logger.warning(
                            """
                            the previous bridge was killed while a \(side) proxy was joining: \
                            resuming the proxy of \(node.name)
                            """
                        )
                    } else if addresses.removeLeftover(address, from: interface) {
                        logger.warning(
                            """
                            removed \(address) of \(node.name) from \(interface.name): \
                            left over from an earlier bridge process
                            """
                        )
                    }
                }
            }
        }
        settle(at: now)
        publish(at: now)
        ServiceReadiness.announce()
    }

    /// The node addresses that were added the way a bridge adds them, and that a local process has bound. One may be a
    /// coincidence; several belong to another bridge, whose proxies would die if the addresses were removed as
    /// leftovers.
    private func addressesInUse() throws(SystemCallError) -> Set<IPAddress> {
        guard !interfaces.legacy.isLoopback, !interfaces.totem.isLoopback else { return [] }
        let present = try NetworkInterface.localAddresses(withoutNetwork: true)
        let endpoints = SideID.allCases.flatMap { side in
            settings.nodes.compactMap { sockets.endpoint(of: $0.id, on: side) }
        }
        let inUse = endpoints.filter { present.contains($0.address) && PortWatch($0).isTaken }
        guard inUse.count < 2 else {
            throw SystemCallError(
                """
                start: a process of this host uses \(inUse.map { "\($0)" }.joined(separator: ", ")). \
                Another bridge runs here, and there must be only one
                """,
                code: EADDRINUSE
            )
        }
        return Set(inUse.map(\.address))
    }

    /// Addresses are still held at exit only if the stop was interrupted.
    private func releaseAllAddresses() {
        for address in addresses.releaseAll(at: MonotonicClock.now()) {
            logger.error(
                "\(address) may still be on this host: call the address hook with release, or its node cannot use it"
            )
        }
        for (address, outcome) in addresses.takeOutcomes() {
            if case .stuck(let reason) = outcome { reportStuck(address, reason) }
        }
    }

    private func reportStuck(_ address: IPAddress, _ reason: String) {
        logger.error("\(address) is still on this host: \(reason); remove it manually, or its node cannot use it")
    }

    // MARK: The loop

    public var nextDeadline: Instant? {
        var earliest = snapshots.nextDeadline
        for deadline in [
            sockets.nextDeadline, engine.nextDeadline, addresses.nextDeadline, deadlineOfStop, flight?.nextDeadline,
            reload.map { _ in nextReloadPoll }, watchdog?.nextDeadline, standby?.nextDeadline,
        ] {
            if let deadline, deadline < earliest { earliest = deadline }
        }
        return earliest
    }

    /// A fence method that was cut short could leave its node powered off.
    public var isFinished: Bool {
        isInterrupted
            || hasStopped && !addresses.isReleasing && fencer.machine.running == nil && standby?.isDone != false
    }

    var isStopping: Bool { deadlineOfStop != nil }

    public mutating func ready(_ token: EventLoop.Token, at now: Instant) {
        if token == Self.inputToken {
            _ = input.read(from: 0)
            guard input.isAtEnd else { return }
            registry.forgetStandardInput()
            if deadlineOfStop == nil { stopRequested(at: now) }
        } else if token == PairLink.token {
            standby?.receive(at: now)
            advanceStandby(to: now)
        } else if token.rawValue > Self.firstAddressToken {
            addresses.ready(token)
            settle(at: now)
        } else if !isActive {
            sockets.receive(token, at: now, refused: { _, _ in }) { _, source, _ in
                standby?.overhear(legacy: source.address, at: now)
            }
        } else {
            sockets.receive(token, at: now, refused: { sightings.observeUnauthenticated($0, from: $1, at: now) }) {
                datagram,
                source,
                arrival in
                sightings.observe(datagram, from: source, on: arrival.side, at: now) { [sockets] in
                    sockets.isOpen($0, on: $1)
                }
                engine.receive(datagram, from: source, arrival: arrival, at: now, into: &effects)
                settle(at: now)
            }
        }
    }

    public mutating func advance(to now: Instant) {
        advanceStandby(to: now)
        sockets.deliver { datagram, source, arrival in
            guard isActive else { return }
            engine.receive(datagram, from: source, arrival: arrival, at: now, into: &effects)
            settle(at: now)
        }
        sockets.advance(to: now)
        addresses.advance(to: now)
        engine.advance(to: now, into: &effects)
        settle(at: now)
        flight?.advance(to: now)
        watchdog?.advance(to: now)
        if snapshots.isDue(at: now) {
            followResumption(at: now)
            obeyCommands(at: now)
            advanceFencing(to: now)
            publish(at: now)
        }
        if reload != nil, nextReloadPoll <= now { finishReload(at: now) }
        // With two networks a node's own host has two of the addresses.
        if isActive, let rival = addresses.rival, !isInterrupted,
            Set(rival.addresses.map { sockets.owner(of: $0)?.node }).count > 1
        {
            logger.error(
                """
                the host with the Ethernet address \(rival.hardware) holds or is claiming \
                \(rival.addresses.map { "\($0)" }.joined(separator: ", ")): another bridge serves this cluster from that host, or was \
                killed and left the addresses behind. Only one bridge may run: exiting
                """
            )
            isInterrupted = true
        }
        if let deadlineOfStop, deadlineOfStop <= now, !isFinished {
            let task = fencer.machine.running == nil ? "withdraw all proxies and addresses" : "finish fencing"
            logger.error("could not \(task) within \(stopLimit)")
            isInterrupted = true
        }
    }

    public mutating func stopRequested(at now: Instant) {
        guard deadlineOfStop == nil else {
            isInterrupted = true
            return
        }
        deadlineOfStop = now + stopLimit
        if !isActive {
            hasStopped = true
        } else if requestHandOver(at: now) {
            logger.info("stopping: handing over to the standby")
        } else {
            withdrawProxies(at: now)
        }
    }

    mutating func withdrawProxies(at now: Instant) {
        logger.info("stopping: withdrawing the proxies cleanly")
        handOverDeadline = nil
        engine.stop(at: now, into: &effects)
        settle(at: now)
    }

    public mutating func reloadRequested(at now: Instant) {
        guard deadlineOfStop == nil else { return }
        logger.notice("reloading the configuration")
        beginReload(at: now)
    }

    public mutating func recordingRequested(at now: Instant) { flight?.record("request", at: now) }

    private mutating func followResumption(at now: Instant) {
        // Otherwise a bridge that keeps crashing would vote for members that no process has seen for a long time.
        if !engine.isResuming { resumeRecord.confirm(at: now) }
        guard !hasLoggedResumption, let outcome = engine.resumeOutcome else { return }
        hasLoggedResumption = true
        logger.log(level: outcome == .resumed ? .notice : .warning, "\(BridgeLogText.describe(outcome))")
    }

    private mutating func obeyCommands(at now: Instant) {
        for command in control?.take(at: now) ?? [] {
            switch command {
            case .confirmFenced(let node): fencer.confirm(node)
            case .confirmPeerFenced: standby?.update { $0.confirm(at: now) }
            case .handOver: if !isStopping { requestHandOver(at: now) }
            }
        }
    }

    private mutating func advanceFencing(to now: Instant) {
        guard isActive || fencer.machine.running != nil else { return }
        let evidence = FencingMachine.Evidence(
            engine.status(at: now),
            lastHeard: sightings.lastDatagrams.merging(sockets.lastKnetDatagrams, uniquingKeysWith: max),
            helloPeriod: settings.legacyTimers.hello,
            at: now
        ) { interfaces[$0].hasLink }
        for node in fencer.advance(to: now, evidence) {
            logger.log(level: node.isFenced ? .notice : .warning, "\(node.summary)")
            events.add(.alarm, side: node.side, node: node.id, node.summary, at: WallClock.now())
        }
        for side in SideID.allCases {
            engine.setWitness(fencer.machine.witness(on: side), on: side, at: now, into: &effects)
        }
        settle(at: now)
    }

    private mutating func publish(at now: Instant) {
        snapshots.published(at: now)
        let status = engine.status(at: now)
        let document = StatusDocument(
            status,
            settings: settings,
            refusedPackets: engine.refusedPackets,
            tokenRotations: engine.tokenRotations,
            events: events.list,
            sockets: sockets.counters,
            circumstances: circumstances(of: status, at: now),
            fencing: isActive ? fencer.status : nil,
            view: members.view,
            recording: flight?.latestFile,
            process: admin.process,
            time: WallClock.now(),
            clock: now
        )
        admin.publish(document)
        briefStandby(isHealthy: document.problems.isEmpty)
    }

    private mutating func circumstances(of status: BridgeStatus, at now: Instant) -> UpgradeCircumstances {
        let ring = status.sides.totem
        sightings.forgetJoins { node in ring.proxies.isEmpty || ring.natives.contains { $0.id == node } }
        var circumstances = UpgradeCircumstances(settings, age: now - beginning)
        circumstances.add(sightings, history, of: settings, at: now) { node, side in
            status.sides[side].natives.contains { $0.id == node }
        }
        circumstances.hostNode = hostNode
        circumstances.standby = standby?.status(at: now)
        circumstances.hostProblems += standby?.problems(at: now) ?? []
        circumstances.ring = engine.ringDoubts(at: now)
        if sending.isPersistent(sockets.counters.sendFailures, at: now), let error = sockets.lastSendError {
            circumstances.hostProblems.append(SendFailureWatch.describe(error))
        }
        circumstances.hostProblems += missingAddresses.sorted { $0.key < $1.key }.map(\.value)
        if engine.isResuming {
            circumstances.hostProblems.append("the bridge has just started, and has not heard all members yet")
        }
        return circumstances
    }

    // MARK: Effects

    /// Executes effects and passes address outcomes to the engine, until there are none of either.
    mutating func settle(at now: Instant) {
        carryOut(at: now)
        while addresses.hasOutcomes {
            for (address, outcome) in addresses.takeOutcomes() {
                guard let (node, side) = sockets.owner(of: address) else { continue }
                apply(outcome, of: node, on: side, address, at: now)
                carryOut(at: now)
            }
        }
    }

    private mutating func apply(
        _ outcome: AddressManager.Outcome,
        of node: UInt32,
        on side: SideID,
        _ address: IPAddress,
        at now: Instant
    ) {
        switch outcome {
        case .held:
            // A proxy gets the addresses of all its networks, or none.
            guard awaitedAddresses.remove(address) != nil,
                !sockets.addresses(of: node, on: side).contains(where: { awaitedAddresses.contains($0.address) })
            else { return }
            do {
                try sockets.open(node, on: side)
                logAddresses(of: node, on: side, are: "held")
                engine.addressHeld(node, on: side, at: now, into: &effects)
            } catch {
                releaseAddresses(of: node, on: side, at: now)
                engine.addressRefused(node, on: side, holder: "\(error)", at: now, into: &effects)
            }
        case .refused(let holder):
            releaseAddresses(of: node, on: side, at: now)
            engine.addressRefused(node, on: side, holder: holder, at: now, into: &effects)
        case .lost(let holder): engine.addressLost(node, on: side, holder: holder, at: now, into: &effects)
        case .stuck(let reason): reportStuck(address, reason)
        case .missing(let reason):
            logger.error("\(reason)")
            missingAddresses[address] = reason
        case .restored:
            logger.info("address \(address) of node \(node) is restored")
            missingAddresses[address] = nil
        }
    }

    mutating func releaseAddresses(of node: UInt32, on side: SideID, at now: Instant) {
        for (address, _) in sockets.addresses(of: node, on: side) {
            addresses.release(address, at: now)
            awaitedAddresses.remove(address)
            missingAddresses[address] = nil
        }
    }

    private func logAddresses(of node: UInt32, on side: SideID, are state: String) {
        for (address, _) in sockets.addresses(of: node, on: side) {
            logger.info(
                "address \(address) of node \(node) is \(state)",
                metadata: BridgeLogText.fields(node: node, side: side)
            )
        }
    }

    private mutating func carryOut(at now: Instant) {
        resumeRecord.store(engine.resumeState, revision: engine.resumeRevision)
        guard !effects.isEmpty else { return }
        for effect in effects.effects {
            switch effect {
            case .transmit(let range, let destination):
                effects.withBytes(range) { datagram in
                    sockets.send(datagram, to: destination) { engine.ringMembers(of: $0) }
                }
            case .event(let event): handle(event, at: now)
            }
        }
        effects.removeAll()
        sockets.flush()
    }

    private mutating func beginReload(at now: Instant) {
        guard reload == nil else {
            mustReload = true
            return
        }
        do throws(SystemCallError) {
            reload = try SettingsReload(of: settings.place.file)
            nextReloadPoll = now + Self.reloadPoll
        } catch {
            logger.error("reload failed, keeping the current configuration: \(error)")
        }
    }

    private mutating func finishReload(at now: Instant) {
        nextReloadPoll = now + Self.reloadPoll
        guard let result = reload?.result else { return }
        reload = nil
        apply(result, at: now)
        settle(at: now)
        if mustReload {
            mustReload = false
            beginReload(at: now)
        }
    }

    /// Applies fencing, and what corosync reloads at run time: the ring's nodes, votes, timers and the version.
    private mutating func apply(_ result: Result<BridgeSettings, ConfigurationError>, at now: Instant) {
        do throws(ConfigurationError) {
            let new = try result.get()
            settings.corosyncConf = new.corosyncConf
            settings.totemClusterConf = new.totemClusterConf
            if new.nodes != settings.nodes {
                logger.error(
                    "\(new.place.file): the bridged nodes have changed; restart the bridge to apply the change"
                )
            }
            settings.fencing = new.fencing
            settings.clusterConf.fencing = new.clusterConf.fencing
            fencer.reconfigure(settings)
            standby?.reconfigure(settings)
            if new.standby != settings.standby {
                logger.error("\(new.place.file): standby has changed; restart the bridge to apply the change")
            }
            // Until the restart, exactly the nodes that were bridged at startup stay bridged, whatever the files say.
            let inRing = new.furtherNodes.merging(new.nodes.map { ($0.id, $0.totemAddress) }) { _, address in address }
            settings.furtherNodes = inRing.filter { entry in !settings.nodes.contains { $0.id == entry.key } }
            sockets.setFurtherNodes(settings.furtherNodes)
            sockets.second?.add(new.secondAddresses)
            settings.secondAddresses = sockets.second?.addresses ?? [:]
            engine.reconfigure(settings.totemSettings, at: now, into: &effects)
        } catch {
            logger.error("reload failed, keeping the current configuration: \(error)")
        }
    }

    /// Triggers the flight recorder for events that its packets may explain.
    private func noteForRecording(_ event: BridgeEvent, at now: Instant) {
        switch event {
        case .alarm(.proxyLost): flight?.note("lost-proxy", at: now)
        case .note(.operational(false, .totem)): flight?.note("new-ring", at: now)
        case .refusedPacket: flight?.note("refused-packet", at: now)
        default: break
        }
    }

    private mutating func handle(_ event: BridgeEvent, at now: Instant) {
        noteForRecording(event, at: now)
        switch event {
        case .acquireAddress(let node, let side):
            for (address, interface) in sockets.addresses(of: node, on: side) {
                awaitedAddresses.insert(address)
                addresses.acquire(address, on: interface, isUrgent: engine.isResuming, at: now)
            }
        case .releaseAddress(let node, let side):
            sockets.close(node, on: side)
            releaseAddresses(of: node, on: side, at: now)
            logAddresses(of: node, on: side, are: "released")
        case .storeRingSequence(let proxy, let sequence): state.store(sequence, .ringSequence, of: proxy)
        case .storeReliableSequence(let sender, let sequence):
            state.store(UInt64(sequence), .reliableSequence, of: sender)
        case .storeJoin(let join): state.store(join)
        case .alarm(let alarm):
            let text = BridgeLogText.describe(alarm, nodes: settings.nodes)
            logger.warning("\(text)", metadata: BridgeLogText.fields(of: alarm))
            events.add(alarm, text, at: WallClock.now())
            snapshots.hasChanges = true
        case .note(let note):
            history.record(note, at: now)
            fencer.record(note)
            let text = BridgeLogText.describe(note, nodes: settings.nodes)
            logger.info("\(text)", metadata: BridgeLogText.fields(of: note))
            let change = members.apply(note) { [engine] in engine.bootTime(of: $0, on: $1) }
            events.add(note, clm: change, text, at: WallClock.now())
            snapshots.hasChanges = true
        case .reloadOrdered(let node):
            logger.notice("node \(node) asked all members of the ring to reload corosync.conf")
            beginReload(at: now)
        case .refusedPacket(let side, let proxy, let reason):
            guard let others = refusals[side].admit(at: now) else { return }
            let text =
                """
                the \(side.name) proxy of node \(proxy) refused \
                \(reason)\(others > 0 ? "; \(others) more suppressed" : "")
                """
            logger.warning("\(text)", metadata: BridgeLogText.fields(node: proxy, side: side))
            events.add(.refused, side: side.name, text, at: WallClock.now())
        case .stopped: hasStopped = true
        }
    }
}

/// Schedules the snapshots for the admin endpoint: soon after a change, and periodically otherwise.
struct SnapshotSchedule {
    private var last = Instant.zero
    /// Set after a change that an operator may be waiting for.
    var hasChanges = false

    private static let period = Interval.milliseconds(500)
    private static let afterChange = Interval.milliseconds(50)

    var nextDeadline: Instant { last + (hasChanges ? Self.afterChange : Self.period) }

    func isDue(at now: Instant) -> Bool { nextDeadline <= now }

    mutating func published(at now: Instant) {
        last = now
        hasChanges = false
    }
}
