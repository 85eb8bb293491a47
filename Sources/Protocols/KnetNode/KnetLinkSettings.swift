/// Which of several working links to a host a message takes (`totem.link_mode`; docs/protocol/knet.md#several-links).
public enum KnetLinkMode: String, Sendable, Hashable, CaseIterable {
    /// The one with the highest priority; of several with the same, the one with the lowest number.
    case passive
    /// All of them.
    case active
    /// One after the other.
    case roundRobin = "rr"
}

/// What the links of one number have in common, whoever they lead to.
public struct KnetLinkSettings: Sendable, Hashable {
    /// With `KnetLinkMode.passive`, higher ones are taken first (`knet_link_priority`).
    public var priority: UInt8 = 1
    /// Times and counts.
    public var timers: KnetTimers
    /// The largest IP packet that the network's interfaces carry, in bytes. Larger ones are neither sent nor acknowledged, even where they
    /// come through, as over the loopback interface between programs that will talk over a real network later.
    public var interfaceMTU: Int

    /// Links with `timers` over interfaces that carry IP packets of `interfaceMTU` bytes.
    public init(priority: UInt8 = 1, timers: KnetTimers, interfaceMTU: Int = 1500) {
        self.priority = priority
        self.timers = timers
        self.interfaceMTU = interfaceMTU
    }
}
