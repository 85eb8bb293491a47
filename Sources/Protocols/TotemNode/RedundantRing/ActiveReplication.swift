import EngineKit
import TotemWire
import WireFormat

/// Identifies a token.
struct TokenPlace: Sendable, Equatable {
    var ring: TotemRingID
    var sequence: UInt32

    init(ring: TotemRingID, sequence: UInt32) {
        self.ring = ring
        self.sequence = sequence
    }

    /// Reads the token in `datagram`. Nil if it is unreadable; the processor then refuses it.
    init?(of datagram: UnsafeRawBufferPointer, _ byteOrder: ByteOrder, _ generation: TotemGeneration) {
        switch generation {
        case .totem2005: self.init(OpenAIS2005.self, datagram, byteOrder)
        case .openais080: self.init(OpenAIS080.self, datagram, byteOrder)
        case .corosync1: self.init(Corosync1.self, datagram, byteOrder)
        case .corosync2: self.init(Corosync2.self, datagram, byteOrder)
        case .corosync3: self.init(Corosync3.self, datagram, byteOrder)
        }
    }

    private init?<Dialect: TotemDialect>(_: Dialect.Type, _ datagram: UnsafeRawBufferPointer, _ byteOrder: ByteOrder) {
        guard datagram.count <= Dialect.tokenSizeLimit,
            let token = try? OrfToken<Dialect>(reading: datagram, byteOrder: byteOrder)
        else {
            return nil
        }
        self.init(ring: TotemRingID(token.ring), sequence: token.tokenSequence)
    }
}

/// Active replication (docs/protocol/totem-redundant-ring.md#active).
extension RedundantRing {
    /// Records the token at `place`, and returns whether it has arrived on every network that is not faulty.
    ///
    /// Tokens are numbered from 0 in every ring. The daemons never treat a lower number as a new token, and so withhold
    /// one from the processor if a network fails while a ring forms. This implementation compares the token's ring id
    /// too. A token older than the last one passes, because the processor recognises it.
    mutating func receiveToken(
        _ datagram: UnsafeRawBufferPointer,
        _ place: TokenPlace,
        from source: Endpoint,
        over interface: Int,
        at now: Instant
    ) -> Bool {
        let last = token.place
        if place != last {
            let isNew =
                place.ring == last.ring
                ? precedes(last.sequence, place.sequence) : place.ring.sequence >= last.ring.sequence
            guard isNew else { return true }
            keepToken(datagram, place, from: source, over: interface, at: now)
        }
        networks[interface].hasLastToken = true
        for network in networks where !network.hasLastToken && !network.isFaulty { return false }
        deadlines[.tokenExpired] = nil
        return true
    }

    private mutating func keepToken(
        _ datagram: UnsafeRawBufferPointer,
        _ place: TokenPlace,
        from source: Endpoint,
        over interface: Int,
        at now: Instant
    ) {
        token.place = place
        token.bytes.removeAll(keepingCapacity: true)
        token.bytes.append(contentsOf: datagram)
        token.source = source
        token.interface = interface
        for index in networks.indices { networks[index].hasLastToken = false }
        deadlines[.tokenExpired] = now + configuration.tokenExpired
    }

    /// The token did not arrive on all networks in time. Counts a problem for those that lack it, and passes it to the
    /// processor (timer_function_active_token_expired).
    mutating func tokenExpired(at now: Instant, into effects: inout Output) {
        for interface in networks.indices where !networks[interface].hasLastToken {
            networks[interface].problemCount += 1
            if deadlines[.problemDecrement] == nil {
                deadlines[.problemDecrement] = now + configuration.problemCountTimeout
            }
            effects.report(
                .problem(
                    interface: interface,
                    tokenSequence: token.place.sequence,
                    count: networks[interface].problemCount,
                    threshold: configuration.problemCountThreshold
                )
            )
        }
        for interface in networks.indices
        where !networks[interface].isFaulty && networks[interface].problemCount >= configuration.problemCountThreshold {
            markFaulty(interface, at: now, into: &effects)
            deadlines[.problemDecrement] = nil
        }
        let range = token.bytes.withUnsafeBytes { effects.keep($0) }
        effects.report(.token(range, from: token.source, interface: token.interface))
    }

    /// Decrements every network's problem counter (timer_function_active_problem_decrementer).
    mutating func forgetProblems(at now: Instant, into effects: inout Output) {
        var wereProblems = false
        for interface in networks.indices where networks[interface].problemCount > 0 {
            wereProblems = true
            networks[interface].problemCount -= 1
            effects.report(.problemForgotten(interface: interface, count: networks[interface].problemCount))
        }
        if wereProblems { deadlines[.problemDecrement] = now + configuration.problemCountTimeout }
    }
}
