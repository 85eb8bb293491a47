import Bridging
import CmanNode
import EngineKit
import WireFormat

/// Handles the events of the proxies' engines.
extension LegacySide {
    mutating func handle(_ event: CmanEvent, of index: Int, at now: Instant, into effects: inout BridgeEffects) {
        let proxy = proxies[index].id
        let isAuthority = index == authority
        switch event {
        case .joined:
            isStale = true
            proxies[index].isMember = true
            invitation.noteAdmission()
            staleViews.noteJoin(of: proxy)
            staleViews.noteView(view(index))
            if proxies[index].isHeir {
                proxies[index].farewell = (.down, now)
                return
            }
            // If it has been withdrawn meanwhile, its LEAVE must not overtake its last acknowledgements.
            proxies[index].farewell?.notBefore = now + Farewells.settleTime
            // A proxy that resumes has passed no barrier, so its predecessor's last message may still be repeated.
            if pendingMembership == nil { received.forgetRestored() }
            // A kernel that is left alone does not tell its programs that the proxy had gone
            // (membership.c:1855-1863@cman-kernel).
            if pendingMembership == nil, natives.count == 1 {
                for port in proxies[index].identity.openPorts.sorted() {
                    proxies[index].announcedPorts.insert(port)
                    call(index) { $0.announceClosed(port, at: now, into: &$1) }
                }
            }
            for sender in continuity.keys { continuity[sender]?.forgetNumber() }
            reports.append(.proxy(proxy, .member))
            if authority == index { prober.probeNow(at: now) }
        case .left(let reason):
            isStale = true
            proxies[index].end = reason
            if reason == .rejected { noteRefusal(ofVersion: proxies[index].node.configuration.configVersion) }
        case .memberDown(let member, let reason):
            departures[member.id] = Departure(reason)
            isStale = true
        case .transitionEnded:
            isStale = true
            invitation.isOpen = true
            staleViews.noteView(view(index))
            farewells.transitionEnded = now
            if let start = proxies[index].transitionStart.take() { observer.noteTransition(start...now) }
            if isAuthority { staleVotes.hasVictim = false }
            rivalry.end()
            // Members ignore the question during a transition.
            for sender in continuity.keys { continuity[sender]?.enquiry? = (0, now) }
            if isAuthority { prober.probeNow(at: now) }
        case .quorum:
            isStale = true
        case .message(let message):
            handle(message, of: index, at: now, into: &effects)
        case .unheard(let source, let target, let port):
            // The port is not mapped, or this proxy is leaving. Every proxy reports a broadcast.
            guard natives[source] != nil, target != 0 || isAuthority else { return }
            if configuration.ports.entry(for: port) == nil {
                reports.append(.refused(.unmappedPort, node: source))
            } else if target != 0 || !proxies.contains(where: \.forwardsMessages) {
                reports.append(.missed(node: source, target: target, port: port))
            }
        case .sent(let tag):
            proxies[index].sent.settle(tag, refusal: nil)
            reportSettled(of: index)
        case .sendFailed(let tag, let error):
            proxies[index].sent.settle(tag, refusal: Refusal(error))
            reportSettled(of: index)
        case .portClosed(let node, let port):
            guard isAuthority, natives[node] != nil else { return }
            reports.append(.portClosed(node: node, port: port))
        case .listener(let node, let port, let isListening):
            noteListener(isListening, on: port, of: node)
        case .reconfigured(let node, let parameter, let value):
            isStale = true
            if natives[node] != nil { deadEnds.dependenceEnd = .zero }
            // Votes of members are compared anyway; the version of the configuration is each host's own.
            guard isAuthority, parameter == 1, natives[node] != nil else { return }
            reports.append(.expectedVotes(value, by: node))
        case .refused(let refusal):
            guard reportsRefusals else { return }
            refusedPackets += 1
            // Several clusters may share a subnet and port. That is not a fault and never ends, so report it once.
            if case .foreignCluster(let number, _) = refusal, !foreignClusters.insert(number).inserted { return }
            effects.report(.refusedPacket(side: .legacy, proxy: proxy, reason: "\(refusal)"))
        case .state(let state):
            isStale = true
            noteJoin(state, of: index, at: now, into: &effects)
        case .transitionBegan:
            isStale = true
            proxies[index].transitionStart = now
        case .memberUp:
            isStale = true
        case .heard, .barrier:
            break
        }
    }

    private mutating func handle(
        _ message: CmanUserMessage,
        of index: Int,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        // A leaving proxy acknowledges at once. The other proxies forward messages that still have a recipient.
        if proxies[index].isLeaving { return }
        // A message from another proxy comes from the other side, where it has already been ordered.
        if self.index(of: message.source) != nil { return acknowledge(message.heldAcknowledgement, of: index, at: now) }
        guard natives[message.source] != nil || proxies[index].node.isMember(message.source) else {
            reports.append(.refused(.sourceNotMember, node: message.source))
            return acknowledge(message.heldAcknowledgement, of: index, at: now)
        }
        let proxy = proxies[index].id
        switch engineEffects.withBytes(message.payload, { received.receive(message, payload: $0, by: proxy, at: now) })
        {
        case .new(let receipt):
            // If this proxy knows a sender that has not been reported yet, report the sender first.
            if natives[message.source] == nil { reportMembers(at: now) }
            if receipt != nil { effects.report(.storeReliableSequence(sender: message.source, message.sequence)) }
            if receipt != nil, continuity[message.source]?.doubtsMessage(at: now) == true {
                reports.append(.possiblyInterrupted(message.source))
            }
            // The sender has its source port open.
            if message.sourcePort > 2 {
                prober.watch(message.sourcePort)
                reports.append(.listening(node: message.source, port: message.sourcePort, true))
            }
            reports.append(
                .message(
                    SideMessage(
                        source: message.source,
                        target: message.target,
                        sourcePort: message.sourcePort,
                        targetPort: message.targetPort,
                        payload: engineEffects.bytes(message.payload),
                        receipt: receipt
                    )
                )
            )
        case .released:
            acknowledge(message.heldAcknowledgement, of: index, at: now)
        case .stale:
            if let tag = message.heldAcknowledgement { call(index) { node, _ in node.disregard(tag) } }
        case .copy:
            break
        }
    }

    mutating func reportSettled(of index: Int) {
        let proxy = proxies[index].id
        while let report = proxies[index].sent.takeReport(of: proxy) { reports.append(report) }
    }

    private mutating func acknowledge(_ tag: CmanTag?, of index: Int, at now: Instant) {
        guard let tag else { return }
        call(index) { $0.acknowledge(tag, at: now, into: &$1) }
    }
}

extension Refusal {
    /// Why the legacy engine did not send.
    init(_ error: CmanSendError) {
        self =
            switch error {
            case .notMember: .proxyLost
            case .noSuchNode: .noSuchTarget
            case .tooLarge: .tooLarge
            case .queueFull: .queueFull
            case .reservedPort: .unmappedPort
            }
    }
}
