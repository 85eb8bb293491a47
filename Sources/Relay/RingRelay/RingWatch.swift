import EngineKit
import TotemWire

/// The ring's state, inferred from the tokens that pass a relay. A ring of one sends no tokens, so the state expires.
public struct RingWatch: Sendable {
    /// The state of the local daemon's ring.
    public enum State: Sendable, Hashable {
        /// No token has arrived for a token timeout: the daemon is alone, hung or not running.
        case withoutToken
        /// The token circulates. `members` is nil if the ring is older than the relay.
        case running(members: [UInt32]?)
        /// The token circulates, but `waiting` has lacked the same message for two token timeouts.
        case stalled(members: [UInt32]?, waiting: UInt32)

        /// The members, if known.
        public var members: [UInt32]? {
            switch self {
            case .withoutToken: nil
            case .running(let members), .stalled(let members, _): members
            }
        }
    }

    /// Parsing every token would cost more than it is worth.
    private static let samplePeriod = Interval.milliseconds(250)

    /// How many rings have formed since the relay started.
    public private(set) var count = 0
    private var current: (ring: RingID, members: [UInt32])?
    private var forming: (ring: RingID, members: [UInt32])?
    /// The predecessor's ring, until the first token shows whether it still exists.
    private var remembered: RelayMemory.Ring?
    private var lastToken: Instant?
    private var nextSample = Instant.zero
    /// The message up to which all members have received everything, while later messages exist.
    private var gap: (ring: RingID, after: UInt32, waiting: UInt32, since: Instant)?

    init(remembering ring: RelayMemory.Ring? = nil) { remembered = ring }

    var memory: RelayMemory.Ring? {
        current.map {
            RelayMemory.Ring(representative: $0.ring.representative, sequence: $0.ring.sequence, members: $0.members)
        }
            ?? remembered
    }

    /// The ring at `now`, whose token timeout is `token`.
    public func state(at now: Instant, token: Interval) -> State {
        guard let lastToken, now - lastToken <= token else { return .withoutToken }
        guard let gap, lastToken - gap.since > token * 2 else { return .running(members: current?.members) }
        return .stalled(members: current?.members, waiting: gap.waiting)
    }

    /// A token has come from another node.
    mutating func noteToken(at now: Instant) { lastToken = now }

    mutating func note(_ token: CommitToken<Corosync3>) {
        forming = (token.ring, token.addresses.map(\.nodeID).sorted())
    }

    /// Whether the next token should be read.
    func wantsSample(at now: Instant) -> Bool { now >= nextSample || forming != nil }

    mutating func sample(_ token: OrfToken<Corosync3>, at now: Instant) {
        nextSample = now + Self.samplePeriod
        if let ring = remembered, token.ring == RingID(representative: ring.representative, sequence: ring.sequence) {
            current = (token.ring, ring.members)
        }
        remembered = nil
        if token.ring == forming?.ring {
            current = forming
            forming = nil
            count += 1
        } else if let ring = current?.ring, token.ring.sequence > ring.sequence {
            current = nil
        }
        if token.allReceivedUpTo == token.sequence {
            gap = nil
        } else if gap?.ring != token.ring || gap?.after != token.allReceivedUpTo {
            gap = (token.ring, token.allReceivedUpTo, token.allReceivedUpToAddress, now)
        }
    }
}
