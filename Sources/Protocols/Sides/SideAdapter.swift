import Bridging
import EngineKit
import WireFormat

/// What `BridgeEngine` needs of a side. Nobody asks which side it is, only what it can do.
protocol SideAdapter: SideSuccession {
    /// What the side can do, and what the core has to know of its protocol.
    var traits: SideTraits { get }

    /// Takes a datagram that came in on the socket of `proxy`, or on the group socket when that is nil.
    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        interface: Int,
        proxy: UInt32?,
        at now: Instant,
        into effects: inout BridgeEffects
    )

    /// Does what the bridge asks.
    mutating func carryOut(_ order: SideOrder, at now: Instant, into effects: inout BridgeEffects)

    /// Lets every timer expire that is due.
    mutating func advance(to now: Instant, into effects: inout BridgeEffects)

    /// When `advance` must be called next.
    var nextDeadline: Instant? { get }

    /// What there is to report; whoever carries the reports to the bridge empties it.
    var reports: [SideReport] { get set }

    /// Packets that proxies refused.
    var refusedPackets: UInt64 { get }

    /// Members of the ring of proxy `node`, ascending; nil while it changes, and on a side without a ring.
    func ringMembers(of node: UInt32) -> [UInt32]?

    /// When member `node` started, in nanoseconds since 1970; nil where the side does not tell.
    func bootTime(of node: UInt32) -> UInt64?

    /// How long tokens took to come back to the proxies; nothing on a side without a ring.
    var tokenRotations: DurationHistogram { get }

    /// Another host has the address of a proxy, which can say no more.
    mutating func addressLost(_ node: UInt32)

    /// The files of the ring have `settings` now.
    mutating func reconfigure(_ settings: BridgeEngineConfiguration.Totem, at now: Instant, into effects: inout BridgeEffects)
}

extension SideAdapter {
    func ringMembers(of node: UInt32) -> [UInt32]? { nil }

    func bootTime(of node: UInt32) -> UInt64? { nil }

    var tokenRotations: DurationHistogram { DurationHistogram() }

    mutating func addressLost(_ node: UInt32) {}

    mutating func reconfigure(_ settings: BridgeEngineConfiguration.Totem, at now: Instant, into effects: inout BridgeEffects) {}
}

extension BridgeEngineConfiguration {
    /// The sides that the bridge joins, each in an array of one: an `any` of its own would be copied whole before it is asked anything.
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
