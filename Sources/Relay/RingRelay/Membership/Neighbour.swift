import EngineKit

/// A relay's state for one peer node.
struct Neighbour: Sendable {
    /// The state that the peer's relay has authenticated by echoing this relay's stamps.
    struct Session: Sendable {
        /// Its latest stamp, which is echoed back to it.
        var stamp = GreetingExtension.Stamp()
        /// The latest time of this relay that it has echoed.
        var echoed: Int64 = 0
        /// By path: the time in its latest greeting there, and when that arrived.
        var arrivals = [(time: Int64, at: Instant?)](repeating: (0, nil), count: RelayPath.count)
        /// The paths on which it hears this relay.
        var confirmed: UInt16 = 0
        var completion = RelayCompletion()
        var isRecorded = false

        /// Notes a greeting with a valid echo. False for a copy, and for one of a process that has since been replaced.
        mutating func admit(_ tail: GreetingExtension, at now: Instant) -> Bool {
            if tail.stamp.incarnation != stamp.incarnation || stamp.time == 0 {
                guard tail.echo.time > echoed else { return false }
                stamp = GreetingExtension.Stamp(incarnation: tail.stamp.incarnation)
                for path in arrivals.indices { arrivals[path].time = 0 }
            }
            guard tail.stamp.time > arrivals[Int(tail.path)].time else { return false }
            arrivals[Int(tail.path)] = (tail.stamp.time, now)
            echoed = max(echoed, tail.echo.time)
            // No earlier greeting may revive the session.
            if tail.isLeaving { for path in arrivals.indices { arrivals[path].time = tail.stamp.time } }
            return true
        }

        /// The paths on which it was heard at `time` or later.
        func heard(since time: Instant) -> UInt16 {
            var paths: UInt16 = 0
            for path in arrivals.indices where arrivals[path].at.map({ $0 >= time }) ?? false {
                paths |= 1 << UInt16(path)
            }
            return paths
        }
    }

    let node: UInt32
    var state = RelayStanding.silent
    /// When its relay was heard last.
    var greeted = Instant.zero
    /// Since when greetings can be expected on all paths.
    var expectedSince = Instant.zero
    /// The progress that its relay reported.
    var progress = RelayProgress.mixed
    /// Nil until its relay has echoed a stamp.
    var session: Session?
    /// When its relay last greeted with other nodes or addresses.
    var mismatch: (first: Instant, last: Instant)?
    /// When a packet last came from the relays' port there, although no greeting has.
    var hinted: Instant?

    /// Whether its relay is alive, and its greetings are known not to be replays.
    var isVerified: Bool { state == .upgraded && session != nil }

    /// How packets of the ring get to its relay; nil if they must go in the old nodes' format.
    ///
    /// The old port has to be open anyway while the cluster is mixed. Preferring it means that no firewall rule can
    /// stall the ring that would not also stall it without relays. The relays' port replaces a closed old port only
    /// without `hasOldNodes`: a node that heard the upgraded members but not the old ones would join the ring and stall
    /// it.
    func route(hasOldNodes: Bool) -> RelayPath? {
        guard state == .upgraded else { return nil }
        guard let confirmed = session?.confirmed else { return .relayPort }
        let isOnlyWay = confirmed & RelayPath.oldPort.bit == 0 && confirmed & RelayPath.relayPort.bit != 0
        return isOnlyWay && !hasOldNodes ? .relayPort : .oldPort
    }
}
