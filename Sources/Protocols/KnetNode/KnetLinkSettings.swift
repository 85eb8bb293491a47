/// Which of several working links to a host carry a message (`totem.link_mode`; docs/protocol/knet.md#several-links).
public enum KnetLinkMode: String, Sendable, Hashable, CaseIterable {
    /// The one with the highest priority; of several with the same, the one with the lowest number.
    case passive
    /// All of them.
    case active
    /// One after the other.
    case roundRobin = "rr"
}

/// The settings shared by the links with one number, to all peers.
public struct KnetLinkSettings: Sendable, Hashable {
    /// With `KnetLinkMode.passive`, higher values are preferred (`knet_link_priority`).
    public var priority: UInt8 = 1
    public var timers: KnetTimers
    /// The MTU of the network's interfaces, in bytes. Larger packets are neither sent nor acknowledged even if they get
    /// through, as they do over loopback between programs that will later use a real network.
    public var interfaceMTU: Int

    /// Links with `timers` over interfaces that carry IP packets of `interfaceMTU` bytes.
    public init(priority: UInt8 = 1, timers: KnetTimers, interfaceMTU: Int = 1500) {
        self.priority = priority
        self.timers = timers
        self.interfaceMTU = interfaceMTU
    }
}
