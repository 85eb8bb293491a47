import EngineKit

/// The proxy lifecycle: address acquisition, admission, loss and withdrawal.
extension Bridge {
    /// The address that `node` has on `side` is held; answers `acquireAddress`.
    public mutating func addressHeld(
        _ node: UInt32,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard var proxy = proxies[side][node], proxy.state == .acquiring else {
            // The address is no longer needed.
            actions.append(.releaseAddress(node: node, side: side))
            return
        }
        proxy.holdsAddress = true
        proxy.addressHolder = nil
        proxies[side][node] = proxy
        admit(node, on: side, into: &actions)
        noteProxyDeadline()
    }

    /// Answers `acquireAddress`: another host, `holder`, has the address of `node` on `side`.
    public mutating func addressRefused(
        _ node: UInt32,
        on side: SideID,
        holder: String,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard var proxy = proxies[side][node], proxy.state == .acquiring else { return }
        proxy.addressHolder = holder
        let wait = backoff(configuration.limits.addressRetry, failures: proxy.failures)
        proxy.failures += 1
        proxy.state = .waiting(until: now + wait)
        proxies[side][node] = proxy
        raise(.addressRefused(node: node, side: side, holder: holder), at: now, into: &actions)
        actions.append(.note(.proxy(node, .waiting, side: side)))
        noteProxyDeadline()
    }

    /// A native host, `holder`, uses the address that the bridge holds for `node` on `side`. The native one wins.
    public mutating func addressLost(
        _ node: UInt32,
        on side: SideID,
        holder: String,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        yield(node, on: side, to: holder, at: now, into: &actions)
    }

    mutating func memberUp(_ member: NativeMember, on side: SideID, at now: Instant, into actions: inout [BridgeAction])
    {
        guard natives[side][member.id] == nil else { return memberChanged(member, on: side, into: &actions) }
        guard nodes[member.id] != nil else {
            count(.unknownNode, from: side)
            raise(.unknownNode(member.id, side: side), at: now, into: &actions)
            return
        }
        dismissWitness(member.id, at: now, into: &actions)
        natives[side][member.id] = member
        actions.append(.note(.memberUp(member, side: side)))
        if natives[side.other][member.id] != nil {
            raise(.doubleIdentity(node: member.id, holder: nil), at: now, into: &actions)
        }
        // The first native member of a side may let the proxies of all nodes join there.
        if natives[side].count == 1 {
            announceOwedSettings(on: side, into: &actions)
            reconcileAll(at: now, into: &actions)
        } else {
            reconcile(member.id, at: now, into: &actions)
        }
        noteProxyDeadline()
    }

    mutating func memberChanged(_ member: NativeMember, on side: SideID, into actions: inout [BridgeAction]) {
        guard let known = natives[side][member.id], known != member else { return }
        let merged = NativeMember(id: member.id, name: member.name ?? known.name, votes: member.votes ?? known.votes)
        natives[side][member.id] = merged
        updateVotes(of: member.id, on: side.other, into: &actions)
    }

    mutating func memberDown(
        _ node: UInt32,
        _ departure: Departure,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        if departure == .left || departure == .removed {
            releaseHeld(of: node, to: side.other, at: now, into: &actions)
        }
        guard natives[side].removeValue(forKey: node) != nil else { return }
        listeners[side][node] = nil
        interruptedPorts[side][node] = nil
        if natives[side].isEmpty { isExcluding[side] = false }
        actions.append(.note(.memberDown(node, departure, side: side)))
        noteGaps(after: departure, of: node, from: side)
        if proxies[side.other][node] == nil {
            discardQueue(of: node, on: side.other, at: now, into: &actions)
        } else {
            withdraw(node, departure, on: side.other, at: now, into: &actions)
        }
        // Conversely, a node that was native on both sides may now need a proxy here.
        reconcile(node, at: now, into: &actions)
        noteProxyDeadline()
    }

    mutating func reachable(
        _ node: UInt32,
        _ isReachable: Bool,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        if isReachable {
            unreachable[side].remove(node)
        } else {
            unreachable[side].insert(node)
            raise(.unreachable(node: node, side: side), at: now, into: &actions)
            revokeVotes(of: node, on: side.other, at: now, into: &actions)
        }
        reconcile(node, at: now, into: &actions)
        noteProxyDeadline()
    }

    /// Returns whether that is news.
    package mutating func setSilentRingNodes(_ nodes: Set<UInt32>, at now: Instant, into actions: inout [BridgeAction])
        -> Bool
    {
        guard nodes != silentRingNodes else { return false }
        let heard = silentRingNodes.subtracting(nodes)
        silentRingNodes = nodes
        for node in heard.sorted() { reconcile(node, at: now, into: &actions) }
        noteProxyDeadline()
        return true
    }

    /// Removes all proxies from `side` at once, or lets them return.
    package mutating func suspend(_ suspends: Bool, _ side: SideID, at now: Instant, into actions: inout [BridgeAction])
    {
        guard isSuspended[side] != suspends else { return }
        isSuspended[side] = suspends
        for node in proxies[side].keys.sorted() where suspends {
            revokeVotes(of: node, on: side, at: now, into: &actions)
        }
        reconcileAll(at: now, into: &actions)
    }

    /// Suspends `side`, whose members have already given the proxies up. A clean leave would need one more membership.
    package mutating func abandon(_ side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        suspend(true, side, at: now, into: &actions)
        for (node, proxy) in proxies[side].sorted(by: { $0.key < $1.key }) where proxy.phase == .leaving {
            actions.append(.order(.drop(node), on: side))
        }
    }

    private mutating func revokeVotes(
        of node: UInt32,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard let proxy = proxies[side][node], proxy.isMember || proxy.state == .joining else { return }
        leave(node, .died, on: side, at: now, into: &actions)
        if proxy.isMember { noteGaps(ofLostProxy: node, on: side, at: now, into: &actions) }
        // Without a proxy, the bridge receives nothing from that side.
        for sender in natives[side].keys.sorted() where !proxies[side].values.contains(where: \.isMember) {
            interrupt(sender, ports: configuration.ports, from: side, at: now, into: &actions)
        }
        // A clean leave would wait for the next ring, which must not count its votes. An intact ring, however, would
        // need the token timeout to miss a proxy that vanishes.
        if !isOperational[side] { actions.append(.order(.drop(node), on: side)) }
    }

    mutating func proxyReported(
        _ node: UInt32,
        _ report: ProxyReport,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard var proxy = proxies[side][node] else { return }
        switch (report, proxy.state) {
        case (.joining, .member):
            // The proxy lost its membership, and is rejoining automatically.
            proxy.state = .joining
            proxies[side][node] = proxy
            actions.append(.note(.proxy(node, .joining, side: side)))
        case (.member, .joining):
            proxy.state = .member
            proxy.failures = 0
            proxies[side][node] = proxy
            actions.append(.note(.proxy(node, .member, side: side)))
            discardInherited(of: node, on: side, at: now, into: &actions)
            interruptedSenders[side].removeAll()
            interruptedSenders[side.other].remove(node)
            dispatch(node, to: side, at: now, into: &actions)
            updateVotes(of: node, on: side, into: &actions)
            announceOwedSettings(on: side, into: &actions)
            setExcluding(false, side, into: &actions)
        case (.gone(let loss), .joining), (.gone(let loss), .member), (.gone(let loss), .draining):
            lost(node, loss, on: side, at: now, into: &actions)
        case (.gone, .leaving):
            gone(node, on: side, at: now, into: &actions)
        case (.joining, _), (.member, _), (.gone, _): break
        }
        noteProxyDeadline()
    }

    /// Whether `node` has to have a proxy on `side`.
    func isWanted(_ node: UInt32, on side: SideID) -> Bool {
        let isReached = natives[side.other][node] != nil && !unreachable[side.other].contains(node)
        guard !isStopping, !isSuspended[side], nodes[node] != nil, natives[side][node] == nil,
            isReached || witnesses[side] == node
        else { return false }
        if side == .legacy, silentRingNodes.contains(node) {
            return proxies[side][node].map { $0.isMember || $0.state == .joining } == true
        }
        return configuration.traits[side].proxiesFormAlone || !natives[side].isEmpty || proxies[side][node] != nil
    }

    mutating func reconcileAll(at now: Instant, into actions: inout [BridgeAction]) {
        for node in nodes.keys.sorted() { reconcile(node, at: now, into: &actions) }
        noteProxyDeadline()
    }

    /// Starts or withdraws the proxies of `node` to match the membership.
    mutating func reconcile(_ node: UInt32, at now: Instant, into actions: inout [BridgeAction]) {
        for side in SideID.allCases {
            let isWanted = isWanted(node, on: side)
            if proxies[side][node] == nil {
                if isWanted { acquire(node, on: side, into: &actions) }
            } else if !isWanted {
                withdraw(node, .left, on: side, at: now, into: &actions)
            }
        }
    }

    private mutating func acquire(_ node: UInt32, on side: SideID, into actions: inout [BridgeAction]) {
        proxies[side][node, default: Proxy(state: .acquiring)].state = .acquiring
        actions.append(.note(.proxy(node, .acquiring, side: side)))
        actions.append(.acquireAddress(node: node, side: side))
    }

    private mutating func admit(_ node: UInt32, on side: SideID, into actions: inout [BridgeAction]) {
        guard let configured = nodes[node] else { return }
        var identity = ProxyIdentity(
            id: node,
            name: configured.name,
            votes: votes(of: node, on: side),
            openPorts: listeners[side.other][node] ?? []
        )
        identity.hiddenPorts = uncarriedPorts[side.other]
        identity.expectedVotes = settings.owed[side][.expectedVotes] == nil ? settings.expectedVotes : nil
        proxies[side][node]?.hiddenPorts = identity.hiddenPorts
        proxies[side][node]?.votes = identity.votes
        // Clients have seen the whole node leave since that gap.
        if queues[side][node]?.endOfInherited == nil { _ = queues[side][node]?.takeGap() }
        proxies[side][node]?.state = .joining
        actions.append(.note(.proxy(node, .joining, side: side)))
        actions.append(.order(.admit(identity), on: side))
    }

    /// Withdraws the proxy of `node` once its queue has drained.
    private mutating func withdraw(
        _ node: UInt32,
        _ departure: Departure,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard var proxy = proxies[side][node] else { return }
        switch proxy.state {
        case .acquiring, .waiting:
            forget(node, on: side, at: now, into: &actions)
        case .joining:
            leave(node, departure, on: side, at: now, into: &actions)
        case .member:
            // A native member with the same id cannot wait.
            if queues[side][node]?.isEmpty ?? true || natives[side][node] != nil {
                leave(node, departure, on: side, at: now, into: &actions)
            } else {
                proxy.state = .draining(departure, until: now + configuration.limits.drain)
                proxies[side][node] = proxy
                actions.append(.note(.proxy(node, .draining, side: side)))
            }
        case .draining, .leaving: break
        }
    }

    /// Orders the proxy of `node` to leave at once.
    mutating func leave(
        _ node: UInt32,
        _ departure: Departure,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        proxies[side][node]?.state = .leaving(until: now + configuration.limits.withdraw)
        actions.append(.note(.proxy(node, .leaving, side: side)))
        actions.append(.order(.withdraw(node, departure), on: side))
        updateUncarriedPorts(at: now, into: &actions)
    }

    /// Handles the loss of a proxy that was not ordered to leave.
    private mutating func lost(
        _ node: UInt32,
        _ loss: ProxyLoss,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard var proxy = proxies[side][node] else { return }
        counters.proxiesLost[side] += 1
        proxy.lastLoss = loss
        raise(.proxyLost(node: node, side: side, loss), at: now, into: &actions)
        if proxy.isMember { noteGaps(ofLostProxy: node, on: side, at: now, into: &actions) }
        failOutstanding(of: node, on: side, at: now, into: &actions)
        guard isWanted(node, on: side) else {
            proxies[side][node] = proxy
            return forget(node, on: side, at: now, into: &actions)
        }
        var wait = backoff(configuration.traits[side].readmission, failures: proxy.failures)
        if loss == .doubleIdentity {
            wait = configuration.limits.longestBackoff
            if proxy.holdsAddress { actions.append(.releaseAddress(node: node, side: side)) }
            proxy.holdsAddress = false
        }
        proxy.failures += 1
        proxy.state = .waiting(until: now + wait)
        proxies[side][node] = proxy
        actions.append(.note(.proxy(node, .waiting, side: side)))
    }

    /// Ends the first wait of expelled proxies, whose votes the members need. Further failures back off as usual.
    mutating func readmitExpelledProxies(on side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        for (node, proxy) in proxies[side].sorted(by: { $0.key < $1.key }) {
            guard case .waiting = proxy.state, case .expelled = proxy.lastLoss, proxy.failures == 1 else { continue }
            proxies[side][node]?.state = .waiting(until: now)
            proxyOverdue(node, on: side, at: now, into: &actions)
        }
        noteProxyDeadline()
    }

    /// Handles the departure of a proxy that was ordered to leave.
    private mutating func gone(_ node: UInt32, on side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        failOutstanding(of: node, on: side, at: now, into: &actions)
        guard isWanted(node, on: side), var proxy = proxies[side][node], let notBefore = proxy.notBefore,
            notBefore > now
        else {
            return forget(node, on: side, at: now, into: &actions)
        }
        if proxy.holdsAddress { actions.append(.releaseAddress(node: node, side: side)) }
        proxy.holdsAddress = false
        proxy.state = .waiting(until: notBefore)
        proxies[side][node] = proxy
        actions.append(.note(.proxy(node, .waiting, side: side)))
    }

    /// Releases the address, and starts over if the proxy is needed again.
    private mutating func forget(_ node: UInt32, on side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        guard let proxy = proxies[side].removeValue(forKey: node) else { return }
        if proxy.holdsAddress || proxy.state == .acquiring { actions.append(.releaseAddress(node: node, side: side)) }
        actions.append(.note(.proxy(node, .absent, side: side)))
        discardQueue(of: node, on: side, at: now, into: &actions)
        if isWanted(node, on: side) { acquire(node, on: side, into: &actions) }
        // It may have been the one that was to announce them.
        announceOwedSettings(on: side, into: &actions)
    }

    /// A native host has the id or the address of a proxy: the proxy leaves and stays away for a while.
    mutating func yield(
        _ node: UInt32,
        on side: SideID,
        to holder: String,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard var proxy = proxies[side][node] else { return }
        // A node that has left the other side is only early.
        if natives[side.other][node] != nil {
            raise(.doubleIdentity(node: node, holder: "\(holder) on the \(side.name) side"), at: now, into: &actions)
        }
        let notBefore = now + configuration.limits.longestBackoff
        proxy.notBefore = notBefore
        proxy.lastLoss = .doubleIdentity
        proxy.addressHolder = holder
        proxies[side][node] = proxy
        switch proxy.state {
        case .joining, .member, .draining:
            leave(node, .left, on: side, at: now, into: &actions)
        case .waiting:
            if proxy.holdsAddress { actions.append(.releaseAddress(node: node, side: side)) }
            proxies[side][node]?.holdsAddress = false
            proxies[side][node]?.state = .waiting(until: notBefore)
        case .acquiring, .leaving: break
        }
        noteProxyDeadline()
    }

    /// Handles the expiry of a proxy's timeout or backoff.
    mutating func proxyOverdue(_ node: UInt32, on side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        guard let proxy = proxies[side][node], let deadline = proxy.deadline, deadline <= now else { return }
        switch proxy.state {
        case .draining(let departure, _):
            discardWaiting(of: node, on: side, at: now, into: &actions)
            leave(node, departure, on: side, at: now, into: &actions)
        case .leaving:
            // The side answers with `gone` in the same step. If it does not, the next deadline repeats the order.
            proxies[side][node]?.state = .leaving(until: now + configuration.limits.withdraw)
            actions.append(.order(.drop(node), on: side))
        case .waiting:
            guard isWanted(node, on: side) else { return forget(node, on: side, at: now, into: &actions) }
            if proxy.holdsAddress {
                admit(node, on: side, into: &actions)
            } else {
                acquire(node, on: side, into: &actions)
            }
        case .acquiring, .joining, .member: break
        }
    }

    mutating func noteProxyDeadline() {
        var earliest: Instant?
        for side in SideID.allCases {
            for proxy in proxies[side].values {
                guard let deadline = proxy.deadline else { continue }
                earliest = earliest.map { min($0, deadline) } ?? deadline
            }
        }
        proxyDeadline = earliest
    }

    private func backoff(_ base: Interval, failures: Int) -> Interval {
        min(configuration.limits.longestBackoff, base * (1 << Int64(min(failures, 10))))
    }
}
