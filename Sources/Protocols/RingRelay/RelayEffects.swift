import EngineKit
import WireFormat

/// Whom a relay sends to.
public enum RelayDestination: Sendable, Hashable {
    /// An old node, over every network, without a security envelope. That a datagram is corosync 3's its first bytes tell.
    case old(UInt32)
    /// The relay beside an upgraded node: at one of its ports over every network, or at the daemon's port of one link.
    case relay(UInt32, RelayPath)
    /// The node that gets the daemon's tokens, old or upgraded, over one of two networks only, which is being tested.
    case successor(UInt32, isOld: Bool, over: Int)
    /// The daemon beside this relay, which takes the packet for one of `inNameOf`: corosync 3.
    case daemon(inNameOf: UInt32)
}

/// What a relay hears of another node.
public enum RelayStanding: Sendable, Hashable {
    /// Nothing: the node is down, or has not spoken yet. It may come back either way.
    case silent
    /// It has not been upgraded: it runs corosync 2, or corosync 3 over udpu.
    case old
    /// It runs corosync 3 behind a relay.
    case upgraded
}

/// What a relay reports.
public enum RelayEvent: Sendable, Hashable {
    /// Another node is heard differently from before.
    case standing(node: UInt32, RelayStanding)
    /// Packets of the daemon to other nodes have to come to the relay from now on, or go to them directly.
    case intercepts(Bool)
    /// The end of the upgrade has been committed or reopened. It must be recorded before the effects that follow are carried out.
    case completion(RelayCompletion)
    /// How far the upgrade is.
    case progress(RelayProgress)
    /// The relay of a node was given other nodes or addresses, so that it is not listened to.
    case otherConfiguration(node: UInt32)
    /// A commit token was started in the name of the node beside the relay, because no member would have.
    case startedToken(ringSequence: UInt64)
    /// A packet is of no use; nil for an address that is none of the cluster's.
    case refused(node: UInt32?, TranslationError)
}

/// What a relay wants done.
public typealias RelayEffects = Effects<RelayDestination, RelayEvent>
