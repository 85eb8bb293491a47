import BridgeConfiguration
import BridgeDecisions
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
        /// `ringbridge upgrade` has started the bridge, so its status gives no advice for an upgrade by hand.
        package var isDriven = false

        public init() {}
    }

    var settings: BridgeSettings
    let logger: Logger
    private let registry: EventLoop.Registry
    let interfaces: PerSide<NetworkInterface>
    let sockets: BridgeSockets
    let addresses: AddressManager
    let state: StateFile
    var resumeRecord: ResumeRecord
    private var hasLoggedResumption = false
    private var hasLoggedExclusion = false
    private var hasLoggedYielding = false
    private var watchdog = ServiceWatchdog()
    let admin: AdminEndpoint
    let flight: FlightRecorder?
    var snapshots: SnapshotSchedule
    var refusals = PerSide(both: RefusalLog())
    var sightings: Sightings
    var history = MembershipHistory()
    var fencer: Fencer
    var members: BridgedView
    var events = StatusEvents()
    var sending = SendFailureWatch()
    var knetSending = SendFailureWatch()
    /// Whether this process has been the standby, and has then replaced the other bridge.
    var hasTakenOver = false
    var beginning = MonotonicClock.now()
    let hostNode: UInt32?
    private(set) var isDriven = false
    private var control: ControlSocket?

    let standby: Standby?
    /// Nil on a separate host.
    let corosync: CorosyncWatch?

    var machine: BridgeMachine
    var effects = BridgeEffects()
    /// The reload in progress.
    var reload: SettingsReload?
    /// Whether another reload must follow the current one.
    var mustReload = false
    var nextReloadPoll = Instant.zero
    /// Addresses that were requested and have no outcome yet.
    var awaitedAddresses: Set<IPAddress> = []
    /// Held addresses that have disappeared from this host, each with its remedy.
    var missingAddresses: [IPAddress: String] = [:]
    private var deadlineOfStop: Instant?
    private var isInterrupted = false
    private var input = LineInput()

    /// In seconds.
    private static let pauseForDisk: UInt32 = 2
    private static let inputToken = BridgeToken.input.token
    /// The timeout for a clean stop, including the draining of queues. A ring with cman may have to lose its token
    /// first.
    private var stopLimit: Interval {
        let timers = settings.corosyncConf.timers
        return settings.totemClusterConf == nil ? .seconds(40) : .seconds(40) + timers.token + timers.consensus
    }

    /// Runs the bridge that `settings` describes; returns the exit code.
    public static func run(_ settings: BridgeSettings, options: Options) throws -> Int32 {
        // A hook may need any capability.
        let hasHook = if case .hook = settings.fencing.method { true } else { settings.addressHook != nil }
        let excess = Privileges.membership.keep(bindsChildren: !hasHook)
        var logger = Logger(label: "bridge", factory: LineLogHandler.init)
        logger[metadataKey: "cluster"] = "\(settings.cluster)"
        if let excess { logger.warning("\(excess)") }
        for warning in settings.warnings { logger.warning("\(warning)") }
        if let caution = settings.lowQuorum { logger.warning("\(UpgradeCautions.warning(caution))") }
        for finding in HostChecks(settings).transport { logger.warning("\(finding.sentence)") }
        let loop = try EventLoop(handlingSignals: true)
        var process: BridgeProcess
        do {
            process = try BridgeProcess(settings, registry: loop.registry, logger: logger)
        } catch let error as SystemCallError where error.isOfDisk {
            // systemd restarts the bridge after the status 1, but at once, which would fill the journal.
            logger.error("\(error); free some space, or repair that file system")
            sleep(Self.pauseForDisk)
            return 1
        }
        // `upgrade plan` has checked that. To refuse a bridge that is restarting would itself cause the split brain.
        if !options.isDriven, !process.machine.engine.isResuming {
            try settings.refuseSplitBrain()
            try settings.refuseThreatToCheckpoints()
        }
        if let missing = settings.missingFencing {
            // A cluster may depend on a bridge that has had a proxy before.
            guard !process.state.all(.ringSequence).isEmpty else {
                throw ConfigurationError(settings.place, missing.summary, remedy: missing.remedy ?? "")
            }
            logger.warning("\(missing.sentence)")
        }
        process.isDriven = options.isDriven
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
        if let path = settings.capture { try FormerCapture.setAside(path) }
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
        addresses = AddressManager(policy: policy, registry: registry, firstToken: BridgeToken.firstAddress)
        let local = LocalHost(settings)
        hostNode = local.node?.id
        standby = try Standby(settings, on: local, registry: registry, logger: logger)
        let pair = try standby?.restoredMachine(settings)
        corosync = local.node == nil || settings.totemClusterConf != nil ? nil : try CorosyncWatch()
        resumeRecord = ResumeRecord(in: state)
        var configuration = settings.engineConfiguration(state: state)
        if pair?.isActive ?? true, let (stored, age) = resumeRecord.read(at: MonotonicClock.now()) {
            if !stored.hasJournal { logger.warning("\(BridgeLogText.missingJournal)") }
            configuration.resumeMembers(of: stored, age: age)
        }
        members = BridgedView(of: settings.nodes)
        sightings = Sightings(settings)
        snapshots = SnapshotSchedule()
        fencer = try Fencer(settings, beside: state, logger: logger)
        machine = BridgeMachine(
            engine: BridgeEngine(configuration: configuration, seed: UInt64.random(in: 0 ... .max)),
            fencing: fencer.restoredMachine(settings),
            standby: pair,
            rules: BridgeMachine.Rules(configuration, hostNode: hostNode)
        )
        admin = try AdminEndpoint(path: settings.adminSocket)
        do { control = try ControlSocket(beside: settings.adminSocket) } catch {
            logger.warning("\(error); --confirm-fenced, --hand-over and --restart will not work")
        }
    }

    /// Forgets everything that was observed through an engine that has been replaced.
    mutating func forgetEngine() {
        fencer.save(machine.fencing.memory)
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
        if let links = settings.corosyncConf.knet?.links.count, links > 1, settings.secondAddresses.isEmpty {
            // The files of a plan cannot be changed.
            let remedy = isDriven ? "" : ": set totem.secondInterface to add the second"
            logger.notice("proxies use only the first of \(links) links\(remedy)")
        }
        let inUse = try addressesInUse()
        logger.info(
            """
            bridge of cluster \(settings.cluster): \(settings.nodes.count) nodes, legacy on \(interfaces.legacy.name), \
            totem on \(interfaces.totem.name)
            """
        )
        let timers = settings.legacyTimers
        logger.info(
            """
            timers: hello \(timers.hello), deadNode \(timers.deadNode), transition \(timers.transition), \
            token \(machine.rules.token), fencing delay \(settings.fencingDelay)
            """
        )
        machine.start(at: now, into: &effects)
        if machine.engine.isResuming {
            logger.notice("resuming with the members that the previous bridge process knew")
        }
        for side in SideID.allCases {
            for node in settings.nodes {
                for (address, interface) in sockets.addresses(of: node.id, on: side) where !inUse.contains(address) {
                    if machine.engine.heirs[side].contains(node.id),
                        addresses.keepLeftover(address, on: interface, at: now)
                    {
                        logger.warning(
                            """
                            the previous bridge was killed while a \(side) proxy was joining: \
                            resuming the proxy of \(node.name)
                            """
                        )
                    } else if addresses.removeLeftover(address, from: interface) {
                        // A predecessor that can be resumed always leaves its addresses.
                        logger.log(
                            level: machine.engine.isResuming ? .info : .warning,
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

    // MARK: The loop

    public var nextDeadline: Instant? {
        var earliest = snapshots.nextDeadline
        for deadline in [
            sockets.nextDeadline, machine.engine.nextDeadline, addresses.nextDeadline, deadlineOfStop,
            flight?.nextDeadline,
            reload.map { _ in nextReloadPoll }, watchdog?.nextDeadline, standby?.nextDeadline,
        ] {
            if let deadline, deadline < earliest { earliest = deadline }
        }
        return earliest
    }

    /// A fence method that was cut short could leave its node powered off.
    public var isFinished: Bool {
        isInterrupted
            || machine.hasStopped && !addresses.isReleasing && machine.fencing.running == nil
                && standby?.isDone != false
    }

    public mutating func ready(_ token: EventLoop.Token, at now: Instant) {
        if token == Self.inputToken {
            _ = input.read(from: 0)
            guard input.isAtEnd else { return }
            registry.forgetStandardInput()
            if deadlineOfStop == nil { stopRequested(at: now) }
        } else if token == PairLink.token {
            for heartbeat in standby?.receive(at: now) ?? [] { updateStandby { $0.receive(heartbeat, at: now) } }
            advanceStandby(to: now)
        } else if token.rawValue > BridgeToken.firstAddress {
            addresses.ready(token)
            settle(at: now)
        } else if !machine.isActive {
            sockets.receive(token, at: now, refused: { _, _ in }) { datagram, source, _ in
                guard let node = standby?.legacyNodes[source.address] else { return }
                machine.overhear(datagram, from: node, at: now)
            }
        } else {
            sockets.receive(token, at: now, refused: { sightings.observeUnauthenticated($0, from: $1, at: now) }) {
                datagram,
                source,
                arrival in
                sightings.observe(datagram, from: source, on: arrival.side, at: now) { [sockets] in
                    sockets.isOpen($0, on: $1)
                }
                machine.engine.receive(datagram, from: source, arrival: arrival, at: now, into: &effects)
                settle(at: now)
            }
        }
    }

    public mutating func advance(to now: Instant) {
        advanceStandby(to: now)
        sockets.deliver { datagram, source, arrival in
            guard machine.isActive else { return }
            machine.engine.receive(datagram, from: source, arrival: arrival, at: now, into: &effects)
            settle(at: now)
        }
        sockets.advance(to: now)
        addresses.advance(to: now)
        machine.engine.advance(to: now, into: &effects)
        settle(at: now)
        flight?.advance(to: now)
        watchdog?.advance(to: now)
        if snapshots.isDue(at: now) {
            followResumption(at: now)
            followExclusion()
            obeyCommands(at: now)
            review(at: now)
            publish(at: now)
            advanceRestart(to: now)
        }
        if reload != nil, nextReloadPoll <= now { finishReload(at: now) }
        // With two networks a node's own host has two of the addresses.
        if machine.isActive, let rival = addresses.rival, !isInterrupted,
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
            let task = machine.fencing.running == nil ? "withdraw all proxies and addresses" : "finish fencing"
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
        if machine.stop(at: now, into: &effects) {
            logger.info("stopping: handing over to the standby")
        } else if machine.isActive {
            logger.info("stopping: withdrawing the proxies cleanly")
        }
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
        if !machine.engine.isResuming { resumeRecord.confirm(at: now) }
        guard !hasLoggedResumption, let outcome = machine.engine.resumeOutcome else { return }
        hasLoggedResumption = true
        logger.log(level: outcome == .resumed ? .notice : .warning, "\(BridgeLogText.describe(outcome))")
    }

    private mutating func followExclusion() {
        defer { hasLoggedExclusion = machine.engine.withholdsLegacyVotes }
        guard machine.engine.withholdsLegacyVotes, !hasLoggedExclusion else { return }
        logger.warning("\(BridgeLogText.withheldVotes)")
        events.add(.alarm, side: SideID.totem.name, BridgeLogText.withheldVotes, at: WallClock.now())
    }

    private mutating func obeyCommands(at now: Instant) {
        for command in control?.take(at: now) ?? [] {
            switch command {
            case .confirmFenced(let node): machine.fencing.confirm(node)
            case .confirmPeerFenced: updateStandby { $0.confirm(at: now) }
            case .handOver: if !machine.isStopping { machine.planHandOver(at: now) }
            case .restart: planRestart(at: now)
            }
        }
    }

    private mutating func review(at now: Instant) {
        let ring = corosync?.answer(at: now)
        var surroundings = Surroundings(
            ring: ring?.members,
            lastHeard: sightings.lastDatagrams.merging(sockets.lastKnetDatagrams, uniquingKeysWith: max),
            hasLink: PerSide(legacy: interfaces.legacy.hasLink, totem: interfaces.totem.hasLink)
        )
        surroundings.isRingQuorate = ring?.isQuorate == true
        surroundings.ringVotes = ring?.votes ?? [:]
        fencer.collect(for: &machine.fencing, at: now)
        if let attempt = machine.review(surroundings, at: now, into: &effects) { fencer.start(attempt) }
        fencer.save(machine.fencing.memory)
        for node in machine.isActive ? fencer.changes(in: machine.fencing) : [] {
            logger.log(level: node.isFenced ? .notice : .warning, "\(node.summary)")
            events.add(.alarm, side: node.side, node: node.id, node.summary, at: WallClock.now())
        }
        if machine.isYielding, !hasLoggedYielding {
            logger.warning("\(BridgeLogText.yielding)")
            events.add(.alarm, side: SideID.totem.name, BridgeLogText.yielding, at: WallClock.now())
        }
        hasLoggedYielding = machine.isYielding
        settle(at: now)
    }
}
