import EngineKit
import FoundationEssentials
import Glibc
import LinuxRuntime
import Logging
import RelayStatusAPI

/// The guard's last resort: it fails this node the way a corosync crash does.
///
/// With SBD or a DLM lockspace that is not enough. File systems stay mounted, and stopping or starting the stack keeps
/// SBD from resetting the node while the others count it as fenced. So the guard resets the host itself, as SBD or the
/// fence agent would moments later.
struct NodeFailure {
    private let mayReset: Bool
    private let logger: Logger
    private var lastKilled: Set<HostProcesses.Found> = []
    /// The last action of this guard or a predecessor.
    private var action = GuardAction.recorded()

    /// How long a reset waits for its record to reach the disk.
    private static let recordingTime = Interval.milliseconds(500)
    /// How long it then waits for the journal, which sends no confirmation.
    private static let loggingTime = Interval.milliseconds(250)

    init(mayReset: Bool, logger: Logger) {
        self.mayReset = mayReset
        self.logger = logger
        if let action { logger.warning("\(action.notice)") }
    }

    /// Kills corosync, if it runs. `cause` is for the log.
    mutating func trigger(because cause: String) {
        // One scan before the kill: dlm_controld exits as soon as corosync is gone.
        let running = HostProcesses.named(["corosync", "sbd", "dlm_controld"])
        let daemons = running.filter { $0.name == "corosync" }
        // A killed process may take a while to exit.
        guard !lastKilled.isSuperset(of: daemons) else { return }
        lastKilled = Set(daemons)
        let hasSBD = running.contains { $0.name == "sbd" }
        let hasControld = running.contains { $0.name == "dlm_controld" }
        let hasLockspaces = Self.hasLockspaces
        var current = GuardAction(
            time: Double(WallClock.now()) / 1e9,
            killed: daemons.map { GuardAction.Process(id: $0.id, name: $0.name) },
            active: (hasSBD ? ["SBD"] : []) + (hasLockspaces ?? hasControld ? ["DLM"] : [])
        )
        current.needsFencing = current.active != []
        // Stopping sbd in the meantime has not made the node safe.
        if let earlier = GuardAction.recorded(), earlier.needsFencing { current = earlier }
        action = current
        // Lockspaces belong to the kernel, and could be those of a container's host: dlm_controld shows that they are
        // this node's.
        let ownsLockspaces = hasLockspaces == true && hasControld
        let resets = mayReset && (hasSBD || ownsLockspaces)
        let next =
            resets
            ? "\(current.active?.joined(separator: " and ") ?? "SBD or DLM") active: resetting this host"
            : current.advice
        // The latch first: systemd may restart the stack at once.
        record(current)
        HostProcesses.kill(daemons)
        // journald syncs its files for this priority.
        logger.critical("\(cause): killed corosync to prevent a split brain; \(next)")
        if resets { reset(current) }
    }

    /// Nil if that cannot be found out.
    private static var hasLockspaces: Bool? {
        guard FileManager.default.fileExists(atPath: "/sys/kernel/dlm") else {
            return FileManager.default.fileExists(atPath: "/sys/kernel") ? false : nil
        }
        return (try? FileManager.default.contentsOfDirectory(atPath: "/sys/kernel/dlm")).map { !$0.isEmpty }
    }

    private func record(_ action: GuardAction) {
        do {
            if action.needsFencing { try SmallFile.replace(GuardAction.latch(), with: []) }
            try action.record(onDisk: false)
        } catch {
            logger.error("cannot record the guard's action, so `ringbridge status` will not report it: \(error)")
        }
    }

    private func reset(_ action: GuardAction) {
        if let done = try? WakeUp() {
            try? BackgroundThread.start {
                try? action.record(onDisk: true)
                done.raise()
            }
            done.wait(atMost: Self.recordingTime)
        }
        usleep(useconds_t(Self.loggingTime.nanoseconds / 1000))
        logger.error("\(HostReset.now()); \(action.advice)")
    }

    /// Kills any corosync while the latch is set. Without the latch, clears the record once a new corosync runs.
    mutating func review() {
        guard let action else { return }
        if FileManager.default.fileExists(atPath: GuardAction.latch()) {
            return trigger(because: "corosync was started although this node has not been fenced")
        }
        let killed = action.killed.map(\.id)
        guard HostProcesses.named(["corosync"]).contains(where: { !killed.contains($0.id) }) else { return }
        self.action = nil
        GuardAction.clear()
        logger.notice("corosync is running again: cleared the record of the guard's action")
    }
}
