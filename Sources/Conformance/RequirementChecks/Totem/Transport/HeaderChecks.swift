import Captures
import Dissection
import TotemWire
import WireFormat

/// Judges what all Totem messages have in common, finds the sender, and passes the message to the checks of its kind.
struct HeaderChecks {
    let cluster: Cluster

    /// Returns the message, if it can be read.
    func judge(_ bytes: UnsafeRawBufferPointer, of packet: Dissection, as generation: TotemGeneration) -> TotemFields? {
        if cluster.layout != .corosync3, let (kind, order) = RingTest.identify(bytes) {
            RingTestChecks(cluster: cluster).judge(bytes, kind, order)
            return nil
        }
        var fields: TotemFields
        do throws(WireError) {
            fields = try TotemFields(reading: bytes, of: generation)
        } catch {
            cluster.absences.isBlind = true
            if !isInOtherByteOrder(bytes, nil) { judgeMalformed(bytes, error, packet) }
            return nil
        }
        var ring = fields.kind == .join ? nil : cluster.ring(fields.ring)
        if ring == nil, fields.kind != .join, isInOtherByteOrder(bytes, fields) { return nil }
        cluster.ledger.pass(.byteOrder)
        cluster.ledger.pass(cluster.layout.markRequirement)
        if let layout = cluster.layout.layoutRequirement { cluster.ledger.pass(layout) }
        guard let sender = sender(of: &fields, in: ring), !cluster.addresses.hasTwins, !isLate(fields, from: sender)
        else { return fields }
        if cluster.layout == .corosync2 {
            let hasHeader = packet.envelope != nil
            cluster.require(hasHeader, .cryptoHeader, of: sender, "its \(fields.kind.name) has no crypto header")
        }
        switch fields.kind {
        case .join: JoinChecks(cluster: cluster).judge(fields, from: cluster.node(sender))
        case .commitToken: ring = CommitChecks(cluster: cluster).judge(fields, from: cluster.node(sender))
        case .token, .mcast, .mergeDetect, .holdCancel:
            ring = self.ring(of: &fields, ring, from: sender)
            guard let ring, let member = ring.admit(sender, of: cluster) else { return fields }
            switch fields.kind {
            case .token: TokenChecks(cluster: cluster, ring: ring, member: member).judge(fields)
            case .mcast:
                McastChecks(cluster: cluster, ring: ring, member: member).judge(fields, bytes, packet, generation)
            default: IdleChecks(cluster: cluster, ring: ring).judge(fields, from: member)
            }
        }
        if let ring, let member = ring.member(sender) {
            HabitChecks(cluster: cluster, ring: ring).note(fields, from: member, packet)
        }
        return fields
    }

    // MARK: The sender

    /// The node that has put the packet on the wire. It corrects the node ids in `fields` as far as they are wrong.
    private func sender(of fields: inout TotemFields, in ring: Ring?) -> UInt32? {
        let source = cluster.now.source
        guard let header = fields.headerNode else {
            guard let number = source.ipv4Number else { return nil }
            cluster.addresses.note(number, at: source, by: .proof)
            return number
        }
        switch fields.kind {
        case .join where header == 0:
            let leaver = fields.origin == 0 ? fields.failed.last?.id : fields.origin
            return cluster.addresses.node(at: source) ?? leaver
        case .join, .mergeDetect:
            if fields.origin == header { cluster.addresses.note(header, at: source, by: .proof) }
            let isListed = fields.processors.contains { $0.id == header } || fields.ring.representative == header
            let sender = cluster.addresses.node(at: source) ?? (isListed ? header : fields.origin ?? header)
            judgeName(header, "header", fields, of: sender)
            judgeName(fields.origin ?? header, "system_from", fields, of: sender)
            return sender
        case .mcast:
            // Any member may retransmit it, so it does not tell whose address this is.
            let sender = cluster.addresses.node(at: source)
            guard let origin = fields.origin, origin != header else { return sender ?? header }
            let culprit = sender ?? (ring?.member(header) == nil ? origin : header)
            judgeName(header, "header", fields, of: culprit)
            judgeName(origin, "system_from", fields, of: culprit)
            fields.origin = culprit
            return culprit
        case .token, .commitToken, .holdCancel:
            // openais retransmits a token with the id of its predecessor (docs/protocol/totem-ring.md#token).
            let mayBeStale = cluster.layout == .openais080 && fields.kind != .holdCancel
            if let sender = cluster.addresses.node(at: source, by: .proof) {
                guard sender != header, mayBeStale else {
                    judgeName(header, "header", fields, of: sender)
                    return sender
                }
                let isStranger = ring?.isOrdered == true && ring?.member(header) == nil
                if isStranger { judgeName(header, "header", fields, of: sender) }
                return sender
            }
            if mayBeStale {
                // Only a token that continues the one before is surely no retransmission.
                guard fields.kind == .token, let last = ring?.last, last.hop &+ 1 == fields.hop, last.sender != header
                else { return cluster.addresses.node(at: source) ?? (ring?.last == nil ? header : nil) }
            }
            cluster.addresses.note(header, at: source, by: .claim)
            return header
        }
    }

    private func judgeName(_ name: UInt32, _ field: StaticString, _ fields: TotemFields, of sender: UInt32) {
        guard name != sender else {
            if cluster.layout == .corosync3 { cluster.ledger.pass(.nodeID) }
            return
        }
        let complaint = "the \(field) of its \(fields.kind.name) names node \(name)"
        guard name.byteSwapped != sender else {
            return cluster.fail(.byteOrder, of: sender, "\(complaint), which is its id in the other byte order")
        }
        cluster.fail(fields.kind.requirement, of: sender, complaint)
        if cluster.layout == .corosync3 { cluster.fail(.nodeID, of: sender, complaint) }
    }

    // MARK: The ring

    /// A packet for a host that is down waits for ARP, and appears when the host returns.
    private func isLate(_ fields: TotemFields, from sender: UInt32) -> Bool {
        guard fields.kind != .token, !cluster.now.destination.isMulticastOrBroadcast else { return false }
        let node = cluster.node(sender)
        guard let own = node.ring ?? node.commit.flatMap({ cluster.ring($0.fields.ring) }),
            fields.ring.sequence < own.id.sequence
        else { return false }
        return cluster.addresses.node(at: cluster.now.destination).flatMap(own.member) == nil
            && (node.ring != nil || own.tokens > 0)
    }

    /// The ring on which `sender` has sent the packet, even if the packet names another. Nil if that is not yet known.
    private func ring(of fields: inout TotemFields, _ named: Ring?, from sender: UInt32) -> Ring? {
        if let named, named.member(sender)?.node.ring === named { return named }
        let node = cluster.node(sender)
        let committed = fields.kind == .token ? node.commit.flatMap { cluster.ring($0.fields.ring) } : nil
        guard let own = node.ring ?? committed, own !== named, cluster.now.isInOrder else {
            return named ?? cluster.open(fields.ring)
        }
        let complaint = "its \(fields.kind.name) names ring \(fields.ring), although it is a member of ring \(own.id)"
        let isSwapped = fields.ring.sequence.byteSwapped == own.id.sequence
        let requirement = isSwapped ? .byteOrder : fields.kind.requirement
        // A node changes its ring only through a join and a commit token, which the capture may lack.
        let continuesOwn =
            fields.kind == .token && named?.isFormedInCapture != true && fields.hop > (node.ring == nil ? 0 : 1)
            && own.last.map { $0.hop &+ 1 == fields.hop && $0.arrival.destination == cluster.now.source } == true
        let isRecent = cluster.now.time &- node.lastHeard < Nanoseconds.second
        if continuesOwn || isSwapped || isRecent && named == nil && fields.ring.sequence <= own.id.sequence {
            cluster.fail(requirement, of: sender, complaint)
            (fields.ring, fields.ringAddress) = (own.id, nil)
            return own
        }
        guard fields.kind != .token, named?.isFormedInCapture != true || fields.ring.sequence < own.id.sequence else {
            return named ?? cluster.open(fields.ring)
        }
        if node.stray == nil { node.stray = Node.Stray(kind: fields.kind, ring: fields.ring, frame: cluster.now.frame) }
        cluster.absences.losses += 1
        return nil
    }

    // MARK: Malformed messages

    /// Judges a message that makes sense only if its byte order is not the one that its header indicates.
    private func isInOtherByteOrder(_ bytes: UnsafeRawBufferPointer, _ asIndicated: TotemFields?) -> Bool {
        let mark = cluster.layout.markOffset
        guard bytes.count > mark + 1 else { return false }
        var copy = Array(bytes)
        copy.swapAt(mark, mark + 1)
        guard let other = copy.withUnsafeBytes({ try? TotemFields(reading: $0, of: cluster.layout) }) else {
            return false
        }
        let isPlausible =
            switch other.kind {
            case .join: other.processors.contains { $0.id == other.origin ?? cluster.now.source.ipv4Number }
            case .commitToken: asIndicated == nil && !other.processors.isEmpty
            default: cluster.ring(other.ring) != nil
            }
        let claim = other.headerNode ?? cluster.now.source.ipv4Number
        guard isPlausible, let sender = cluster.addresses.node(at: cluster.now.source, by: .proof) ?? claim else {
            return false
        }
        cluster.absences.isBlind = true
        cluster.fail(
            .byteOrder,
            of: sender,
            "its \(other.kind.name) is not in the byte order that its header indicates"
        )
        return true
    }

    private func judgeMalformed(_ bytes: UnsafeRawBufferPointer, _ error: WireError, _ packet: Dissection) {
        let kind = cluster.layout.identify(bytes)?.kind
        var requirement = kind?.requirement ?? cluster.layout.markRequirement
        if error.field.hasSuffix("rtr_list_entries"), case .outOfBounds = error.reason {
            requirement = .requestLimit
        } else if cluster.layout == .corosync2, kind != .token, kind != .holdCancel, kind != nil,
            error.field.hasSuffix("no_addrs") || fits(bytes, .openais080)
        {
            requirement = .addressCount
        } else if cluster.layout == .openais080, kind != nil, fits(bytes, .corosync2) {
            requirement = .sharedLayout
        }
        let source = cluster.now.source
        let claim = packet.node ?? claimedNode(in: bytes)
        let sender = (cluster.addresses.node(at: source) ?? claim).map(cluster.sender) ?? .address(source)
        let name = kind.map { "\($0.name)" } ?? "packet"
        cluster.ledger.fail(requirement, of: sender, in: cluster.now.frame, "its \(name) is malformed: \(error)")
        if cluster.layout == .totem2005, kind != nil, case .truncated = error.reason {
            cluster.ledger.fail(.layoutOf2005, of: sender, in: cluster.now.frame, "its \(name) is too short")
        }
    }

    private func fits(_ bytes: UnsafeRawBufferPointer, _ generation: TotemGeneration) -> Bool {
        guard let fields = try? TotemFields(reading: bytes, of: generation) else { return false }
        return fields.origin.map { $0 == fields.headerNode }
            ?? fields.processors.contains { $0.id == fields.headerNode }
    }

    /// The node id in a header of corosync 3 whose version or type is wrong.
    private func claimedNode(in bytes: UnsafeRawBufferPointer) -> UInt32? {
        guard cluster.layout == .corosync3, bytes.count >= 9, let order = Corosync3.byteOrder(of: bytes) else {
            return nil
        }
        let raw = bytes.loadUnaligned(fromByteOffset: 5, as: UInt32.self)
        return order == .little ? UInt32(littleEndian: raw) : UInt32(bigEndian: raw)
    }
}

extension TotemGeneration {
    /// Where the magic number or the endian detector is.
    var markOffset: Int { self == .corosync3 ? 0 : 2 }

    /// The requirement that says how receivers recognise the dialect.
    var markRequirement: TotemRequirement { self == .corosync3 ? .magicNumber : .endianDetector }

    fileprivate var layoutRequirement: TotemRequirement? {
        switch self {
        case .totem2005: .layoutOf2005
        case .openais080, .corosync1: .sharedLayout
        case .corosync2: .addressCount
        case .corosync3: nil
        }
    }
}
