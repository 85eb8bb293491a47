import CmanWire
import TotemWire
import WireFormat

/// Dissects complete messages of the process groups.
struct CarriedMessageDissector {
    let layouts = CarriedMessageLayouts.standard
    private let pacemaker = PacemakerDissector()

    /// Dissects a process-group message whose last byte is in message `index` of the packet at `position`. A truncated
    /// message is dissected as far as it goes.
    func deliver(
        _ message: UnsafeRawBufferPointer,
        at position: McastPosition,
        index: Int,
        into result: Dissection
    ) {
        let first = result.tree.nodes.count
        var carried = CarriedMessage(
            message: "totempg.message",
            sender: position.sender,
            order: DeliveryOrder(ring: position.ring.id, sequence: position.sequence, index: index),
            nodes: first..<first,
            contentNodes: first..<first
        )
        if position.generation == .totem2005 {
            // This generation has no process groups, so every message is cman's, and only cman has node ids
            // (docs/protocol/cman-on-totem.md#the-first-cman).
            dissect(message, in: .cman, position, &carried, into: result)
        } else if let (group, content) = dissectGroupHeader(of: message, position.byteOrder, into: result) {
            dissect(
                UnsafeRawBufferPointer(rebasing: message[content.range]),
                in: group,
                position,
                &carried,
                into: result
            )
        } else {
            carried.contentNodes = first..<result.tree.nodes.count
        }
        carried.nodes = first..<result.tree.nodes.count
        result.carries.append(consume carried)
    }

    /// The destination group of a message, and the location of its content; nil for application groups.
    private func dissectGroupHeader(
        of message: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        into result: Dissection
    ) -> (ServiceGroup, ByteRange)? {
        result.tree.beginBytes(message)
        result.tree.beginProtocol(GroupHeader.protocolName, at: 0)
        // Swapping the header out and back reuses its memory.
        var header = GroupHeader()
        swap(&header, &result.groupHeader)
        defer { swap(&header, &result.groupHeader) }
        var dissector = WireDissector(message, byteOrder: byteOrder, sink: result.tree)
        defer { result.tree.endProtocol(at: dissector.offset) }
        do throws(WireError) {
            try header.visit(&dissector)
        } catch {
            result.problems.add { $0.append(error.description) }
            return nil
        }
        guard let group = header.names.first?.withUnsafeBytes({ ServiceGroup(name: $0) }) else { return nil }
        result.tree.markLastFieldAsDissected()
        return (group, header.message)
    }

    /// Dissects a message that was sent to `group`.
    private func dissect(
        _ content: UnsafeRawBufferPointer,
        in group: ServiceGroup,
        _ position: McastPosition,
        _ carried: inout CarriedMessage,
        into result: Dissection
    ) {
        let first = result.tree.nodes.count
        defer { carried.contentNodes = first..<result.tree.nodes.count }
        result.tree.beginBytes(content)
        var dissector = WireDissector(content, byteOrder: position.byteOrder, sink: result.tree)
        let bytes = ServiceMessageBytes(content, of: position.generation, byteOrder: position.byteOrder)
        carried.message = group.unknownMessageName
        let row: Int?
        do throws(WireError) { row = try layouts.index.row(of: bytes, in: group) } catch {
            // The message ends inside the header that identifies it.
            result.tree.beginProtocol(group.protocolName, at: 0)
            var header = ServiceHeader(of: position.generation)
            try? dissector.structure("header", &header)
            result.tree.endProtocol(at: dissector.offset)
            result.problems.add { $0.append(error.description) }
            return
        }
        do throws(WireError) {
            if let row {
                try dissect(bytes, row: row, &dissector, &carried, into: result)
                dissectProgram(in: content, carried.kind, position, into: result)
            } else {
                try dissectUnknown(bytes, in: group, &dissector, into: result)
            }
            if position.generation == .totem2005 { carried.sender = try sender(of: bytes) ?? carried.sender }
            if result.interest.contains(.payloads) { result.payloads.add(carried, content, position) }
        } catch {
            result.problems.add { $0.append(error.description) }
        }
    }

    /// The node id that the cman of 2005 gives the sender, which Totem knew only by address; nil until it has one.
    private func sender(of bytes: ServiceMessageBytes) throws(WireError) -> UInt32? {
        var header = CmanOnTotemHeader()
        var reader = WireReader(bytes.payload, byteOrder: bytes.byteOrder)
        try header.visit(&reader)
        return header.srcid > 0 ? UInt32(header.srcid) : nil
    }

    /// Dissects a message that has a row in the table.
    private func dissect(
        _ bytes: ServiceMessageBytes,
        row index: Int,
        _ dissector: inout WireDissector<FieldTree>,
        _ carried: inout CarriedMessage,
        into result: Dissection
    ) throws(WireError) {
        let row = layouts.index.rows[index]
        carried.row = row
        carried.kind = row.kind
        carried.message = row.name
        result.tree.beginProtocol(row.protocolName, at: 0)
        defer { result.tree.endProtocol(at: dissector.offset) }
        try layouts.dissect(bytes, row: index, &dissector)
        let left = dissector.remaining
        guard left > 0 else { return }
        try dissectTrailing(&dissector)
        result.notes.add {
            $0.append(left)
            $0.append(" bytes behind ")
            $0.append(row.name)
        }
    }

    /// Dissects the payload of `message`, which is of `kind`, if it belongs to a known application.
    private func dissectProgram(
        in message: UnsafeRawBufferPointer,
        _ kind: ServiceMessageKind?,
        _ position: McastPosition,
        into result: Dissection
    ) {
        let byteOrder = position.byteOrder
        let start =
            kind == .cpgMulticast
            ? CPGMulticast.prefixCount : kind == .cman(.data) ? CmanOnTotemHeader.byteCount : message.count
        guard message.count > start else { return }
        let content = UnsafeRawBufferPointer(rebasing: message[start...])
        if kind == .cman(.data) {
            guard message[0] == RgmanagerRequest.port, RgmanagerRequest.matches(content) else { return }
            dissect(RgmanagerRequest(), RgmanagerRequest.protocolName, message, start, byteOrder, into: result) {
                $1.append($0)
            }
        } else if PacemakerMessage.matches(content, byteOrder) {
            pacemaker.dissect(message, start, byteOrder, into: result)
        } else if Self.isOfDLMControl(message, position.generation) {
            dissect(DLMControlMessage(), DLMControlMessage.protocolName, message, start, byteOrder, into: result) {
                $1.append($0)
            }
        } else if GroupdNotice.matches(content) {
            dissect(GroupdNotice(), GroupdNotice.protocolName, message, start, byteOrder, into: result) {
                $1.append($0)
            }
        }
    }

    /// Whether a `cpg.mcast` goes to a group of dlm_controld 4. The daemon of RHEL 6 has the same groups, and numbers
    /// its messages differently.
    @inline(__always)
    private static func isOfDLMControl(_ multicast: UnsafeRawBufferPointer, _ generation: TotemGeneration) -> Bool {
        let name = UnsafeRawBufferPointer(rebasing: multicast[groupName])
        return name[0] == UInt8(ascii: "d") && generation >= .corosync2 && DLMControlMessage.isGroup(name)
    }

    /// The location of the group name in a `cpg.mcast` (docs/protocol/cpg.md).
    private static var groupName: Range<Int> { 24..<152 }

    /// Dissects and summarises an application's message that begins at `start`.
    private func dissect<Message: WireStructure>(
        _ empty: Message,
        _ protocolName: StaticString,
        _ message: UnsafeRawBufferPointer,
        _ start: Int,
        _ byteOrder: ByteOrder,
        into result: Dissection,
        _ summarise: (Message, inout TextBuffer) -> Void
    ) {
        result.tree.beginProtocol(protocolName, at: start)
        var dissector = WireDissector(message, offset: start, byteOrder: byteOrder, sink: result.tree)
        defer { result.tree.endProtocol(at: dissector.offset) }
        var content = empty
        do throws(WireError) {
            try content.visit(&dissector)
            if result.interest.contains(.text) { result.notes.add { summarise(content, &$0) } }
        } catch {
            result.problems.add { $0.append(error.description) }
        }
    }

    private func dissectTrailing(_ dissector: inout WireDissector<FieldTree>) throws(WireError) {
        guard dissector.remaining > 0 else { return }
        var trailing = ByteRange()
        try dissector.payload("trailing", &trailing)
    }

    /// Dissects a message that does not exist in its generation.
    private func dissectUnknown(
        _ bytes: ServiceMessageBytes,
        in group: ServiceGroup,
        _ dissector: inout WireDissector<FieldTree>,
        into result: Dissection
    ) throws(WireError) {
        result.tree.beginProtocol(group.protocolName, at: 0)
        defer { result.tree.endProtocol(at: dissector.offset) }
        if group == .cman {
            var message = CmanOnTotemMessage(matching: bytes)
            try message.visit(&dissector)
            try dissectTrailing(&dissector)
            guard case .unknown(let command) = message.body else { return }
            result.notes.add {
                $0.append("cman has no command ")
                $0.append(command)
            }
        } else {
            var header = ServiceHeader(of: bytes.generation)
            try dissector.structure("header", &header)
            try dissectTrailing(&dissector)
            note(header, in: group, into: result)
        }
    }

    /// Adds a note with the number that the generation does not know.
    private func note(_ header: ServiceHeader, in group: ServiceGroup, into result: Dissection) {
        result.notes.add {
            $0.append(header.generation.name)
            if group != .services {
                $0.append(" has no message ")
                $0.append(header.id)
                $0.append(" in group ")
                $0.append(group.name)
            } else if let service = ClusterService(number: header.service, in: header.generation) {
                $0.append(" has no known function ")
                $0.append(header.function)
                $0.append(" of service ")
                $0.append(service.name)
            } else {
                $0.append(" has no service ")
                $0.append(header.service)
            }
        }
    }
}

extension ServiceGroup {
    /// The name of a message of which only the group is known.
    fileprivate var unknownMessageName: StaticString {
        switch self {
        case .services: "service.unknown"
        case .synchronisation: "sync.unknown"
        case .syncv2: "syncv2.unknown"
        case .ykd: "ykd.unknown"
        case .cman: "cman.unknown"
        }
    }
}
