import Captures
import TotemWire
import WireFormat

// Dissects the totempg packet in an mcast, and the messages that it completes.
extension TotemDissector {
    /// The process-group packet that starts at `start`, inside the mcast at `position`.
    mutating func dissectPieces(
        _ position: McastPosition,
        _ start: Int,
        _ bytes: UnsafeRawBufferPointer,
        isNew: Bool,
        into result: Dissection
    ) {
        result.upperProtocols.append(ProcessGroupPacket.protocolName)
        guard result.wantsFields || result.wantsCarriedMessages else { return }
        // Swapped out, because delivering a message can re-enter this function.
        var packet = ProcessGroupPacket()
        swap(&packet, &pieces)
        defer { swap(&packet, &pieces) }
        var failure: WireError?
        if result.wantsFields {
            result.tree.markLastFieldAsDissected()
            result.tree.beginProtocol(ProcessGroupPacket.protocolName, at: start)
            var dissector = WireDissector(bytes, offset: start, byteOrder: position.byteOrder, sink: result.tree)
            do throws(WireError) { try packet.visit(&dissector) } catch { failure = error }
            endProtocol(at: dissector.offset, into: result)
        } else {
            var reader = WireReader(bytes, offset: start, byteOrder: position.byteOrder)
            do throws(WireError) { try packet.visit(&reader) } catch { failure = error }
        }
        guard result.wantsCarriedMessages else { return }
        if let failure {
            result.problems.add { $0.append(failure.description) }
            return
        }
        if !packet.lengthsAreSound(in: position.generation), result.content.problem == nil {
            result.problems.add {
                $0.append("the lengths of the messages do not add up to ")
                $0.append(packet.data.count)
                $0.append(" bytes")
            }
            // Daemons drop such a packet, or read past its end (docs/protocol/process-groups.md#reassembly).
            return
        }
        // Earlier generations pad too, but never meet a receiver that objects (docs/protocol/process-groups.md#packet).
        if position.generation == .corosync2, result.content.problem == nil, !packet.lengthsMatchData {
            let padding = packet.messageLengths.reduce(packet.data.count) { $0 - Int($1) }
            result.notes.add {
                $0.append(padding)
                $0.append(padding == 1 ? " byte" : " bytes")
                $0.append(" of padding, for which corosync 2.4.6 drops the packet")
            }
        }
        // The bytes of fragments stay visible, because they may never form a complete message.
        if result.wantsFields, packet.continuation == 0, packet.fragmented == 0 {
            result.tree.markLastFieldAsDissected()
        }
        deliver(packet, position, bytes, isNew: isNew, into: result)
    }

    private mutating func deliver(
        _ packet: ProcessGroupPacket,
        _ position: McastPosition,
        _ bytes: UnsafeRawBufferPointer,
        isNew: Bool,
        into result: Dissection
    ) {
        var start = packet.data.start
        for index in packet.messageLengths.indices {
            let end = start + Int(packet.messageLengths[index])
            let startsHere = index > 0 || packet.continuation == 0
            let endsHere = index < packet.messageLengths.count - 1 || packet.fragmented == 0
            guard end <= bytes.count else {
                // Dissect a truncated message as far as it goes.
                if startsHere, endsHere, start < bytes.count, result.content.problem != nil {
                    let part = UnsafeRawBufferPointer(rebasing: bytes[start...])
                    carried.deliver(part, at: position, index: index, into: result)
                }
                return
            }
            let piece = UnsafeRawBufferPointer(rebasing: bytes[start..<end])
            start = end
            if startsHere, endsHere {
                if isNew || (result.content.problem != nil && !isCopy) {
                    carried.deliver(piece, at: position, index: index, into: result)
                }
            } else if isNew {
                assembler.add(
                    piece,
                    at: position,
                    continuation: startsHere ? 0 : packet.continuation,
                    fragmented: endsHere ? 0 : packet.fragmented,
                    startsHere: startsHere,
                    endsHere: endsHere,
                    rings: rings
                )
                if endsHere { deliverWhole(after: position, into: result) }
            }
        }
        if isNew { deliverWhole(after: position, into: result) }
    }

    /// Delivers the messages that the mcast at `position` has completed.
    mutating func deliverWhole(after position: McastPosition, into result: Dissection) {
        assembler.join(after: position, rings: rings)
        while assembler.removeCompleteMessage({ position, message in
            carried.deliver(message, at: position, index: 0, into: result)
        }) {}
    }
}
