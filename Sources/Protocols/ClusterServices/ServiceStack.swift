import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// The services above a processor's ring. The inputs are configurations, ordered messages and token notifications; the
/// outputs are messages to multicast and events. The generation determines the services and how they synchronise.
package struct ServiceStack: Sendable {
    let node: UInt32
    package let generation: TotemGeneration
    private let plan: SynchronisationPlan
    private var rounds: BarrierRounds
    private var synchroniser: Synchroniser
    /// Members of corosync 1's ring that take part in its second synchronisation too
    /// (docs/protocol/totem-sync.md#memb-determine).
    private var determinedMembers: [UInt32] = []
    private var membership = TotemMembership(
        isTransitional: false,
        ring: TotemRingID(representative: 0, sequence: 0),
        members: [],
        joined: [],
        left: []
    )
    /// Members of the last transitional configuration.
    private var transitional: [UInt32] = []
    private var syncRing: SyncRing
    private var primaryComponent: PrimaryComponent?

    var configurationService: ConfigurationService
    var processGroups: ProcessGroupService
    var voteQuorum: VoteQuorumService?
    var corosync1VoteQuorum: Corosync1VoteQuorum?
    var cman: CmanOnTotemService?
    var firstCman: FirstCmanService?
    var clusterMembership: ClusterMembershipService
    var events: EventService
    var checkpoints: CheckpointService

    /// Messages of the services themselves, to be handed to Totem at once.
    package var serviceMessages: Outbox
    /// Client messages, which are passed to Totem after those of the services, and only while `isSynchronised`. The
    /// daemons block their clients instead (docs/protocol/totem-sync.md). They announce the end of a process at once,
    /// although a member that already has their joinlist then adds the process again
    /// (docs/protocol/cpg.md#synchronisation). Here that announcement is queued too, behind the process's messages.
    package var clientMessages: Outbox

    /// Whether the services of the present ring are synchronised.
    package private(set) var isSynchronised = false

    /// The services of the configured processor, among daemons of `generation`.
    package init(of generation: TotemGeneration = .corosync3, configuration: ProcessorConfiguration) {
        node = configuration.totem.nodeID
        self.generation = generation
        plan = SynchronisationPlan(of: generation, configuration)
        rounds = BarrierRounds(services: plan.rounds ?? [], of: generation)
        synchroniser = Synchroniser(of: generation)
        syncRing = SyncRing(of: generation)
        serviceMessages = Outbox(of: generation)
        clientMessages = Outbox(of: generation)
        configurationService = ConfigurationService(node: node, version: configuration.configurationVersion)
        processGroups = ProcessGroupService(
            node: node,
            generation: generation,
            reportsUnheard: configuration.reportsUnheardMessages,
            overhears: configuration.overhearsGroups,
            keptBytes: configuration.keptBytesOfPieces
        )
        clusterMembership = ClusterMembershipService(of: generation, configuration)
        events = EventService(node: node, of: generation)
        checkpoints = CheckpointService(node: node)
        if configuration.usesYKD, generation == .openais080 {
            primaryComponent = PrimaryComponent(node: node, addresses: configuration.totem.addresses)
        }
        if let settings = configuration.cman, generation == .openais080 || generation == .corosync1 {
            cman = CmanOnTotemService(
                node: node,
                of: generation,
                configuration: settings,
                reportsUnheard: configuration.reportsUnheardMessages
            )
        }
        if let settings = configuration.firstCman, generation == .totem2005 {
            firstCman = FirstCmanService(address: node, configuration: settings)
        }
        guard let quorum = configuration.quorum else { return }
        switch generation {
        case .totem2005, .openais080: break
        case .corosync1: corosync1VoteQuorum = Corosync1VoteQuorum(node: node, configuration: quorum)
        case .corosync2, .corosync3: voteQuorum = VoteQuorumService(node: node, configuration: quorum)
        }
    }

    /// The current votes and quorum; nil without a quorum provider.
    package var quorum: VoteQuorum? { voteQuorum?.current ?? corosync1VoteQuorum?.current }

    /// Whether the ring is primary; nil until that is decided, and without the filter `ykd`.
    var isPrimary: Bool? { primaryComponent?.isPrimary }

    /// The processes of group `name`, ascending.
    package func processes(in name: CPGName) -> [CPGProcess] { processGroups.processes(in: name) }

    /// When `advance` is to be called; nil for never.
    package var nextDeadline: Instant? { voteQuorum?.nextDeadline ?? firstCman?.nextDeadline }

    /// Fires the timers that are due.
    package mutating func advance(to now: Instant, into effects: inout ProcessorEffects) {
        voteQuorum?.advance(to: now, into: &effects)
        firstCman?.advance(to: now, into: &effects)
    }

    // MARK: The ring

    /// The processor starts; it has no ring yet.
    package mutating func start(into effects: inout ProcessorEffects) {
        voteQuorum?.start(into: &serviceMessages, &effects)
        corosync1VoteQuorum?.start(into: &serviceMessages)
    }

    /// A configuration of the ring, in its place among the messages.
    package mutating func receive(_ membership: TotemMembership, at now: Instant, into effects: inout ProcessorEffects)
    {
        isSynchronised = false
        effects.report(.membership(membership))
        primaryComponent?.abort()
        rounds.abort()
        synchroniser.abort()
        processGroups.abort()
        cman?.receive(membership, into: &serviceMessages, &effects)
        firstCman?.receive(membership, at: now, into: &serviceMessages, &effects)
        guard !membership.isTransitional else {
            transitional = membership.members
            // Messages caused by a transitional configuration queue behind client messages, and are not sent until the
            // services are synchronised (docs/protocol/totem-ring.md#entering-operational).
            corosync1VoteQuorum?.receive(membership, into: &clientMessages, &effects)
            return
        }
        corosync1VoteQuorum?.receive(membership, into: &serviceMessages, &effects)
        self.membership = membership
        syncRing = generation < .corosync3 ? SyncRing(membership.ring.addressedWire) : SyncRing(membership.ring.wire)
        transitional.removeAll { !membership.members.contains($0) }
        initialise(at: now)
        if primaryComponent == nil {
            beginSynchronisation(into: &effects)
        } else {
            primaryComponent?.start(members: membership.members)
        }
    }

    /// Initialises the services for the new ring.
    private mutating func initialise(at now: Instant) {
        let members = membership.members
        configurationService.initialise(transitional: transitional)
        processGroups.initialise(transitional: transitional, members: members)
        voteQuorum?.continueQuorum(among: transitional)
        voteQuorum?.initialise(members: members, ring: membership.ring, at: now)
        clusterMembership.initialise(ringSequence: membership.ring.sequence)
        events.initialise(transitional: transitional, members: members)
        checkpoints.initialise(members: members)
    }

    // MARK: Synchronisation

    private mutating func beginSynchronisation(into effects: inout ProcessorEffects) {
        determinedMembers.removeAll(keepingCapacity: true)
        if plan.rounds != nil {
            if plan.named != nil {
                let message = SyncBarrier(syncRing, function: SyncBarrier.membershipDetermineFunction, of: generation)
                serviceMessages.add(message, to: .syncv2)
            }
            rounds.start(ring: syncRing, members: membership.members)
        } else if plan.named != nil {
            nameServices(to: membership.members)
        } else {
            complete(into: &effects)
        }
    }

    /// Sends this member's service list to `members`, which do the same.
    private mutating func nameServices(to members: [UInt32]) {
        let services = (plan.named ?? []).compactMap { $0.number(in: generation) }.map { Int32($0) }
        serviceMessages.add(synchroniser.start(ring: syncRing, members: members, services: services), to: plan.group)
    }

    /// Called after the token was forwarded. Lets the current service send its synchronisation messages.
    package mutating func tokenSent() {
        primaryComponent?.tokenSent(into: &serviceMessages)
        switch rounds.takeTurn() {
        case .barrier: serviceMessages.add(SyncBarrier(rounds.ring, of: generation), to: .synchronisation)
        case .process(let service): if process(service) { rounds.finishService() }
        case nil:
            guard let number = synchroniser.current, process(service(number)) else { return }
            guard let barrier = synchroniser.finishService() else { return }
            serviceMessages.add(barrier, to: plan.group)
        }
    }

    private func service(_ number: Int32) -> ClusterService? {
        UInt16(exactly: number).flatMap { ClusterService(number: $0, in: generation) }
    }

    /// Lets `service` send its messages, and returns true when it is done. A service that only other members have sends
    /// nothing.
    private mutating func process(_ service: ClusterService?) -> Bool {
        switch service {
        case .cmap: configurationService.process(into: &serviceMessages)
        case .cpg: processGroups.process(into: &serviceMessages)
        case .votequorum: voteQuorum?.process(into: &serviceMessages)
        case .clm: clusterMembership.process(into: &serviceMessages)
        case .evt: return events.process(into: &serviceMessages)
        case .ckpt where generation == .openais080: return checkpoints.process(ring: syncRing, into: &serviceMessages)
        default: break
        }
        return true
    }

    private mutating func activate(_ service: ClusterService?, into effects: inout ProcessorEffects) {
        switch service {
        case .cmap: configurationService.activate(into: &effects)
        case .cpg: processGroups.activate(into: &effects)
        case .votequorum: voteQuorum?.activate(into: &effects)
        case .ckpt: checkpoints.activate()
        default: break
        }
    }

    private mutating func complete(into effects: inout ProcessorEffects) {
        isSynchronised = true
        effects.report(.synchronised(membership.ring))
    }

    /// A barrier of group `sync`.
    private mutating func receive(_ barrier: SyncBarrier, from sender: UInt32, into effects: inout ProcessorEffects) {
        guard plan.rounds != nil else {
            advance(synchroniser.receive(barrier, from: sender), into: &effects)
            return
        }
        switch rounds.receive(barrier, from: sender) {
        case .waiting, .begun:
            break
        case .activate(let service):
            activate(service, into: &effects)
        case .activateLast(let service):
            activate(service, into: &effects)
            guard plan.named != nil else {
                complete(into: &effects)
                return
            }
            // A member that did not announce itself is assumed to run openais, and is not waited for
            // (docs/protocol/totem-sync.md#sync-v2).
            nameServices(to: determinedMembers.isEmpty ? membership.members : determinedMembers)
        }
    }

    /// A member of corosync 1 will take part in the second synchronisation.
    private mutating func receiveDetermination(_ message: SyncBarrier, from sender: UInt32) {
        guard message.ring.isSameRing(as: syncRing), membership.members.contains(sender) else { return }
        if !determinedMembers.contains(sender) { determinedMembers.append(sender) }
    }

    private mutating func advance(_ progress: Synchroniser.Progress, into effects: inout ProcessorEffects) {
        switch progress {
        case .waiting:
            break
        case .activate(let number):
            activate(service(number), into: &effects)
        case .activateLast(let number):
            activate(service(number), into: &effects)
            complete(into: &effects)
        case .nothingToDo:
            complete(into: &effects)
        }
    }

    // MARK: Messages

    /// A message of the total order from node `sender` in Totem group `group`.
    package mutating func receive(
        _ payload: UnsafeRawBufferPointer,
        group: UnsafeRawBufferPointer,
        byteOrder: ByteOrder,
        from sender: UInt32,
        into effects: inout ProcessorEffects
    ) {
        guard generation > .totem2005 else {
            receiveOf2005(payload, byteOrder: byteOrder, from: sender, into: &effects)
            return
        }
        guard let group = ServiceGroup(name: group), group != .ykd || primaryComponent != nil,
            group != .cman || cman != nil
        else {
            effects.report(.refused(.unknownGroup(from: sender)))
            return
        }
        var kind: ServiceMessageKind?
        do throws(WireError) {
            guard group != .cman else {
                try cman?.receive(payload, byteOrder: byteOrder, from: sender, into: &serviceMessages, &effects)
                return
            }
            guard group != .ykd else {
                if try primaryComponent?.receive(payload, byteOrder: byteOrder, from: sender) == true {
                    beginSynchronisation(into: &effects)
                }
                return
            }
            let header = try ServiceHeader(reading: payload, of: generation, byteOrder: byteOrder)
            kind = ServiceMessageKind(header, in: group)
            guard let kind else {
                effects.report(
                    .refused(.unknownFunction(service: header.service, function: header.function, from: sender))
                )
                return
            }
            let message = ReceivedMessage(
                kind: kind,
                bytes: payload,
                generation: generation,
                byteOrder: byteOrder,
                sender: sender
            )
            if group == .services {
                try receive(message, into: &effects)
            } else {
                try receiveSynchronisation(message, into: &effects)
            }
        } catch {
            effects.report(.refused(.malformed(service: (kind?.name ?? group.name).description, error, from: sender)))
        }
    }

    /// A message of 2005, when Totem had no groups and nothing but cman above it.
    private mutating func receiveOf2005(
        _ payload: UnsafeRawBufferPointer,
        byteOrder: ByteOrder,
        from sender: UInt32,
        into effects: inout ProcessorEffects
    ) {
        do throws(WireError) {
            try firstCman?.receive(payload, byteOrder: byteOrder, from: sender, into: &serviceMessages, &effects)
        } catch {
            effects.report(
                .refused(.malformed(service: ServiceGroup.cman.protocolName.description, error, from: sender))
            )
        }
    }

    /// A message of groups `sync` and `syncv2`.
    private mutating func receiveSynchronisation(_ message: ReceivedMessage, into effects: inout ProcessorEffects)
        throws(WireError)
    {
        let sender = message.sender
        switch message.kind {
        case .syncBarrier: receive(try message.read(SyncBarrier.self), from: sender, into: &effects)
        case .syncv2MembershipDetermine: receiveDetermination(try message.read(SyncBarrier.self), from: sender)
        case .syncServiceBuild, .syncv2ServiceBuild:
            advance(synchroniser.receive(try message.read(SyncServiceBuild.self), from: sender), into: &effects)
        case .syncv2Barrier:
            advance(synchroniser.receive(try message.read(SyncBarrier.self), from: sender), into: &effects)
        default: break
        }
    }
}
