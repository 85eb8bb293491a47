import Bridging
import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// A stored membership that waits for a member's HELLO to confirm it. Meanwhile the proxies are idle and send nothing.
struct PendingMembership: Sendable {
    let stored: ResumeState.Membership
    let deadline: Instant
    /// The ports on which messages from the ring were lost; nil if the predecessor has left no checkpoint.
    let lostPorts: PortMask?
    /// When the members are next asked for a HELLO. Nil until all proxies have their addresses.
    var nextRequest: Instant?
    var requests = 0
    /// What each proxy's predecessor had in flight.
    var inFlight: [UInt32: (message: UnacknowledgedMessage, tag: SendTag)] = [:]

    /// Few enough for a kernel whose membership thread is blocked (cnxman.c:751-764@cman-kernel).
    static let requestLimit = 8
    static let requestInterval = Interval.milliseconds(100)
}

extension LegacySide {
    func digest(of sequence: UInt16, from sender: UInt32) -> UInt32 { received.digest(of: sequence, from: sender) }

    // MARK: Storing

    func record(in state: inout ResumeState) {
        state.cluster = clusterNumber
        state.reliableSequences = received.lastSequences
        state.reliableDigests = received.lastDigests
        // A witness, or a proxy whose node has gone, would not be wanted again.
        guard let membership = pendingMembership?.stored ?? settledMembership,
            Set(membership.proxies.keys).isSubset(of: state.ringMembers.map(\.id))
        else { return }
        state.membership = membership
    }

    private var settledMembership: ResumeState.Membership? {
        guard let authority, deadEnds.contradictedSince == nil, !natives.isEmpty else { return nil }
        var membership = ResumeState.Membership(view: proxies[authority].node.settledView)
        for proxy in proxies where proxy.isMember || proxy.isBeingAdmitted {
            guard proxy.isSettled, !proxy.isLeaving else { return nil }
            membership.proxies[proxy.id] = proxy.usedPorts
        }
        return membership.view.members.allSatisfy { natives[$0] != nil || membership.proxies[$0] != nil }
            ? membership : nil
    }

    var unfinishedPorts: PortMask {
        var ports = pendingMembership.map { $0.lostPorts ?? PortMask(PortMap.mappablePorts) } ?? PortMask()
        for index in proxies.indices {
            ports.formUnion(proxies[index].reopenedPorts)
            if !proxies[index].announcedPorts.isEmpty { ports.formUnion(PortMask(proxies[index].announcedPorts)) }
        }
        return ports
    }

    func record(in journal: inout JournalWriter, noting custody: (UInt32, Custody) -> Void) {
        for index in proxies.indices {
            guard let (engineTag, sequence) = proxies[index].inFlight, let tag = proxies[index].sent.tag(for: engineTag)
            else { continue }
            custody(proxies[index].id, .numbered(tag, sequence))
        }
    }

    mutating func inherit(_ message: SideMessage, tag: SendTag, sequence: UInt16) {
        let copy = UnacknowledgedMessage(
            message.payload,
            from: message.sourcePort,
            to: message.targetPort,
            node: message.target,
            sequence: sequence
        )
        pendingMembership?.inFlight[message.source] = (copy, tag)
    }

    // MARK: Pausing

    mutating func pause(until end: Instant) { pauseEnd = end }

    /// Whether a native member has sent `datagram` for one of its programs, and repeats it until it is acknowledged.
    func isOfProgram(_ datagram: UnsafeRawBufferPointer, from source: Endpoint) -> Bool {
        guard !proxies.indices.contains(where: { proxies[$0].addresses.contains(source) }) else { return false }
        switch CmanPacket(shapeOf: datagram).body {
        case .listenReq, .listenResp, .portClosed: return true
        default:
            guard let header = try? CmanHeader(reading: datagram) else { return false }
            return PortMap.mappablePorts.contains(header.targetPort) && !header.flags.contains(.noAck)
        }
    }

    // MARK: Presumed members

    mutating func presumeMembers(of state: ResumeState, at now: Instant) {
        // Even a member in a transition, which answers no request, sends a HELLO by then.
        let deadline = now + configuration.legacy.timers.hello + configuration.legacy.timers.retransmit
        presumption = Presumption(state.legacyMembers, until: deadline)
        for member in state.legacyMembers {
            natives[member.id] = member.native
            for port in member.ports { prober.watch(port) }
            reports += member.reports
        }
        guard !state.ringMembers.isEmpty else { return }
        guard let stored = state.membership, succession == nil else { return resumeOutcome = .unsettled }
        guard stored.proxies.keys.allSatisfy({ isConfigured($0, as: stored.view) }) else {
            return resumeOutcome = .reconfigured
        }
        noteDependence(in: stored.view, at: now)
        let lostPorts = state.checkpoint?.progress?.unfinishedOnLegacy
        pendingMembership = PendingMembership(stored: stored, deadline: deadline, lostPorts: lostPorts)
    }

    private func isConfigured(_ proxy: UInt32, as view: SettledView) -> Bool {
        guard let stored = view.nodes.first(where: { $0.id == proxy && $0.state == .member }) else { return false }
        return configuration.nodes.contains {
            $0.id == proxy && $0.name == stored.name && $0.legacyAddresses == stored.addresses
        }
    }

    mutating func endPresumption(at now: Instant) {
        for node in presumption?.members ?? [] { departures[node] = .unobserved }
        presumption = nil
        isStale = true
    }

    // MARK: Confirming the membership

    var resumptionDeadline: Instant? {
        guard let pending = pendingMembership else { return presumption?.deadline }
        guard let request = pending.nextRequest, pending.requests < PendingMembership.requestLimit else {
            return pending.deadline
        }
        return min(request, pending.deadline)
    }

    /// Asks for HELLOs once all proxies are ready, because they have to acknowledge each other's messages.
    mutating func advanceResumption(at now: Instant, into effects: inout BridgeEffects) {
        if let deadline = presumption?.deadline, deadline <= now { endPresumption(at: now) }
        guard let pending = pendingMembership else { return }
        guard now < pending.deadline else { return endResumption(.unconfirmed, at: now, into: &effects) }
        guard pending.stored.proxies.keys.allSatisfy({ index(of: $0) != nil }), pending.nextRequest ?? now <= now,
            pending.requests < PendingMembership.requestLimit
        else { return }
        pendingMembership?.nextRequest = now + PendingMembership.requestInterval
        pendingMembership?.requests += 1
        for member in natives.keys.sorted() { transmitFromHost(CmanNode.helloRequest, to: member, into: &effects) }
    }

    /// Compares a native node's message with what the previous process knew.
    mutating func reviewResumption(
        _ message: CmanBody,
        from sender: UInt32,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        if case .hello = message {
            presumption?.members.remove(sender)
            if presumption?.members.isEmpty == true { presumption = nil }
        }
        guard let pending = pendingMembership, pending.stored.view.members.contains(sender),
            pending.stored.proxies[sender] == nil
        else { return }
        switch message {
        case .hello(let hello) where pending.stored.view.matches(hello):
            if pending.requests > 0, now < pending.deadline { resume(pending, at: now, into: &effects) }
        case .hello, .startTrans, .endTrans, .nodeDown: endResumption(.viewChanged, at: now, into: &effects)
        default: break
        }
    }

    private mutating func resume(_ pending: PendingMembership, at now: Instant, into effects: inout BridgeEffects) {
        let stored = pending.stored
        configVersion = stored.view.configVersion
        presumption = nil
        for index in proxies.indices {
            guard let usedPorts = stored.proxies[proxies[index].id] else { continue }
            proxies[index].usedPorts.formUnion(usedPorts)
            let inFlight = pending.inFlight[proxies[index].id]
            var engineTag: CmanTag?
            call(index) { engineTag = $0.resume(stored.view, repeating: inFlight?.message, at: now, into: &$1) }
            if let inFlight, let engineTag { proxies[index].sent.append(engineTag, inFlight.tag) }
            let continues = inFlight == nil || engineTag != nil
            if continues { reports.append(.continued(proxies[index].id)) }
            run(index, at: now, into: &effects) { _, _ in }
            let lostPorts = continues ? pending.lostPorts?.ports : nil
            announceGap(on: lostPorts?.intersection(usedPorts) ?? usedPorts, index, at: now, into: &effects)
        }
        // Members with the same view have given up no message, so only what the predecessor had accepted can be lost.
        if pending.lostPorts == nil { reports += natives.keys.sorted().map(SideReport.interrupted) }
        // An inherited message may wait for its own sender's HELLO.
        for sender in natives.keys { continuity[sender, default: Continuity()].enquiry = (0, now) }
        endResumption(.resumed, at: now, into: &effects)
    }

    /// The proxies that are still idle join as usual.
    mutating func endResumption(_ outcome: ResumeOutcome, at now: Instant, into effects: inout BridgeEffects) {
        guard pendingMembership != nil else { return }
        pendingMembership = nil
        resumeOutcome = outcome
        isStale = true
        for index in proxies.indices where proxies[index].node.state == .idle {
            run(index, at: now, into: &effects) { $0.join(at: now, into: &$1) }
        }
    }
}
