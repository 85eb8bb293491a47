/// An action that the bridge asks its caller to perform.
public enum BridgeAction: Sendable, Hashable {
    /// Pass an order to a side.
    case order(SideOrder, on: SideID)
    /// Acquire the address of `node` on `side`: probe, then announce. Answer with `Bridge.addressHeld` or
    /// `addressRefused`.
    case acquireAddress(node: UInt32, side: SideID)
    /// Release the address, whether it is held or still being acquired. Needs no answer.
    case releaseAddress(node: UInt32, side: SideID)
    /// A condition that needs the operator's attention.
    case alarm(BridgeAlarm)
    /// An event to log.
    case note(BridgeNote)
}

/// A condition that needs the operator's attention. Repeats are suppressed for `BridgeLimits.alarmInterval`, but the
/// counters include them.
public enum BridgeAlarm: Sendable, Hashable {
    /// A node is a native member of both sides, or a host, `holder`, has the id or address of its proxy.
    case doubleIdentity(node: UInt32, holder: String?)
    /// Another host holds the address of `node` on `side`.
    case addressRefused(node: UInt32, side: SideID, holder: String)
    /// A native member is not in the configuration; no proxy is run for it.
    case unknownNode(UInt32, side: SideID)
    /// A proxy was lost.
    case proxyLost(node: UInt32, side: SideID, ProxyLoss)
    /// A message or request was refused. `count` is the total for this reason.
    case refused(Refusal, side: SideID, node: UInt32, count: UInt64)
    /// A message was acknowledged before it was ordered; `count` so far.
    case acknowledgedEarly(side: SideID, count: UInt64)
    /// Messages of a native member of `side` may not have reached the other side. `count` is the side's total of gaps.
    case gap(node: UInt32, side: SideID, count: UInt64)
    /// A native member of `side` does not answer, and has no proxy until it does.
    case unreachable(node: UInt32, side: SideID)
    /// Several native members master a transition, which makes no progress.
    case rivalMasters([UInt32], side: SideID)
}

/// A state change to log.
public enum BridgeNote: Sendable, Hashable {
    /// A native member is up.
    case memberUp(NativeMember, side: SideID)
    /// A native member is gone.
    case memberDown(UInt32, Departure, side: SideID)
    /// A proxy entered another phase.
    case proxy(UInt32, ProxyPhase, side: SideID)
    /// A side can, or cannot, order messages.
    case operational(Bool, side: SideID)
    /// Quorum of a side changed.
    case quorum(SideQuorum, side: SideID)
    /// A node was killed on one side, and the kill was forwarded to the other.
    case killed(UInt32, by: UInt32, side: SideID)
}

/// The lifecycle phase of a proxy, as shown to the operator.
public enum ProxyPhase: String, Sendable, Hashable, CaseIterable, Codable {
    /// The node has no proxy.
    case absent
    /// Its address is being acquired.
    case acquiring
    /// It asks to become a member.
    case joining
    /// It is a member.
    case member
    /// Its node has gone; it sends what is left of that node's messages.
    case draining
    /// It is leaving.
    case leaving
    /// It waits before the next attempt.
    case waiting
}
