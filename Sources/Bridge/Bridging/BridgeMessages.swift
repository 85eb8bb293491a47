import EngineKit

/// Messages from one side to the other, and their acknowledgements.
extension Bridge {
    /// A native member of `side` sent a message.
    mutating func accept(_ message: SideMessage, from side: SideID, at now: Instant, into actions: inout [BridgeAction])
    {
        var message = message
        let receipt = message.receipt.take()
        var entry = SendQueue.Entry(
            message: message,
            arrival: now,
            stall: stalls[side].wait(of: message.source, at: now)
        )
        if !hold(entry, from: side, at: now, into: &actions) {
            entry.receipt = receipt
            forward(entry, from: side, at: now, into: &actions)
        } else if let receipt {
            actions.append(.order(.acknowledge(receipt), on: side))
        }
    }

    mutating func forward(
        _ entry: SendQueue.Entry,
        from side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        let message = entry.message
        var receipt = entry.receipt
        let toward = side.other
        if let refusal = refusal(of: message, from: side) {
            refuse(refusal, of: message.source, from: side, at: now, into: &actions)
            let port = message.targetPort
            missed(port: port, target: message.target, of: message.source, from: side, at: now, into: &actions)
            if let receipt { actions.append(.order(.acknowledge(receipt), on: side)) }
            return
        }
        if !mayHaveRecipient(message, on: toward) {
            // The target does not exist, or is a native member of the sender's side and already has the message.
            counters.withoutRecipient[side] += 1
            if let receipt { actions.append(.order(.acknowledge(receipt), on: side)) }
            return
        }
        if !isHeard(port: message.targetPort, target: message.target, on: toward), hasRecipient(message, on: toward) {
            counters.withoutListener[side] += 1
        }
        if !interruptedSenders[side].isEmpty { interruptedSenders[side].remove(message.source) }
        if acknowledgesOnReceipt(message.source, toward: toward), let receipt = receipt.take() {
            actions.append(.order(.acknowledge(receipt), on: side))
        } else if let receipt {
            unacknowledged[side].insert(receipt)
            acknowledgements.append(
                PendingAcknowledgement(
                    deadline: now + configuration.limits.acknowledgeAfter,
                    side: side,
                    receipt: receipt
                )
            )
        }
        queuedBytes[toward] += message.payload.count
        queues[toward][message.source, default: SendQueue()].append(
            .init(message: message, receipt: receipt, arrival: entry.arrival, stall: entry.stall)
        )
        dispatch(message.source, to: toward, at: now, into: &actions)
    }

    /// A late acknowledgement saves no message in a crash, and only slows the sender down. That bounds its queue. It
    /// also keeps the sender's next barrier, which is not queued, from overtaking a message that has to wait.
    private func acknowledgesOnReceipt(_ sender: UInt32, toward side: SideID) -> Bool {
        guard queues[side][sender]?.count ?? 0 < configuration.limits.shortQueue else { return false }
        return !has(.barriers, side) || isOperational[side] && queues[side][sender]?.isClear != false
    }

    private func hasRecipient(_ message: SideMessage, on side: SideID) -> Bool {
        message.target == 0 ? !natives[side].isEmpty : natives[side][message.target] != nil
    }

    /// Whether the absent node `target` could join `side` in time for the waiting messages of `sender`. It must then
    /// not miss a later one in silence, so that waits too, and is refused only when its turn has come.
    func mayJoinBacklog(_ target: UInt32, of sender: UInt32, on side: SideID) -> Bool {
        nodes[target] != nil && natives[side][target] == nil && natives[side.other][target] == nil
            && queues[side][sender]?.hasUnsent == true
    }

    func mayHaveRecipient(_ message: SideMessage, on side: SideID) -> Bool {
        hasRecipient(message, on: side) || mayJoinBacklog(message.target, of: message.source, on: side)
    }

    func refusal(of message: SideMessage, from side: SideID) -> Refusal? {
        let toward = side.other
        if nodes[message.source] == nil { return .unknownNode }
        if natives[side][message.source] == nil { return .sourceNotMember }
        if !configuration.ports.contains(message.targetPort) { return .unmappedPort }
        if message.payload.count > configuration.traits[toward].largestPayload { return .tooLarge }
        if configuration.traits[toward].unsafePayloads?.contains(message.payload.count) == true,
            mayHaveRecipient(message, on: toward)
        {
            return .unsafeSize
        }
        if message.target != 0, natives[side][message.target] == nil, !mayHaveRecipient(message, on: toward) {
            return .noSuchTarget
        }
        if message.target != 0, mayHaveRecipient(message, on: toward),
            configuration.traits[toward].broadcastOnlyPorts.contains(message.targetPort)
        {
            return .unicastOnRawPort
        }
        let limits = configuration.limits
        if queuedBytes[toward] + message.payload.count > limits.queueBytes { return .queueFull }
        if queues[toward][message.source]?.count ?? 0 >= limits.queueMessages { return .queueFull }
        return nil
    }

    mutating func dispatchAll(to side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        for sender in proxies[side].keys.sorted() { dispatch(sender, to: side, at: now, into: &actions) }
    }

    /// Passes as much of `sender`'s queue to the side as its send window allows.
    mutating func dispatch(_ sender: UInt32, to side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        guard let proxy = proxies[side][sender], proxy.isMember else { return }
        let window = configuration.traits[side].sendWindow
        // Access the queue in place: a second reference would make every mutation copy it.
        while isOperational[side], queues[side][sender]?.outstanding.count ?? window < window,
            let next = queues[side][sender]?.waiting.first?.message, passGap(of: sender, on: side, into: &actions)
        {
            guard next.target == 0 || natives[side][next.target] != nil else {
                if let entry = takeWaiting(of: sender, on: side) {
                    refuse(.noSuchTarget, of: sender, from: side.other, at: now, into: &actions)
                    acknowledge(entry.receipt, on: side.other, into: &actions)
                }
                continue
            }
            guard passPace(of: sender, on: side, at: now, into: &actions) else { return }
            show(next.targetPort, of: sender, on: side, into: &actions)
            lastTag += 1
            let tag = SendTag(lastTag)
            guard let message = queues[side][sender]?.dispatch(as: tag) else { break }
            actions.append(.order(.send(message, tag), on: side))
        }
        guard queues[side][sender]?.isEmpty ?? true else { return }
        if case .draining(let departure, _) = proxy.state {
            leave(sender, departure, on: side, at: now, into: &actions)
            noteProxyDeadline()
        } else if isOperational[side], passGap(of: sender, on: side, into: &actions) {
            hide(uncarriedPorts[side.other], of: sender, on: side, into: &actions)
        }
    }

    /// A message that was given to `side` is ordered, or refused for good.
    mutating func settled(
        _ sender: UInt32,
        _ tag: SendTag,
        refusal: Refusal?,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        // Sides settle the messages of one sender in the order in which they got them.
        guard queues[side][sender]?.outstanding.first?.tag == tag, let sent = takeOutstanding(of: sender, on: side)
        else { return }
        if let refusal {
            refuse(refusal, of: sender, from: side.other, at: now, into: &actions)
        } else {
            counters.carried[side.other] += 1
        }
        acknowledge(sent.entry.receipt, on: side.other, into: &actions)
        dispatch(sender, to: side, at: now, into: &actions)
    }

    /// Fails the outstanding messages of a proxy that is gone. They may have been delivered, so they are not resent.
    mutating func failOutstanding(
        of sender: UInt32,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        while let sent = takeOutstanding(of: sender, on: side) {
            refuse(.proxyLost, of: sender, from: side.other, at: now, into: &actions)
            acknowledge(sent.entry.receipt, on: side.other, into: &actions)
        }
    }

    /// Discards the messages of `sender` that have not been sent yet.
    mutating func discardWaiting(
        of sender: UInt32,
        as refusal: Refusal = .senderGone,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        while let entry = takeWaiting(of: sender, on: side) {
            refuse(refusal, of: sender, from: side.other, at: now, into: &actions)
            acknowledge(entry.receipt, on: side.other, into: &actions)
        }
    }

    /// The node `sender` has no proxy any more.
    mutating func discardQueue(of sender: UInt32, on side: SideID, at now: Instant, into actions: inout [BridgeAction])
    {
        failOutstanding(of: sender, on: side, at: now, into: &actions)
        // A node that came back before its old proxy had left keeps the messages that it has sent since.
        guard natives[side.other][sender] == nil || isStopping else { return }
        discardWaiting(of: sender, on: side, at: now, into: &actions)
        queues[side][sender] = nil
    }

    mutating func takeWaiting(of sender: UInt32, on side: SideID) -> SendQueue.Entry? {
        guard let entry = queues[side][sender]?.takeWaiting() else { return nil }
        queuedBytes[side] -= entry.message.payload.count
        return entry
    }

    private mutating func takeOutstanding(of sender: UInt32, on side: SideID) -> SendQueue.Outstanding? {
        guard let sent = queues[side][sender]?.takeOutstanding() else { return nil }
        queuedBytes[side] -= sent.entry.message.payload.count
        return sent
    }

    /// Acknowledges a message that was waiting for it; one that was acknowledged early is not acknowledged again.
    private mutating func acknowledge(_ receipt: Receipt?, on side: SideID, into actions: inout [BridgeAction]) {
        guard let receipt, unacknowledged[side].remove(receipt) != nil else { return }
        actions.append(.order(.acknowledge(receipt), on: side))
        forgetSettledAcknowledgements()
    }

    mutating func acknowledgeOverdue(at now: Instant, into actions: inout [BridgeAction]) {
        while let pending = acknowledgements.first, pending.deadline <= now {
            _ = acknowledgements.popFirst()
            guard unacknowledged[pending.side].remove(pending.receipt) != nil else { continue }
            counters.acknowledgedEarly[pending.side] += 1
            raise(
                .acknowledgedEarly(side: pending.side, count: counters.acknowledgedEarly[pending.side]),
                at: now,
                into: &actions
            )
            actions.append(.order(.acknowledge(pending.receipt), on: pending.side))
        }
        forgetSettledAcknowledgements()
    }

    private mutating func forgetSettledAcknowledgements() {
        while let pending = acknowledgements.first, !unacknowledged[pending.side].contains(pending.receipt) {
            _ = acknowledgements.popFirst()
        }
    }
}
