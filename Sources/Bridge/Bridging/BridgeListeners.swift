import EngineKit

/// Listeners, and what waits until they are known (docs/internals/bridge-design.md#listeners).
///
/// What the bridge knows of a side's listeners is always a little old. It therefore drops a message, or answers a
/// query, only after a survey of that side that began later.
extension Bridge {
    private static let surveyPeriod = Interval.milliseconds(50)
    /// Gives a survey a later time than its cause.
    private static let surveyDelay = Interval.milliseconds(1)
    /// A proxy that owes an answer cannot be resumed or handed over, so it does not wait for a broken ring.
    private static let queryTimeout = Interval.seconds(3)
    private static let queryLimit = 1024

    func isHeard(port: UInt8, target: UInt32, on side: SideID) -> Bool {
        if target != 0 { return listeners[side][target]?.contains(port) ?? false }
        return listeners[side].values.contains { $0.contains(port) }
    }

    // MARK: Opening and closing

    mutating func opened(
        _ port: UInt8,
        by node: UInt32,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard natives[side][node] != nil, configuration.ports.contains(port),
            listeners[side][node, default: []].insert(port).inserted
        else { return }
        listenerChanges += 1
        if let proxy = proxies[side.other][node], proxy.isMember || proxy.state == .joining {
            actions.append(.order(.openPort(port, proxy: node), on: side.other))
        }
        for sender in queues[side].keys.sorted() { release(port, of: sender, to: side, at: now, into: &actions) }
    }

    /// The other side learns of it after the node's earlier messages.
    mutating func closed(
        _ port: UInt8,
        by node: UInt32,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard natives[side][node] != nil, configuration.ports.contains(port) else { return }
        listeners[side][node]?.remove(port)
        interruptedPorts[side][node]?.remove(port)
        listenerChanges += 1
        release(port, of: node, to: side.other, at: now, into: &actions)
        guard queues[side.other][node]?.closes.count ?? 0 < configuration.limits.queueMessages else {
            interrupt(node, ports: [port], from: side, at: now, into: &actions)
            return actions.append(.order(.closePort(port, proxy: node), on: side.other))
        }
        queues[side.other][node, default: SendQueue()].appendClose(of: port)
        dispatch(node, to: side.other, at: now, into: &actions)
    }

    /// Announces the closes that the queue of `sender` is at. Returns false if they wait for earlier messages.
    mutating func passCloses(of sender: UInt32, on side: SideID, into actions: inout [BridgeAction]) -> Bool {
        while queues[side][sender]?.isAtClose == true {
            guard queues[side][sender]?.outstanding.isEmpty == true, let port = queues[side][sender]?.takeClose()
            else { return false }
            actions.append(.order(.closePort(port, proxy: sender), on: side))
            if isHeard(port: port, target: sender, on: side.other) {
                actions.append(.order(.openPort(port, proxy: sender), on: side))
            }
        }
        return true
    }

    // MARK: Held messages

    /// Keeps a message for a port without a known listener out of its sender's queue, where it would delay the other
    /// ports. Returns false if the message is to be forwarded.
    mutating func hold(_ entry: SendQueue.Entry, from side: SideID, at now: Instant, into actions: inout [BridgeAction])
        -> Bool
    {
        let toward = side.other
        let message = entry.message
        let sender = message.source
        let port = message.targetPort
        guard !isHeard(port: port, target: 0, on: toward), natives[side][sender] != nil,
            configuration.ports.contains(port), mayHaveRecipient(message, on: toward)
        else { return false }
        let burst = configuration.limits.burst
        // Asking every member would cost more than forwarding a single message.
        guard
            configuration.traits[toward].announcesListeners
                || queues[toward][sender, default: SendQueue()].held.continuesBurst(on: port, within: burst, at: now)
        else { return false }
        if queues[toward][sender]?.held.count ?? 0 >= configuration.limits.queueMessages,
            let fullest = queues[toward][sender]?.held.fullestPort
        {
            counters.withoutListener[side] += UInt64(queues[toward][sender]?.held.take(fullest).count ?? 0)
            interrupt(sender, ports: [fullest], from: side, at: now, into: &actions)
        }
        queues[toward][sender, default: SendQueue()].held.append(entry)
        nextSurvey = nextSurvey ?? now + Self.surveyDelay
        return true
    }

    private mutating func release(
        _ port: UInt8,
        of sender: UInt32,
        to side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        var entries = queues[side][sender]?.held.take(port)
        while let entry = entries?.popFirst() {
            forward(entry, from: side.other, at: now, into: &actions)
        }
    }

    /// Forwards the held messages of `sender`, which cannot wait for a survey.
    mutating func releaseHeld(of sender: UInt32, to side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        for port in queues[side][sender]?.held.ports.sorted() ?? [] {
            release(port, of: sender, to: side, at: now, into: &actions)
        }
    }

    /// The same for all senders.
    package mutating func releaseHeld(to side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        for sender in queues[side].keys.sorted() { releaseHeld(of: sender, to: side, at: now, into: &actions) }
    }

    // MARK: Surveys

    /// A program asks for a listener on a native member of `side`.
    mutating func enquire(_ query: ListenerQuery, on side: SideID, at now: Instant, into actions: inout [BridgeAction])
    {
        guard queries[side].count < Self.queryLimit else { return answer(query, on: side, into: &actions) }
        queries[side].append((query, now))
        let soon = now + Self.surveyDelay
        nextSurvey = min(nextSurvey ?? soon, soon)
    }

    /// Orders surveys for as long as anything waits for one.
    mutating func survey(at now: Instant, into actions: inout [BridgeAction]) {
        guard let due = nextSurvey, due <= now else { return }
        nextSurvey = nil
        for side in SideID.allCases {
            while configuration.traits[side].announcesListeners, let oldest = queries[side].first,
                now - oldest.arrival >= Self.queryTimeout
            {
                queries[side].removeFirst()
                answer(oldest.query, on: side, into: &actions)
            }
            let ports = Set(queues[side].values.flatMap { $0.held.ports } + queries[side].map(\.query.port))
            for port in ports.sorted() {
                nextSurvey = now + Self.surveyPeriod
                if natives[side].isEmpty {
                    surveyed(port, on: side, since: now, into: &actions)
                } else {
                    actions.append(.order(.survey(port), on: side))
                }
            }
        }
    }

    mutating func surveyed(_ port: UInt8, on side: SideID, since: Instant, into actions: inout [BridgeAction]) {
        for sender in Array(queues[side].keys) {
            counters.withoutListener[side.other] += UInt64(queues[side][sender]?.held.discard(port, before: since) ?? 0)
        }
        for (query, arrival) in queries[side] where query.port == port && arrival < since {
            answer(query, on: side, into: &actions)
        }
        queries[side].removeAll { $0.query.port == port && $0.arrival < since }
    }

    private func answer(_ query: ListenerQuery, on side: SideID, into actions: inout [BridgeAction]) {
        actions.append(.order(.answer(query, isHeard(port: query.port, target: query.node, on: side)), on: side.other))
    }
}
