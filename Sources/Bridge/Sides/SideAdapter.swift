import Bridging
import EngineKit
import WireFormat

/// The interface of a side for `BridgeEngine`. `Bridging` knows only its abilities, and never which side it is.
protocol SideAdapter: SideSuccession, SideResumption {
    /// The side's abilities, and the properties of its protocol that the core depends on.
    var traits: SideTraits { get }

    /// Handles a datagram that arrived on the socket of `proxy`, or on the group socket if that is nil.
    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        interface: Int,
        proxy: UInt32?,
        at now: Instant,
        into effects: inout BridgeEffects
    )

    /// Carries out an order of the bridge.
    mutating func carryOut(_ order: SideOrder, at now: Instant, into effects: inout BridgeEffects)

    /// Fires the timers that are due.
    mutating func advance(to now: Instant, into effects: inout BridgeEffects)

    /// When `advance` must be called next.
    var nextDeadline: Instant? { get }

    /// Pending reports. The caller empties this when it passes them to the bridge.
    var reports: [SideReport] { get set }

    /// Packets that proxies refused.
    var refusedPackets: UInt64 { get }

    /// Members of the ring of proxy `node`, ascending; nil while it changes, and on a side without a ring.
    func ringMembers(of node: UInt32) -> [UInt32]?

    /// The boot time of member `node`, in nanoseconds since 1970; nil if the side does not report it.
    func bootTime(of node: UInt32) -> UInt64?

    /// See `RingDoubts`.
    var unconfirmedMerge: [UInt32] { get }

    /// See `RingDoubts`.
    func timeSinceStall(at now: Instant) -> Interval?

    /// The proxies' token rotation times; empty on a side without a ring.
    var tokenRotations: DurationHistogram { get }

    /// The other side has become able or unable to order messages.
    mutating func followOtherSide(isOperational: Bool, at now: Instant)

    /// These native members of the other side are not heard, but have not been given up yet.
    mutating func followOtherSide(silentNodes: Set<UInt32>)

    /// Another host has the address of a proxy, which must stop sending.
    mutating func addressLost(_ node: UInt32, at now: Instant, into effects: inout BridgeEffects)

    /// Applies the ring's reloaded `settings`.
    mutating func reconfigure(
        _ settings: BridgeEngineConfiguration.Totem,
        at now: Instant,
        into effects: inout BridgeEffects
    )
}

extension SideAdapter {
    func ringMembers(of node: UInt32) -> [UInt32]? { nil }

    func bootTime(of node: UInt32) -> UInt64? { nil }

    var unconfirmedMerge: [UInt32] { [] }

    func timeSinceStall(at now: Instant) -> Interval? { nil }

    var tokenRotations: DurationHistogram { DurationHistogram() }

    mutating func followOtherSide(isOperational: Bool, at now: Instant) {}

    mutating func followOtherSide(silentNodes: Set<UInt32>) {}

    mutating func reconfigure(
        _ settings: BridgeEngineConfiguration.Totem,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {}
}

extension BridgeEngineConfiguration {
    /// The two sides, each in an array of one, because a stored `any` would be copied whole before every access.
    func sides(seed: UInt64) -> PerSide<[any SideAdapter]> {
        let ring: any SideAdapter =
            if let cman = totem.cman {
                CmanOnTotemSide(configuration: self, cman: cman, seed: ~seed)
            } else {
                TotemSide(configuration: self, seed: ~seed)
            }
        return PerSide(legacy: [LegacySide(configuration: self, seed: seed)], totem: [ring])
    }
}
