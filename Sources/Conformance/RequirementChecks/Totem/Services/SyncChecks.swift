import TotemWire
import WireFormat

/// A member's progress in the synchronisation of one ring.
struct SyncState {
    /// The barriers of sync v1.
    var barriers = 0
    var eventCommands = 0
    var hasJoinedCLM = false
    /// Sync v2: its service-build, and the barriers since.
    var services: Set<Int32>?
    var steps = 0
    var hasDetermined = false
    /// Its first barrier that did not wait for another member.
    var haste: (frame: Int, laggard: UInt32)?
}

/// Judges the synchronisation of the services (docs/protocol/totem-sync.md). A member that stalls it stops all others,
/// so only those that are behind are at fault.
struct SyncChecks {
    let cluster: Cluster
    let ring: Ring

    private static let barriersOfV1 = 6
    /// The step of sync v1 in which EVT sends its two rounds.
    private static let barriersBeforeEVT = 4

    private var requirement: TotemRequirement { cluster.layout == .openais080 ? .barriers : .serviceBuild }

    /// In corosync 1, only the members that have announced it take part in sync v2.
    private var participants: [Member] {
        ring.members.contains { $0.services.sync.barriers > 0 }
            ? ring.members.filter(\.services.sync.hasDetermined) : ring.members
    }

    private var stepCount: Int {
        1 + participants.reduce(into: Set<Int32>()) { $0.formUnion($1.services.sync.services ?? []) }.count
    }

    func judge(_ barrier: SyncBarrier, of kind: ServiceMessageKind?, _ delivery: Delivery) {
        let member = delivery.member
        let isDetermine = kind == .syncv2MembershipDetermine
        ring.stream.lastBarrier = delivery.item.time
        guard isOfThisRing(barrier.ring, isDetermine ? .memberDetermine : requirement, delivery) else { return }
        if isDetermine {
            member.services.sync.hasDetermined = true
            let complaint = "it runs corosync 1, but its packets do not end in the encryption type"
            if delivery.item.hasEnvelopeOfOpenais {
                cluster.fail(.encryptionType, of: member.id, in: delivery.frame, complaint)
            }
        } else if kind == .syncBarrier, cluster.layout == .openais080 {
            member.services.sync.barriers += 1
        } else if ring.services.isWhole, !ring.isDisturbed {
            judgeStep(delivery)
        }
    }

    func judge(_ build: SyncServiceBuild, _ delivery: Delivery) {
        let member = delivery.member
        guard isOfThisRing(build.ring, requirement, delivery) else { return }
        guard Int(build.serviceListEntries) <= SyncServiceBuild.capacity,
            build.services.allSatisfy({ (0..<64).contains($0) })
        else {
            ring.services.isWhole = false
            return cluster.fail(
                requirement,
                of: member.id,
                in: delivery.frame,
                "its service-build lists services that cannot exist"
            )
        }
        // With `compatibility: none`, there is no sync v1, and all members take part.
        if cluster.layout == .openais080, member.services.sync.barriers > 0, ring.services.isWhole, !ring.isDisturbed {
            let complaint = "it takes part in sync v2 without having sent MEMB_DETERMINE"
            cluster.require(
                member.services.sync.hasDetermined,
                .memberDetermine,
                of: member.id,
                in: delivery.frame,
                complaint
            )
        }
        member.services.sync.hasDetermined = true
        member.services.sync.services = Set(build.services)
        member.services.sync.steps = max(1, member.services.sync.steps)
    }

    func judge(_ join: CLMNodeJoin, _ delivery: Delivery) {
        let member = delivery.member
        member.services.sync.hasJoinedCLM = true
        let isComplete =
            (1...64).contains(join.address.length) && (1...2).contains(join.address.family) && join.name.length > 0
        cluster.require(
            join.nodeID == member.id,
            .nodeJoin,
            of: member.id,
            in: delivery.frame,
            "its nodejoin names node \(join.nodeID)"
        )
        cluster.require(
            isComplete,
            .nodeJoin,
            of: member.id,
            in: delivery.frame,
            "its nodejoin has no name or no address"
        )
    }

    /// A message that was queued for an interrupted synchronisation names an older ring.
    private func isOfThisRing(_ named: SyncRing, _ requirement: TotemRequirement, _ delivery: Delivery) -> Bool {
        let id = named.identity
        guard id == ring.id else {
            if id.sequence >= ring.id.sequence, delivery.item.byteOrder == .little {
                ring.services.isWhole = false
                cluster.fail(
                    requirement,
                    of: delivery.member.id,
                    in: delivery.frame,
                    "it synchronises ring \(id) on ring \(ring.id)"
                )
            }
            return false
        }
        if case .addressed(let full, _) = named {
            delivery.member.note(ringAddress: full.representative, in: delivery.frame)
        }
        return true
    }

    private func judgeStep(_ delivery: Delivery) {
        let member = delivery.member
        let done = member.services.sync.steps
        member.services.sync.steps = max(1, done) + 1
        guard done > 0 else {
            ring.services.isWhole = false
            return cluster.fail(
                requirement,
                of: member.id,
                in: delivery.frame,
                "it sends a barrier before it has listed its services"
            )
        }
        if let laggard = participants.first(where: { $0.services.sync.steps < done }) {
            if member.services.sync.haste == nil { member.services.sync.haste = (delivery.frame, laggard.id) }
        } else if cluster.layout != .openais080 {
            let count = stepCount - 1
            cluster.require(
                done <= count,
                requirement,
                of: member.id,
                in: delivery.frame,
                "it sends more barriers than the \(count) services need"
            )
        }
    }

    // MARK: Verdicts on the whole ring

    /// Call it when the ring has been idle for long, and the capture has all its messages.
    func judgeCompletion() {
        if cluster.layout == .openais080 { judgeVersion1() }
        let members = participants
        guard ring.services.isSynchronised, let least = members.map(\.services.sync.steps).min(),
            let most = members.map(\.services.sync.steps).max(), most > 0
        else { return }
        guard least < stepCount else { return cluster.ledger.pass(requirement) }
        ring.services.isSynchronised = false
        // votequorum waits for its quorum device.
        guard least < most, !ring.services.hasQuorumDevice || least == 0 else { return }
        let laggards = members.filter { $0.services.sync.steps == least }
        for member in laggards {
            let complaint =
                least == 0
                ? "it never lists its services on ring \(ring.id), which blocks the synchronisation"
                : "it sends \(least - 1) of \(stepCount - 1) barriers on ring \(ring.id), which blocks the synchronisation"
            cluster.fail(requirement, of: member.id, complaint)
        }
        for member in members { member.services.sync.haste = nil }
    }

    private func judgeVersion1() {
        let members = ring.members
        guard let least = members.map(\.services.sync.barriers).min(),
            let most = members.map(\.services.sync.barriers).max(),
            most > 0
        else { return }
        if members.contains(where: \.services.sync.hasJoinedCLM) {
            for member in members where member.services.sync.barriers >= 2 {
                let complaint = "it does not announce itself to CLM on ring \(ring.id)"
                cluster.require(member.services.sync.hasJoinedCLM, .nodeJoin, of: member.id, complaint)
            }
        }
        guard least < Self.barriersOfV1 else { return cluster.ledger.pass(.barriers) }
        ring.services.isSynchronised = false
        let rounds = members.map(\.services.sync.eventCommands)
        if least == Self.barriersBeforeEVT, let fewest = rounds.min(), rounds.contains(where: { $0 > fewest }) {
            for member in members where member.services.sync.eventCommands == fewest {
                cluster.fail(
                    .barriers,
                    of: member.id,
                    "it does not synchronise EVT on ring \(ring.id), which blocks the others"
                )
            }
        } else if least < most {
            for member in members where member.services.sync.barriers == least {
                let complaint =
                    "it sends \(least) of \(Self.barriersOfV1) barriers on ring \(ring.id), which blocks the synchronisation"
                cluster.fail(.barriers, of: member.id, complaint)
            }
        }
    }

    /// Call it at the end of the ring. If all others have not waited for one member, that member has omitted a step.
    func judgeOrder() {
        let members = participants
        let hasty = members.compactMap { member in member.services.sync.haste.map { (id: member.id, haste: $0) } }
        guard let first = hasty.first, !ring.isDisturbed else { return }
        if hasty.count > 1, hasty.count == members.count - 1,
            hasty.allSatisfy({ $0.haste.laggard == first.haste.laggard })
        {
            let complaint = "it omits a step of the synchronisation that all other members take"
            return cluster.fail(requirement, of: first.haste.laggard, in: first.haste.frame, complaint)
        }
        for (id, haste) in hasty where ring.member(haste.laggard)?.services.sync.services != nil {
            cluster.fail(
                requirement,
                of: id,
                in: haste.frame,
                "it sends a barrier without waiting for node \(haste.laggard)"
            )
        }
    }
}
