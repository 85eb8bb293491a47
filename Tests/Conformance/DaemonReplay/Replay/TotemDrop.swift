import EngineKit

/// A rule by which the switch dropped packets after the capture point.
public struct TotemDrop: Sendable, Hashable {
    /// Which packets it drops.
    public enum Rule: Sendable, Hashable {
        /// Those between the nodes of the set and all others.
        case partition(Set<UInt32>)
        /// Those to a node whose UDP length is more than so many bytes.
        case longerThan(Int, to: UInt32)
        /// Those from and to a node over a network.
        case cut(UInt32, network: Int)
    }

    /// Which packets it drops.
    public var rule: Rule
    /// When the rule was added.
    public var begin: Instant
    /// When the rule was removed.
    public var end: Instant

    func applies<Dialect>(to packet: TotemRecording<Dialect>.Packet, from sender: UInt32, to receiver: UInt32) -> Bool {
        packet.time >= begin && packet.time < end && concerns(packet, from: sender, to: receiver)
    }

    /// Whether the rule drops `packet` while it is active.
    func concerns<Dialect>(_ packet: TotemRecording<Dialect>.Packet, from sender: UInt32, to receiver: UInt32) -> Bool {
        switch rule {
        case .partition(let side): side.contains(sender) != side.contains(receiver)
        case .cut(let node, let network): packet.network == network && (sender == node || receiver == node)
        case .longerThan(let length, let target): receiver == target && packet.bytes.count + 8 > length
        }
    }
}
