import ClusterTransport
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import RelayConfiguration
import Synchronization

/// Keeps the relay's routing rules in place, on a separate thread. Routing requests wait for a kernel lock that a
/// resetting network driver can hold for seconds, and a relay that blocked on it would count as hung.
final class RoutingKeeper: Sendable {
    struct Report: Equatable {
        /// Whether the rules have been checked since they were requested.
        var isEstablished = false
        /// Whether the daemon's packets for some node escape the relay on every link.
        var isCutOff = false
        var problems: [String] = []
        /// Incremented whenever packets may have escaped.
        var repairs = 0
        /// The index of the interface that has each of the node's addresses.
        var interfaces: [Int32?] = []
    }

    /// The minimum interval between reactions to routing changes.
    private static let reactionPeriod = Interval.milliseconds(50)

    /// Readable when `report` has changed.
    let wakeUp: WakeUp
    private let request: WakeUp
    private let changes: RoutingWatch
    private let routing: Mutex<RelayRouting>
    private let isWanted = Atomic(false)
    private let latest = Mutex(Report())

    init(_ setup: RelaySetup, logger: Logger) throws {
        wakeUp = try WakeUp()
        request = try WakeUp()
        changes = try RoutingWatch()
        routing = Mutex(RelayRouting(setup, logger: logger))
        let isUrgent = setup.settings.usesRealTimePriority
        try BackgroundThread.start {
            // The event loop logs the warning if this fails.
            if isUrgent { _ = RealTimePriority.acquire() }
            self.serve()
        }
    }

    var report: Report { latest.withLock { $0 } }

    /// Asks the thread to add and maintain the rules. It waits only for the time that this normally takes.
    func establish() {
        isWanted.store(true, ordering: .sequentiallyConsistent)
        request.raise()
        let deadline = MonotonicClock.now() + Self.reactionPeriod
        while !report.isEstablished, MonotonicClock.now() < deadline { usleep(500) }
    }

    /// Removes the rules, except those that `kept` covers, and waits for that.
    func remove(except kept: [PortInterception] = []) {
        isWanted.store(false, ordering: .sequentiallyConsistent)
        routing.withLock { routing in
            routing.remove(except: kept)
            latest.withLock { $0 = Report(repairs: $0.repairs, interfaces: $0.interfaces) }
        }
    }

    private func serve() {
        while true {
            _ = changes.hasChanged
            let hasFailed = routing.withLock { review(&$0) }
            request.wait(atMost: Self.reactionPeriod)
            if isWanted.load(ordering: .sequentiallyConsistent), !report.isEstablished { continue }
            request.wait(atMost: hasFailed ? .seconds(1) : nil, or: changes.changes)
        }
    }

    /// Returns true if a retry is needed even without a routing change.
    private func review(_ routing: inout RelayRouting) -> Bool {
        var next = report
        next.interfaces = routing.interfaces
        if isWanted.load(ordering: .sequentiallyConsistent) {
            if routing.establish(isRepair: next.isEstablished) { next.repairs += 1 }
            next.isEstablished = true
            next.isCutOff = routing.isCutOff
            next.problems = routing.problems
        }
        if next != report {
            latest.withLock { $0 = next }
            wakeUp.raise()
        }
        return routing.hasFailed
    }
}
