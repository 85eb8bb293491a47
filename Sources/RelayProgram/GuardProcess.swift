import Configuration
import EngineKit
import FoundationEssentials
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

    /// Daemons that are not killed, but whose presence means that the node must be fenced afterwards.
    private static let (sbd, dlm) = ("sbd", "dlm_controld")

    /// How often it looks.
    private static let period = Interval.milliseconds(50)
    private static let restartCheckPeriod = Interval.seconds(1)

    private let heartbeat: Heartbeat
    private let interceptions: [PortInterception]
    private let logger: Logger
    private var nextLook = Instant.zero
    private var nextRestartCheck = Instant.zero
    private var lastKilled: Set<HostProcesses.Found> = []
    /// What this guard or a predecessor did during this boot.
    private var action = GuardAction.recorded()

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
        if let silence = heartbeat.overdue(at: now) {
            killStack(after: silence)
        } else if nextRestartCheck <= now {
            nextRestartCheck = now + Self.restartCheckPeriod
            clearActionIfCorosyncRestarted()
        }
    }

    private mutating func killStack(after silence: Interval) {
        // One scan before the kill: dlm_controld exits as soon as corosync is gone.
        let running = HostProcesses.named(Self.programs + [Self.sbd, Self.dlm])
        let stack = running.filter { $0.name != Self.sbd && $0.name != Self.dlm }
        guard !stack.isEmpty else { return }
        HostProcesses.kill(stack)
        // A killed process may take a while to exit.
        if !lastKilled.isSuperset(of: stack) { report(stack, among: running.map(\.name), after: silence) }
        lastKilled = Set(stack)
        // The node may come back as an old one, which the relay's rules would cut off. A relay puts its own.
        for interception in interceptions { try? interception.end() }
    }

    private mutating func report(_ killed: [HostProcesses.Found], among running: [String], after silence: Interval) {
        // Lockspaces outlive dlm_controld.
        let hasLockspaces = (try? FileManager.default.contentsOfDirectory(atPath: "/sys/kernel/dlm"))?.isEmpty == false
        var current = GuardAction(
            time: Double(WallClock.now()) / 1e9,
            killed: killed.map { GuardAction.Process(id: $0.id, name: $0.name) },
            active: (running.contains(Self.sbd) ? ["SBD"] : []) + (hasLockspaces || running.contains(Self.dlm) ? ["DLM"] : [])
        )
        // Stopping sbd in the meantime has not made the node safe.
        if let action, action.needsFencing { current = action }
        action = current
        do {
            try current.record()
        } catch {
            logger.error("cannot record the guard's action, so `ringbridge status` will not report it: \(error)")
        }
        logger.error(
            "the relay has been silent for \(silence.milliseconds) ms: killed \(killed.map(\.name).joined(separator: ", ")) to prevent a split brain; \(current.advice)"
        )
    }

    /// Without SBD and the DLM the record ends when a new corosync runs. Otherwise only the next boot removes it.
    private mutating func clearActionIfCorosyncRestarted() {
        guard let action, !action.needsFencing else { return }
        let killed = action.killed.map(\.id)
        guard HostProcesses.named(["corosync"]).contains(where: { !killed.contains($0.id) }) else { return }
        self.action = nil
        do {
            try GuardAction.clear()
            logger.notice("corosync is running again: cleared the record of the guard's action")
        } catch {
            logger.warning("corosync is running again, but the record of the guard's action cannot be removed: \(error)")
        }
    }

    public mutating func stopRequested(at now: Instant) { isFinished = true }
}
