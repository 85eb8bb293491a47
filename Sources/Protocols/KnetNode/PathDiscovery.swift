import EngineKit

/// Path MTU discovery for one link (docs/protocol/knet.md#path-mtu): a binary search that starts at the interface's
/// MTU, which is nearly always the answer.
struct PathDiscovery: Sendable {
    /// A probe that awaits its reply.
    private struct Probe {
        /// The intended size in bytes.
        var mtu: Int
        /// The size stated in the probe, which encryption rounds down.
        var announced: UInt16
        var deadline: Instant
        var isRepeated: Bool
    }

    /// The reply to a probe that arrived, but is larger than this host will accept later. libknet never sends it, and
    /// treats any size other than its probe's as "too large" (`threads_pmtud.c:410@kn125`).
    static let refusal: UInt16 = 0

    /// The search ends at this precision, which is also how much encryption rounds.
    private static let precision = 16

    private let smallest: Int
    private var largest: Int
    /// The current path MTU.
    private(set) var mtu: Int
    /// The largest size that got through in this search, and the smallest that did not.
    private var carried: Int
    private var refused: Int
    private var probe: Probe?
    private var nextSearch: Instant?

    /// IP packets of `smallest` bytes are assumed to get through, and none above `largest` is sent.
    init(smallest: Int, largest: Int) {
        self.smallest = smallest
        self.largest = largest
        mtu = smallest
        carried = smallest
        refused = largest + 1
    }

    /// The time of the next step; nil while the link is down.
    var deadline: Instant? { probe?.deadline ?? nextSearch }

    /// The link is up: search at once.
    mutating func linkIsUp(at now: Instant) { nextSearch = now }

    /// Resets the search, because the link may come back over a different path.
    mutating func linkIsDown() { self = PathDiscovery(smallest: smallest, largest: largest) }

    /// Sets the interface MTU, and restarts the search immediately.
    mutating func setLargest(_ new: Int, at now: Instant) {
        largest = new
        mtu = min(mtu, new)
        guard deadline != nil else { return }
        probe = nil
        nextSearch = now
    }

    /// The size to probe at `now`, if one is due. The caller sends the probe and calls `sent`.
    mutating func takeDue(at now: Instant, interval: Interval) -> Int? {
        guard let deadline, deadline <= now else { return nil }
        if let unanswered = probe {
            // One lost probe proves nothing about the path.
            guard unanswered.isRepeated else { return unanswered.mtu }
            refused = unanswered.mtu
        } else {
            carried = smallest
            refused = largest + 1
        }
        return next(at: now, interval: interval)
    }

    /// Records a probe for `mtu` that states a size of `announced` bytes.
    mutating func sent(_ mtu: Int, announced: UInt16, at now: Instant, timeout: Interval) {
        probe = Probe(mtu: mtu, announced: announced, deadline: now + timeout, isRepeated: probe?.mtu == mtu)
    }

    /// Handles a reply with `size`. Returns the next size to probe, if any.
    mutating func answered(_ size: UInt16, at now: Instant, interval: Interval) -> Int? {
        guard let probe else { return nil }
        switch size {
        case probe.announced: carried = probe.mtu
        case Self.refusal: refused = probe.mtu
        // A late reply to an earlier probe.
        default: return nil
        }
        return next(at: now, interval: interval)
    }

    private mutating func next(at now: Instant, interval: Interval) -> Int? {
        probe = nil
        // While the search continues, use the largest size that is still known to get through.
        mtu = refused <= mtu ? carried : max(mtu, carried)
        if refused > largest, carried < largest { return largest }
        guard refused - carried > Self.precision else {
            mtu = carried
            nextSearch = now + interval
            return nil
        }
        return (carried + refused) / 2
    }
}
