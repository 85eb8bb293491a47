import CmanWire
import WireFormat

/// Determines whether a datagram belongs to cman, and to which generation. The generations differ so little that most
/// packets fit several. In that case, the one known from the conversation is chosen, or else the latest.
struct CmanRecognition {
    /// The generation whose layouts the datagram is read with.
    var generation: CmanGeneration
    /// The other generations with identical bytes that have not been ruled out.
    var others: CmanGenerations
    /// The evidence for the generation, if this datagram provides any.
    var reason: StaticString?
    /// Whether it is the first datagram of its conversation.
    var isFirst: Bool

    /// The highest node id (docs/protocol/cman.md#node-ids).
    private static let nodeIDLimit: Int32 = 4096
    /// cman's default port.
    private static let usualPort: UInt16 = 6809

    /// Recognises `payload` and records its evidence; nil if it is not a cman packet or has no complete header.
    init?(
        _ payload: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        _ conversations: inout CmanConversations
    ) {
        guard
            let found = Self.known(payload, to: destination, conversations)
                ?? Self.plausible(payload, from: source, to: destination)
        else { return nil }
        let evidence = CmanEvidence(of: payload, hasShortHeader: found.hasShortHeader)
        var memory = found.memory ?? CmanConversations.Memory(possible: found.hasShortHeader ? .short : .long)
        let before = memory.likely
        let candidates =
            evidence.generations.intersection(before).isEmpty
            ? evidence.generations : evidence.generations.intersection(before)
        memory.learn(evidence, from: payload, hasShortHeader: found.hasShortHeader)

        guard let generation = candidates.latest else { return nil }
        self.generation = generation
        isFirst = found.memory == nil
        reason = memory.likely != before ? evidence.reason : nil
        let same = Self.isBareHeader(payload, of: generation) ? evidence.generations : candidates
        others = same.subtracting(CmanGenerations(generation))

        guard memory != found.memory || source.port != destination.port else { return }
        let cluster = Self.cluster(of: payload, hasShortHeader: found.hasShortHeader)
        for port in [destination.port, source.port] {
            conversations.remember(memory, port: port, cluster: cluster, hasShortHeader: found.hasShortHeader)
        }
    }

    private struct Found {
        var hasShortHeader: Bool
        var memory: CmanConversations.Memory?
    }

    /// The conversation that `payload` belongs to.
    private static func known(
        _ payload: UnsafeRawBufferPointer,
        to destination: Endpoint,
        _ conversations: CmanConversations
    ) -> Found? {
        for hasShortHeader in [false, true] {
            let headerSize = hasShortHeader ? CmanHeader.shortSize : CmanHeader.size
            guard payload.count >= headerSize else { continue }
            let cluster = cluster(of: payload, hasShortHeader: hasShortHeader)
            if let memory = conversations.memory(
                port: destination.port,
                cluster: cluster,
                hasShortHeader: hasShortHeader
            ) {
                return Found(hasShortHeader: hasShortHeader, memory: memory)
            }
        }
        return nil
    }

    /// The cluster number. `payload` must contain a complete header.
    private static func cluster(of payload: UnsafeRawBufferPointer, hasShortHeader: Bool) -> UInt16 {
        let offset = CmanHeader.clusterOffset(hasShortHeader: hasShortHeader)
        return UInt16(payload[offset]) | UInt16(payload[offset + 1]) << 8
    }

    /// The header format that fits a packet of an unknown conversation. If both fit, flags that no sender sets count
    /// against the long one.
    private static func plausible(_ payload: UnsafeRawBufferPointer, from source: Endpoint, to destination: Endpoint)
        -> Found?
    {
        let isUsual = source.port == usualPort && destination.port == usualPort
        let long = isPlausible(payload, of: longGeneration(payload), onUsualPorts: isUsual)
        if long == .fits { return Found(hasShortHeader: false) }
        // A message with the short header offers fewer bytes to check.
        if isUsual, isPlausible(payload, of: shortGeneration(payload), onUsualPorts: isUsual) == .fits {
            return Found(hasShortHeader: true)
        }
        return long == .fitsWithOddFlags ? Found(hasShortHeader: false) : nil
    }

    private static func longGeneration(_ payload: UnsafeRawBufferPointer) -> CmanGeneration {
        CmanEvidence(of: payload, hasShortHeader: false).generations.latest ?? .cman5
    }

    private static func shortGeneration(_ payload: UnsafeRawBufferPointer) -> CmanGeneration {
        CmanEvidence(of: payload, hasShortHeader: true).generations.latest ?? .cman2b
    }

    private enum Plausibility {
        case no
        case fitsWithOddFlags
        case fits
    }

    /// How likely it is that a packet of an unknown conversation belongs to cman.
    private static func isPlausible(
        _ payload: UnsafeRawBufferPointer,
        of generation: CmanGeneration,
        onUsualPorts: Bool
    ) -> Plausibility {
        guard payload.count >= generation.headerSize, let packet = try? CmanPacket(reading: payload, of: generation)
        else { return .no }
        let header = packet.header
        guard (0...nodeIDLimit).contains(header.sourceID), (0...nodeIDLimit).contains(header.targetID) else {
            return .no
        }
        let hasKnownFlags = CmanFlags.known.isSuperset(of: header.flags.meant)
        switch packet.body {
        case .unknown: return .no
        // An application's payload can hold anything, so the default port is required as further evidence.
        case .data:
            let hasValidHeader = header.sourceID > 0 && header.sequence > 0 && hasKnownFlags
            return hasValidHeader && onUsualPorts ? .fits : .no
        case .ack where header.sequence != 0: return .no
        // The cluster number is derived from the cluster name, which this message contains.
        case .joinReq(let request) where cmanClusterNumber(request.clusterName) != header.cluster: return .no
        default:
            guard packet.payload.count == 0 else { return .no }
            return hasKnownFlags ? .fits : .fitsWithOddFlags
        }
    }

    /// Whether only the header identifies the packet as cman: it is an application's message, or has no field after the
    /// command.
    private static func isBareHeader(_ payload: UnsafeRawBufferPointer, of generation: CmanGeneration) -> Bool {
        switch CmanPacket(shapeOf: payload, of: generation).body {
        case .kill, .joinRej, .transition, .confAck, .data: true
        default: false
        }
    }
}

extension CmanConversations.Memory {
    fileprivate init(possible: CmanGenerations) {
        self.init(possible: possible, claim: nil)
    }

    /// Applies `evidence`, and confirms or drops a joining node's claim according to the reply.
    mutating func learn(_ evidence: CmanEvidence, from payload: UnsafeRawBufferPointer, hasShortHeader: Bool) {
        if evidence.isClaim {
            // A claim cannot override a generation that is already certain.
            if possible.latest.map({ CmanGenerations($0) }) != possible, possible.isSuperset(of: evidence.generations) {
                claim = evidence.generations
            }
        } else {
            let rest = possible.intersection(evidence.generations)
            possible = rest.isEmpty ? evidence.generations : rest
            if let claimed = claim, !possible.isSuperset(of: claimed) { claim = nil }
        }
        guard !hasShortHeader, payload.count > CmanHeader.size + 1, payload[0] == CmanPort.membership else { return }
        switch payload[CmanHeader.size] {
        case CmanMessageKind.joinAck.command where payload[CmanHeader.size + 1] == CmanJoinAnswer.nak.rawValue:
            claim = nil
        // A cluster accepts only nodes with the same version.
        case CmanMessageKind.joinConf.command: possible = claim ?? possible
        default: break
        }
    }
}
