import EngineKit

/// The state machine that claims one address: it probes, then announces. It does no I/O; the caller drops it if another
/// host claims the address.
struct AddressClaim {
    enum Action: Equatable {
        case probe
        /// No host answered: add the address to the interface.
        case acquire
        case announce
    }

    enum State: Equatable {
        /// Probes sent so far.
        case probing(Int)
        /// The address is ours; announcements sent so far.
        case held(Int)
    }

    /// RFC 5227 waits for seconds because a whole network may boot at once. Here one bridge claims a few addresses, and
    /// a late proxy costs the cluster more. Three probes still tolerate the loss of two.
    static let probes = 3
    static let probeInterval = Interval.milliseconds(200)
    /// For an address whose peers are already waiting for an answer. A host on the same link replies well within it.
    static let urgentProbeInterval = Interval.milliseconds(30)
    /// The maximum random delay before each probe. It breaks the tie between two hosts that start together.
    static let spread = Interval.milliseconds(100)
    /// The first announcement is sent when the address is added; two more follow in case it is lost.
    static let announcements = 3
    static let announceInterval = Interval.seconds(1)

    private(set) var state = State.probing(0)
    /// When `advance` must be called next; nil when there is nothing left to do.
    private(set) var nextDeadline: Instant?

    private var random: RandomSource?
    private var probeInterval = Self.probeInterval

    /// `random` adds jitter to the probes (RFC 5227 section 2.1.1); without it they are evenly spaced.
    init(at now: Instant, random: RandomSource? = nil) {
        self.random = random
        nextDeadline = now
        nextDeadline = now + wait()
    }

    /// Probes at once, and in quick succession.
    init(urgentlyAt now: Instant) {
        probeInterval = Self.urgentProbeInterval
        nextDeadline = now
    }

    /// Skips probing and only announces an address that is already held.
    init(announcingAt now: Instant) {
        state = .held(0)
        nextDeadline = now
    }

    private mutating func wait() -> Interval {
        random.map { _ in Interval(nanoseconds: Int64((random?.next() ?? 0) % UInt64(Self.spread.nanoseconds))) }
            ?? .zero
    }

    var isProbing: Bool { if case .probing = state { true } else { false } }

    /// Returns the actions that are due at `now`.
    mutating func advance(to now: Instant) -> [Action] {
        guard let deadline = nextDeadline, deadline <= now else { return [] }
        switch state {
        case .probing(let sent) where sent < Self.probes:
            state = .probing(sent + 1)
            nextDeadline = now + probeInterval + wait()
            return [.probe]
        case .probing:
            state = .held(1)
            nextDeadline = now + Self.announceInterval
            return [.acquire, .announce]
        case .held(let sent):
            state = .held(sent + 1)
            nextDeadline = sent + 1 < Self.announcements ? now + Self.announceInterval : nil
            return [.announce]
        }
    }
}
