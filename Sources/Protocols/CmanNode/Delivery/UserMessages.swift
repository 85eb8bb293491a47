import CmanWire
import EngineKit
import WireFormat

/// Application messages (docs/protocol/cman.md#user-messages).
extension CmanNode {
    /// The longest payload that a receiver reads (docs/protocol/cman.md#sizes).
    public static let maximumPayload = 1480

    /// Payload sizes that arrive damaged at the kernel module of 2005, or crash it (docs/protocol/cman.md#sizes).
    public static let unsafePayloads = 731...1460

    /// Sends an application message to port `to` of `node`, or of all other members if `node` is 0.
    ///
    /// The message is sent once all earlier ones are acknowledged. Above port 9 it also waits until the cluster is
    /// quorate and no transition is under way. `CmanEvent.sent` or `sendFailed` reports the result. A message to this
    /// node is delivered immediately.
    ///
    /// The profile `ringbridge` refuses `unsafePayloads` as `tooLarge`, unless `CmanConfiguration.allowsUnsafeSizes` is
    /// set.
    public mutating func send(
        _ payload: UnsafeRawBufferPointer,
        from sourcePort: UInt8,
        to port: UInt8,
        node: UInt32,
        at now: Instant,
        into effects: inout CmanEffects
    ) throws(CmanSendError) -> CmanTag {
        guard payload.count <= Self.maximumPayload else { throw .tooLarge(payload.count) }
        let isLocal = node == id && id != 0
        let isRestricted = configuration.profile == .ringbridge && !configuration.allowsUnsafeSizes && !isLocal
        if isRestricted, Self.unsafePayloads.contains(payload.count) { throw .tooLarge(payload.count) }
        return try send(payload, from: sourcePort, to: port, node: node, flags: [], at: now, into: &effects)
    }

    /// The variant for replaying captures. It accepts the application's flags, and the full length that the original
    /// allows, which receivers truncate. `number` is for `resume`.
    package mutating func send(
        _ payload: UnsafeRawBufferPointer,
        from sourcePort: UInt8,
        to port: UInt8,
        node: UInt32,
        flags: CmanFlags,
        lowestPort: UInt8 = CmanPort.serviceManager + 1,
        as number: UInt16? = nil,
        at now: Instant,
        into effects: inout CmanEffects
    ) throws(CmanSendError) -> CmanTag {
        self.now = now
        guard role.takesPart, id != 0 else { throw .notMember }
        guard port >= lowestPort else { throw .reservedPort(port) }
        guard payload.count <= 1500 else { throw .tooLarge(payload.count) }
        let target: MessageTarget
        if node == 0 {
            target = .everyone
        } else {
            guard let index = table.index(ofID: node), table[index].state == .member else { throw .noSuchNode(node) }
            target = .node(node)
        }
        let tag = makeTag()
        if node == id {
            deliverToItself(payload, from: sourcePort, to: port, tag: tag, into: &effects)
            return tag
        }
        let slot = slots.allocate()
        slots.withMutableBytes(slot) {
            UnsafeMutableRawBufferPointer(rebasing: $0[CmanHeader.size..<CmanHeader.size + payload.count]).copyMemory(
                from: payload
            )
        }
        let message = OutgoingMessage(
            slot: slot,
            length: CmanHeader.size + payload.count,
            targetPort: port,
            sourcePort: sourcePort,
            flags: flags,
            target: target,
            tag: tag,
            needsProof: sharedLink != nil
        )
        let mustWait = port > CmanPort.highestProtected && isBlocked
        if outstanding == nil, number != nil {
            launch(message, as: number, into: &effects)
        } else if outstanding == nil, !mustWait {
            _ = sendOrQueue(message, into: &effects)
        } else if !queues.append(message) {
            slots.release(slot)
            throw .queueFull
        }
        return tag
    }

    private mutating func deliverToItself(
        _ payload: UnsafeRawBufferPointer,
        from sourcePort: UInt8,
        to port: UInt8,
        tag: CmanTag,
        into effects: inout CmanEffects
    ) {
        if ports.contains(port) {
            let message = CmanUserMessage(
                source: id,
                target: id,
                sourcePort: sourcePort,
                targetPort: port,
                sequence: 0,
                payload: effects.keep(payload),
                heldAcknowledgement: nil
            )
            effects.report(.message(message))
        }
        effects.report(.sent(tag))
    }

    mutating func makeTag() -> CmanTag {
        nextTag += 1
        return CmanTag(nextTag)
    }
}
