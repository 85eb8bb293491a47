import EngineKit

/// The bridge's core. It decides which proxies must exist and what is forwarded between two sides, independently of
/// their wire protocols.
///
/// A value without I/O: `take` receives the sides' reports, the address methods the runtime's answers, and `advance`
/// the time. Each appends to `actions`, which the caller carries out in order. Time must never go backwards.
///
/// The rules (docs/upgrade/bridge.md):
/// - A node that is a native member of only one side has a proxy on the other. Its address is acquired first.
/// - A node that is native on both sides has no proxy, and raises an alarm.
/// - When the native member departs, its proxy sends the node's remaining messages, leaves, and releases the address.
/// - A message waits in its sender's queue until that sender's proxy can send it. Each sender's messages to a port are
///   ordered on the other side in order of arrival, each at most once. A message whose fate is unknown because its
///   proxy was lost is counted, not resent.
/// - Where messages are missing, the clients on the other side see their sender leave.
/// - A sender that waits for an acknowledgement gets it at once while its queue is short, and otherwise when its
///   message is ordered, refused, or `BridgeLimits.acknowledgeAfter` old.
public struct Bridge: Sendable {
    let configuration: BridgeConfiguration
    let nodes: [UInt32: BridgeNode]
    var natives = PerSide<[UInt32: NativeMember]>(both: [:])
    var listeners = PerSide<[UInt32: Set<UInt8>]>(both: [:])
    var proxies = PerSide<[UInt32: Proxy]>(both: [:])
    /// The failed node whose proxy observes each side.
    var witnesses = PerSide<UInt32?>(both: nil)
    /// Whether a side has quorum without any proxy.
    var isExcluding = PerSide(both: false)
    /// Nodes that get no proxy until they answer again, even if they leave and return meanwhile.
    var unreachable = PerSide<Set<UInt32>>(both: [])
    /// The members of a broken ring that are not heard. Each keeps its legacy proxy, but gets no new one.
    var silentRingNodes: Set<UInt32> = []
    /// The sides that get no proxies at all for now.
    var isSuspended = PerSide(both: false)
    /// Messages queued for each side, by sender.
    var queues = PerSide<[UInt32: SendQueue]>(both: [:])
    var queuedBytes = PerSide<Int>(both: 0)
    /// The ports whose messages the bridge cannot receive now, by the side of their senders.
    var uncarriedPorts = PerSide<Set<UInt8>>(both: [])
    /// The senders whose current gap is counted, by their own side.
    var interruptedSenders = PerSide<Set<UInt32>>(both: [])
    /// The open ports of each native member that have had a gap since it opened them.
    package var interruptedPorts = PerSide<[UInt32: Set<UInt8>]>(both: [:])
    var resumingSide: SideID?
    package internal(set) var listenerChanges: UInt64 = 0
    /// The queries that wait for a survey of each side.
    var queries = PerSide<[(query: ListenerQuery, arrival: Instant)]>(both: [])
    var nextSurvey: Instant?
    /// See `BridgeStatus.Side.rivalMasters`.
    var rivalMasters = PerSide<[UInt32]>(both: [])
    var isOperational = PerSide<Bool>(both: false)
    var quorum = PerSide<SideQuorum?>(both: nil)
    var settings = AdministeredSettings()
    /// By the side of the node that was to be killed.
    var kills = PerSide<[UInt32: ForwardedKill]>(both: [:])
    /// Each side's last stall.
    var stalls = PerSide<Stall>(both: Stall())
    /// When the next paced message is due.
    var paceDeadline: Instant?
    /// Receipts that are not acknowledged yet, by the side of the waiting sender.
    var unacknowledged = PerSide<Set<Receipt>>(both: [])
    var acknowledgements = Fifo<PendingAcknowledgement>()
    var counters = BridgeCounters()
    /// The last refusal, by the side of the node that it concerned.
    var lastRefusals = PerSide<(reason: Refusal, time: Instant)?>(both: nil)
    var alarmTimes: [AlarmKey: Instant] = [:]
    var proxyDeadline: Instant?
    var lastTag: UInt64 = 0
    var isStopping = false

    struct PendingAcknowledgement: Sendable {
        var deadline: Instant
        var side: SideID
        var receipt: Receipt
    }

    public init(configuration: BridgeConfiguration) {
        self.configuration = configuration
        nodes = Dictionary(configuration.nodes.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
    }

    /// Handles a report from `side`.
    public mutating func take(
        _ report: SideReport,
        from side: SideID,
        at now: Instant,
        into actions: inout [BridgeAction]
    ) {
        switch report {
        case .memberUp(let member): memberUp(member, on: side, at: now, into: &actions)
        case .memberChanged(let member): memberChanged(member, on: side, into: &actions)
        case .memberDown(let node, let departure): memberDown(node, departure, on: side, at: now, into: &actions)
        case .proxy(let node, let report): proxyReported(node, report, on: side, at: now, into: &actions)
        case .quorum(let value):
            guard quorum[side] != value else { return }
            quorum[side] = value
            settings.noteVotes(value.totalVotes)
            actions.append(.note(.quorum(value, side: side)))
        case .operational(let value):
            guard isOperational[side] != value else { return }
            isOperational[side] = value
            actions.append(.note(.operational(value, side: side)))
            if value { dispatchAll(to: side, at: now, into: &actions) }
        case .listening(let node, let port, true): opened(port, by: node, on: side, at: now, into: &actions)
        case .listening(let node, let port, false):
            if isHeard(port: port, target: node, on: side) { closed(port, by: node, on: side, at: now, into: &actions) }
        case .portClosed(let node, let port): closed(port, by: node, on: side, at: now, into: &actions)
        case .surveyed(let port, let since): surveyed(port, on: side, since: since, into: &actions)
        case .query(let query): enquire(query, on: side.other, at: now, into: &actions)
        case .message(let message): accept(message, from: side, at: now, into: &actions)
        case .ordered(let sender, let tag): settled(sender, tag, refusal: nil, on: side, at: now, into: &actions)
        case .sendFailed(let sender, let tag, let refusal):
            settled(sender, tag, refusal: refusal, on: side, at: now, into: &actions)
        case .continued(let node): queues[side][node]?.endOfInherited = nil
        case .killed(let node, let killer): forwardKill(of: node, by: killer, from: side, at: now, into: &actions)
        case .stopped(let node): kills[side][node] = nil
        case .expectedVotes(let votes, let node): changeExpectedVotes(to: votes, by: node, on: side, into: &actions)
        case .configurationVersion(let version, let node):
            changeConfigurationVersion(to: version, by: node, on: side, into: &actions)
        case .announced(let setting): settings.owed[side][setting] = nil
        case .stalled(let since): stalls[side].span = min(since, now)...now
        case .beganSending(let node): stalls[side].beginnings[node] = now
        case .barrier(let step, let name, let node):
            if has(.barriers, side.other), proxies[side.other][node]?.isMember == true {
                actions.append(.order(.barrier(step, name, proxy: node), on: side.other))
            } else if step == .waiting {
                refuse(.barrier, of: node, from: side, at: now, into: &actions)
            }
        case .refused(let refusal, let node):
            // A refusal of a proxy's request counts against the node that the proxy represents.
            let origin = natives[side][node] == nil && natives[side.other][node] != nil ? side.other : side
            refuse(refusal, of: node, from: origin, at: now, into: &actions)
        case .doubleIdentity(let node, let holder): yield(node, on: side, to: holder, at: now, into: &actions)
        case .missed(let node, let target, let port):
            missed(port: port, target: target, of: node, from: side, at: now, into: &actions)
        case .interrupted(let node): interrupt(node, ports: configuration.ports, from: side, at: now, into: &actions)
        case .possiblyInterrupted(let node): doubt(node, from: side, at: now, into: &actions)
        case .uninterrupted(let node):
            queues[side.other][node]?.dismissDoubts()
            dispatch(node, to: side.other, at: now, into: &actions)
        case .countsProxies: setExcluding(false, side, into: &actions)
        case .needsVotes:
            setExcluding(false, side, into: &actions)
            readmitExpelledProxies(on: side, at: now, into: &actions)
        case .hasOwnQuorum(let members): noteOwnQuorum(of: side, members: members, into: &actions)
        case .reachable(let node, let isReachable): reachable(node, isReachable, on: side, at: now, into: &actions)
        case .rivalMasters(let masters):
            rivalMasters[side] = masters
            if !masters.isEmpty { raise(.rivalMasters(masters, side: side), at: now, into: &actions) }
        }
        switch report {
        case .memberUp, .memberDown, .proxy: updateUncarriedPorts(at: now, into: &actions)
        default: break
        }
    }

    func has(_ ability: SideAbilities, _ side: SideID) -> Bool {
        configuration.traits[side].abilities.contains(ability)
    }

    /// Fires the timers that are due.
    public mutating func advance(to now: Instant, into actions: inout [BridgeAction]) {
        acknowledgeOverdue(at: now, into: &actions)
        survey(at: now, into: &actions)
        if let due = paceDeadline, due <= now {
            paceDeadline = nil
            for side in SideID.allCases { dispatchAll(to: side, at: now, into: &actions) }
        }
        guard let proxyDeadline, proxyDeadline <= now else { return }
        for side in SideID.allCases {
            for node in proxies[side].keys.sorted() { proxyOverdue(node, on: side, at: now, into: &actions) }
        }
        noteProxyDeadline()
    }

    /// When `advance` must be called next; nil while nothing can expire.
    public var nextDeadline: Instant? {
        var earliest = proxyDeadline
        if let deadline = acknowledgements.first?.deadline { earliest = min(deadline, earliest ?? deadline) }
        if let nextSurvey { earliest = min(nextSurvey, earliest ?? nextSurvey) }
        if let paceDeadline { earliest = min(paceDeadline, earliest ?? paceDeadline) }
        return earliest
    }

    /// Withdraws every proxy cleanly, and admits no more.
    public mutating func stop(at now: Instant, into actions: inout [BridgeAction]) {
        isStopping = true
        reconcileAll(at: now, into: &actions)
    }

    /// Whether `stop` has been called and no proxy is left.
    public var isStopped: Bool { isStopping && proxies.legacy.isEmpty && proxies.totem.isEmpty }
}
