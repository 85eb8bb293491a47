import DaemonQueries
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import StatusQueries
import Synchronization
import UpgradeModel

/// Polls a bridge or relay, and keeps its latest answer. Whatever the number of clients, the program is queried once a
/// second and the daemons every few seconds.
final class StatusWatch: Sendable {
    struct Snapshot: Sendable {
        /// Nil if the latest query got no answer.
        var status: ProgramStatus?
        /// Why there is no answer.
        var failure = "no status has been requested yet"
        /// Counts the queries.
        var number: UInt64 = 0
    }

    /// How long an observation is reused before the daemons are queried again. Their tools cost far more than the
    /// relay's answer.
    private static let renewal = Interval.seconds(5)

    private let client: StatusClient
    private let observe: @Sendable () -> ClusterObservation
    private let latest = Mutex(Snapshot())
    private let observation = Mutex<(value: ClusterObservation, time: Instant)?>(nil)

    init(
        _ client: StatusClient,
        observe: @escaping @Sendable () -> ClusterObservation = {
            DaemonQuery(until: MonotonicClock.now() + StatusClient.timeout, depth: .cib).observe()
        }
    ) {
        self.client = client
        self.observe = observe
    }

    var snapshot: Snapshot { latest.withLock { $0 } }

    /// Starts polling on a separate thread, until the watch is deallocated.
    func begin(logger: Logger) throws(SystemCallError) {
        try BackgroundThread.start { [weak self] in
            var wasAnswering: Bool?
            while true {
                guard let self else { return }
                let snapshot = refresh()
                if let status = snapshot.status, wasAnswering != true {
                    logger.info(
                        "\(status.summary.process.map { "process \($0.id) answers at \(self.client.path)" } ?? "querying daemons only")"
                    )
                } else if snapshot.status == nil, wasAnswering != false {
                    logger.warning("\(snapshot.failure)")
                }
                wasAnswering = snapshot.status != nil
                // Query the daemons after the snapshot is updated, so that a tool that hangs does not make the relay
                // look hung.
                let isDue = observation.withLock { $0.map { MonotonicClock.now() - $0.time > Self.renewal } ?? false }
                if isDue, snapshot.status != nil { renewObservation() } else { usleep(1_000_000) }
            }
        }
    }

    @discardableResult
    private func renewObservation() -> ClusterObservation {
        let time = MonotonicClock.now()
        let value = observe()
        observation.withLock { $0 = (value, time) }
        return value
    }

    /// Queries the program once.
    @discardableResult
    func refresh() -> Snapshot {
        let answer = Result {
            try client.ask {
                let known = observation.withLock { $0 }.flatMap {
                    MonotonicClock.now() - $0.time < ClusterObservation.lifetime ? $0.value : nil
                }
                return known ?? renewObservation()
            }
        }
        return latest.withLock { snapshot in
            snapshot.number += 1
            switch answer {
            case .success(let status): snapshot.status = status
            case .failure(let error):
                snapshot.status = nil
                snapshot.failure = "\(error)"
            }
            return snapshot
        }
    }
}
