import EngineKit
import WireFormat

/// The destination of a relay's datagram.
public enum RelayDestination: Sendable, Hashable {
    /// An old node, over every network. The datagram has no security envelope; its first bytes show whether it is in
    /// corosync 3's format.
    case old(UInt32)
    /// The relay on an upgraded node: at one of its ports over every network, or at the daemon's port of one link.
    case relay(UInt32, RelayPath)
    /// The node that gets the daemon's tokens, old or upgraded, over one of two networks only, which is being tested.
    case successor(UInt32, isOld: Bool, over: Int)
    /// The local corosync 3, which sees the packet as coming from `inNameOf`.
    case daemon(inNameOf: UInt32)
}

/// The state of another node, as a relay sees it.
public enum RelayStanding: Sendable, Hashable {
    /// The node is down, or has not sent anything yet. It may come back old or upgraded.
    case silent
    /// It has not been upgraded: it runs corosync 2, or corosync 3 over udpu.
    case old
    /// It runs corosync 3 behind a relay.
    case upgraded
}

public enum RelayEvent: Sendable, Hashable {
    /// The state of another node has changed.
    case standing(node: UInt32, RelayStanding)
    /// Packets of the daemon to other nodes have to come to the relay from now on, or go to them directly.
    case intercepts(Bool)
    /// The end of the upgrade has been committed or reopened. It must be recorded before the effects that follow are
    /// carried out.
    case completion(RelayCompletion)
    /// The progress of the upgrade has changed.
    case progress(RelayProgress)
    /// A node's relay is configured with different nodes or addresses, and is ignored.
    case otherConfiguration(node: UInt32)
    /// A commit token was originated on behalf of the local node, because no member would have done so.
    case startedToken(ringSequence: UInt64)
    /// A packet is unusable. `node` is nil if the source address is not in the cluster.
    case refused(node: UInt32?, TranslationError)
}

/// The datagrams and events that a relay produces.
public typealias RelayEffects = Effects<RelayDestination, RelayEvent>
