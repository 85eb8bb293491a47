/// The statistics of a bridge. The counters only increase.
public struct BridgeCounters: Sendable, Hashable {
    /// Messages of this side's native members that were ordered on the other side.
    public var carried = PerSide<UInt64>(both: 0)
    /// Messages of this side that were acknowledged before they were ordered on the other side.
    public var acknowledgedEarly = PerSide<UInt64>(both: 0)
    /// Messages of this side that no native member of the other side was meant to get.
    public var withoutRecipient = PerSide<UInt64>(both: 0)
    /// Messages of this side for which the other side had no known listener, whether or not they were forwarded.
    public var withoutListener = PerSide<UInt64>(both: 0)
    /// Refused messages and requests of this side's native members, by reason.
    public var refused = PerSide<[Refusal: UInt64]>(both: [:])
    /// Interruptions in the messages of this side's native members, one for each sender.
    public var gaps = PerSide<UInt64>(both: 0)
    /// Proxies of this side that were lost without being withdrawn.
    public var proxiesLost = PerSide<UInt64>(both: 0)

    public init() {}
}
