import EngineKit
import RingRelay
import TestSupport
import Testing
import TotemWire
import WireFormat

/// Translates every captured packet of corosync 2 and 3 to the other dialect.
@Suite struct RecordedTranslationTests {
    /// Those with two rings have two addresses for a node.
    private static let old = TotemRecording.all.filter { $0.generation == .corosync2 && !$0.name.contains("-rrp") }
    private static let new = TotemRecording.all.filter { $0.generation == .corosync3 }

    @Test(.slow, arguments: old)
    func packetsOfCorosync2KeepTheirFields(_ recording: TotemRecording) throws {
        var both = BothWays(nodes: try nodes(of: recording))
        var count = 0
        try recording.forEachPacket { packet in
            guard RingTest.identify(packet) == nil else { return }
            let upgraded = try #require(try both.upgrade(packet))
            expectEqual(
                try TotemPacket<Corosync2>(reading: packet),
                try upgraded.withUnsafeBytes { try TotemPacket<Corosync3>(reading: $0) }
            )
            let back = try #require(try upgraded.withUnsafeBytes { try both.downgrade($0) })
            #expect(back.elementsEqual(packet), "packet \(count)")
            count += 1
        }
        #expect(count > 10)
    }

    @Test(.slow, arguments: new)
    func packetsOfCorosync3KeepTheirFields(_ recording: TotemRecording) throws {
        var both = BothWays(nodes: try nodes(of: recording))
        var count = 0
        try recording.forEachPacket { packet in
            let downgraded = try #require(try both.downgrade(packet))
            expectEqual(
                try downgraded.withUnsafeBytes { try TotemPacket<Corosync2>(reading: $0) },
                try TotemPacket<Corosync3>(reading: packet)
            )
            var expected = Array(packet)
            // Receivers ignore the target, and udpu leaves it uninitialised.
            for index in 9..<13 { expected[index] = 0 }
            #expect(try downgraded.withUnsafeBytes { try both.upgrade($0) } == expected, "packet \(count)")
            count += 1
        }
        #expect(count > 10)
    }

    @Test(.slow, arguments: old)
    func messagesAreTheSameInBothForms(_ recording: TotemRecording) throws {
        var both = BothWays(nodes: try nodes(of: recording))
        let original = try recording.messages()
        let translated = try recording.messages(translatedTo: Corosync3.self) { try both.upgrade($0) }
        #expect(translated.count == original.count)
        for (old, new) in zip(original, translated) {
            #expect(new.sender == old.sender && new.group == old.group && new.ring == old.ring)
            guard old.serviceGroup == .synchronisation else {
                #expect(new.payload == old.payload)
                continue
            }
            switch (try old.read()?.body, try new.read()?.body) {
            case (.syncBarrier(let old), .syncBarrier(let new)):
                #expect(new.ringID == old.ringID)
                #expect(Int(new.header.size) == 32)
            case (.syncServiceBuild(let old), .syncServiceBuild(let new)):
                #expect(new.ringID == old.ringID && new.serviceList == old.serviceList)
                #expect(Int(new.header.size) == 552)
            default: Issue.record("a message of synchronisation became another one, in frame \(old.frame)")
            }
        }
    }

    /// The nodes as their own JOINs and messages name them.
    private func nodes(of recording: TotemRecording) throws -> [RelayNode] {
        var nodes: Set<RelayNode> = []
        func note(_ address: Corosync2.Address) {
            guard address.nodeID != 0, let ip = address.first.address else { return }
            nodes.insert(RelayNode(id: address.nodeID, address: ip))
        }
        func note(_ address: Corosync3.Address) {
            guard address.nodeID != 0 else { return }
            nodes.insert(RelayNode(id: address.nodeID, address: IPAddress(ipv4: 0x0A4D_0000 + address.nodeID)))
        }
        try recording.forEachPacket { packet in
            guard RingTest.identify(packet) == nil else { return }
            switch recording.generation {
            case .corosync2:
                let message = try TotemPacket<Corosync2>(reading: packet).message
                if case .join(let join) = message { join.processors.forEach(note) }
                if case .mcast(let mcast) = message { note(mcast.systemFrom) }
                // An idle ring reveals only its representative.
                if let ring = message.ring { note(Corosync2.Address(ring.representative)) }
            default:
                let message = try TotemPacket<Corosync3>(reading: packet).message
                if case .join(let join) = message { join.processors.forEach(note) }
                if case .mcast(let mcast) = message { note(mcast.systemFrom) }
                if let ring = message.ring { note(Corosync3.Address(ring.representative)) }
            }
        }
        return nodes.sorted { $0.id < $1.id }
    }

    /// Expects every field to be the same but for the names of processors and rings, which must mean the same.
    private func expectEqual(_ old: TotemPacket<Corosync2>, _ new: TotemPacket<Corosync3>) {
        #expect(new.byteOrder == old.byteOrder)
        #expect(
            new.message.header.type == old.message.header.type
                && new.message.header.encapsulated == old.message.header.encapsulated
        )
        #expect(new.message.header.nodeID == old.message.header.nodeID)
        switch (old.message, new.message) {
        case (.token(let old), .token(let new)):
            #expect(new.sequence == old.sequence && new.tokenSequence == old.tokenSequence)
            #expect(
                new.allReceivedUpTo == old.allReceivedUpTo && new.allReceivedUpToAddress == old.allReceivedUpToAddress
            )
            #expect(isSame(old.ring, new.ring))
            #expect(
                new.backlog == old.backlog && new.flowControlCount == old.flowControlCount
                    && new.retransmitFlag == old.retransmitFlag
            )
            #expect(new.retransmitList.count == old.retransmitList.count)
            for (old, new) in zip(old.retransmitList, new.retransmitList) {
                #expect(isSame(old.ring, new.ring) && new.sequence == old.sequence)
            }
        case (.mcast(let old), .mcast(let new)):
            #expect(new.systemFrom.nodeID == old.systemFrom.nodeID)
            #expect(new.sequence == old.sequence && new.thisSequence == old.thisSequence && isSame(old.ring, new.ring))
            #expect(new.nodeID == old.nodeID && new.guarantee == old.guarantee)
        case (.mergeDetect(let old), .mergeDetect(let new)):
            #expect(new.systemFrom.nodeID == old.systemFrom.nodeID && isSame(old.ring, new.ring))
        case (.join(let old), .join(let new)):
            if !old.isLeave { #expect(new.systemFrom.nodeID == old.systemFrom.nodeID) }
            #expect(new.ringSequence == old.ringSequence)
            #expect(
                new.processors.map(\.nodeID) == old.processors.map(\.nodeID)
                    && new.failed.map(\.nodeID) == old.failed.map(\.nodeID)
            )
        case (.commitToken(let old), .commitToken(let new)):
            #expect(
                new.tokenSequence == old.tokenSequence && isSame(old.ring, new.ring)
                    && new.memberIndex == old.memberIndex
            )
            #expect(
                new.addresses.map(\.nodeID) == old.addresses.map(\.nodeID) && new.entries.count == old.entries.count
            )
            for (old, new) in zip(old.entries, new.entries) {
                #expect(isSame(old.ring, new.ring) && new.allReceivedUpTo == old.allReceivedUpTo)
                #expect(new.highDelivered == old.highDelivered && new.receivedFlag == old.receivedFlag)
            }
        case (.holdCancel(let old), .holdCancel(let new)): #expect(isSame(old.ring, new.ring))
        default: Issue.record("\(old.message.kind) became \(new.message.kind)")
        }
    }

    private func isSame(_ old: AddressedRingID, _ new: RingID) -> Bool {
        new.sequence == old.sequence && new.representative == old.representativeNodeID
    }
}

/// A translator, and the datagrams that it makes.
struct BothWays {
    var translator: RingTranslator
    private var effects = RelayEffects()

    init(nodes: [RelayNode]) {
        translator = RingTranslator(nodes)
    }

    mutating func upgrade(_ datagram: UnsafeRawBufferPointer) throws -> [UInt8]? {
        defer { effects.removeAll() }
        return try translator.upgrade(datagram, into: &effects).map { effects.bytes($0) }
    }

    mutating func downgrade(_ datagram: UnsafeRawBufferPointer) throws -> [UInt8]? {
        defer { effects.removeAll() }
        return try translator.downgrade(datagram, into: &effects).map { effects.bytes($0) }
    }
}

/// Found by fuzzing: corosync 2 stops at an assertion when it compares addresses without a family (needle-2.4,
/// exec/totemip.c, totemip_compare).
@Suite struct RingWithoutRepresentativeTests {
    @Test func isRefused() throws {
        var both = BothWays(nodes: [RelayNode(id: 1, address: IPAddress(ipv4: 0x0A4D_0201))])
        var cancel = HoldCancel<Corosync3>()
        cancel.header.type = TotemMessageKind.holdCancel.rawValue
        #expect(throws: TranslationError.unknownNode(0)) {
            try cancel.bytes().withUnsafeBytes { try both.downgrade($0) }
        }
    }
}
