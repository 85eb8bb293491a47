/// Whether the upgrade has been committed. It only ever grows, so relays agree by taking the greatest value that any of
/// them has.
public struct RelayCompletion: Sendable, Hashable, Comparable {
    /// The states of one round, in the order in which they follow each other.
    public enum Phase: UInt8, Sendable, Hashable, CaseIterable {
        /// An administrator has prepared a rollback: the relays stay bypassed until they hear an old node.
        case reopened = 0
        /// Packets go through the relays.
        case open = 1
        /// The relays are bypassed, and no longer listen to old nodes.
        case committed = 2
    }

    /// How often the upgrade has been reopened.
    public var round: UInt32
    public var phase: Phase

    /// By default that of an upgrade that has never been completed.
    public init(round: UInt32 = 0, phase: Phase = .open) {
        self.round = round
        self.phase = phase
    }

    /// Whether the daemons talk to each other directly.
    public var isBypassed: Bool { phase != .open }

    /// The value after `ringbridge reopen`.
    public var reopened: RelayCompletion {
        phase == .committed ? RelayCompletion(round: round &+ 1, phase: .reopened) : self
    }

    public static func < (left: RelayCompletion, right: RelayCompletion) -> Bool {
        (left.round, left.phase.rawValue) < (right.round, right.phase.rawValue)
    }
}
