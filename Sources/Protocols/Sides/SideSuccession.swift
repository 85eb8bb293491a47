import EngineKit

/// What a side does for the proxies of a process that was killed while one of them joined. A side whose protocol lets nobody wait for the dead
/// does nothing.
protocol SideSuccession: Sendable {
    /// Asks for the addresses of proxies for which the process before left something to answer.
    mutating func beginSuccession(at now: Instant, into effects: inout BridgeEffects)

    /// Heirs that have had nothing to answer yet are not waited for.
    mutating func endSuccession(at now: Instant)

    /// The nodes whose addresses are kept for heirs, ascending.
    var heirs: [UInt32] { get }

    /// Notes whether the bridge wants the address of `node`; false when no heir has it or gets it.
    mutating func reserves(_ node: UInt32, isWanted: Bool) -> Bool

    /// The address of `node` is held; false when it is for no heir.
    mutating func giveToHeir(_ node: UInt32) -> Bool

    /// The address of `node` cannot be had: there is no heir. Returns what was to become of the address, nil when it was for none.
    mutating func disinherit(_ node: UInt32, at now: Instant) -> Succession.Address?

    /// Addresses that heirs need no more.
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
