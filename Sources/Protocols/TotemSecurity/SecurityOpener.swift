import WireFormat

/// Opens security envelopes: searches for the matching scheme and key, and caches them for the conversation
/// (docs/protocol/totem-security.md).
///
/// A match requires authentication, so other data is never mistaken for a packet. The cache is bounded, and so is the
/// work for a packet that matches nothing.
public struct SecurityOpener {
    private let keys: [KeyMaterial]
    private var conversations = ConversationTable()
    private let output = PlaintextBuffer()
    /// The latest match for a truncated datagram. It is kept apart from the conversations, whose matches are proven by
    /// a digest.
    private var latestPartFit: ConversationTable.Fit?

    /// The empty key is always tried in addition to `keys` (docs/protocol/totem-security.md#keys).
    public init(keys: [SecurityKey]) {
        var materials: [KeyMaterial] = []
        for key in keys + [.empty] where !materials.contains(where: { $0.key.bytes == key.bytes }) {
            materials.append(KeyMaterial(key))
        }
        self.keys = materials
    }

    /// Opens `datagram`, or reports why it cannot. A `wholeCount` above its length means that the capture truncated it:
    /// the available part is decrypted if the result starts like a packet, but cannot be authenticated. With the
    /// datagram's `time`, in nanoseconds, a key that comes into use after a pause is found immediately.
    public mutating func open(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        wholeCount: Int? = nil,
        time: Int64? = nil
    ) -> OpenedEnvelope {
        guard datagram.count <= PlaintextBuffer.capacity else { return .plain }
        let conversation = Conversation(source: source.address, destination: destination)
        let known = conversations.isEmpty ? nil : conversations.fit(of: conversation)
        if let wholeCount, wholeCount > datagram.count, wholeCount <= PlaintextBuffer.capacity {
            return openPart(datagram, wholeCount: wholeCount, conversation, known, at: time)
        }
        if let known, let content = open(datagram, known) { return .opened(content) }
        let recognition = EnvelopeRecognition(datagram)
        switch recognition {
        case .plain, .other:
            return .plain
        case .corosync2, .knet, .random:
            return search(datagram, recognition, conversation, known, at: time)
        }
    }

    /// Tries everything that `recognition` allows, the latest success first.
    private mutating func search(
        _ datagram: UnsafeRawBufferPointer,
        _ recognition: EnvelopeRecognition,
        _ conversation: Conversation,
        _ known: ConversationTable.Fit?,
        at time: Int64?
    ) -> OpenedEnvelope {
        let wasTried = canFit(recognition) && conversations.isWorthTrying(conversation, at: time)
        if wasTried {
            if let latest = conversations.latestFit, latest != known, let content = open(datagram, latest) {
                conversations.remember(latest, in: conversation)
                return .opened(content)
            }
            for index in keys.indices {
                if let result = search(datagram, recognition, conversation, key: index) { return result }
            }
            conversations.noteFailure(in: conversation)
        }
        if let known { return .damaged(known.scheme, keyName: keys[known.key].key.name) }
        return withoutKey(datagram, recognition, wasTried: wasTried)
    }

    /// Whether any key could match. The empty key matches only openais, and the schemes that sign without a key.
    private func canFit(_ recognition: EnvelopeRecognition) -> Bool {
        switch recognition {
        case .corosync2(.corosync23), .knet: keys.count > 1
        case .plain, .other: false
        case .corosync2, .random: true
        }
    }

    /// Tries one key.
    private mutating func search(
        _ datagram: UnsafeRawBufferPointer,
        _ recognition: EnvelopeRecognition,
        _ conversation: Conversation,
        key index: Int
    ) -> OpenedEnvelope? {
        for candidate in recognition.candidatesOfAnyLength(datagram, isWhole: true)
        where candidate.isAuthentic(datagram, keys[index]) {
            for scheme in candidate.schemes {
                guard let layout = EnvelopeLayout(scheme, count: datagram.count),
                    let content = content(datagram, layout, key: index)
                else {
                    continue
                }
                conversations.remember(ConversationTable.Fit(scheme: scheme, key: index), in: conversation)
                return .opened(content)
            }
            // If the code does not depend on the key, another key may still decrypt the packet.
            guard !candidate.envelope.hasKeylessCode else { continue }
            return .unsupported(
                SecurityScheme(candidate.envelope, cipher: .none, hash: candidate.hash),
                keyName: keys[index].key.name
            )
        }
        return nil
    }

    /// The result when no key matches.
    private func withoutKey(
        _ datagram: UnsafeRawBufferPointer,
        _ recognition: EnvelopeRecognition,
        wasTried: Bool,
        wholeCount: Int? = nil
    ) -> OpenedEnvelope {
        switch recognition {
        case .plain, .knet, .other:
            return .plain
        case .corosync2(let envelope):
            let scheme = SecurityScheme(envelope, cipher: .none, hash: .none)
            if let content = plainContent(datagram, scheme) { return .opened(content) }
            return .unknownKey(EnvelopeSuspicion(envelopes: [envelope], wasTried: wasTried))
        case .random:
            var envelopes: [SecurityEnvelope] = []
            for candidate in recognition.candidates(datagram, wholeCount: wholeCount)
            where envelopes.last != candidate.envelope {
                envelopes.append(candidate.envelope)
            }
            return envelopes.isEmpty ? .plain : .unknownKey(EnvelopeSuspicion(envelopes: envelopes, wasTried: wasTried))
        }
    }

    /// The bytes after corosync 2's header in an unencrypted packet.
    private func plainContent(_ datagram: UnsafeRawBufferPointer, _ scheme: SecurityScheme) -> EnvelopeContent? {
        guard let layout = EnvelopeLayout(scheme, count: datagram.count) else { return nil }
        let plaintext = UnsafeRawBufferPointer(rebasing: datagram[layout.body.range])
        guard EnvelopeRecognition.isPlausible(plaintext, in: scheme.envelope) else { return nil }
        return EnvelopeContent(layout: layout, keyName: nil, isAuthentic: false, plaintext: plaintext)
    }

    /// Opens a datagram with a known match; nil if that fails.
    private func open(_ datagram: UnsafeRawBufferPointer, _ fit: ConversationTable.Fit) -> EnvelopeContent? {
        guard let layout = EnvelopeLayout(fit.scheme, count: datagram.count) else { return nil }
        return content(datagram, layout, key: fit.key)
    }

    /// Authenticates and decrypts.
    private func content(_ datagram: UnsafeRawBufferPointer, _ layout: EnvelopeLayout, key index: Int)
        -> EnvelopeContent?
    {
        let needsNoKey = layout.scheme.cipher == .none && layout.scheme.envelope.hasKeylessCode
        let name = needsNoKey ? nil : keys[index].key.name
        if layout.scheme.cipher == .none {
            let plaintext = UnsafeRawBufferPointer(rebasing: datagram[layout.body.range])
            guard EnvelopeRecognition.isPlausible(plaintext, in: layout.scheme.envelope),
                keys[index].authenticates(datagram, layout)
            else {
                return nil
            }
            return EnvelopeContent(layout: layout, keyName: name, isAuthentic: true, plaintext: plaintext)
        }
        guard let count = keys[index].open(datagram, layout, to: output.bytes) else { return nil }
        let plaintext = UnsafeRawBufferPointer(rebasing: output.bytes[..<count])
        // With SOBER-128, authentication is sufficient. In other schemes it does not identify the cipher.
        guard
            layout.scheme.cipher == .sober128 || EnvelopeRecognition.isPlausible(plaintext, in: layout.scheme.envelope)
        else {
            return nil
        }
        return EnvelopeContent(layout: layout, keyName: name, isAuthentic: true, plaintext: plaintext)
    }

    /// Decrypts the start of a truncated datagram.
    private mutating func openPart(
        _ datagram: UnsafeRawBufferPointer,
        wholeCount: Int,
        _ conversation: Conversation,
        _ known: ConversationTable.Fit?,
        at time: Int64?
    ) -> OpenedEnvelope {
        for fit in [known, latestPartFit, conversations.latestFit] {
            if let fit, let content = part(of: datagram, wholeCount: wholeCount, fit) { return .opened(content) }
        }
        let recognition = EnvelopeRecognition(datagram)
        if canFit(recognition), conversations.isWorthTrying(conversation, at: time) {
            for candidate in recognition.candidates(datagram, wholeCount: wholeCount) {
                for cipher in candidate.ciphers where cipher != .none {
                    let scheme = SecurityScheme(candidate.envelope, cipher: cipher, hash: candidate.hash)
                    for key in keys.indices {
                        let fit = ConversationTable.Fit(scheme: scheme, key: key)
                        guard let content = part(of: datagram, wholeCount: wholeCount, fit) else { continue }
                        latestPartFit = fit
                        return .opened(content)
                    }
                }
            }
            conversations.noteFailure(in: conversation)
        }
        return withoutKey(datagram, recognition, wasTried: false, wholeCount: wholeCount)
    }

    private func part(of datagram: UnsafeRawBufferPointer, wholeCount: Int, _ fit: ConversationTable.Fit)
        -> EnvelopeContent?
    {
        EnvelopeLayout(fit.scheme, count: wholeCount).flatMap { part(of: datagram, $0, key: fit.key) }
    }

    private func part(of datagram: UnsafeRawBufferPointer, _ layout: EnvelopeLayout, key index: Int) -> EnvelopeContent?
    {
        guard datagram.count > layout.body.start else { return nil }
        let end = min(datagram.count, layout.body.end)
        let block = layout.scheme.blockSize
        let count = (end - layout.body.start) / block * block
        guard count > 0 else { return nil }
        var plaintext = UnsafeRawBufferPointer(rebasing: datagram[layout.body.start..<layout.body.start + count])
        if layout.scheme.cipher != .none {
            guard let size = keys[index].decryptPart(datagram, layout, bodyCount: count, to: output.bytes) else {
                return nil
            }
            plaintext = UnsafeRawBufferPointer(rebasing: output.bytes[..<size])
        }
        guard EnvelopeRecognition.isPlausible(plaintext, in: layout.scheme.envelope) else { return nil }
        return EnvelopeContent(layout: layout, keyName: keys[index].key.name, isAuthentic: false, plaintext: plaintext)
    }
}
