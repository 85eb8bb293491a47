import Bridging
import CmanNode
import EngineKit
import TotemNode
import WireFormat

/// What a bridge wants done: datagrams to send in a proxy's name, and `BridgeEvent`s, in order.
public typealias BridgeEffects = Effects<BridgeDestination, BridgeEvent>

/// Who sends a datagram, and where to.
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

/// What a bridge tells whoever runs it.
public enum BridgeEvent: Sendable, Hashable {
    /// Take the address that `node` has on `side`: probe, then announce. Answer with `BridgeEngine.addressHeld` or `addressRefused`,
    /// at once or later.
    case acquireAddress(node: UInt32, side: SideID)
    /// Give that address up, whether it is held or being acquired; close its sockets.
    case releaseAddress(node: UInt32, side: SideID)
    /// Store the ring sequence number of a Totem proxy before carrying out any later effect; it comes back as
    /// `BridgeEngineConfiguration.Totem.storedRingSequences`.
    case storeRingSequence(proxy: UInt32, UInt64)
    /// Store the sequence number last taken from native legacy member `sender` before carrying out any later effect; it comes back
    /// as `BridgeEngineConfiguration.reliableSequences`.
    case storeReliableSequence(sender: UInt32, UInt16)
    /// Store this in place of the join that was stored last, before carrying out any later effect; it comes back as
    /// `BridgeEngineConfiguration.unfinishedJoin`.
    case storeJoin(UnfinishedJoin)
    /// Something an operator must know.
    case alarm(BridgeAlarm)
    /// Something worth a line in the log.
    case note(BridgeNote)
    /// The administrator of node `by` has told the ring's members to read corosync.conf again; answer with `BridgeEngine.reconfigure`.
    case reloadOrdered(by: UInt32)
    /// A proxy refused a packet; counted in `BridgeEngine.refusedPackets`.
    case refusedPacket(side: SideID, proxy: UInt32, reason: String)
    /// `stop` was called and no proxy is left.
    case stopped
}
