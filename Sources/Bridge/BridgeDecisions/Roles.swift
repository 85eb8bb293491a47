import BridgeStandby
import Bridging
import CmanWire
import EngineKit
import Sides
import UpgradeModel
import WireFormat

/// Starts and ends the proxies of a bridge that takes turns with another.
extension BridgeMachine {
    /// What `advancePair` asks of its caller.
    package struct PairOrders {
        /// The index of the method with which to fence the other host now.
        package var fenceMethod: Int?
        /// Why a handover was given up. A bridge that is stopping then withdraws its proxies.
        package var refusal: HandOverRefusal?
        /// The side whose loss has just made this bridge hand over.
        package var lostSide: SideID?
    }

    package enum HandOverRefusal {
        case standbyNotReady, unsettled, busy
    }

    package enum RoleChange {
        case tookOver
        /// The proxies have ended without a word to the members, who go on counting them for the other bridge. The
        /// caller releases their addresses.
        case handedOver
    }

    /// How long a handover waits for a moment from which the other bridge can resume.
    private static let handOverLimit = Interval.seconds(5)

    /// Applies `change`, unless its result cannot be stored. That is needed only when the term or the role changes,
    /// and at the first contact. Returns whether it was, so that the caller can tell the other bridge at once.
    @discardableResult
    package mutating func updateStandby(on storage: some BridgeStorage, _ change: (inout StandbyMachine) -> Void)
        -> Bool
    {
        guard var changed = standby else { return false }
        change(&changed)
        let isNew = changed.tenure != standby?.tenure
        guard !isNew || storage.store(changed.tenure) else { return false }
        standby = changed
        return isNew
    }

    /// The address of `node` on `side` has sent a packet.
    package mutating func overhear(_ node: UInt32, on side: SideID, at now: Instant) {
        standby?.overhear(node, on: side, at: now)
    }

    /// The legacy address of `node` has sent `datagram` to the group.
    package mutating func overhear(_ datagram: UnsafeRawBufferPointer, from node: UInt32, at now: Instant) {
        var members: Int?
        if case .hello = CmanPacket(shapeOf: datagram).body {
            if case .hello(let hello)? = (try? CmanPacket(reading: datagram))?.body { members = Int(hello.members) }
        } else if let header = try? CmanHeader(reading: datagram), header.sequence != 0, !header.flags.contains(.noAck)
        {
            standby?.overhear(message: header.sequence, from: node, at: now)
        }
        standby?.overhear(node, on: .legacy, members: members, at: now)
    }

    /// Hands over without waiting for the proxies to settle, which they cannot do without `side`.
    mutating func standDown(losing side: SideID, at now: Instant) {
        guard canStandDown(at: now) else { return }
        handOverDeadline = now
        lostSide = side
    }

    func canStandDown(at now: Instant) -> Bool { fencing.running == nil && standby?.canHandOver(at: now) == true }

    /// Returns false if no standby is ready.
    @discardableResult
    package mutating func requestHandOver(at now: Instant) -> Bool {
        guard isActive, standby?.canHandOver(at: now) == true else { return false }
        handOverDeadline = now + Self.handOverLimit
        return true
    }

    package mutating func brief(from storage: some BridgeStorage, isHealthy: Bool) {
        guard isActive, standby != nil else { return }
        var briefing = Briefing(
            nodes: fencing.records,
            configVersion: engine.legacyConfigVersion,
            ringSequences: storage.ringSequences,
            isHealthy: isHealthy
        )
        briefing.votes = fencing.votes.seen
        briefing.unseen = fencing.unseen.isEmpty ? nil : fencing.unseen.sorted()
        standby?.briefing = briefing
    }

    /// `holdsAddresses` keeps a bridge that has stopped from saying so.
    package mutating func advancePair(
        to now: Instant,
        holdsAddresses: Bool,
        on storage: some BridgeStorage,
        into effects: inout BridgeEffects
    ) -> PairOrders {
        var orders = PairOrders()
        compareReach(at: now, into: &effects)
        switch drainForHandOver(at: now, into: &effects) {
        case .ready: orders.refusal = attemptHandOver(on: storage, at: now, into: &effects)
        case .givenUp: orders.refusal = .busy
        case .waiting: break
        }
        if let side = lostSide.take(), standby?.isActive == false { orders.lostSide = side }
        if orders.lostSide == .legacy { standby?.noteLostLegacySide() }
        if hasStopped, !holdsAddresses { updateStandby(on: storage) { $0.stop(at: now) } }
        var method: Int?
        updateStandby(on: storage) { method = $0.advance(to: now) }
        orders.fenceMethod = method
        if let witnesses = standby?.takeWitnesses(at: now) { engine.askForHellos(of: witnesses, into: &effects) }
        if let checker = standby?.takeChecker(at: now) { engine.askForCheck(from: checker, into: &effects) }
        return orders
    }

    /// Makes the proxies agree with the term. Storing that takes time, so `now` must be read again.
    package mutating func followRole(
        at now: Instant,
        on storage: some BridgeStorage,
        seed: UInt64,
        into effects: inout BridgeEffects
    ) -> RoleChange? {
        guard let standby, standby.isActive != isActive, !hasStopped else { return nil }
        var configuration = storage.engineConfiguration
        isActive = standby.isActive
        isYielding = false
        handOverDeadline = nil
        ringBrokenSince = nil
        reachComparison = nil
        self.standby?.isCutOff = false
        guard isActive else {
            engine = BridgeEngine(configuration: configuration, seed: seed)
            fencing.adopt(nil)
            return .handedOver
        }
        if standby.tenure.term > 0 {
            // What this host stored in an earlier term is outdated.
            configuration.reliableSequences = [:]
            configuration.unfinishedJoin = nil
            fencing.adopt(standby.briefing)
        }
        if let briefing = standby.briefing {
            configuration.legacy.configVersion = max(configuration.legacy.configVersion, briefing.configVersion)
            configuration.totem.storedRingSequences.merge(briefing.ringSequences, uniquingKeysWith: max)
        }
        if let (bytes, age) = standby.handedOver(at: now), var proxies = ResumeState(bytes: bytes) {
            proxies.checkpointBytes = standby.handedOverCheckpoint ?? []
            configuration.resume(from: proxies, age: age)
        }
        engine = BridgeEngine(configuration: configuration, seed: seed)
        start(at: now, into: &effects)
        if !engine.isResuming {
            // This saves up to one HELLO period without quorum.
            let members = fencing.records.filter { $0.value == NodeRecord(side: .legacy, standing: .member) }
            engine.askForHellos(of: members.keys.sorted(), into: &effects)
        }
        return .tookOver
    }

    private mutating func attemptHandOver(
        on storage: some BridgeStorage,
        at now: Instant,
        into effects: inout BridgeEffects
    ) -> HandOverRefusal? {
        guard let deadline = handOverDeadline else { return nil }
        let isSettled = engine.isResumable && fencing.running == nil
        guard isSettled || deadline <= now else { return nil }
        handOverDeadline = nil
        // For a bridge that stops anyway, even a rejoin is better than a partition.
        if isSettled || isStopping || lostSide != nil {
            brief(from: storage, isHealthy: false)
            let proxies = engine.resumeState
            updateStandby(on: storage) { $0.handOver(proxies.bytes, checkpoint: proxies.checkpointBytes, at: now) }
        }
        guard standby?.isActive == true else { return nil }
        if isStopping { engine.stop(at: now, into: &effects) }
        return isSettled ? .standbyNotReady : .unsettled
    }
}
