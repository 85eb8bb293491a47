import EngineKit

/// The guard's response to a silent relay, without I/O: first replace the relay, and only if that fails, fail the node.
///
/// Silence counts only while the guard itself runs. After a pause of the whole machine, the relay gets its full timeout
/// again.
public struct GuardRules: Sendable {
    /// One reading of the heartbeat.
    public struct Sighting: Sendable {
        /// The relay's process.
        public var relay: Int32
        public var beat: Instant
        /// Nil while no daemon depends on a relay.
        public var timeouts: GuardTimeouts?

        public init(relay: Int32, beat: Instant, timeouts: GuardTimeouts?) {
            self.relay = relay
            self.beat = beat
            self.timeouts = timeouts
        }
    }

    public enum Action: Sendable, Hashable {
        /// Kill the relay if it still exists, so that systemd restarts it.
        case killRelay(Int32)
        /// Start a relay that does not wait for its predecessor, unless one is starting already.
        case startStandIn
        /// Kill corosync. It is repeated for as long as a daemon has the port.
        case failNode(silence: Interval)
        /// Neither relay nor daemon is left: remove the routing rules.
        case cleanUp
    }

    /// The polling interval while no relay is expected.
    private static let idlePeriod = Interval.milliseconds(200)
    /// A relay that dies sooner has not carried the ring. After `crashLoop` of those in a row, a start no longer counts
    /// as a heartbeat.
    private static let minimumUptime = Interval.milliseconds(200)
    private static let crashLoop = 3
    private static let retryPeriod = Interval.milliseconds(250)

    /// When `look` must be called next.
    public private(set) var nextLook = Instant.zero
    private var last: (sighting: Sighting, at: Instant)?
    /// Observed time since the last beat.
    private var silence = Interval.zero
    /// The last beat that counted, and the observed time since.
    private var outage = (since: Instant.zero, observed: Interval.zero)
    private var firstBeat = Instant.zero
    private var earlyDeaths = 0
    private var hasKilledRelay = false
    private var hasCleanedUp = false
    private var nextRetry = Instant.zero

    public init() {}

    /// Evaluates the heartbeat. `hasDaemon` returns whether a corosync that needs the relay has its port open; it is
    /// called only during a silence.
    public mutating func look(_ sighting: Sighting, at now: Instant, hasDaemon: () -> Bool) -> Action? {
        let period = sighting.timeouts?.lookPeriod ?? Self.idlePeriod
        nextLook = now + period
        count(sighting, step: min(last.map { now - $0.at } ?? .zero, max(period * 2, .milliseconds(100))), at: now)
        last = (sighting, now)
        guard let timeouts = sighting.timeouts else { return nil }
        // A guard that is starved sees less of an outage than the daemon does.
        let isOver = now - outage.since > timeouts.limit && outage.observed > max(timeouts.limit / 2, timeouts.patience)
        if silence > timeouts.hang, !hasKilledRelay {
            hasKilledRelay = true
            return .killRelay(sighting.relay)
        }
        guard isOver || silence > timeouts.standIn else { return nil }
        guard hasDaemon() else {
            guard isOver, !hasCleanedUp else { return nil }
            hasCleanedUp = true
            return .cleanUp
        }
        if isOver {
            hasCleanedUp = false
            return .failNode(silence: now - outage.since)
        }
        guard now >= nextRetry else { return nil }
        nextRetry = now + Self.retryPeriod
        return .startStandIn
    }

    private mutating func count(_ sighting: Sighting, step: Interval, at now: Instant) {
        if sighting.relay != last?.sighting.relay {
            earlyDeaths = last.map { $0.sighting.beat - firstBeat < Self.minimumUptime } == true ? earlyDeaths + 1 : 0
            firstBeat = sighting.beat
            hasKilledRelay = false
        }
        guard sighting.beat != last?.sighting.beat || sighting.timeouts == nil else {
            silence = silence + step
            outage.observed = outage.observed + step
            return
        }
        silence = min(max(now - sighting.beat, .zero), step)
        hasKilledRelay = false
        hasCleanedUp = false
        if earlyDeaths >= Self.crashLoop, sighting.beat - firstBeat < Self.minimumUptime, sighting.timeouts != nil {
            outage.observed = outage.observed + step
        } else {
            outage = (sighting.beat, silence)
        }
    }
}
