import BridgeConfiguration
import BridgeDecisions
import EngineKit
import Glibc
import LinuxRuntime
import Logging

/// `ringbridge bridge --restart`. The process keeps its id, so it needs no supervisor.
extension BridgeProcess {
    private static let removedSuffix = " (deleted)"

    /// Why the next process could not take over, with the remedy.
    var restartObstacle: String? {
        guard geteuid() == 0 || !settings.manageAddresses else {
            return "only root keeps the right to manage addresses; run the bridge as root"
        }
        return state.isShared ? nil : "the next process could not resume; free some space in /dev/shm"
    }

    mutating func planRestart(at now: Instant) {
        if let restartObstacle { return logger.error("did not restart: \(restartObstacle)") }
        machine.planRestart(at: now)
    }

    mutating func advanceRestart(to now: Instant) {
        guard machine.isRestarting else { return }
        let draining = machine.drainForRestart(at: now, into: &effects)
        settle(at: now)
        switch draining {
        case .waiting: snapshots.hasChanges = true
        case .givenUp: logger.error("did not restart: \(BridgeLogText.busy)")
        case .ready:
            logger.notice("restarting")
            let error = Self.execute(Self.installedProgram)
            logger.error("did not restart: \(error); reinstall the program")
        }
    }

    /// The path of this program, which after a package upgrade names the new release.
    private static var installedProgram: String {
        var buffer = [UInt8](repeating: 0, count: Int(PATH_MAX))
        let count = readlink(ThisProcess.executable, &buffer, buffer.count)
        let path = String(decoding: buffer.prefix(max(0, count)), as: UTF8.self)
        return path.hasSuffix(removedSuffix) ? String(path.dropLast(removedSuffix.count)) : path
    }

    /// Returns only if it fails.
    private static func execute(_ program: String) -> SystemCallError {
        let arguments = CommandLine.arguments.map { strdup($0) }
        defer { for argument in arguments { free(argument) } }
        // Otherwise all threads of the new program would inherit real-time priority.
        let policy = sched_getscheduler(0)
        var current = sched_param()
        var ordinary = sched_param()
        sched_getparam(0, &current)
        sched_setscheduler(0, SCHED_OTHER, &ordinary)
        defer { sched_setscheduler(0, policy, &current) }
        execv(program, arguments + [nil])
        return SystemCallError("run \(program)", code: errno)
    }
}
