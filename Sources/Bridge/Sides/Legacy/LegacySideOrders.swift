import Bridging
import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// Carries out the bridge's orders on the legacy side.
extension LegacySide {
    mutating func carryOut(_ order: SideOrder, at now: Instant, into effects: inout BridgeEffects) {
        switch order {
        case .admit(let identity):
            admit(identity, at: now, into: &effects)
        case .withdraw(let node, let departure):
            endResumption(.viewChanged, at: now, into: &effects)
            guard let index = index(of: node) else { return gone(node) }
            proxies[index].isLeaving = true
            // Its last acknowledgements must not be overtaken: those of a node that has left do not count.
            proxies[index].farewell = (CmanLeaveReason(departure), now + Farewells.acknowledgementLead)
            run(index, at: now, into: &effects) { $0.stopHolding(at: now, into: &$1) }
        case .drop(let node):
            // A member's turn will come, and its engine limits the wait for a transition. Vanishing would cost the
            // other members a timeout.
            if let proxy = proxies.first(where: { $0.id == node }), proxy.isLeaving,
                proxy.isMember || proxy.node.isInTransition
            {
                return
            }
            removeProxies(at: now) { $0.id == node }
            gone(node)
        case .send(let message, let tag):
            send(message, tag, at: now, into: &effects)
        case .acknowledge(let receipt):
            for (proxy, tag) in received.release(receipt) {
                guard let index = index(of: proxy) else { continue }
                run(index, at: now, into: &effects) { $0.acknowledge(tag, at: now, into: &$1) }
            }
        case .openPort(let port, let proxy):
            survey(port, at: now, into: &effects)
            guard let index = index(of: proxy) else { return }
            proxies[index].usedPorts.insert(port)
            proxies[index].identity.openPorts.insert(port)
            call(index) { node, _ in node.openPort(port) }
        case .closePort(let port, let proxy):
            guard let index = index(of: proxy) else { return }
            proxies[index].announcedPorts.insert(port)
            proxies[index].identity.openPorts.remove(port)
            run(index, at: now, into: &effects) {
                $0.openPort(port)
                $0.closePort(port, at: now, into: &$1)
            }
        case .survey(let port): survey(port, at: now, into: &effects)
        case .answer(let query, _):
            guard let index = index(of: query.node) else { return }
            run(index, at: now, into: &effects) { $0.answerDeferredQuery(CmanTag(query.tag), at: now, into: &$1) }
        case .hidePorts(let ports, let proxy):
            guard let index = index(of: proxy) else { return }
            // Even the ports that the node is not known to use: it may have opened one while it was out of reach.
            announceGap(on: ports, index, at: now, into: &effects)
        case .kill(let node, let killer):
            guard let index = proxies.firstIndex(where: { $0.id == killer && $0.isMember }) ?? authority else { return }
            run(index, at: now, into: &effects) { $0.kill(node: node, at: now, into: &$1) }
        case .setVotes(let votes, let proxy):
            guard let index = index(of: proxy) else { return }
            reconfigure(.nodeVotes, votes, index, at: now, into: &effects)
        case .setExpectedVotes(let votes, let proxy):
            announce(.expectedVotes, votes, by: proxy, at: now, into: &effects)
        case .setConfigurationVersion(let version, let proxy):
            announce(.configurationVersion, version, by: proxy, at: now, into: &effects)
        case .barrier(.waiting, let name, let proxy):
            guard let index = index(of: proxy) else { return }
            enterBarrier(name, index, at: now, into: &effects)
        case .barrier(.complete, let name, _): passBarrier(name, at: now, into: &effects)
        }
        finishInput(at: now, into: &effects)
    }

    private mutating func gone(_ node: UInt32) { reports.append(.proxy(node, .gone(.withdrawn))) }

    /// Sends PORTCLOSED, and keeps listening. cman has no message for an opened port, so the next data ends the gap.
    mutating func announceGap(
        on ports: Set<UInt8>,
        _ index: Int,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        guard proxies[index].isMember else { return }
        for port in ports.sorted() {
            guard proxies[index].announcedPorts.insert(port).inserted else { continue }
            run(index, at: now, into: &effects) { $0.announceClosed(port, at: now, into: &$1) }
        }
    }

    private mutating func send(
        _ message: SideMessage,
        _ tag: SendTag,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        guard let index = index(of: message.source) else {
            reports.append(.sendFailed(from: message.source, tag, .proxyLost))
            return
        }
        if proxies[index].usedPorts.insert(message.targetPort).inserted { revision += 1 }
        if let port = proxies[index].announcedPorts.remove(message.targetPort) {
            proxies[index].reopenedPorts.insert(port)
        }
        var failure: CmanSendError?
        var engineTag: CmanTag?
        call(index) { node, engineEffects in
            message.payload.withUnsafeBytes { payload in
                do throws(CmanSendError) {
                    engineTag = try node.send(
                        payload,
                        from: message.sourcePort,
                        to: message.targetPort,
                        node: message.target,
                        at: now,
                        into: &engineEffects
                    )
                } catch {
                    failure = error
                }
            }
        }
        if let engineTag { proxies[index].sent.append(engineTag, tag) }
        if let failure { proxies[index].sent.append(tag, refusal: Refusal(failure)) }
        // Only now that the message is known: the engine may have reported it as sent already.
        run(index, at: now, into: &effects) { _, _ in }
        reportSettled(of: index)
    }
}

extension CmanLeaveReason {
    /// Converts to the legacy protocol's leave reason.
    init(_ departure: Departure) {
        self =
            switch departure {
            case .left, .unobserved: .down
            case .removed: .removed
            case .killed: .killed
            case .died: .dead
            }
    }
}
