import DaemonQueries
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import StatusAPI
import Synchronization
import UpgradeModel

/// Polls a bridge or relay, and keeps its latest answer. Whatever the number of clients, the program is queried once a
/// second and the daemons every few seconds.
final class StatusWatch: Sendable {
    struct Picture: Sendable {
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
    private let latest = Mutex(Picture())
    private let observation = Mutex<(value: ClusterObservation, time: Instant)?>(nil)

    init(
        _ client: StatusClient,
        observe: @escaping @Sendable () -> ClusterObservation = {
            DaemonQuery(until: MonotonicClock.now() + StatusClient.timeout).observe()
        }
    ) {
        (self.client, self.observe) = (client, observe)
    }

    var picture: Picture { latest.withLock { $0 } }

    /// Starts polling on a separate thread, until the watch is deallocated.
    func begin(logger: Logger) throws(SystemCallError) {
        try BackgroundThread.start { [weak self] in
            var isTold: Bool?
            while true {
                guard let self else { return }
                let picture = look()
                if let status = picture.status, isTold != true {
                    logger.info(
                        "\(status.summary.process.map { "process \($0.id) answers at \(self.client.path)" } ?? "querying daemons only")"
                    )
                } else if picture.status == nil, isTold != false {
                    logger.warning("\(picture.failure)")
                }
                isTold = picture.status != nil
                // Query the daemons after the snapshot is updated, so that a tool that hangs does not make the relay
                // look hung.
                let isDue = observation.withLock { $0.map { MonotonicClock.now() - $0.time > Self.renewal } ?? false }
                if isDue, picture.status != nil { renewObservation() } else { usleep(1_000_000) }
            }
        }
    }

    @discardableResult
    private func renewObservation() -> ClusterObservation {
        let (time, value) = (MonotonicClock.now(), observe())
        observation.withLock { $0 = (value, time) }
        return value
    }

    /// Queries the program once.
    @discardableResult
    func look() -> Picture {
        let answer = Result {
            try client.ask {
                let known = observation.withLock { $0 }.flatMap {
                    MonotonicClock.now() - $0.time < ClusterObservation.lifetime ? $0.value : nil
                }
                return known ?? renewObservation()
            }
        }
        return latest.withLock { picture in
            picture.number += 1
            switch answer {
            case .success(let status): picture.status = status
            case .failure(let error):
                picture.status = nil
                picture.failure = "\(error)"
            }
            return picture
        }
    }
}
