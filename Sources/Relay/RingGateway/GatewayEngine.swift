import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// One half of a gateway, without I/O: a member of one ring, and the channel to the half in the other ring
/// (docs/upgrade/gateway.md).
///
/// All groups share one stream in the ring's delivery order, and the far half multicasts it in that order. Between two
/// rings, that preserves causal order. A gap is announced in CPG's own terms: the gateway's process is replaced by one
/// with another pid.
public struct GatewayEngine: NodeEngine {
    public typealias Destination = TotemDestination
    public typealias Event = ProcessorEvent

    private enum Phase {
        /// Waiting for other members, without which the groups' members are unknown.
        case waiting
        case joining
        case carrying
        case leaving
    }

    public var processor: ClusterProcessor
    public var channel: GatewayChannel
    /// Messages of the far ring that were multicast in this one.
    public private(set) var delivered: UInt64 = 0

    private let groupIndices: [String: UInt8]
    private var phase = Phase.waiting
    private var pid: UInt32
    /// The groups in which the join of `pid` has not come back yet.
    private var unjoined: Set<String> = []
    /// The other nodes with processes in each carried group.
    private var senders: [String: Set<UInt32>] = [:]
    /// Whether `work` stopped only to let the token pass.
    private var hasMoreWork = false

    /// Marks the pids of gateways. Linux pids are below 2^22.
    private static let pidMark: UInt32 = 0x4000_0000
    private static let messagesPerTurn = 64

    /// The node's `processor` configuration must give it no votes. The same seed gives the same behaviour; no two runs
    /// may share one.
    public init(
        _ configuration: GatewayConfiguration,
        of generation: TotemGeneration,
        processor: ProcessorConfiguration,
        seed: UInt64
    ) {
        var random = RandomSource(seed: seed)
        var settings = processor
        settings.keptBytesOfPieces = GatewayFrame.largestPayload + 1
        settings.pendingLimit = 1 << 18
        settings.quorum?.isObserver = true
        self.processor = ClusterProcessor(of: generation, configuration: settings, seed: random.next())
        channel = GatewayChannel(configuration, incarnation: random.next())
        pid = Self.gatewayPID(UInt32(truncatingIfNeeded: random.next()))
        groupIndices = Dictionary(zip(configuration.groups, 0...UInt8.max)) { first, _ in first }
    }

    /// Whether `process` is a gateway. Its messages are never forwarded, so no arrangement of gateways can form a loop.
    public static func isGateway(_ process: CPGProcess) -> Bool { process.pid >> 30 == 1 }

    private static func gatewayPID(_ number: UInt32) -> UInt32 { pidMark | number & (pidMark - 1) }

    /// Whether it has joined all groups and is not leaving. Connect it to the far half only then.
    public var isCarrying: Bool { phase == .carrying }

    /// This half's ring.
    public var ring: RingSummary { RingSummary(of: processor) }

    /// Removes and returns the events since the last call.
    public mutating func takeEvents() -> [GatewayEvent] {
        defer { channel.events = [] }
        return channel.events
    }

    /// The bytes to send to the far half now; see `GatewayChannel.output`. Records wait until a new ring is
    /// synchronised: it may have a second gateway, which has received the same messages.
    public mutating func output(limit: Int, at now: Instant) -> [UInt8] {
        let mayForward = phase == .carrying && processor.isSynchronised
        return channel.output(limit: mayForward ? limit : 0, ring: RingSummary(of: processor), at: now)
    }

    // MARK: Engine

    public var nextDeadline: Instant? {
        mutating get { hasMoreWork ? .zero : processor.nextDeadline }
    }

    public mutating func start(at now: Instant, into effects: inout ProcessorEffects) {
        processor.start(at: now, into: &effects)
    }

    /// Leaves the ring cleanly. What is queued here is lost, and the next start announces the gap. `output` then has a
    /// goodbye, which lets the far half keep its whole queue.
    public mutating func leave(at now: Instant, into effects: inout ProcessorEffects) {
        phase = .leaving
        channel.isClosing = true
        processor.leave(at: now, into: &effects)
    }

    /// Applies new nodes and timers. Votes are left out, so that the gateway never changes the ring's expected votes.
    public mutating func reconfigure(
        _ settings: ProcessorConfiguration,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) {
        var settings = settings
        settings.quorum = nil
        observing(&effects, at: now) { $0.reconfigure(settings, at: now, into: &$1) }
    }

    /// Passes a token on before looking at messages; `work` is due afterwards.
    public mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: Arrival,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) {
        observing(&effects, at: now) {
            $0.receiveBeforeDelivery(datagram, from: source, arrival: arrival, at: now, into: &$1)
        }
    }

    public mutating func advance(to now: Instant, into effects: inout ProcessorEffects) {
        observing(&effects, at: now) { $0.advance(to: now, into: &$1) }
        work(at: now, into: &effects)
    }

    /// Queues what the ring has delivered, and multicasts what the far half has sent. Call it after input from either.
    public mutating func work(at now: Instant, into effects: inout ProcessorEffects) {
        observing(&effects, at: now) { $0.deliver(at: now, into: &$1) }
        hasMoreWork = false
        // Hold messages while the ring has no other members to receive them.
        guard processor.isSynchronised, processor.settledMembers?.count ?? 0 > 1 else { return }
        if phase == .waiting { join(at: now, into: &effects) }
        for _ in 0..<Self.messagesPerTurn {
            guard phase == .carrying, step(at: now, into: &effects) else { return }
        }
        hasMoreWork = true
    }

    // MARK: Towards the ring

    private mutating func join(at now: Instant, into effects: inout ProcessorEffects) {
        let groups = channel.configuration.groups
        for group in groups {
            if let rival = processor.processes(in: group).first(where: isRival) {
                return refuse(.rival(node: rival.node, group: group), at: now, into: &effects)
            }
        }
        phase = .joining
        unjoined = Set(groups)
        let pid = pid
        observing(&effects, at: now) { processor, effects in
            for group in groups { processor.join(group: group, pid: pid, at: now, into: &effects) }
        }
    }

    /// Announces one gap or multicasts one message; false if nothing can be done now.
    private mutating func step(at now: Instant, into effects: inout ProcessorEffects) -> Bool {
        if channel.hasUnannouncedGap { return announceGap(at: now, into: &effects) }
        switch channel.nextIncoming {
        case nil: return false
        case .gap(let reason, let lost):
            guard announceGap(at: now, into: &effects) else { return false }
            channel.events.append(.gap(reason, isOutgoing: false, lost: lost))
        case .message(let index, let sender, var payload):
            if channel.configuration.addsHeader {
                var header = Array("RBGW".utf8)
                header.put(sender.node)
                header.put(sender.pid)
                payload = header + payload
            }
            let group = channel.configuration.groups[Int(index)]
            let pid = pid
            var isSent = false
            observing(&effects, at: now) { processor, effects in
                isSent = payload.withUnsafeBytes {
                    (try? processor.send($0, group: group, from: pid, at: now, into: &effects)) != nil
                }
            }
            // The ring's queue is full, and empties with the token.
            guard isSent else { return false }
            delivered += 1
        }
        channel.removeIncoming()
        return true
    }

    /// Joins with the next pid before the old one leaves, so that the gateway misses nothing. False while the last join
    /// is under way.
    private mutating func announceGap(at now: Instant, into effects: inout ProcessorEffects) -> Bool {
        guard unjoined.isEmpty else { return false }
        let groups = channel.configuration.groups
        let old = pid
        let new = Self.gatewayPID(pid + 1)
        pid = new
        unjoined = Set(groups)
        channel.hasUnannouncedGap = false
        observing(&effects, at: now) { processor, effects in
            for group in groups {
                processor.join(group: group, pid: new, at: now, into: &effects)
                processor.leave(group: group, pid: old, at: now, into: &effects)
            }
        }
        return true
    }

    private mutating func refuse(_ event: GatewayEvent, at now: Instant, into effects: inout ProcessorEffects) {
        guard phase != .leaving else { return }
        channel.events.append(event)
        leave(at: now, into: &effects)
    }

    // MARK: From the ring

    /// Runs `body` on the processor, and acts on the events that it adds to `effects`.
    private mutating func observing(
        _ effects: inout ProcessorEffects,
        at now: Instant,
        _ body: (inout ClusterProcessor, inout ProcessorEffects) -> Void
    ) {
        var index = effects.effects.count
        body(&processor, &effects)
        while index < effects.effects.count {
            if case .event(let event) = effects.effects[index] { observe(event, at: now, &effects) }
            index += 1
        }
    }

    private mutating func observe(_ event: ProcessorEvent, at now: Instant, _ effects: inout ProcessorEffects) {
        switch event {
        case .message(let group, let sender, let payload):
            guard phase == .carrying, !Self.isGateway(sender), let index = groupIndices[group] else { return }
            guard payload.count <= GatewayFrame.largestPayload else { return channel.dropOversizeMessage() }
            channel.add(.message(group: index, from: sender, payload: effects.bytes(payload)))
        case .membership(let membership) where phase == .carrying:
            // Only Totem reliably reports a node that was in another ring. CPG shows nothing of a process that came and
            // went there, and nothing of one whose departure it has missed. The new pid also restores the gateway's own
            // membership, which a downlist from before the merge removes in openais (docs/protocol/cpg.md#downlist).
            let hasLostSender =
                membership.isTransitional && senders.values.contains { !$0.isDisjoint(with: membership.left) }
            if hasLostSender || !membership.joined.isEmpty { channel.addGap(.partition) }
        case .group(let change):
            if groupIndices[change.group] != nil {
                observe(change, at: now, &effects)
            } else if let program = OrderedProgram(group: change.group), program.fencesAtStartup,
                let process = change.members.first
            {
                refuse(.fencer(program, node: process.node), at: now, into: &effects)
            }
        default: break
        }
    }

    private mutating func observe(_ change: CPGMembership, at now: Instant, _ effects: inout ProcessorEffects) {
        senders[change.group] = Set(change.members.filter { !Self.isGateway($0) }.map(\.node))
        // Of two gateways that have joined without seeing each other, the lower node id stays. The reason for the join
        // does not matter: after a merge, openais delivers a queued join before the joinlists.
        if phase != .waiting,
            let rival = change.joined.map(\.process).first(where: { isRival($0) && $0.node < processor.id })
        {
            return refuse(.rival(node: rival.node, group: change.group), at: now, into: &effects)
        }
        guard change.members.contains(CPGProcess(node: processor.id, pid: pid)) else { return }
        unjoined.remove(change.group)
        guard phase == .joining, unjoined.isEmpty else { return }
        phase = .carrying
        channel.events.append(.established)
        channel.addGap(.start)
    }

    private func isRival(_ process: CPGProcess) -> Bool { Self.isGateway(process) && process.node != processor.id }
}

extension RingSummary {
    fileprivate init(of processor: ClusterProcessor) {
        let quorum = (processor.isSynchronised ? processor.quorum : nil).map {
            Quorum(isQuorate: $0.isQuorate, total: $0.totalVotes, expected: $0.expectedVotes, needed: $0.quorum)
        }
        self.init(node: processor.id, members: processor.members.sorted(), quorum: quorum)
    }
}
