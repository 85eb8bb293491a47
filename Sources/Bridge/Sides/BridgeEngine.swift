import Bridging
import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// A whole bridge without I/O: the legacy side, the Totem side and the core between them, as one value.
///
/// To run one:
///
/// - Call `init`, then `start` once. Do not pass in datagrams that arrive earlier.
/// - After every call, carry out `effects` in order and empty it. A `transmit` names the sending proxy and the
///   destination in its protocol's terms; `BridgeDestination` gives the source address. Other proxies of this bridge
///   receive their datagrams like any other host, through the kernel or in memory, but never from within the call that
///   sent them.
/// - Pass every datagram to `receive` once, with the socket on which it arrived. Datagrams of the group sockets need no
///   filter: the engine gives each to every proxy of the side except its sender. Never pass a datagram from one proxy's
///   socket to another proxy.
/// - Call `advance` no later than `nextDeadline`.
/// - Answer `BridgeEvent.acquireAddress` with `addressHeld` or `addressRefused`. A proxy exists from then until
///   `releaseAddress`, which needs no answer. If a foreign host claims a held address, call `addressLost`.
/// - `stop` withdraws all proxies cleanly. `BridgeEvent.stopped` follows when the last one is gone (bounded by
///   `BridgeLimits.drain`, and by one turn for each legacy proxy).
///
/// Time never goes backwards, and the same calls give the same effects.
public struct BridgeEngine: Sendable {
    /// The largest payload that a legacy receiver reads (docs/protocol/cman.md#sizes), in bytes.
    static let largestPayload = 1480

    private var bridge: Bridge
    /// Each in an array of one.
    private var sides: PerSide<[any SideAdapter]>
    private var actions: [BridgeAction] = []
    private var reports: [SideReport] = []
    private var hasReportedStop = false
    private var predecessor: ResumeState?
    private let isPredecessorOld: Bool
    /// An old state, until a legacy member's HELLO confirms or refutes it.
    private var unconfirmed: ResumeState?
    private var awaitsResumeOutcome = false
    /// Counts the core's actions, except those for messages.
    private var revision: UInt64 = 0
    /// A ring with cman has no `Checkpoint`.
    private let hasCheckpoints: Bool
    private var pauseEnd = Instant.zero
    private var earliestPause = Instant.zero

    /// Kernels repeat a message for 3 s, of which the successor may need two.
    private static let pauseLimit = Interval.seconds(1)
    /// Long enough for a copy of each message that was ignored before.
    private static let timeBetweenPauses = Interval.milliseconds(1250)

    /// A bridge that does nothing until `start`. `seed` feeds the proxies' random numbers.
    public init(configuration: BridgeEngineConfiguration, seed: UInt64) {
        var lasting = configuration
        lasting.predecessor?.journal = nil
        sides = lasting.sides(seed: seed)
        isPredecessorOld = configuration.isPredecessorOld
        hasCheckpoints = configuration.totem.cman == nil
        var core = BridgeConfiguration(
            nodes: configuration.nodes.map { BridgeNode(id: $0.id, name: $0.name, votes: $0.votes) },
            traits: PerSide(legacy: sides.legacy[0].traits, totem: sides.totem[0].traits),
            ports: configuration.ports.ports
        )
        core.limits = configuration.limits
        bridge = Bridge(configuration: core)
        if configuration.predecessor?.cluster == cmanClusterNumber(configuration.clusterName.utf8) {
            predecessor = configuration.predecessor
            if !hasCheckpoints { predecessor?.checkpoint = nil }
            if isPredecessorOld { unconfirmed = predecessor.take() }
        }
    }

    /// Starts the bridge. Unless it resumes, nothing is sent before a native member is heard.
    ///
    /// If the previous process was killed while a proxy was joining, the addresses of `heirs` are requested at once: a
    /// member may be waiting for an answer from them, and a few seconds later it would wait for ever.
    public mutating func start(at now: Instant, into effects: inout BridgeEffects) {
        for side in SideID.allCases { sides[side][0].beginSuccession(at: now, into: &effects) }
        if let predecessor { resume(predecessor, at: now, into: &effects) }
        // The answers also show whether members that the proxies must join again have quorum without them.
        if let state = resumeOutcome == nil ? unconfirmed : predecessor {
            askForHellos(of: state.legacyMembers.map(\.id), into: &effects)
        }
        settle(at: now, into: &effects)
    }

    /// Handles a datagram. The bytes need to stay valid only during the call.
    public mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: BridgeArrival,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        let (side, interface, proxy): (SideID, Int, UInt32?) =
            switch arrival {
            case .group(let side, let interface): (side, interface, nil)
            case .proxy(let node, let side, let interface): (side, interface, node)
            }
        if now < pauseEnd, side == .totem, progress?.unfinishedOnRing.isEmpty == true { return }
        if side == .legacy, let isConfirmed = unconfirmed?.isConfirmed(by: datagram), let state = unconfirmed.take(),
            isConfirmed
        {
            predecessor = state
            resume(state, at: now, into: &effects)
        }
        sides[side][0].receive(datagram, from: source, interface: interface, proxy: proxy, at: now, into: &effects)
        settle(at: now, into: &effects)
    }

    /// Fires the timers that are due at `now`.
    public mutating func advance(to now: Instant, into effects: inout BridgeEffects) {
        bridge.advance(to: now, into: &actions)
        for side in SideID.allCases { sides[side][0].advance(to: now, into: &effects) }
        settle(at: now, into: &effects)
    }

    /// When `advance` must be called next; nil while no timer runs.
    public var nextDeadline: Instant? {
        var earliest = bridge.nextDeadline
        for side in SideID.allCases {
            if let deadline = sides[side][0].nextDeadline { earliest = earliest.map { min($0, deadline) } ?? deadline }
        }
        return earliest
    }

    /// Nodes whose proxies were killed with the previous process, and for which members are still waiting.
    public var heirs: PerSide<[UInt32]> { PerSide(legacy: sides.legacy[0].heirs, totem: sides.totem[0].heirs) }

    /// The address that `node` has on `side` is held and announced, and its sockets are open; answers `acquireAddress`.
    public mutating func addressHeld(
        _ node: UInt32,
        on side: SideID,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        if !sides[side][0].giveToHeir(node) { bridge.addressHeld(node, on: side, at: now, into: &actions) }
        settle(at: now, into: &effects)
    }

    /// Answers `acquireAddress`: the address cannot be acquired. `holder` is the link-layer address of its owner, or
    /// the error.
    public mutating func addressRefused(
        _ node: UInt32,
        on side: SideID,
        holder: String,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        let wasForHeir = sides[side][0].disinherit(node, at: now)
        if wasForHeir?.isWanted ?? true {
            bridge.addressRefused(node, on: side, holder: holder, at: now, into: &actions)
        }
        settle(at: now, into: &effects)
    }

    /// A foreign host, `holder`, claims an address that is held: its proxy leaves, and `releaseAddress` follows.
    public mutating func addressLost(
        _ node: UInt32,
        on side: SideID,
        holder: String,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        if let address = sides[side][0].disinherit(node, at: now) {
            effects.report(.releaseAddress(node: node, side: side))
            if address.isWanted { bridge.addressRefused(node, on: side, holder: holder, at: now, into: &actions) }
            return settle(at: now, into: &effects)
        }
        sides[side][0].addressLost(node, at: now, into: &effects)
        bridge.addressLost(node, on: side, holder: holder, at: now, into: &actions)
        settle(at: now, into: &effects)
    }

    /// Applies the ring's reloaded settings; answers `reloadOrdered`. Stored ring sequence numbers are ignored.
    public mutating func reconfigure(
        _ settings: BridgeEngineConfiguration.Totem,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        for side in SideID.allCases { sides[side][0].reconfigure(settings, at: now, into: &effects) }
        settle(at: now, into: &effects)
    }

    /// Keeps the proxy of the failed `node` on `side` without votes, to observe that side; nil withdraws it.
    package mutating func setWitness(
        _ node: UInt32?,
        on side: SideID,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        bridge.setWitness(node, on: side, at: now, into: &actions)
        settle(at: now, into: &effects)
    }

    /// See `StaleVotes`.
    package mutating func setSilentRingNodes(_ nodes: Set<UInt32>, at now: Instant, into effects: inout BridgeEffects) {
        guard bridge.setSilentRingNodes(nodes, at: now, into: &actions) else { return }
        sides.legacy[0].followOtherSide(silentNodes: nodes)
        settle(at: now, into: &effects)
    }

    /// Keeps all proxies out of the ring, or lets them return.
    package mutating func setYielding(_ isYielding: Bool, at now: Instant, into effects: inout BridgeEffects) {
        bridge.suspend(isYielding, .totem, at: now, into: &actions)
        settle(at: now, into: &effects)
    }

    /// Yields without a word to the ring.
    package mutating func abandonRing(at now: Instant, into effects: inout BridgeEffects) {
        bridge.abandon(.totem, at: now, into: &actions)
        settle(at: now, into: &effects)
    }

    /// Whether no legacy member is heard, and the ring has none of their votes.
    package func hasLostLegacySide(at now: Instant) -> Bool {
        (sides.legacy[0] as? LegacySide)?.isCutOff(at: now) ?? false
    }

    /// Whether the HELLOs of a legacy member are missing, or the link keeps a proxy from joining.
    package func doubtsLegacySide(at now: Instant) -> Bool {
        (sides.legacy[0] as? LegacySide)?.isInDoubt(at: now) ?? false
    }

    package var legacyTally: LegacyTally { (sides.legacy[0] as? LegacySide)?.tally ?? LegacyTally() }

    /// These kernels may still count the proxies of an earlier process, even if this one never hears them.
    package mutating func presumeStaleViews(of kernels: some Sequence<UInt32>, at now: Instant) {
        guard var side = sides.legacy[0] as? LegacySide else { return }
        for kernel in kernels { side.staleViews.presume(kernel, at: now) }
        sides.legacy[0] = side
    }

    /// Asks legacy members for a HELLO, from the host's own address. The engine need not have started.
    package func askForHellos(of nodes: [UInt32], into effects: inout BridgeEffects) {
        for node in nodes {
            (sides.legacy[0] as? LegacySide)?.transmitFromHost(CmanNode.helloRequest, to: node, into: &effects)
        }
    }

    /// The same for a CHECK transition.
    package func askForCheck(from node: UInt32, into effects: inout BridgeEffects) {
        (sides.legacy[0] as? LegacySide)?.transmitFromHost(LegacySide.checkRequest, to: node, into: &effects)
    }

    /// Withdraws every proxy cleanly.
    public mutating func stop(at now: Instant, into effects: inout BridgeEffects) {
        for side in SideID.allCases { sides[side][0].endSuccession(at: now) }
        bridge.stop(at: now, into: &actions)
        settle(at: now, into: &effects)
    }

    /// Whether `stop` was called and no proxy is left.
    public var isStopped: Bool { bridge.isStopped && SideID.allCases.allSatisfy { sides[$0][0].heirs.isEmpty } }

    /// The status at `now`.
    public func status(at now: Instant) -> BridgeStatus { bridge.status(at: now) }

    /// Members of the ring of Totem proxy `node`, ascending, the proxy included; nil while the ring changes. With
    /// `udpu` a datagram for `TotemDestination.members` goes to these, and while there are none to all nodes.
    public func ringMembers(of node: UInt32) -> [UInt32]? {
        sides.totem[0].ringMembers(of: node)
    }

    /// The boot time of native member `node` of `side`, in nanoseconds since 1970; nil if the side does not report it.
    public func bootTime(of node: UInt32, on side: SideID) -> UInt64? { sides[side][0].bootTime(of: node) }

    /// Packets that proxies refused, by side. Each was reported as `BridgeEvent.refusedPacket`.
    public var refusedPackets: PerSide<UInt64> {
        PerSide(legacy: sides.legacy[0].refusedPackets, totem: sides.totem[0].refusedPackets)
    }

    /// The engines of the legacy proxies, for the simulator's control runs.
    package var legacyEngines: [CmanNode] { (sides.legacy[0] as? LegacySide)?.proxies.map(\.node) ?? [] }

    /// The reasons to doubt the ring that `status` does not contain.
    package func ringDoubts(at now: Instant) -> RingDoubts {
        let side = sides.totem[0]
        return RingDoubts(unconfirmedMerge: side.unconfirmedMerge, timeSinceStall: side.timeSinceStall(at: now))
    }

    /// Whether the Totem proxies are without votes, because the legacy side has quorum and has rejected a proxy.
    package var withholdsLegacyVotes: Bool { bridge.isRejected(by: .legacy) }

    /// The CPG groups that are not bridged although their names suggest it, with the nodes of their processes.
    package var misnamedGroups: [String: Set<UInt32>] { (sides.totem[0] as? TotemSide)?.misnamedGroups ?? [:] }

    /// The token rotation times of all Totem proxies together.
    package var tokenRotations: DurationHistogram { sides.totem[0].tokenRotations }

    // MARK: Resuming

    /// What a successor needs if this engine gets no further input.
    package var resumeState: ResumeState {
        var state = ResumeState()
        let status = bridge.status(at: .zero)
        if !status.isStopping {
            state.legacyMembers = ResumeState.Member.all(on: status.sides.legacy)
            state.ringMembers = ResumeState.Member.all(on: status.sides.totem)
        }
        for side in SideID.allCases { sides[side][0].record(in: &state) }
        // Otherwise a bridge that keeps crashing would go on voting for ring nodes that no process has seen.
        if isPredecessorOld, isResuming { state.membership = nil }
        state.checkpoint?.interruptions = SideID.allCases.flatMap { side in
            bridge.interruptedPorts[side].sorted { $0.key < $1.key }
                .map { Checkpoint.Interruption(node: $0.key, ports: PortMask($0.value)) }
        }
        state.progress = progress
        return state
    }

    /// Whether the ring's groups have too many members for a successor to continue their messages.
    package var exceedsCheckpoint: Bool { (sides.totem[0] as? TotemSide)?.exceedsCheckpoint == true }

    /// Changes whenever `resumeState` does, apart from its sequence numbers and its progress.
    package var resumeRevision: UInt64 {
        revision + bridge.listenerChanges + sides.legacy[0].revision + sides.totem[0].revision
    }

    /// Nil while a successor could not tell what it has missed. Store it before the effects are carried out.
    package var progress: MessageProgress? {
        guard let position = sides.totem[0].restingPosition else { return nil }
        var unfinished = bridge.unfinishedPorts(on: .legacy)
        unfinished.formUnion(sides.legacy[0].unfinishedPorts)
        return MessageProgress(
            position: position,
            unfinishedOnLegacy: unfinished,
            unfinishedOnRing: bridge.unfinishedPorts(on: .totem)
        )
    }

    /// Makes the journal's next frame. Store it after the state with this `stamp`, and before carrying out `effects`.
    package mutating func record(in journal: inout JournalWriter, effects: borrowing BridgeEffects, stamp: UInt64) {
        let isFirst = journal.isNew
        journal.beginFrame(stamp: stamp)
        defer { journal.endFrame() }
        func record(_ sequence: UInt16, from sender: UInt32) {
            let digest = digest(of: sequence, from: sender)
            journal.append(ReliableRecord(sender: sender, sequence: sequence, digest: digest))
        }
        if isFirst {
            for (sender, sequence) in resumeState.reliableSequences { record(sequence, from: sender) }
        }
        for case .event(.storeReliableSequence(let sender, let sequence)) in effects.effects {
            record(sequence, from: sender)
        }
        for side in SideID.allCases {
            sides[side][0].record(in: &journal) { bridge.note($1, of: $0, on: side) }
        }
        journal.recordQueues(of: &bridge, all: isFirst)
        let held = PerSide(legacy: bridge.heldPorts(on: .legacy), totem: bridge.heldPorts(on: .totem))
        journal.record(PortsRecord(closingOnLegacy: sides.legacy[0].unfinishedPorts, held: held))
    }

    /// Empties the queues for a successor: ignores the legacy programs, and then the ring. Call it until it returns
    /// true, and end the process then. The pause times out if the queues do not empty.
    package mutating func pause(at now: Instant, into effects: inout BridgeEffects) -> Bool {
        guard isResumable else { return false }
        guard hasCheckpoints, resumeState.membership != nil else { return true }
        if earliestPause <= now {
            pauseEnd = now + Self.pauseLimit
            earliestPause = pauseEnd + Self.timeBetweenPauses
            sides.legacy[0].pause(until: pauseEnd)
            settle(at: now, into: &effects)
        }
        guard now < pauseEnd, let progress else { return false }
        return progress.unfinishedOnLegacy.isEmpty && progress.unfinishedOnRing.isEmpty
    }

    /// Whether a successor could continue the legacy proxies from `resumeState` without a transition.
    package var isResumable: Bool {
        let state = resumeState
        return !isResuming && (state.membership != nil || state.legacyMembers.isEmpty || state.ringMembers.isEmpty)
    }

    /// Whether some members are known only from the predecessor. `resumeState` is then as old as the predecessor's.
    package var isResuming: Bool { predecessor != nil }

    /// Nil until it is known, and if there were no legacy proxies to resume.
    package var resumeOutcome: ResumeOutcome? { sides.legacy[0].resumeOutcome }

    /// Store it with `BridgeEvent.storeReliableSequence`, for `BridgeEngineConfiguration.reliableDigests`.
    package func digest(of sequence: UInt16, from sender: UInt32) -> UInt32 {
        sides.legacy[0].digest(of: sequence, from: sender)
    }

    /// The `config_version` with which legacy proxies join.
    package var legacyConfigVersion: UInt32 { (sides.legacy[0] as? LegacySide)?.configVersion ?? 0 }

    /// Without a legacy membership to continue, the ring's members are left to be found as usual.
    private mutating func resume(_ state: ResumeState, at now: Instant, into effects: inout BridgeEffects) {
        // After a handover, this host has not stored them yet.
        for (sender, sequence) in resumeState.reliableSequences.sorted(by: <) {
            effects.report(.storeReliableSequence(sender: sender, sequence))
        }
        awaitsResumeOutcome = !state.ringMembers.isEmpty
        sides.legacy[0].presumeMembers(of: state, at: now)
        if resumeOutcome == nil {
            sides.totem[0].presumeMembers(of: state, at: now)
            if state.progress != nil, state.membership != nil {
                bridge.setResumingSide(.legacy, at: now, into: &actions)
            }
        }
        for side in SideID.allCases { forwardReports(of: side, at: now) }
        for interruption in state.checkpoint?.interruptions ?? [] {
            let side: SideID = state.legacyMembers.contains { $0.id == interruption.node } ? .legacy : .totem
            bridge.interruptedPorts[side][interruption.node] = interruption.ports.ports
        }
        if let progress = state.progress {
            bridge.reportGaps(on: progress.unfinishedOnRing.ports, from: .legacy, at: now, into: &actions)
            bridge.reportGaps(on: progress.unfinishedOnLegacy.ports, from: .totem, at: now, into: &actions)
        }
        if let journal = state.journal { inheritQueues(of: journal, state, at: now) }
    }

    private mutating func inheritQueues(of journal: Journal, _ state: ResumeState, at now: Instant) {
        for (side, senders) in [(SideID.legacy, state.ringMembers), (.totem, state.legacyMembers)] {
            for sender in senders.map(\.id) {
                let (slots, held) = (journal.queue(of: sender, on: side), journal.ports.held[side])
                guard let first = bridge.inherit(slots, held: held, of: sender, on: side, at: now, into: &actions)
                else { continue }
                sides[side][0].inherit(first.message, tag: first.tag, sequence: first.sequence)
            }
        }
    }

    /// A presumed member of the ring may keep its vote among the kernels, but must not gain one by a join.
    private mutating func followResumption(at now: Instant) {
        if let resumeOutcome, resumeOutcome != .resumed, sides.totem[0].presumption != nil {
            sides.totem[0].endPresumption(at: now)
        }
        if sides.legacy[0].presumption == nil, sides.totem[0].presumption == nil {
            predecessor = nil
            revision += 1
        }
    }

    private mutating func followResumeOutcome(at now: Instant) {
        guard let resumeOutcome else { return }
        awaitsResumeOutcome = false
        earliestPause = now + Self.timeBetweenPauses
        bridge.setResumingSide(nil, at: now, into: &actions)
        guard resumeOutcome != .resumed else { return }
        // The programs of both sides see the others leave.
        for side in SideID.allCases {
            bridge.reportGaps(on: Set(PortMap.mappablePorts), from: side, at: now, into: &actions)
        }
    }

    // MARK: Settling

    /// Carries actions to the sides and their reports back to the core until nothing is left.
    private mutating func settle(at now: Instant, into effects: inout BridgeEffects) {
        repeat {
            for side in SideID.allCases { freeAddresses(of: side, at: now, into: &effects) }
            // An action may append further actions.
            var position = 0
            while position < actions.count {
                carryOut(actions[position], at: now, into: &effects)
                position += 1
            }
            actions.removeAll(keepingCapacity: true)
            if isResuming { followResumption(at: now) }
            for side in SideID.allCases { forwardReports(of: side, at: now) }
            if awaitsResumeOutcome { followResumeOutcome(at: now) }
            // The answers to a survey would be ignored.
            if now < pauseEnd { bridge.releaseHeld(to: .legacy, at: now, into: &actions) }
        } while !actions.isEmpty
        if isStopped, !hasReportedStop {
            hasReportedStop = true
            effects.report(.stopped)
        }
    }

    /// Passes the addresses that heirs have freed to the bridge, if it wants them.
    private mutating func freeAddresses(of side: SideID, at now: Instant, into effects: inout BridgeEffects) {
        for (node, address) in sides[side][0].takeFreeAddresses(at: now) {
            if !address.isWanted {
                effects.report(.releaseAddress(node: node, side: side))
            } else if address.isHeld {
                bridge.addressHeld(node, on: side, at: now, into: &actions)
            }
        }
    }

    private mutating func carryOut(_ action: BridgeAction, at now: Instant, into effects: inout BridgeEffects) {
        switch action {
        case .order(.send, _), .order(.acknowledge, _), .order(.survey, _), .order(.answer, _): break
        default: revision += 1
        }
        switch action {
        case .order(let order, let side): sides[side][0].carryOut(order, at: now, into: &effects)
        case .acquireAddress(let node, let side) where sides[side][0].reserves(node, isWanted: true): break
        case .releaseAddress(let node, let side) where sides[side][0].reserves(node, isWanted: false): break
        case .acquireAddress(let node, let side): effects.report(.acquireAddress(node: node, side: side))
        case .releaseAddress(let node, let side): effects.report(.releaseAddress(node: node, side: side))
        case .alarm(let alarm): effects.report(.alarm(alarm))
        case .note(let note):
            if case .operational(let isOperational, let side) = note {
                sides[side.other][0].followOtherSide(isOperational: isOperational, at: now)
            }
            effects.report(.note(note))
        }
    }

    private mutating func forwardReports(of side: SideID, at now: Instant) {
        swap(&reports, &sides[side][0].reports)
        for report in reports { bridge.take(report, from: side, at: now, into: &actions) }
        reports.removeAll(keepingCapacity: true)
    }
}
