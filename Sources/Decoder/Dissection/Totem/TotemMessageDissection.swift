import Captures
import TotemWire
import WireFormat

// Dissects one message of the single ring protocol. The code is generic over the dialect only until an mcast's position
// is known; the rest is the same for all dialects.
extension TotemDissector {
    static let protocolName: StaticString = "totem"

    /// Dissects a message without an envelope, reading it into `last`, which determines the dialect. The caller can
    /// pass the header's kind and byte order if it already knows them.
    @inline(always)
    mutating func dissect<Dialect: TotemDialect>(
        _ last: UnsafeMutablePointer<LastMessages<Dialect>>,
        _ bytes: UnsafeRawBufferPointer,
        identified: (TotemMessageKind, ByteOrder)? = nil,
        into result: Dissection
    ) {
        result.upperProtocols.append(Self.protocolName)
        if result.interest.contains(.layers) { result.layers.add(.totem, bytes) }
        if result.wantsFields { result.tree.beginProtocol(Self.protocolName, at: 0) }
        do throws(WireError) {
            let (kind, byteOrder) = if let identified { identified } else { try TotemPacket<Dialect>.identify(bytes) }
            result.message = kind.name
            guard result.wantsMessageBody else { return }
            switch kind {
            case .token: try dissect(&last.pointee.token, bytes, byteOrder, into: result)
            case .mcast: try dissect(mcastOf: Dialect.self, bytes, byteOrder, into: result)
            case .mergeDetect: try dissect(mergeDetectOf: Dialect.self, bytes, byteOrder, into: result)
            case .join: try dissect(&last.pointee.join, bytes, byteOrder, into: result)
            case .commitToken: try dissect(&last.pointee.commitToken, bytes, byteOrder, into: result)
            case .holdCancel: try dissect(holdCancelOf: Dialect.self, bytes, byteOrder, into: result)
            }
        } catch {
            reportUnreadable(bytes, for: error, into: result)
        }
    }

    @inline(never)
    private func reportUnreadable(_ bytes: UnsafeRawBufferPointer, for error: WireError, into result: Dissection) {
        result.problems.add { $0.append(error.description) }
        endProtocol(at: bytes.count, into: result)
    }

    @inline(never)
    private func dissect<Dialect: TotemDialect>(
        mergeDetectOf dialect: Dialect.Type,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        into result: Dissection
    ) throws(WireError) {
        var detect = MergeDetect<Dialect>()
        guard let end = try read(&detect, of: dialect, bytes, byteOrder, into: result) else {
            return describe(detect.ring, into: result)
        }
        finishMessage(dialect, detect.header, detect.ring, end: end, of: bytes, into: result)
        result.detail.append(RingID(detect.ring))
    }

    @inline(never)
    private func dissect<Dialect: TotemDialect>(
        _ join: inout MemberJoin<Dialect>,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        into result: Dissection
    ) throws(WireError) {
        guard let end = try read(&join, of: Dialect.self, bytes, byteOrder, into: result) else { return }
        finishMessage(Dialect.self, join.header, nil, end: end, of: bytes, into: result)
        if result.interest.contains(.facts) { result.facts.record(join) }
        result.detail.append(join)
        // A LEAVE has no node id in its header (docs/protocol/totem-ring.md#leave).
        if join.isLeave { result.node = join.systemFrom.nodeID }
    }

    @inline(never)
    private func dissect<Dialect: TotemDialect>(
        _ token: inout CommitToken<Dialect>,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        into result: Dissection
    ) throws(WireError) {
        // If the token is truncated before its ring id, the previous token's ring must not be reported.
        token.ring = Dialect.Ring()
        guard let end = try read(&token, of: Dialect.self, bytes, byteOrder, into: result) else {
            return describe(token.ring, into: result)
        }
        finishMessage(Dialect.self, token.header, token.ring, end: end, of: bytes, into: result)
        if result.interest.contains(.facts) { result.facts.record(token) }
        result.detail.append(token)
    }

    @inline(never)
    private func dissect<Dialect: TotemDialect>(
        holdCancelOf dialect: Dialect.Type,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        into result: Dissection
    ) throws(WireError) {
        var cancel = HoldCancel<Dialect>()
        guard let end = try read(&cancel, of: dialect, bytes, byteOrder, into: result) else {
            return describe(cancel.ring, into: result)
        }
        finishMessage(dialect, cancel.header, cancel.ring, end: end, of: bytes, into: result)
        result.detail.append(RingID(cancel.ring))
    }

    /// Reports the ring of a truncated message, if the capture includes it.
    private func describe(_ ring: some TotemRing, into result: Dissection) {
        let ring = RingID(ring)
        guard result.isCut, ring != RingID() else { return }
        result.ring = ring
        result.detail.append(ring)
    }

    /// Dissects a truncated token as far as it goes.
    @inline(never)
    private mutating func dissectPart<Dialect: TotemDialect>(
        of dialect: Dialect.Type,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        into result: Dissection
    ) {
        guard result.isCut, result.wantsMessageBody else { return }
        var header = Dialect.Header()
        var token = OrfToken<Dialect>()
        var headerReader = WireReader(bytes, byteOrder: byteOrder)
        var reader = WireReader(bytes, byteOrder: byteOrder)
        do throws(WireError) {
            try header.visit(&headerReader)
            try token.visit(&reader)
        } catch {
            let ring = RingID(token.ring)
            let hasRing = ring != RingID()
            if hasRing {
                result.ring = ring
                result.detail.append(ring)
                result.detail.append(" ")
            }
            // Three numbers of four bytes follow the header.
            let numbers: [(StaticString, UInt32)] = [
                ("seq ", token.sequence), ("token_seq ", token.tokenSequence), ("aru ", token.allReceivedUpTo),
            ]
            for (index, number) in numbers.prefix(max(0, (error.offset - headerReader.offset) / 4)).enumerated() {
                if index > 0 { result.detail.append(" ") }
                result.detail.append(number.0)
                result.detail.append(number.1)
            }
            if hasRing, result.interest.contains(.text) {
                note(
                    tokenOf: RingKey(token.ring, in: Dialect.generation),
                    from: result.node ?? 0,
                    token.tokenSequence,
                    into: result
                )
            }
        }
    }

    /// `token` is scratch space that still holds the previous token.
    @inline(never)
    private mutating func dissect<Dialect: TotemDialect>(
        _ token: inout OrfToken<Dialect>,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        into result: Dissection
    ) throws(WireError) {
        guard let end = try read(&token, of: Dialect.self, bytes, byteOrder, into: result) else {
            return dissectPart(of: Dialect.self, bytes, byteOrder, into: result)
        }
        result.node = token.header.sender ?? result.content.senderNumber
        if result.interest.contains(.facts) { result.facts.record(token) }
        if result.interest.contains(.text) {
            result.detail.append(token)
            if result.problems.isEmpty {
                note(
                    tokenOf: RingKey(token.ring, in: Dialect.generation),
                    from: result.node ?? 0,
                    token.tokenSequence,
                    into: result
                )
            }
        }
        finishMessage(Dialect.self, token.header, token.ring, end: end, of: bytes, into: result)
    }

    private mutating func dissect<Dialect: TotemDialect>(
        mcastOf dialect: Dialect.Type,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        into result: Dissection
    ) throws(WireError) {
        var mcast = Mcast<Dialect>()
        guard try read(&mcast, of: dialect, bytes, byteOrder, into: result) != nil else {
            return describe(mcast.ring, into: result)
        }
        result.node = mcast.header.sender
        result.ring = RingID(mcast.ring)
        if result.node == 0 || result.node == nil { result.node = mcast.systemFrom.nodeID }
        dissect(mcast, bytes, byteOrder, into: result)
    }

    /// Reads a message, with its fields if they are requested. Returns its end, or nil if it cannot be read.
    @inline(always)
    private func read<Dialect: TotemDialect, Message: WireStructure>(
        _ message: inout Message,
        of dialect: Dialect.Type,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        into result: Dissection
    ) throws(WireError) -> Int? {
        var end = 0
        do throws(WireError) {
            if result.wantsFields {
                try readFields(&message, bytes, byteOrder, end: &end, into: result)
            } else {
                // Specialised for each byte order, so that no field has to test it.
                end =
                    try byteOrder == .little ? readValues(&message, bytes, .little) : readValues(&message, bytes, .big)
            }
            return end
        } catch {
            // The fields read so far stay in the tree, but only the sender is trusted. A truncation has already been
            // reported.
            if !result.isCut { result.problems.add { $0.append(error.description) } }
            result.node = try Dialect.Header(reading: bytes, byteOrder: byteOrder).sender ?? result.content.senderNumber
            endProtocol(at: end, into: result)
            return nil
        }
    }

    @inline(always)
    private func readValues(
        _ message: inout some WireStructure,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder
    ) throws(WireError)
        -> Int
    {
        var reader = WireReader(bytes, byteOrder: byteOrder)
        try message.visit(&reader)
        return reader.offset
    }

    @inline(never)
    private func readFields(
        _ message: inout some WireStructure,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        end: inout Int,
        into result: Dissection
    ) throws(WireError) {
        var dissector = WireDissector(bytes, byteOrder: byteOrder, sink: result.tree)
        defer { end = dissector.offset }
        try message.visit(&dissector)
    }

    /// The final steps for all messages that carry no payload.
    private func finishMessage<Dialect: TotemDialect>(
        _ dialect: Dialect.Type,
        _ header: Dialect.Header,
        _ ring: Dialect.Ring?,
        end: Int,
        of bytes: UnsafeRawBufferPointer,
        into result: Dissection
    ) {
        result.node = header.sender ?? result.content.senderNumber
        result.ring = ring.map { RingID($0) }
        endProtocol(at: end, into: result)
        noteRest(bytes.count - end, into: result)
    }

    func endProtocol(at offset: Int, into result: Dissection) {
        guard result.wantsFields else { return }
        result.tree.endProtocol(at: offset)
        result.ownNodes = result.tree.nodes.count
    }

    /// Notes trailing bytes after the message.
    @inline(__always)
    private func noteRest(_ count: Int, into result: Dissection) {
        if count > 0, result.problems.isEmpty { result.notes.add("", count, " bytes behind the message") }
    }

    @inline(__always)
    private mutating func note(tokenOf ring: RingKey, from sender: UInt32, _ sequence: UInt32, into result: Dissection)
    {
        guard !isCopy else { return }
        let destination = result.content.destination ?? IPAddress(ipv4: 0)
        rings.switchRing(to: ring)
        let token = TokenRecord(frame: result.frame, sender: sender, sequence: sequence, destination: destination)
        guard let first = rings.current.repeated(token) else { return }
        result.note(first.destination == destination ? .token : .copy, of: first.frame)
        let note: StaticString =
            first.destination == destination
            ? "token sent again, first in frame " : "copy on another ring: repeats frame "
        result.notes.add(note, first.frame)
    }

    // MARK: The redundant ring

    /// A test of a faulty ring.
    mutating func dissect(
        _ kind: RingTestKind,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        into result: Dissection
    ) {
        result.message = kind.name
        result.upperProtocols.append(Self.protocolName)
        if result.interest.contains(.layers) { result.layers.add(.totem, bytes) }
        var test = RingTest()
        do throws(WireError) {
            if result.wantsFields {
                result.tree.beginProtocol(Self.protocolName, at: 0)
                var dissector = WireDissector(bytes, byteOrder: byteOrder, sink: result.tree)
                defer { endProtocol(at: dissector.offset, into: result) }
                try test.visit(&dissector)
            } else {
                test = try RingTest(reading: bytes, byteOrder: byteOrder)
            }
            result.node = UInt32(bitPattern: test.activator)
            result.detail.append("ring ")
            result.detail.append(test.ringNumber)
            result.detail.append(" begun by node ")
            result.detail.append(test.activator)
            noteRest(bytes.count - RingTest.size, into: result)
        } catch {
            result.problems.add { $0.append(error.description) }
        }
    }

    // MARK: mcast

    private mutating func dissect<Dialect: TotemDialect>(
        _ mcast: Mcast<Dialect>,
        _ bytes: UnsafeRawBufferPointer,
        _ byteOrder: ByteOrder,
        into result: Dissection
    ) {
        if result.interest.contains(.text) { result.detail.append(mcast) }
        let position = McastPosition(mcast, Dialect.generation, byteOrder)
        let abandoned = assembler.abandoned
        let isWhole = result.content.problem == nil && result.problems.isEmpty
        let isRecovery = mcast.header.encapsulated == Mcast<Dialect>.encapsulatedInRecovery
        if result.interest.contains(.facts) {
            result.facts.sequence = mcast.sequence
            result.facts.recovers = isRecovery
        }
        let isNew =
            isWhole && !isCopy && result.wantsCarriedMessages
            && remember(position, bytes, mcast.payload, isInStream: !isRecovery, in: position.ring, into: result)
        if isRecovery {
            dissectRecovery(mcast, bytes, outer: position, outerIsNew: isNew, into: result)
            if isNew { deliverWhole(after: position, into: result) }
        } else {
            endProtocol(at: mcast.payload.start, into: result)
            dissectPieces(position, mcast.payload.start, bytes, isNew: isNew, into: result)
        }
        guard result.interest.contains(.text) else { return }
        appendCarried(into: result)
        if assembler.abandoned > abandoned {
            result.notes.add(
                "",
                assembler.abandoned - abandoned,
                " incomplete messages discarded: the reassembly buffer is full"
            )
        }
    }

    /// A message of an old ring inside one of the new ring.
    private mutating func dissectRecovery<Dialect: TotemDialect>(
        _ mcast: Mcast<Dialect>,
        _ bytes: UnsafeRawBufferPointer,
        outer: McastPosition,
        outerIsNew: Bool,
        into result: Dissection
    ) {
        let inner = UnsafeRawBufferPointer(rebasing: bytes[mcast.payload.range])
        let byteOrder = Dialect.byteOrder(of: inner) ?? .little
        var recovered = Mcast<Dialect>()
        var end = mcast.payload.start
        do throws(WireError) {
            if result.wantsFields {
                result.tree.markLastFieldAsDissected()
                var dissector = WireDissector(
                    bytes,
                    offset: mcast.payload.start,
                    byteOrder: byteOrder,
                    sink: result.tree
                )
                defer { end = dissector.offset }
                try dissector.structure("recovered", &recovered)
            } else {
                var reader = WireReader(bytes, offset: mcast.payload.start, byteOrder: byteOrder)
                try reader.structure("recovered", &recovered)
            }
        } catch {
            result.problems.add { $0.append(error.description) }
            endProtocol(at: end, into: result)
            return
        }
        endProtocol(at: recovered.payload.start, into: result)
        if result.interest.contains(.text) {
            result.detail.append(" recovers ")
            result.detail.append(recovered)
        }
        let position = McastPosition(recovered, Dialect.generation, byteOrder)
        let isNew =
            outerIsNew && remember(position, bytes, recovered.payload, isInStream: true, in: outer.ring, into: result)
        dissectPieces(position, recovered.payload.start, bytes, isNew: isNew, into: result)
    }

    /// Whether an mcast that arrived in ring `current` is new. A duplicate gets a note.
    private mutating func remember(
        _ position: McastPosition,
        _ bytes: UnsafeRawBufferPointer,
        _ payload: ByteRange,
        isInStream: Bool,
        in current: RingKey,
        into result: Dissection
    ) -> Bool {
        let destination = result.content.destinationEndpoint ?? Endpoint(IPAddress(ipv4: 0), 0)
        let record = McastRecord(
            sequence: position.sequence,
            frame: result.frame,
            sender: position.sender,
            digest: digest.digest(of: UnsafeRawBufferPointer(rebasing: bytes[payload.range])),
            isInStream: isInStream,
            destination: destination
        )
        rings.switchRing(to: position.ring)
        guard let known = rings.current.record(position.sequence) else {
            noteGap(before: position, rings.current, into: result)
            rings.current.insert(record)
            return true
        }
        guard known.digest == record.digest, known.sender == position.sender else {
            result.notes.add("differs from frame ", known.frame, ", which has the same ring and sequence number")
            rings.current.insert(record)
            return true
        }
        let kind: PacketFacts.Repetition =
            position.ring != current ? .recovery : known.destination == destination ? .retransmission : .copy
        result.note(kind, of: known.frame)
        let note: StaticString =
            switch kind {
            case .recovery: "recovery: repeats frame "
            case .retransmission: "retransmission: repeats frame "
            case .copy, .token:
                destination.address.isMulticastOrBroadcast
                    ? "copy on another ring: repeats frame " : "copy for another receiver: repeats frame "
            }
        result.notes.add(note, known.frame)
        return false
    }

    private func noteGap(before position: McastPosition, _ history: RingHistory, into result: Dissection) {
        guard let highest = history.highest else {
            if position.sequence > 1 {
                result.notes.add {
                    $0.append("the first message of ring ")
                    $0.append(position.ring.id)
                    $0.append(" in this recording")
                }
            }
            return
        }
        let gap = position.sequence &- highest
        guard gap > 1, gap < RingHistory.window else { return }
        result.notes.add {
            $0.append("sequence numbers ")
            $0.append(highest &+ 1)
            if gap > 2 {
                $0.append("...")
                $0.append(position.sequence &- 1)
            }
            $0.append(" have not been seen yet")
        }
    }

    private func appendCarried(into result: Dissection) {
        for index in 0..<min(result.carries.count, 4) {
            result.detail.append(index == 0 ? ": " : "; ")
            result.detail.append(result.carries[index], in: result.tree)
        }
        if result.carries.count > 4 {
            result.detail.append("; and ")
            result.detail.append(result.carries.count - 4)
            result.detail.append(" more")
        }
    }
}

extension Decapsulation {
    /// The sender's IPv4 address as a number, which identifies it in generations without node ids.
    fileprivate var senderNumber: UInt32? { source?.ipv4Number }
}
