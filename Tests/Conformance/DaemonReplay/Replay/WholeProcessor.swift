import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// A processor with its services: only the actions of clients and administrators are taken from the capture.
struct WholeProcessor: ReplayedProcessor {
    private var processor: ClusterProcessor
    private var effects = ProcessorEffects()

    init(of generation: TotemGeneration, _ configuration: TotemReplayedConfiguration) {
        processor = ClusterProcessor(of: generation, configuration: configuration.processor, seed: 0)
        if let sequence = configuration.firstRing { processor.rememberFirstRing(sequence) }
    }

    var totem: any TotemProcessor {
        _read { yield processor.totem[0] }
        _modify { yield &processor.totem[0] }
    }

    var nextDeadline: Instant? { mutating get { processor.nextDeadline } }

    mutating func prepare(for message: TotemLocalMessage) {
        guard message.kind == .cman(.barrier), needs(message) else { return }
        message.payload.withUnsafeBytes { bytes in
            if case .barrier(let barrier)? = order(bytes)?.body { register(barrier) }
        }
    }

    mutating func start(at now: Instant) { processor.start(at: now, into: &effects) }

    mutating func leave(at now: Instant) { processor.leaveAtOnce(at: now, into: &effects) }

    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        _ arrival: Arrival,
        at now: Instant
    ) {
        processor.receive(datagram, from: source, arrival: arrival, at: now, into: &effects)
    }

    mutating func advance(to now: Instant) { processor.advance(to: now, into: &effects) }

    mutating func awaitToken(at now: Instant) { processor.awaitToken(at: now, into: &effects) }

    var needsEverything: Bool { false }

    mutating func giveUnseen(at now: Instant) {
        // The contents of the client's message are unknown.
        withUnsafeBytes(of: UInt8(0)) { processor.send($0, of: .services, at: now, into: &effects) }
    }

    func needs(_ message: TotemLocalMessage) -> Bool { !(message.kind?.isOfServices(message.payload) ?? false) }

    mutating func give(_ message: TotemLocalMessage, at now: Instant) {
        let named = message.group.withUnsafeBytes { ServiceGroup(name: $0) }
        guard let group = processor.generation == .totem2005 ? .cman : named else { return }
        message.payload.withUnsafeBytes { bytes in
            switch message.kind {
            case .cpgProcessJoin:
                guard let join = try? CPGProcessJoin(reading: bytes) else { return }
                processor.join(group: join.change.groupName.description, pid: join.change.pid, at: now, into: &effects)
            case .cpgProcessLeave:
                guard let leave = try? CPGProcessLeave(reading: bytes) else { return }
                let reason = CPGReason(rawValue: leave.change.reason) ?? .leave
                processor.leave(
                    group: leave.change.groupName.description,
                    pid: leave.change.pid,
                    reason: reason,
                    at: now,
                    into: &effects
                )
            case .cpgMulticast:
                guard let message = try? CPGMulticast(reading: bytes) else { return }
                let content = UnsafeRawBufferPointer(rebasing: bytes[message.content.range])
                try? processor.send(
                    content,
                    group: message.groupName.description,
                    from: message.pid,
                    at: now,
                    into: &effects
                )
            case .cman:
                if let order = order(bytes) { carryOut(order, bytes, at: now) }
            default:
                processor.send(bytes, of: group, at: now, into: &effects)
            }
        }
    }

    private func order(_ bytes: UnsafeRawBufferPointer) -> CmanOnTotemMessage? {
        let message = try? ServiceMessage(reading: bytes, in: .cman, of: processor.generation, byteOrder: .little)
        return if case .cman(let order)? = message?.body { order } else { nil }
    }

    /// Registers a barrier as the captured application did, and returns its name. Its messages do not carry the node
    /// count; the application uses a name that ends in 0 for all members.
    @discardableResult
    private mutating func register(_ barrier: CmanOnTotemBarrier) -> String {
        let name = String(
            decoding: (0..<33).prefix { barrier.name.bytes[$0] != 0 }.map { barrier.name.bytes[$0] },
            as: UTF8.self
        )
        processor.register(barrier: name, nodes: name.hasSuffix("0") ? 0 : 3)
        return name
    }

    /// Repeats the local action of an application or administrator that caused this cman message.
    private mutating func carryOut(_ order: CmanOnTotemMessage, _ bytes: UnsafeRawBufferPointer, at now: Instant) {
        let target = UInt32(clamping: order.header.tgtid)
        switch order.body {
        case .portOpened(let port): processor.open(port: port.port, at: now, into: &effects)
        case .portClosed(let port): processor.close(port: port.port, at: now, into: &effects)
        case .portEnquiry: _ = processor.isListening(target, port: 1, at: now, into: &effects)
        case .barrier(let barrier): processor.wait(barrier: register(barrier), at: now, into: &effects)
        case .killNode(let kill): processor.cmanKill(UInt32(clamping: kill.nodeID), at: now, into: &effects)
        case .leave: processor.send(bytes, of: .cman, at: now, into: &effects)
        case .reconfigure(let change) where change.param == CmanOnTotemReconfigure.Parameter.expectedVotes.rawValue:
            processor.cmanReconfigure(expectedVotes: change.value, at: now, into: &effects)
        case .reconfigure(let change):
            processor.cmanReconfigure(votes: change.value, of: UInt32(clamping: change.nodeID), at: now, into: &effects)
        case .data(let range):
            let payload = UnsafeRawBufferPointer(rebasing: bytes[range.range])
            try? processor.send(
                payload,
                to: target,
                port: order.header.tgtport,
                from: order.header.srcport,
                at: now,
                into: &effects
            )
        default: break
        }
    }

    mutating func takeTransmissions() -> [(bytes: [UInt8], destination: TotemDestination)] {
        defer { effects.removeAll() }
        return effects.effects.compactMap { effect in
            guard case .transmit(let range, let destination) = effect else { return nil }
            return (effects.bytes(range), destination)
        }
    }
}

extension ServiceMessageKind {
    /// Whether a service sends this message on its own behalf, not for a client or administrator. `payload` is the
    /// whole message.
    fileprivate func isOfServices(_ payload: [UInt8]) -> Bool {
        switch self {
        case .syncBarrier, .syncServiceBuild, .syncv2Barrier, .syncv2ServiceBuild, .syncv2MembershipDetermine,
            .cmapMulticast, .cpgDownList,
            .cpgDownListOld, .cpgJoinList, .voteQuorumNodeInfo, .clmNodeJoin, .evt(.channelCommand),
            .ckpt(.syncCheckpoint):
            return true
        case .cman(.transition), .cman(.portStatus), .cman(.fenceStatus), .cman(.joinRequest), .cman(.joinConfirmation):
            return true
        case .cman(.barrier), .cman(.killNode):
            // Both applications and cman itself send these two messages.
            let message = payload.withUnsafeBytes {
                try? ServiceMessage(reading: $0, in: .cman, of: .openais080, byteOrder: .little)
            }
            guard case .cman(let order)? = message?.body else { return false }
            return switch order.body {
            case .barrier(let barrier): barrier.subcmd != CmanOnTotemBarrier.Operation.wait.rawValue
            case .killNode(let kill): kill.reason != CmanOnTotemKill.Reason.cmanTool.rawValue
            default: false
            }
        default: return false
        }
    }
}
