import EngineKit

/// The search for the largest IP packet that comes through a link (docs/protocol/knet.md#path-mtu): from the interface's MTU downwards by
/// halves, as it nearly always is the answer.
struct PathDiscovery: Sendable {
    /// A size that waits for its answer.
    private struct Probe {
        /// What the probe was to have, in bytes.
        var mtu: Int
        /// What it says to have: encryption rounds down.
        var announced: UInt16
        var deadline: Instant
        var isRepeated: Bool
    }

    /// What a host answers to a probe that came, but is larger than what it will take later. libknet sends no such answer, and takes every
    /// size but its probe's for "too large" (`threads_pmtud.c:410@kn125`).
    static let refusal: UInt16 = 0

    /// The search ends when it is so close: encryption rounds to as much.
    private static let precision = 16

    private let smallest: Int
    private var largest: Int
    /// What comes through.
    private(set) var mtu: Int
    /// What came through in this search, and what did not.
    private var carried: Int
    private var refused: Int
    private var probe: Probe?
    private var nextSearch: Instant?

    /// A link of which nothing is known but that IP packets of `smallest` bytes come through and none of more than `largest` is sent.
    init(smallest: Int, largest: Int) {
        self.smallest = smallest
        self.largest = largest
        mtu = smallest
        carried = smallest
        refused = largest + 1
    }

    /// When something is to be done; nil while the link is down.
    var deadline: Instant? { probe?.deadline ?? nextSearch }

    /// The link is up: search at once.
    mutating func linkIsUp(at now: Instant) { nextSearch = now }

    /// The link is down: whatever carries it next may be another path.
    mutating func linkIsDown() { self = PathDiscovery(smallest: smallest, largest: largest) }

    /// The interface carries IP packets of `new` bytes from now on: search anew at once.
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
            // One lost packet says nothing of the path.
            guard unanswered.isRepeated else { return unanswered.mtu }
            refused = unanswered.mtu
        } else {
            carried = smallest
            refused = largest + 1
        }
        return next(at: now, interval: interval)
    }

    /// A probe of `mtu` bytes left, which says to have `announced` bytes.
    mutating func sent(_ mtu: Int, announced: UInt16, at now: Instant, timeout: Interval) {
        probe = Probe(mtu: mtu, announced: announced, deadline: now + timeout, isRepeated: probe?.mtu == mtu)
    }

    /// The peer answered with `size`; gives the next size to probe, if there is one.
    mutating func answered(_ size: UInt16, at now: Instant, interval: Interval) -> Int? {
        guard let probe else { return nil }
        switch size {
        case probe.announced: carried = probe.mtu
        case Self.refusal: refused = probe.mtu
        // The answer to an earlier probe, after its time.
        default: return nil
        }
        return next(at: now, interval: interval)
    }

    private mutating func next(at now: Instant, interval: Interval) -> Int? {
        probe = nil
        // What is known to come through is used while the search goes on, and what does not any more is not.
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
