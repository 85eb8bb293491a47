import Bridging
import CmanNode
import EngineKit
import TotemNode
import WireFormat

/// A bridge's output, in order: datagrams to send on behalf of proxies, and `BridgeEvent`s.
public typealias BridgeEffects = Effects<BridgeDestination, BridgeEvent>

/// The sender and destination of a datagram.
public enum BridgeDestination: Sendable, Hashable {
    /// The legacy proxy of node `proxy` sends; from that node's legacy address.
    case legacy(proxy: UInt32, to: CmanDestination)
    /// The Totem proxy of node `proxy` sends; from that node's Totem address.
    case totem(proxy: UInt32, to: TotemDestination)

    /// In place of a legacy proxy: the bridge's host sends to an endpoint, from its own address. No answer is expected.
    public static let host: UInt32 = 0
}

/// How a datagram reached the bridge.
public enum BridgeArrival: Sendable, Hashable {
    /// Through the group socket (broadcast or multicast) of interface `interface` of `side`.
    case group(side: SideID, interface: Int = 0)
    /// Through the socket of the proxy of node `proxy` on `side`.
    case proxy(UInt32, side: SideID, interface: Int = 0)
}

/// An event that a bridge reports to its caller.
public enum BridgeEvent: Sendable, Hashable {
    /// Acquire the address of `node` on `side`: probe, then announce. Answer with `BridgeEngine.addressHeld` or
    /// `addressRefused`, at once or later.
    case acquireAddress(node: UInt32, side: SideID)
    /// Release the address, whether it is held or still being acquired, and close its sockets.
    case releaseAddress(node: UInt32, side: SideID)
    /// Store the ring sequence number of a Totem proxy before carrying out any later effect; it comes back as
    /// `BridgeEngineConfiguration.Totem.storedRingSequences`.
    case storeRingSequence(proxy: UInt32, UInt64)
    /// Store the last sequence number accepted from native legacy member `sender` before carrying out any later effect;
    /// it comes back as `BridgeEngineConfiguration.reliableSequences`.
    case storeReliableSequence(sender: UInt32, UInt16)
    /// Store this in place of the join that was stored last, before carrying out any later effect; it comes back as
    /// `BridgeEngineConfiguration.unfinishedJoin`.
    case storeJoin(UnfinishedJoin)
    /// A condition that needs the operator's attention.
    case alarm(BridgeAlarm)
    /// An event to log.
    case note(BridgeNote)
    /// The administrator of node `by` has asked the ring's members to reload corosync.conf. Answer with
    /// `BridgeEngine.reconfigure`.
    case reloadOrdered(by: UInt32)
    /// A proxy refused a packet; counted in `BridgeEngine.refusedPackets`.
    case refusedPacket(side: SideID, proxy: UInt32, reason: String)
    /// `stop` was called and no proxy is left.
    case stopped
}
