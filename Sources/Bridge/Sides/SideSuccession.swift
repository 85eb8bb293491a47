import EngineKit

/// Recovery for the proxies of a process that was killed during a join. A side does nothing if its protocol never waits
/// for dead members.
protocol SideSuccession: Sendable {
    /// Requests the addresses of the proxies that the previous process left with unanswered messages.
    mutating func beginSuccession(at now: Instant, into effects: inout BridgeEffects)

    /// Stops waiting for heirs that have had nothing to answer yet.
    mutating func endSuccession(at now: Instant)

    /// The nodes whose addresses are kept for heirs, ascending.
    var heirs: [UInt32] { get }

    /// Notes whether the bridge wants the address of `node`; false when no heir has it or gets it.
    mutating func reserves(_ node: UInt32, isWanted: Bool) -> Bool

    /// Gives the acquired address of `node` to its heir. Returns false if it has no heir.
    mutating func giveToHeir(_ node: UInt32) -> Bool

    /// Cancels the heir of `node`, whose address cannot be acquired. Returns the address's state, or nil if there was
    /// no heir.
    mutating func disinherit(_ node: UInt32, at now: Instant) -> Succession.Address?

    /// Removes and returns the addresses that heirs no longer need.
    mutating func takeFreeAddresses(at now: Instant) -> [(node: UInt32, address: Succession.Address)]
}

extension SideSuccession {
    mutating func beginSuccession(at now: Instant, into effects: inout BridgeEffects) {}
    mutating func endSuccession(at now: Instant) {}
    var heirs: [UInt32] { [] }
    mutating func reserves(_ node: UInt32, isWanted: Bool) -> Bool { false }
    mutating func giveToHeir(_ node: UInt32) -> Bool { false }
    mutating func disinherit(_ node: UInt32, at now: Instant) -> Succession.Address? { nil }
    mutating func takeFreeAddresses(at now: Instant) -> [(node: UInt32, address: Succession.Address)] { [] }
}
