import EngineKit
import UpgradeModel

/// The settings of one bridge of a pair.
public struct StandbyRules: Sendable {
    package var seat: Seat
    /// As the files have them.
    var votes: PresentVotes
    /// How long the active bridge and its proxies must be silent before their host is fenced.
    var delay: Interval
    /// The same, once the corosync of this host has a ring without that host.
    package var delayAfterRing: Interval
    var helloPeriod: Interval
    /// Longer than a kernel retransmits, because a bridge without the other's state would carry such a message again.
    package var retransmissions = Interval.seconds(5)
    /// The node on which this bridge runs; nil for a separate host.
    package var hostNode: UInt32?
    /// The same for the other bridge.
    package var peerNode: UInt32?
    /// The number of methods that cut the power of the other host.
    package var methods = 0
    /// A digest of the settings in which both bridges must agree.
    package var files: UInt64 = 0

    public init(seat: Seat, votes: PresentVotes, delay: Interval, helloPeriod: Interval) {
        self.seat = seat
        self.votes = votes
        self.delay = delay
        delayAfterRing = delay
        self.helloPeriod = helloPeriod
    }
}
