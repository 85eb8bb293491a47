import BridgeStandby
import Bridging
import CmanNode
import EngineKit
import Sides
import TotemNode

/// What a host keeps for its bridge across restarts.
package protocol BridgeStorage {
    /// The configuration of a new engine, with the values that earlier ones have stored.
    var engineConfiguration: BridgeEngineConfiguration { get }
    var ringSequences: [UInt32: UInt64] { get }
    /// Returns whether `tenure` is on disk.
    func store(_ tenure: Tenure) -> Bool
}

/// All decisions of a bridge, as one value without I/O: its engine, its fencing, and its turns with a standby. Both the
/// process and the simulator run it (docs/internals/standby-design.md).
///
/// Besides running `engine`, the caller
/// - passes each of its notes to `record`;
/// - calls `review` twice a second;
/// - with a standby, calls `checkSending`, `advancePair` and then `followRole` once per `StandbyMachine.period`, and
///   only then sends a heartbeat.
package struct BridgeMachine {
    package struct Rules {
        /// The upgraded node on which this bridge runs; nil for a separate host.
        package var hostNode: UInt32?
        package var helloPeriod: Interval
        var longestStaleView: Interval
        package var token: Interval
        package var consensus: Interval

        package init(_ configuration: BridgeEngineConfiguration, hostNode: UInt32?) {
            self.hostNode = hostNode
            helloPeriod = configuration.legacy.timers.hello
            longestStaleView = configuration.legacy.timers.longestStaleView
            token = configuration.totem.timers.token
            consensus = configuration.totem.timers.consensus
        }
    }

    /// A standby's engine gets no input.
    package var engine: BridgeEngine
    package var fencing: FencingMachine
    package var rules: Rules
    package internal(set) var standby: StandbyMachine?
    /// False while this bridge is the standby.
    package internal(set) var isActive: Bool
    package private(set) var isStopping = false
    /// Whether the ring gets no proxies, because this host has lost its other members while they run.
    package internal(set) var isYielding = false
    /// Set while a handover waits for the proxies to settle.
    var handOverDeadline: Instant?
    /// The deadline of the last handover that no fault has caused, and that can therefore wait for empty queues.
    var plannedHandOverDeadline: Instant?
    var restartDeadline: Instant?
    /// The side whose loss is the reason for that handover.
    var lostSide: SideID?
    var reachComparison: ReachComparison?
    var ringBrokenSince: Instant?
    var lastReview: Instant?
    /// From when a kernel that this engine has never heard counts no proxy any more.
    private var staleViewsEnd: Instant?
    /// Until when the ring gets no proxies, because this host has been paused.
    var awakeningEnd = Instant.zero
    /// Whether the corosync of this host has ever answered.
    var hasSeenCorosync = false

    /// A kernel gives another up after 4 s without an acknowledgement.
    private static let longestRingSilence = Interval.seconds(3)

    package init(engine: BridgeEngine, fencing: FencingMachine, standby: StandbyMachine?, rules: Rules) {
        self.engine = engine
        self.fencing = fencing
        self.standby = standby
        self.rules = rules
        isActive = standby?.isActive ?? true
    }

    /// Starts the engine, unless this bridge is the standby.
    package mutating func start(at now: Instant, into effects: inout BridgeEffects) {
        guard isActive else { return }
        engine.presumeStaleViews(of: fencing.possibleKernels, at: now)
        staleViewsEnd = now + rules.longestStaleView
        engine.start(at: now, into: &effects)
    }

    /// Whether `stop` was called, and no proxy is left.
    package var hasStopped: Bool { isStopping && (!isActive || engine.isStopped) }

    package mutating func record(_ note: BridgeNote, at now: Instant) {
        switch note {
        case .memberUp(let member, let side): fencing.memberUp(member.id, on: side)
        case .memberDown(let node, let departure, let side): fencing.memberDown(node, departure, on: side)
        case .operational(let isOperational, side: .totem): ringBrokenSince = isOperational ? nil : now
        default: break
        }
    }

    /// Returns the fence method to start now, if any. Report its result to `fencing`.
    package mutating func review(_ surroundings: Surroundings, at now: Instant, into effects: inout BridgeEffects)
        -> FencingMachine.Attempt?
    {
        defer { lastReview = now }
        standby?.ring = surroundings.ring
        standby?.isRingQuorate = surroundings.isRingQuorate
        standby?.noteRingVotes(surroundings.ringVotes, at: now)
        // Without a carrier, this host must not let the other believe that the fault is there.
        standby?.hasRingLink = surroundings.hasLink.totem
        hasSeenCorosync = hasSeenCorosync || surroundings.ring != nil
        guard isActive else { return nil }
        if let staleViewsEnd, staleViewsEnd <= now { fencing.forgetUnseen() }
        let status = engine.status(at: now)
        reviewOwnNode(status, surroundings, at: now, into: &effects)
        engine.setSilentRingNodes(silentRingNodes(status, surroundings, at: now), at: now, into: &effects)
        var evidence = FencingMachine.Evidence(status, surroundings, helloPeriod: rules.helloPeriod, at: now)
        // Only the path between a node and this bridge may have failed.
        evidence.lastHeard.merge(standby?.heardByPeer ?? [:], uniquingKeysWith: max)
        let attempt = fencing.advance(to: now, evidence)
        for side in SideID.allCases { engine.setWitness(fencing.witness(on: side), on: side, at: now, into: &effects) }
        return attempt
    }

    /// The members that may be in another partition, although the ring has not given them up yet.
    private func silentRingNodes(_ status: BridgeStatus, _ surroundings: Surroundings, at now: Instant) -> Set<UInt32> {
        guard !status.sides.totem.isOperational || engine.ringDoubts(at: now).timeSinceStall == .zero else { return [] }
        // knet sends four pings per token timeout.
        let limit = min(rules.token * 3 / 10, Self.longestRingSilence)
        let others = status.sides.totem.natives.map(\.id).filter { $0 != rules.hostNode }
        return Set(others.filter { surroundings.lastHeard[$0].map { now - $0 > limit } == true })
    }

    /// Returns whether the proxies are being handed over, and not withdrawn.
    package mutating func stop(at now: Instant, into effects: inout BridgeEffects) -> Bool {
        isStopping = true
        guard isActive else { return false }
        if planHandOver(at: now) { return true }
        handOverDeadline = nil
        engine.stop(at: now, into: &effects)
        return false
    }
}
