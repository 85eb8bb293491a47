import CmanWire
import EngineKit
import WireFormat

/// Sending: one sequence counter for all messages, and a window of one for reliable ones
/// (docs/protocol/cman.md#acknowledgements).
extension CmanNode {
    /// A header without a sequence number, which is assigned on transmission.
    private func header(port: UInt8, sourcePort: UInt8, flags: CmanFlags) -> CmanHeader {
        var header = CmanHeader()
        header.targetPort = port
        header.sourcePort = sourcePort
        header.cluster = clusterNumber
        header.flags = flags
        return header
    }

    /// Sends a protocol message, or queues it when it is to be acknowledged and another one is outstanding. Returns
    /// false when it was dropped, because the queue is full.
    @discardableResult
    mutating func send(
        _ body: CmanBody,
        to target: MessageTarget,
        flags: CmanFlags = [],
        sourcePort: UInt8? = nil,
        isLivenessProbe: Bool = false,
        expiry: MessageExpiry? = nil,
        needsProof: Bool = false,
        into effects: inout CmanEffects
    ) -> Bool {
        guard let kind = body.kind else { return false }
        let slot = flags.contains(.noAck) ? scratchSlot : slots.allocate()
        var packet = CmanPacket()
        packet.header = header(port: kind.port, sourcePort: sourcePort ?? kind.port, flags: flags)
        packet.body = body
        let length = slots.withMutableBytes(slot) { buffer -> Int? in
            do throws(WireError) { return try packet.write(into: buffer) } catch { return nil }
        }
        guard let length else {
            // Only a node list could exceed a slot, and those are split beforehand.
            if slot != scratchSlot { slots.release(slot) }
            return false
        }
        let message = OutgoingMessage(
            slot: slot,
            length: length,
            targetPort: kind.port,
            sourcePort: sourcePort ?? kind.port,
            flags: flags,
            target: target,
            tag: nil,
            isLivenessProbe: isLivenessProbe,
            blocksThread: blocksThread(body),
            isDirect: target == .everyone ? avoidsGroup(body) : goesDirectly(body),
            expiry: expiry ?? self.expiry(of: body),
            isAwaited: !flags.contains(.noAck) && kind != .listenReq && kind != .portClosed,
            needsProof: needsProof || rules.provesMembership && (kind == .reconfig || kind == .portClosed),
            isReconfig: kind == .reconfig
        )
        guard flags.contains(.noAck) else { return sendOrQueue(message, into: &effects) }
        launch(message, into: &effects)
        return true
    }

    /// Whether messages to ports above 9 have to wait.
    var isBlocked: Bool { role.isInTransition || !quorumNow.isQuorate }

    /// Sends a reliable message or queues it; false when the queue is full and the message is dropped.
    mutating func sendOrQueue(_ message: OutgoingMessage, into effects: inout CmanEffects) -> Bool {
        if message.isAwaited { awaitedMessages += 1 }
        let mustWait = message.targetPort > CmanPort.highestProtected && isBlocked
        if outstanding == nil, !mustWait {
            var message = message
            let isBarrier = slots.withBytes(message.slot, count: message.length) {
                message.targetPort == CmanPort.protocol && $0[CmanHeader.size] == CmanMessageKind.barrier.command
            }
            if message.targetPort == CmanPort.protocol,
                isBarrier ? rules.marksImmediateBarriers : rules.marksImmediateMessages
            {
                message.flags.insert(.dontWait)
            }
            launchInOrder(message, into: &effects)
            return true
        }
        guard queues.append(message) else {
            release(message)
            effects.report(
                .refused(
                    .unexpected(message: "queue", detail: "full, a message is dropped", from: configuration.ownEndpoint)
                )
            )
            return false
        }
        return true
    }

    /// Sends queued messages while none is outstanding.
    mutating func sendQueued(ofPrograms: Bool = true, into effects: inout CmanEffects) {
        while outstanding == nil, ofPrograms, !role.isInTransition,
            let message = queues.takePostponed(isBlocked: isBlocked)
        {
            launch(message, into: &effects)
        }
        while outstanding == nil, let message = queues.takeNext(isBlocked: isBlocked || !ofPrograms) {
            if hasExpired(message) { complete(message, into: &effects) } else { launchInOrder(message, into: &effects) }
        }
    }

    private mutating func launchInOrder(_ message: OutgoingMessage, into effects: inout CmanEffects) {
        guard !queues.postponed.isEmpty, message.tag != nil || message.isPortClosed else {
            return launch(message, into: &effects)
        }
        queues.postpone(message, asFirst: false)
    }

    /// A member would discard a message with the number of its last one as a copy, however much later it came
    /// (cnxman.c:860-869@cman-kernel). A proxy therefore skips those numbers.
    private mutating func advanceSequence() {
        repeat {
            sequence = max(1, sequence &+ 1)
        } while sharedLink != nil && table.records.indices.contains(where: { table[$0].lastSent == sequence })
    }

    /// Numbers a message and puts it on the wire. With a `number`, the members may already have it under that number.
    mutating func launch(_ message: OutgoingMessage, as number: UInt16? = nil, into effects: inout CmanEffects) {
        if let number { sequence = number } else { advanceSequence() }
        var header = header(port: message.targetPort, sourcePort: message.sourcePort, flags: message.flags)
        header.sequence = sequence
        header.sourceID = Int32(bitPattern: id)
        switch message.target {
        case .everyone:
            header.flags.insert(.multicast)
        case .node(let node):
            header.targetID = Int32(bitPattern: node)
            if let index = table.index(ofID: node), rules.repeatsAcknowledgements || !table[index].isAnswered {
                header.acknowledgement = table[index].lastAcknowledgeable
            }
        case .address: break
        }
        writeHeader(header, slot: message.slot)
        let isForEach = message.goesToEachMember
        let isWithheld = !isForEach && message.needsProof && needsProofs && !proof.holds(at: now)
        if !isWithheld, !isForEach, number == nil { transmit(message, into: &effects) }
        guard !message.flags.contains(.noAck) else {
            if message.slot != scratchSlot { slots.release(message.slot) }
            return
        }
        let expected = markReceivers(of: message)
        guard expected > 0 else {
            complete(message, into: &effects)
            return
        }
        header.flags.remove(.replyExpected)
        writeHeader(header, slot: message.slot)
        outstanding = OutstandingMessage(
            message: message,
            sequence: sequence,
            expected: expected,
            launched: now,
            view: viewSummary
        )
        timers[.retransmit] = now + copyInterval
        if number != nil, let outstanding {
            repeatWithProof(outstanding, into: &effects)
        } else if isForEach {
            transmitToEachMember(message, into: &effects)
        } else if isWithheld {
            outstanding?.isWithheld = true
            askForHello(owing: sequence, into: &effects)
        }
    }

    /// Sends a ping, and returns the sequence number that its acknowledgements will carry. The ping is an unsolicited
    /// LISTENRESP without the MULTICAST flag, so every receiver acknowledges it and does nothing else, whether or not
    /// either node is a member (cnxman.c:607-621, 887-893@cman-kernel). It is not retransmitted. Receivers forget this
    /// node's last message, so none may be outstanding.
    package mutating func ping(into effects: inout CmanEffects) -> UInt16 {
        // Skip ahead, so that the previous ping does not count as a late copy if it is reordered.
        sequence = max(1, sequence &+ Self.lateCopyWindow &+ 1)
        var packet = CmanPacket()
        packet.header = header(port: CmanPort.protocol, sourcePort: CmanPort.protocol, flags: [])
        packet.header.sequence = sequence
        packet.header.sourceID = Int32(bitPattern: id)
        packet.body = .listenResp(CmanListenQuery())
        if let bytes = keep(&packet, in: &effects) {
            for interface in configuration.addresses.indices {
                effects.transmit(bytes, to: .group(interface: interface))
            }
        }
        return sequence
    }

    /// Writes a packet that is not retransmitted into the store of `effects`.
    mutating func keep(_ packet: inout CmanPacket, in effects: inout CmanEffects) -> ByteRange? {
        slots.withMutableBytes(scratchSlot) { buffer -> ByteRange? in
            do throws(WireError) {
                let length = try packet.write(into: buffer)
                return effects.keep(UnsafeRawBufferPointer(rebasing: buffer[..<length]))
            } catch {
                return nil
            }
        }
    }

    /// Time between two copies of a message.
    private var copyInterval: Interval { configuration.timers.retransmit / Int64(rules.copiesPerInterval) }

    /// The number of retransmissions before silent nodes are declared dead. One more interval follows the last.
    private var copyLimit: Int { (configuration.timers.maxRetries + 1) * rules.copiesPerInterval - 1 }

    private mutating func writeHeader(_ header: CmanHeader, slot: Int) {
        var header = header
        slots.withMutableBytes(slot) { buffer in
            var writer = WireWriter(buffer)
            // A slot is always larger than a header.
            do throws(WireError) { try header.visit(&writer) } catch {}
        }
    }

    /// Sends a message to the address of the node at `index`, regardless of the target in its header.
    func transmit(_ message: OutgoingMessage, to index: Int, into effects: inout CmanEffects) {
        let endpoints = table[index].endpoints
        guard !endpoints.isEmpty else { return }
        let interface = currentInterface % endpoints.count
        let bytes = slots.withBytes(message.slot, count: message.length) { effects.keep($0) }
        effects.transmit(bytes, to: .endpoint(endpoints[interface], interface: interface))
    }

    func transmit(_ message: OutgoingMessage, into effects: inout CmanEffects) {
        if message.isDirect, case .node(let node) = message.target {
            if let index = table.index(ofID: node) { transmit(message, to: index, into: &effects) }
            return
        }
        let bytes = slots.withBytes(message.slot, count: message.length) { effects.keep($0) }
        switch message.target {
        case .address(let endpoint):
            for interface in configuration.addresses.indices {
                effects.transmit(bytes, to: .endpoint(endpoint, interface: interface))
            }
        case .everyone where message.flags.contains(.allInterfaces):
            for interface in configuration.addresses.indices {
                effects.transmit(bytes, to: .group(interface: interface))
            }
        case .everyone, .node:
            effects.transmit(bytes, to: .group(interface: currentInterface))
        }
    }

    /// Marks the nodes that must acknowledge the message just numbered, and returns their count.
    private mutating func markReceivers(of message: OutgoingMessage) -> Int {
        switch message.target {
        case .everyone:
            var count = 0
            for index in table.records.indices where table[index].state == .member && !table[index].isSelf {
                if isExcused(table[index].id, from: message) { continue }
                if case .withRollCall = message.expiry, !hasOwnLink(table[index].id) { continue }
                table[index].lastSent = sequence
                count += 1
            }
            return count
        case .node(let node):
            guard let index = table.index(ofID: node) else { return rules.forgetsDeadNodes ? 0 : 1 }
            if rules.forgetsDeadNodes && table[index].state == .dead || isExcused(node, from: message) { return 0 }
            table[index].lastSent = sequence
            return 1
        case .address:
            return 1
        }
    }

    /// Called when all remaining recipients have acknowledged a message.
    mutating func complete(_ message: OutgoingMessage, into effects: inout CmanEffects) {
        release(message)
        if let tag = message.tag { effects.report(.sent(tag)) }
        if case .withRollCall(let node) = message.expiry { noteRollCallAnswered(for: node) }
    }

    private mutating func release(_ message: OutgoingMessage) {
        slots.release(message.slot)
        if message.isAwaited { awaitedMessages -= 1 }
    }

    // MARK: Missing acknowledgements

    mutating func retransmissionIsDue(into effects: inout CmanEffects) {
        guard var current = outstanding else { return }
        current.retries += 1
        let needsProof = current.message.needsProof && needsProofs
        if sharedLink != nil {
            // Members give no proof during a transition, which in turn waits for the answers behind this message. A
            // second PORTCLOSED does no harm, but data can take another number only if nobody has got it.
            if role.isInTransition, current.isWithheld || current.message.isPortClosed {
                outstanding = nil
                return queues.postpone(current.message, asFirst: true)
            }
            guard persists(with: current, into: &effects) else { return }
        } else if needsProof {
            // The members may only have dropped this node, and would obey its NODEDOWN. A dead one misses its HELLOs.
            guard now - current.launched < configuration.timers.deadNode + configuration.timers.hello else {
                outstanding = nil
                return complete(current.message, into: &effects)
            }
        } else if current.retries > copyLimit {
            return giveUpWaiting(for: current, into: &effects)
        }
        outstanding = current
        // The interface may have failed, so each retransmission uses the next one. It goes to the group even if the
        // first transmission did not.
        currentInterface = (currentInterface + 1) % max(1, configuration.addresses.count)
        timers[.retransmit] = now + copyInterval
        if needsProof { return repeatWithProof(current, into: &effects) }
        if current.message.isDirect { return transmit(current.message, into: &effects) }
        let bytes = slots.withBytes(current.message.slot, count: current.message.length) { effects.keep($0) }
        effects.transmit(bytes, to: .group(interface: currentInterface))
    }

    /// Declares the nodes dead that did not acknowledge.
    private mutating func giveUpWaiting(for current: OutstandingMessage, into effects: inout CmanEffects) {
        outstanding = nil
        guard !current.message.isLivenessProbe else {
            livenessProbeEnded(current.message.target, isAnswered: false)
            complete(current.message, into: &effects)
            return
        }
        var silent: [UInt32] = []
        for index in table.positions(newestFirst: rules.listsNewestFirst) {
            let record = table[index]
            guard record.state != .dead, !record.isSelf, record.lastAcknowledged != record.lastSent else { continue }
            if rules.checksAcknowledgements, record.lastSent != current.sequence { continue }
            table[index].leaveReason = CmanLeaveReason.noResponse.rawValue
            silent.append(record.id)
        }
        complete(current.message, into: &effects)
        if rules.sendsQueuedBeforeDeaths { sendQueued(into: &effects) }
        for node in silent { nodeDied(node, into: &effects) }
    }

    /// Drops all pending messages when the node leaves.
    mutating func discardOutgoing(into effects: inout CmanEffects) {
        timers[.retransmit] = nil
        if let current = outstanding {
            outstanding = nil
            fail(current.message, into: &effects)
        }
        while let message = queues.takePostponed(isBlocked: false) ?? queues.takeNext(isBlocked: false) {
            fail(message, into: &effects)
        }
    }

    private mutating func fail(_ message: OutgoingMessage, into effects: inout CmanEffects) {
        release(message)
        if let tag = message.tag { effects.report(.sendFailed(tag, .notMember)) }
    }
}

extension CmanConfiguration {
    /// The address that identifies this node in events.
    var ownEndpoint: Endpoint { addresses.first ?? Endpoint(IPAddress(ipv4: 0), 0) }
}
