import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// Puts processors into the state of a capture that begins in an idle ring: they form that ring, and run until its
/// token is held. If a member has been silent since the ring formed, the other members' services are still waiting for
/// it, so those members form a ring first.
struct TotemReplayStart<Dialect: TotemDialect> {
    /// The processors, by node id.
    private(set) var processors: [UInt32: any ReplayedProcessor] = [:]
    /// The representative's last token visit.
    private(set) var visit = Instant.zero

    private let members: [UInt32]
    private let addresses: [UInt32: IPAddress]
    private var flights: [(due: Instant, source: UInt32, target: UInt32, bytes: [UInt8])] = []

    /// Forms the ring of `token`, the first captured token. `history` has the earlier actions of the clients of `node`.
    init(
        token: OrfToken<Dialect>,
        in cluster: TotemReplayedCluster<Dialect>,
        engine: TotemReplayEngine,
        configurationVersion: UInt64?,
        history: (node: UInt32, messages: [TotemLocalMessage])
    ) throws(WireError) {
        let members = cluster.recording.members(of: token.ring)
        var taken: UInt32 = 0
        if engine != .ring {
            // The services' messages on a new ring consume sequence numbers. A trial run shows how many.
            let trial = try Self(nil, from: 0, token.ring, members, cluster, engine, configurationVersion, history)
            taken = trial.processors.values.first?.totem.highestMessageSequence ?? 0
        }
        self = try Self(
            token,
            from: token.sequence &- taken,
            token.ring,
            members,
            cluster,
            engine,
            configurationVersion,
            history
        )
    }

    private init(
        _ token: OrfToken<Dialect>?,
        from start: UInt32,
        _ ring: Dialect.Ring,
        _ members: [UInt32],
        _ cluster: TotemReplayedCluster<Dialect>,
        _ engine: TotemReplayEngine,
        _ configurationVersion: UInt64?,
        _ history: (node: UInt32, messages: [TotemLocalMessage])
    ) throws(WireError) {
        self.members = members
        addresses = cluster.recording.addresses
        let silent = engine == .ring ? [] : cluster.recording.silentMembers(of: ring)
        let speaking = members.filter { !silent.contains($0) }
        for id in members {
            var configuration = cluster.configuration(of: id, version: configurationVersion, isRunning: true)
            // A ring's sequence number is the highest of its members' plus 4. Each processor first forms a singleton
            // ring, and then all form one ring.
            let rings: UInt64 = silent.isEmpty || silent.contains(id) ? 2 : 3
            configuration.processor.totem.storedRingSequence =
                ring.sequence &- 4 * rings &- TotemNode<Dialect>.ringsCountedAtStart
            let engine = silent.contains(id) ? .ring : engine
            var processor: any ReplayedProcessor = engine.processor(of: Dialect.generation, configuration)
            processor.totem.repeatsWeaknesses = true
            processor.totem.messageSequenceStart = start
            processor.totem.remember(Array(cluster.recording.names.values))
            processors[id] = processor
        }
        for id in speaking { perform(id) { $0.start(at: $1) } }
        let representative = ring.representativeNodeID
        let first = silent.isEmpty ? representative : speaking.first ?? representative
        try settle(representative: first)
        if !history.messages.isEmpty {
            for message in history.messages { perform(history.node) { $0.give(message, at: $1) } }
            try settle(representative: first)
        }
        if !silent.isEmpty {
            for id in silent { perform(id) { $0.start(at: $1) } }
            try settle(representative: representative)
        }
        for id in members { processors[id]?.totem.forgetTokenNumber() }
        if let token { try holdToken(token, representative: representative) }
        for id in members {
            processors[id]?.totem.messageSequenceStart = 0
            // Each of them held the token when it was alone.
            if id != representative { _ = processors[id]?.totem.expectRelease(at: nil) }
        }
    }

    private mutating func perform(_ id: UInt32, _ body: (inout any ReplayedProcessor, Instant) -> Void) {
        // Removed from the dictionary to avoid a copy on every call.
        guard var processor = processors.removeValue(forKey: id) else { return }
        body(&processor, visit)
        for (bytes, destination) in processor.takeTransmissions() {
            let targets = if case .node(let target) = destination { [target] } else { members.filter { $0 != id } }
            for target in targets { flights.append((visit + .microseconds(50), id, target, bytes)) }
        }
        processors[id] = processor
    }

    /// Runs until the representative holds the token of the idle ring.
    private mutating func settle(representative: UInt32) throws(WireError) {
        while visit < Instant.zero + .seconds(10) {
            let deadline = processors.keys.compactMap { processors[$0]?.nextDeadline }.min() ?? visit
            visit = max(visit, min(deadline, flights.first?.due ?? deadline))
            guard let flight = flights.first, flight.due <= visit else {
                for id in members { perform(id) { $0.advance(to: $1) } }
                continue
            }
            flights.removeFirst()
            let tokens = processors[representative]?.totem.counters.tokens
            try deliver(flight.bytes, from: flight.source, to: flight.target)
            let isVisit = processors[representative]?.totem.counters.tokens != tokens
            if isVisit, flights.isEmpty { return }
        }
    }

    private mutating func deliver(_ bytes: [UInt8], from source: UInt32, to target: UInt32) throws(WireError) {
        guard let message = try TotemRecording<Dialect>.message(bytes) else { return }
        let packet = TotemRecording<Dialect>.Packet(
            frame: 0,
            time: visit,
            source: Endpoint(addresses[source] ?? IPAddress(ipv4: 0), 0),
            target: target,
            bytes: bytes,
            message: message
        )
        perform(target) { $0.receive(packet, at: $1) }
    }

    /// Gives the representative the token that it will release as `token`.
    private mutating func holdToken(_ token: OrfToken<Dialect>, representative: UInt32) throws(WireError) {
        var arriving = token
        let last = processors[representative]?.totem.members.last ?? representative
        arriving.header.setSender(last)
        arriving.tokenSequence &-= 1
        try deliver(arriving.bytes(), from: last, to: representative)
    }
}
