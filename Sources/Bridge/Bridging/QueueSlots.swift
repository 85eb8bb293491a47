import EngineKit

/// What a side has done with a proxy's outstanding messages, as far as a successor needs to know.
package enum Custody: Sendable, Hashable {
    /// The side keeps the messages up to this one for the successor itself.
    case packed(upTo: SendTag)
    /// The members may have this message, under that sequence number.
    case numbered(SendTag, UInt16)
}

/// One position of a sender's queue, as a successor needs it. The closes come first, then the gap, then the message.
package struct QueueSlot: Sendable, Hashable {
    package var position = 0
    package var closes = PortMask()
    package var gap = PortMask()
    package var message: SideMessage?
    /// Whether messages may be missing before this one. It can stay true after the doubt is dismissed.
    package var isInDoubt = false
    package var arrival = Instant.zero
    /// See `SendQueue.Entry.stall`.
    package var stall: ClosedRange<Instant>?
    /// See `Custody.numbered`.
    package var sequence: UInt16?

    package init() {}

    package var isEmpty: Bool { message == nil && closes.isEmpty && gap.isEmpty }
}

extension SendQueue {
    fileprivate mutating func note(_ new: Custody) {
        guard new != custody else { return }
        let old = custody
        custody = new
        for offset in 0..<outstanding.count {
            guard let sent = outstanding[offset], Self.state(of: sent, in: old) != Self.state(of: sent, in: new)
            else { continue }
            noteChange(at: sent.position)
        }
    }

    private static func state(of sent: Outstanding, in custody: Custody?) -> (isPacked: Bool, sequence: UInt16?) {
        switch custody {
        case .packed(let last): (sent.tag.number <= last.number, nil)
        case .numbered(sent.tag, let sequence): (false, sequence)
        case .numbered, nil: (false, nil)
        }
    }

    private var occupiedPositions: [Int] {
        (0..<outstanding.count).compactMap { outstanding[$0]?.position } + (position..<end) + gaps.keys
            + (0..<closes.count).compactMap { closes[$0]?.position }
    }

    /// Calls `body` with each slot that has changed since the last call, or with every slot.
    fileprivate mutating func takeChanges(all: Bool, _ body: (QueueSlot) -> Void) {
        if all { changes = occupiedPositions }
        changes?.sort()
        var last: Int?
        for position in changes ?? [] where position != last {
            last = position
            body(slot(at: position))
        }
        changes?.removeAll(keepingCapacity: true)
    }

    private func slot(at place: Int) -> QueueSlot {
        var slot = QueueSlot()
        slot.position = place
        if let ports = gaps[place] { slot.gap = PortMask(ports) }
        var offset = closes.offset(ofFirst: { $0.position >= place })
        while let close = closes[offset], close.position == place {
            slot.closes.insert(close.port)
            offset += 1
        }
        slot.isInDoubt = doubts.contains(place)
        var entry = waiting[place - position]
        if let sent = outstanding[outstanding.offset(ofFirst: { $0.position >= place })], sent.position == place {
            let state = Self.state(of: sent, in: custody)
            if !state.isPacked { entry = sent.entry }
            slot.sequence = state.sequence
        }
        if let entry { (slot.message, slot.arrival, slot.stall) = (entry.message, entry.arrival, entry.stall) }
        return slot
    }
}

/// The queues, for a successor and from a predecessor (docs/internals/bridge-design.md#continuing-the-messages).
extension Bridge {
    /// Call it before `takeChanges`.
    package mutating func note(_ custody: Custody, of sender: UInt32, on side: SideID) {
        queues[side][sender]?.note(custody)
    }

    package func hasQueue(of sender: UInt32, on side: SideID) -> Bool { queues[side][sender] != nil }

    /// Calls `body` with each slot that has changed since the last call. For a new queue, or with `all`, it first gets
    /// nil, which voids the sender's earlier slots.
    package mutating func takeChanges(on side: SideID, all: Bool, _ body: (_ sender: UInt32, QueueSlot?) -> Void) {
        var index = queues[side].startIndex
        while index != queues[side].endIndex {
            let sender = queues[side].keys[index]
            let isNew = all || queues[side].values[index].changes == nil
            if isNew { body(sender, nil) }
            queues[side].values[index].takeChanges(all: isNew) { body(sender, $0) }
            index = queues[side].index(after: index)
        }
    }

    /// The ports with messages that wait for a listener on `side`. Those have no slot.
    package func heldPorts(on side: SideID) -> PortMask {
        var ports = PortMask()
        for queue in queues[side].values where queue.held.count > 0 { ports.formUnion(PortMask(queue.held.ports)) }
        return ports
    }

    /// Queues what the previous process had for `side`. It is sent only if the proxy has `continued`. Returns the
    /// message that the side has to repeat under its sequence number.
    package mutating func inherit(
        _ slots: [QueueSlot],
        held: PortMask,
        of sender: UInt32,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) -> (message: SideMessage, tag: SendTag, sequence: UInt16)? {
        guard natives[side.other][sender] != nil, !slots.isEmpty || !held.isEmpty else { return nil }
        var inFlight: (message: SideMessage, tag: SendTag, sequence: UInt16)?
        queues[side][sender, default: SendQueue()].endOfInherited = 0
        for slot in slots {
            for port in slot.closes.isEmpty ? [] : slot.closes.ports.sorted() {
                queues[side][sender]?.appendClose(of: port)
            }
            if !slot.gap.isEmpty { interrupt(sender, ports: slot.gap.ports, from: side.other, at: now, into: &actions) }
            guard let message = slot.message else { continue }
            // The configuration may have changed. A copy can only be repeated before any other message.
            let isLate = slot.sequence != nil && queues[side][sender]?.isEmpty == false
            if let refusal = isLate ? .proxyLost : refusal(of: message, from: side.other) {
                refuse(refusal, of: sender, from: side.other, at: now, into: &actions)
                interrupt(sender, ports: [message.targetPort], from: side.other, at: now, into: &actions)
                continue
            }
            if slot.isInDoubt { queues[side][sender]?.appendDoubt() }
            queuedBytes[side] += message.payload.count
            queues[side][sender]?.append(.init(message: message, arrival: min(slot.arrival, now), stall: slot.stall))
            guard let sequence = slot.sequence else { continue }
            lastTag += 1
            _ = queues[side][sender]?.dispatch(as: SendTag(lastTag))
            note(.numbered(SendTag(lastTag), sequence), of: sender, on: side)
            inFlight = (message, SendTag(lastTag), sequence)
        }
        if !held.isEmpty { interrupt(sender, ports: held.ports, from: side.other, at: now, into: &actions) }
        let end = queues[side][sender]?.end
        queues[side][sender]?.endOfInherited = end
        return inFlight
    }

    /// The programs of `side` have seen the proxy of `sender` leave, so its earlier messages would come too late.
    mutating func discardInherited(
        of sender: UInt32,
        on side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        guard let end = queues[side][sender]?.endOfInherited.take() else { return }
        failOutstanding(of: sender, on: side, at: now, into: &actions)
        while queues[side][sender]?.position ?? end < end, takeWaiting(of: sender, on: side) != nil {
            refuse(.proxyLost, of: sender, from: side.other, at: now, into: &actions)
        }
    }
}
