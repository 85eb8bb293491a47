import Captures
import TotemSecurity
import TotemWire
import WireFormat

/// Recognises and dissects Totem packets of every generation and in every envelope, along with the messages that they
/// carry.
struct TotemDissector {
    enum Outcome {
        /// A packet of Totem or of Ringbridge itself, which has been dissected into the result.
        case recognised
        /// Not a Totem packet.
        case foreign
        /// The packet looks encrypted, and no key fits. Another dissector may still recognise it.
        case encrypted(EnvelopeSuspicion)
    }

    /// The endpoints of a datagram, and the state of its sender.
    private struct Arrival {
        var source: Endpoint
        var destination: Endpoint
        var conversation: TotemConversations.Conversation
    }

    var rings = RingHistories()
    var assembler = MessageAssembler()
    let digest = PayloadDigest()
    /// The pieces of the current packet, kept to reuse their memory.
    var pieces = ProcessGroupPacket()
    /// Fragments and copies of knet's messages.
    var knet = KnetDefragmenter()
    let inflater = MessageInflater(limit: knetMessageLimit)
    /// Whether the current packet is a duplicate that its receiver drops, or was already captured.
    var isCopy = false
    let messages = MessageMemories()
    let carried: CarriedMessageDissector
    private var conversations = TotemConversations()
    private var opener: SecurityOpener

    /// `keys` are tried on encrypted packets.
    init(keys: [SecurityKey]) {
        carried = CarriedMessageDissector()
        opener = SecurityOpener(keys: keys)
    }

    mutating func dissect(_ payload: UnsafeRawBufferPointer, into result: Dissection) -> Outcome {
        let count = payload.count
        guard count >= 4, let arrival = arrival(of: result) else { return .foreign }
        // A truncated frame leaves the ring's history to another capture, which may have the whole packet.
        isCopy = result.repeatsContent || result.isOfSeveralInputs && result.isCut
        switch TotemForm(payload, expecting: arrival.conversation.generation) {
        case .corosync3:
            recognise(.corosync3, .magicNumber, arrival.conversation, into: result)
            beginBytes(payload, into: result)
            dissect(messages.corosync3.place, payload, into: result)
        case .of2005:
            recognise(.totem2005, .layoutOf2005, arrival.conversation, into: result)
            beginBytes(payload, into: result)
            dissect(messages.openais2005.place, payload, into: result)
        case .addressed(let kind, let byteOrder):
            // A truncated header is not trusted.
            dissectPlain(
                payload,
                identity: count >= EndianDetectorHeader.size ? (kind, byteOrder) : nil,
                arrival,
                into: result
            )
        case .ringTest(let kind, let byteOrder):
            recognise(.corosync1, .endianDetector, arrival.conversation, by: .ringTest, into: result)
            beginBytes(payload, into: result)
            dissect(kind, payload, byteOrder, into: result)
        case .knet: dissectPlainKnet(payload, into: result)
        case nil: return dissectEnvelope(payload, into: result)
        }
        return .recognised
    }

    /// Looking this up again is faster than passing it to a call, because it then stays in registers.
    @inline(__always)
    private func arrival(of result: Dissection) -> Arrival? {
        guard let source = result.content.sourceEndpoint, let destination = result.content.destinationEndpoint else {
            return nil
        }
        return Arrival(source: source, destination: destination, conversation: conversations[source, destination])
    }

    /// Describes a datagram that cannot be decrypted. Returns false if random-looking bytes are the only evidence of a
    /// cluster, because QUIC, RTP and WireGuard have them too.
    mutating func describe(_ suspicion: EnvelopeSuspicion, into result: Dissection) -> Bool {
        guard
            suspicion.isIdentifiedByHeader || isClusterPort(result.content.sourcePort)
                || isClusterPort(result.content.destinationPort)
        else {
            return false
        }
        result.message = Self.encryptedMessage
        result.detail.append(result.content.length)
        result.detail.append(
            result.content.problem == nil ? " bytes, no key fits: " : " bytes, truncated: no key can be checked: "
        )
        result.detail.append(suspicion.description)
        for envelope in suspicion.envelopes {
            for dialect in envelope.dialects where !result.alternatives.contains(dialect) {
                result.alternatives.append(dialect)
            }
        }
        if result.alternatives.count == 1 { result.dialect = result.alternatives.removeLast() }
        return true
    }

    mutating func expect(port: UInt16) { conversations.add(port: port) }

    /// Whether the port is a default cluster port, or has carried Totem in this capture.
    private func isClusterPort(_ port: UInt16) -> Bool {
        ClusterPorts.totem.contains(port) || port == ClusterPorts.cman || conversations.isKnown(port: port)
    }

    static let encryptedMessage: StaticString = "encrypted"

    // MARK: Unencrypted packets

    /// Dissects a packet in the layout that openais 0.80 and corosync 1 share.
    @inline(always)
    private mutating func dissectPlain(
        _ payload: UnsafeRawBufferPointer,
        identity: (TotemMessageKind, ByteOrder)?,
        _ arrival: Arrival,
        into result: Dissection
    ) {
        var evidence = arrival.conversation.evidence
        if let (kind, byteOrder) = identity {
            evidence =
                GenerationEvidence(payload, kind, byteOrder, from: arrival.source, to: arrival.destination) ?? evidence
        }
        // Without evidence, assume the later generation.
        let generation = evidence?.generation ?? .corosync1
        recognise(generation, .addressFamily, arrival.conversation, by: evidence, into: result)
        beginBytes(payload, into: result)
        if generation == .corosync1 {
            result.alternatives.append(.openais080)
            dissect(messages.corosync1.place, payload, identified: identity, into: result)
        } else {
            result.alternatives.append(.corosync1)
            dissect(messages.openais080.place, payload, identified: identity, into: result)
        }
    }

    /// Dissects a packet that begins like unencrypted knet.
    @inline(never)
    private mutating func dissectPlainKnet(_ payload: UnsafeRawBufferPointer, into result: Dissection) {
        // A digest may follow, or the packet may be the ciphertext of another one.
        if case .recognised = dissectEnvelope(payload, into: result) { return }
        guard let arrival = arrival(of: result) else { return }
        recognise(.corosync3, .knetHeader, arrival.conversation, into: result)
        beginBytes(payload, into: result)
        dissectKnet(payload, from: arrival.source, to: arrival.destination, into: result)
    }

    @inline(__always)
    private mutating func recognise(
        _ generation: TotemGeneration,
        _ form: RecognisedForm,
        _ known: TotemConversations.Conversation,
        by evidence: GenerationEvidence? = nil,
        into result: Dissection
    ) {
        result.dialect = Dialect(generation)
        result.recognisedBy = (form, evidence)
        if known.generation != generation || known.evidence != evidence {
            remember(generation, evidence, ofSenderOf: result)
        }
    }

    @inline(never)
    private mutating func remember(
        _ generation: TotemGeneration,
        _ evidence: GenerationEvidence?,
        ofSenderOf result: Dissection
    ) {
        guard var arrival = arrival(of: result) else { return }
        arrival.conversation.generation = generation
        arrival.conversation.evidence = evidence
        conversations[arrival.source, arrival.destination] = arrival.conversation
    }

    func beginBytes(_ bytes: UnsafeRawBufferPointer, _ origin: ByteRun.Origin? = nil, into result: Dissection) {
        if result.wantsFields { result.tree.beginBytes(bytes, origin) }
    }

    // MARK: Security envelopes

    @inline(never)
    private mutating func dissectEnvelope(_ payload: UnsafeRawBufferPointer, into result: Dissection) -> Outcome {
        guard var arrival = arrival(of: result) else { return .foreign }
        if DecodedGreeting.matches(payload) {
            beginBytes(payload, into: result)
            DecodedGreeting.dissect(payload, into: result)
            return .recognised
        }
        if DecodedHeartbeat.matches(payload) {
            beginBytes(payload, into: result)
            DecodedHeartbeat.dissect(payload, into: result)
            return .recognised
        }
        switch opener.open(
            payload,
            from: arrival.source,
            to: arrival.destination,
            wholeCount: result.content.length,
            time: result.time
        ) {
        case .plain:
            return .foreign
        case .unknownKey(let suspicion):
            return .encrypted(suspicion)
        case .opened(let content):
            if result.interest.contains(.plaintext) { result.payloads.add(opened: content) }
            let apart = splitOffDigest(content, &arrival, into: result)
            return dissect(apart, payload, arrival, into: result) ? .recognised : .foreign
        case .damaged(let scheme, let keyName):
            describe(scheme, keyName, payload, into: result)
            result.problems.add {
                $0.append("bad digest: the key ")
                $0.append(foreign: keyName)
                $0.append(" matched earlier packets, but not this one")
            }
        case .unsupported(let scheme, let keyName):
            describe(scheme, keyName, payload, into: result)
            result.notes.add {
                if let keyName {
                    $0.append("authentic by the key ")
                    $0.append(foreign: keyName)
                    $0.append("; ")
                }
                $0.append("the content is not a Totem packet")
            }
        }
        return .recognised
    }

    /// An unencrypted packet of corosync 2 may still end with a digest.
    private func splitOffDigest(_ content: EnvelopeContent, _ arrival: inout Arrival, into result: Dissection)
        -> EnvelopeContent
    {
        guard content.scheme == .corosync2Plain, arrival.conversation.unverifiedHash != SecurityHash.none,
            result.content.problem == nil,
            let hash = UnverifiedDigest.hash(behind: content.plaintext) ?? arrival.conversation.unverifiedHash
        else { return content }
        arrival.conversation.unverifiedHash = hash
        return hash == .none ? content : content.withUnverifiedDigest(hash) ?? content
    }

    /// A packet of which only the envelope is known.
    private func describe(
        _ scheme: SecurityScheme,
        _ keyName: String?,
        _ payload: UnsafeRawBufferPointer,
        into result: Dissection
    ) {
        result.message = Self.encryptedMessage
        result.dialect = scheme.envelope.dialects.last
        if let layout = EnvelopeLayout(scheme, count: payload.count) {
            appendEnvelope(layout, keyName, payload, into: result)
        } else {
            result.envelope = TotemEnvelope(scheme: scheme, keyName: keyName)
            result.upperProtocols.append(EnvelopeLayout.protocolName)
            result.isOpaque = true
        }
        result.detail.append(result.content.length)
        result.detail.append(" bytes, ")
        result.detail.append(scheme.description)
    }

    private mutating func dissect(
        _ content: EnvelopeContent,
        _ payload: UnsafeRawBufferPointer,
        _ arrival: Arrival,
        into result: Dissection
    ) -> Bool {
        let bytes = content.plaintext
        if content.scheme.envelope == .knet, RelayDatagram.isGreeting(bytes) {
            appendEnvelope(content.layout, content.keyName, payload, into: result)
            beginBytes(bytes, content.scheme.cipher == .none ? nil : .decrypted, into: result)
            DecodedGreeting.dissect(bytes, into: result)
            return true
        }
        let generation: TotemGeneration
        // openais has had the same envelope since 2005.
        let isOf2005 = content.scheme.envelope == .openais && arrival.conversation.generation == .totem2005
        let form = TotemForm(bytes, expecting: isOf2005 ? .totem2005 : content.scheme.envelope.generation)
        switch (content.scheme.envelope, form) {
        case (.openais, .of2005?): generation = .totem2005
        case (.openais, .addressed?): generation = .openais080
        case (.corosync1, .addressed?), (.corosync1, .ringTest?): generation = .corosync1
        case (.corosync20, .addressed?), (.corosync20, .ringTest?), (.corosync22, .addressed?),
            (.corosync22, .ringTest?),
            (.corosync23, .addressed?), (.corosync23, .ringTest?):
            generation = .corosync2
        case (.knet, .knet?), (.knet, .corosync3?): generation = .corosync3
        default: return false
        }
        appendEnvelope(content.layout, content.keyName, payload, into: result)
        note(content, arrival, generation, into: result)
        result.dialect = Dialect(generation)
        result.recognisedBy = (.envelope(content.scheme.envelope), nil)
        beginBytes(bytes, content.scheme.cipher == .none ? nil : .decrypted, into: result)
        switch (generation, form) {
        case (_, .ringTest(let kind, let byteOrder)?): dissect(kind, bytes, byteOrder, into: result)
        case (.totem2005, _): dissect(messages.openais2005.place, bytes, into: result)
        case (.openais080, _): dissect(messages.openais080.place, bytes, into: result)
        case (.corosync1, _): dissect(messages.corosync1.place, bytes, into: result)
        case (.corosync2, _): dissect(messages.corosync2.place, bytes, into: result)
        // From one relay to another.
        case (.corosync3, .corosync3?): dissect(messages.corosync3.place, bytes, into: result)
        case (.corosync3, _): dissectKnet(bytes, from: arrival.source, to: arrival.destination, into: result)
        }
        return true
    }

    private func appendEnvelope(
        _ layout: EnvelopeLayout,
        _ keyName: String?,
        _ payload: UnsafeRawBufferPointer,
        into result: Dissection
    ) {
        result.envelope = TotemEnvelope(scheme: layout.scheme, keyName: keyName)
        result.upperProtocols.append(EnvelopeLayout.protocolName)
        guard result.wantsFields else { return }
        var tree = result.tree
        tree.beginBytes(payload)
        tree.beginProtocol(EnvelopeLayout.protocolName, at: 0)
        layout.report(payload, to: &tree)
        tree.endProtocol(at: payload.count)
        result.ownNodes = tree.nodes.count
    }

    /// Notes once per sender which key opens its packets.
    private mutating func note(
        _ content: EnvelopeContent,
        _ arrival: Arrival,
        _ generation: TotemGeneration,
        into result: Dissection
    ) {
        let noted = conversations[envelopeOf: arrival.source, arrival.destination]
        guard arrival.conversation.generation != generation || noted != result.envelope else { return }
        if let keyName = content.keyName, !content.isAuthentic {
            // The digest of a truncated packet cannot be identified.
            result.notes.add {
                $0.append("decrypted with the key ")
                $0.append(foreign: keyName)
                $0.append("; truncated, so its digest cannot be checked")
            }
        } else if let keyName = content.keyName {
            result.notes.add {
                $0.append(content.scheme.description)
                $0.append(" by the key ")
                $0.append(foreign: keyName)
            }
        } else if content.scheme.hash != .none, !content.isAuthentic {
            result.notes.add {
                $0.append(content.scheme.description)
                $0.append(", not authenticated by any key")
            }
        }
        var conversation = arrival.conversation
        conversation.generation = generation
        conversations[arrival.source, arrival.destination] = conversation
        conversations[envelopeOf: arrival.source, arrival.destination] = result.envelope
    }
}

extension EnvelopeSuspicion {
    /// Whether the datagram begins with a header that no other protocol has.
    fileprivate var isIdentifiedByHeader: Bool { envelopes == [.corosync22] || envelopes == [.corosync23] }
}

extension SecurityEnvelope {
    /// The generations that use this envelope, the likelier last.
    fileprivate var dialects: [Dialect] {
        switch self {
        case .openais: [.totem2005, .openais080]
        case .corosync1: [.corosync1]
        case .corosync20, .corosync22, .corosync23: [.corosync2]
        case .knet: [.corosync3]
        }
    }

    /// The generation of the packets inside; if there are two, the one with the longer header.
    fileprivate var generation: TotemGeneration {
        switch self {
        case .openais: .openais080
        case .corosync1: .corosync1
        case .corosync20, .corosync22, .corosync23: .corosync2
        case .knet: .corosync3
        }
    }
}
