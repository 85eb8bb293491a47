import TotemWire

/// Synchronisation by counted barriers (docs/protocol/totem-sync.md#sync-v1): one before the first service,
/// and one after each service's messages. A service is activated when the barriers of all members have arrived. Members
/// must have the same number of services, whatever the services are.
package struct BarrierRounds: Sendable {
    /// The progress of synchronisation. `index` is that of a service, or -1 before the first.
    private enum Phase: Sendable {
        /// No ring, or all services are synchronised.
        case idle
        /// Service `index` sends its messages, at each token until it is done.
        case processing(index: Int)
        /// The barrier after service `index` goes out with the next token.
        case barrierDue(index: Int)
        /// Waiting for every member's barrier after service `index`.
        case waiting(index: Int)
    }

    /// The action due after the token was forwarded.
    package enum Turn: Sendable, Equatable {
        /// Let the service send its messages, and call `finishService` when it is done.
        case process(ClusterService)
        /// Send a barrier.
        case barrier
    }

    /// The result of receiving a barrier.
    package enum Progress: Sendable, Equatable {
        /// Nothing yet.
        case waiting
        /// The round before the first service is over.
        case begun
        /// The service becomes active, and another one follows.
        case activate(ClusterService)
        /// The service becomes active and was the last one; nil when there are no services.
        case activateLast(ClusterService?)
    }

    private let services: [ClusterService]
    private var phase = Phase.idle
    private var members: [UInt32] = []
    private var awaited: Set<UInt32> = []

    /// The ring that is synchronised.
    package private(set) var ring: SyncRing

    /// Rounds for `services`, in order, of a daemon of `generation`.
    package init(services: [ClusterService], of generation: TotemGeneration) {
        self.services = services
        ring = SyncRing(of: generation)
    }

    /// Aborts the synchronisation in progress.
    package mutating func abort() {
        phase = .idle
    }

    /// Begins with `ring` of `members`.
    package mutating func start(ring: SyncRing, members: [UInt32]) {
        self.ring = ring
        self.members = members
        awaited = Set(members)
        phase = .barrierDue(index: -1)
    }

    /// The action due after the token was forwarded, if any.
    package mutating func takeTurn() -> Turn? {
        switch phase {
        case .idle, .waiting: return nil
        case .processing(let index): return .process(services[index])
        case .barrierDue(let index):
            phase = .waiting(index: index)
            return .barrier
        }
    }

    /// Records that the current service has sent all its messages.
    package mutating func finishService() {
        if case .processing(let index) = phase { phase = .barrierDue(index: index) }
    }

    /// Handles a barrier of member `node`. One that arrives while a service is still sending counts for that service,
    /// because the daemons reset their record of senders only when it is complete
    /// (docs/protocol/totem-sync.md#sync-v1).
    package mutating func receive(_ barrier: SyncBarrier, from node: UInt32) -> Progress {
        let index: Int
        switch phase {
        case .idle: return .waiting
        case .processing(let current), .barrierDue(let current), .waiting(let current): index = current
        }
        guard barrier.ring.isSameRing(as: ring) else { return .waiting }
        awaited.remove(node)
        guard awaited.isEmpty else { return .waiting }
        let service = index < 0 ? nil : services[index]
        guard index + 1 < services.count else {
            phase = .idle
            return .activateLast(service)
        }
        awaited = Set(members)
        phase = .processing(index: index + 1)
        return service.map { .activate($0) } ?? .begun
    }
}
