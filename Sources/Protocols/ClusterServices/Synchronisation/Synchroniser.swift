import TotemWire

/// Synchronisation of the services on a new ring since corosync 2, and in group `syncv2` of corosync 1
/// (docs/protocol/totem-sync.md#sync-v2). Every member names its services. Then, for each service that any
/// member named, every member sends the service's messages and a barrier. The service is activated when the barriers of
/// all members have arrived.
package struct Synchroniser: Sendable {
    /// The progress of synchronisation.
    private enum Phase: Sendable {
        /// No ring, or all services are synchronised.
        case idle
        /// Waits for the services of every member.
        case building
        /// Service `index` sends its messages, at each token until it is done.
        case processing(index: Int)
        /// Our barrier for service `index` is on its way; waits for those of every member.
        case waiting(index: Int)
    }

    /// The result of receiving a message.
    package enum Progress: Sendable, Equatable {
        /// Nothing yet.
        case waiting
        /// `service` becomes active, and another one follows.
        case activate(service: Int32)
        /// `service`, the last one, becomes active.
        case activateLast(service: Int32)
        /// No member has any service.
        case nothingToDo
    }

    /// SERVICES_COUNT_MAX: the daemons' table has no room for more.
    private static let serviceLimit = 64

    private let generation: TotemGeneration
    private var phase = Phase.idle
    private var ring: SyncRing
    private var members: [UInt32] = []
    private var awaited: Set<UInt32> = []
    private var services: [Int32] = []

    /// The synchronisation as daemons of `generation` do it.
    package init(of generation: TotemGeneration = .corosync3) {
        self.generation = generation
        ring = SyncRing(of: generation)
    }

    /// Aborts the synchronisation in progress. Later messages for its ring are ignored
    /// (docs/protocol/totem-sync.md#sync-v2).
    package mutating func abort() {
        phase = .idle
    }

    /// Begins with `ring` of `members`; the answer is to be sent at once.
    package mutating func start(ring: SyncRing, members: [UInt32], services: [Int32]) -> SyncServiceBuild {
        self.ring = ring
        self.members = members
        self.services = services
        awaited = Set(members)
        phase = .building
        return SyncServiceBuild(ring, services: services, of: generation)
    }

    /// Records the services of member `node`.
    package mutating func receive(_ build: SyncServiceBuild, from node: UInt32) -> Progress {
        guard case .building = phase, build.ring.isSameRing(as: ring) else { return .waiting }
        for service in build.services where !services.contains(service) && services.count < Self.serviceLimit {
            services.append(service)
        }
        awaited.remove(node)
        guard awaited.isEmpty else { return .waiting }
        guard !services.isEmpty else {
            phase = .idle
            return .nothingToDo
        }
        services.sort()
        beginRound(service: 0)
        return .waiting
    }

    /// Records a barrier of member `node`.
    package mutating func receive(_ barrier: SyncBarrier, from node: UInt32) -> Progress {
        let index: Int
        switch phase {
        case .idle, .building: return .waiting
        case .processing(let current), .waiting(let current): index = current
        }
        guard barrier.ring.isSameRing(as: ring) else { return .waiting }
        awaited.remove(node)
        guard awaited.isEmpty else { return .waiting }
        let service = services[index]
        guard index + 1 < services.count else {
            phase = .idle
            return .activateLast(service: service)
        }
        beginRound(service: index + 1)
        return .activate(service: service)
    }

    /// The service that sends after the token was forwarded.
    package var current: Int32? {
        guard case .processing(let index) = phase else { return nil }
        return services[index]
    }

    /// Finishes the current service, and returns the barrier to send after its messages. Nil if no service is current.
    package mutating func finishService() -> SyncBarrier? {
        guard case .processing(let index) = phase else { return nil }
        phase = .waiting(index: index)
        return SyncBarrier(ring, of: generation)
    }

    private mutating func beginRound(service index: Int) {
        awaited = Set(members)
        phase = .processing(index: index)
    }
}
