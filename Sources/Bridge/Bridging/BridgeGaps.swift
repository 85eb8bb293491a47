import EngineKit

/// Gaps in a sender's messages (docs/upgrade/bridge-messages.md#gaps).
///
/// A gap takes its place in the sender's queue. When its turn comes, the proxy hides the ports concerned, so that their
/// clients see the sender leave. It shows them again as soon as the sender's messages can be carried.
extension Bridge {
    /// A message of `sender` for `port` of `target`, or of all nodes if that is 0, will not reach the other side.
    mutating func missed(
        port: UInt8,
        target: UInt32,
        of sender: UInt32,
        from side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        let mayHaveBound =
            !configuration.traits[side.other].announcesListeners && configuration.ports.contains(port)
            && (target == 0 || natives[side.other][target] != nil)
        let mayReturn = configuration.ports.contains(port) && mayJoinBacklog(target, of: sender, on: side.other)
        guard mayHaveBound || mayReturn || isHeard(port: port, target: target, on: side.other),
            !uncarriedPorts[side].contains(port)
        else { return }
        interrupt(sender, ports: [port], from: side, at: now, into: &actions)
    }

    /// Messages of `sender`, a native member of `side`, are missing after those that are queued now.
    mutating func interrupt(
        _ sender: UInt32,
        ports: Set<UInt8>,
        from side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard natives[side][sender] != nil else { return }
        reportGap(of: sender, on: ports, from: side, at: now, into: &actions)
        queues[side.other][sender, default: SendQueue()].appendGap(on: ports)
        dispatch(sender, to: side.other, at: now, into: &actions)
    }

    /// Messages of `sender` may be missing after those that are queued now. Its side can only prove that it has waited
    /// for the proxies that are members, and not that it has had nothing queued for one that it has dropped.
    mutating func doubt(_ sender: UInt32, from side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        if proxies[side].values.contains(where: { !$0.isMember && $0.lastLoss != nil }) {
            interrupt(sender, ports: configuration.ports, from: side, at: now, into: &actions)
        } else if natives[side][sender] != nil {
            queues[side.other][sender, default: SendQueue()].appendDoubt()
        }
    }

    /// The members of `side` have dropped the proxy of `node`, and have not waited for it since.
    mutating func noteGaps(
        ofLostProxy node: UInt32,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        // Clients see the whole node leave, so this direction needs no announcement.
        reportGap(of: node, on: configuration.ports, from: side.other, at: now, into: &actions)
        guard configuration.traits[side].needsListeningProxy else { return }
        reportGaps(on: configuration.ports, from: side, at: now, into: &actions)
        appendGaps(on: configuration.ports, from: side)
    }

    /// Call it when native member `node` has departed. It may return while its proxy still sends its last messages.
    mutating func noteGaps(after departure: Departure, of node: UInt32, from side: SideID) {
        queues[side.other][node]?.confirmDoubts(on: configuration.ports)
        queues[side.other][node]?.appendGap(on: configuration.ports)
        // A node that seems dead may only be cut off.
        guard departure == .died, !natives[side.other].isEmpty else { return }
        countGap(of: node, from: side)
        guard natives[side].isEmpty else { return }
        for sender in natives[side.other].keys { countGap(of: sender, from: side.other) }
    }

    /// Counts a gap, unless it only prolongs the sender's last one.
    @discardableResult
    private mutating func countGap(of sender: UInt32, from side: SideID) -> Bool {
        guard interruptedSenders[side].insert(sender).inserted else { return false }
        counters.gaps[side] += 1
        return true
    }

    /// Counts a gap of every native member of `side`, without announcing it.
    package mutating func reportGaps(
        on ports: Set<UInt8>,
        from side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard !ports.isEmpty else { return }
        for sender in natives[side].keys.sorted() {
            reportGap(of: sender, on: ports, from: side, at: now, into: &actions)
        }
    }

    private mutating func reportGap(
        of sender: UInt32,
        on ports: Set<UInt8>,
        from side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        if let open = listeners[side][sender] {
            interruptedPorts[side][sender, default: []].formUnion(open.intersection(ports))
        }
        guard natives[side][sender] != nil, countGap(of: sender, from: side) else { return }
        raise(.gap(node: sender, side: side, count: counters.gaps[side]), at: now, into: &actions)
    }

    /// Appends a gap for every native member of `side`, whose doubts can no longer be dismissed.
    private mutating func appendGaps(on ports: Set<UInt8>, from side: SideID) {
        for sender in natives[side].keys {
            queues[side.other][sender, default: SendQueue()].appendGap(on: ports)
            queues[side.other][sender]?.confirmDoubts(on: configuration.ports)
        }
    }

    // MARK: Ports that cannot be carried

    /// Call it after a change of members or proxies.
    mutating func updateUncarriedPorts(at now: Instant, into actions: inout [BridgeAction]) {
        for side in SideID.allCases where configuration.traits[side].needsListeningProxy {
            let isHeard = resumingSide == side || proxies[side].values.contains(where: \.isMember)
            let ports = isHeard ? [] : configuration.ports
            let added = ports.subtracting(uncarriedPorts[side])
            uncarriedPorts[side] = ports
            if !added.isEmpty { appendGaps(on: added, from: side) }
            dispatchAll(to: side.other, at: now, into: &actions)
        }
    }

    /// Names the side whose members still wait for the proxies of the previous process, so that nothing is lost yet.
    package mutating func setResumingSide(_ side: SideID?, at now: Instant, into actions: inout [BridgeAction]) {
        resumingSide = side
        updateUncarriedPorts(at: now, into: &actions)
    }

    /// The ports whose programs on `side` could miss something if the bridge ended now.
    package func unfinishedPorts(on side: SideID) -> PortMask {
        queues[side].values.reduce(into: PortMask()) { $0.formUnion($1.unfinishedPorts) }
    }

    // MARK: Announcements

    /// Announces the gap that the queue of `sender` is at, if any. Returns false if its next message has to wait.
    mutating func passGap(of sender: UInt32, on side: SideID, into actions: inout [BridgeAction]) -> Bool {
        guard passCloses(of: sender, on: side, into: &actions) else { return false }
        if queues[side][sender]?.isAtGap == true {
            // The announcement must not overtake earlier messages.
            guard queues[side][sender]?.outstanding.isEmpty == true, let ports = queues[side][sender]?.takeGap()
            else { return false }
            hide(ports.union(proxies[side][sender]?.hiddenPorts ?? []), of: sender, on: side, into: &actions)
        }
        return queues[side][sender]?.isInDoubt != true
    }

    /// Shows the ports that can be carried again, and `port`, to which the proxy of `sender` is about to send.
    mutating func show(_ port: UInt8, of sender: UInt32, on side: SideID, into actions: inout [BridgeAction]) {
        guard let hidden = proxies[side][sender]?.hiddenPorts, !hidden.isEmpty else { return }
        hide(hidden.intersection(uncarriedPorts[side.other]).subtracting([port]), of: sender, on: side, into: &actions)
    }

    /// Makes the proxy of `sender` hide exactly `ports`.
    mutating func hide(_ ports: Set<UInt8>, of sender: UInt32, on side: SideID, into actions: inout [BridgeAction]) {
        guard proxies[side][sender]?.hiddenPorts != ports else { return }
        proxies[side][sender]?.hiddenPorts = ports
        actions.append(.order(.hidePorts(ports, proxy: sender), on: side))
    }
}
