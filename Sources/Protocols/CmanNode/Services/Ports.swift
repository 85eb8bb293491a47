import CmanWire
import EngineKit
import WireFormat

/// A query for a listener on a port of another node (docs/protocol/cman-messages.md#listenreq).
struct ListenerProbe: Sendable {
    var tag: UInt16
    var node: UInt32
    var port: UInt8
    /// It waits for the end of a transition.
    var isWaiting: Bool
}

/// A LISTENREQ that is acknowledged, and not answered yet.
struct DeferredQuery: Sendable {
    var tag: CmanTag
    var query: CmanListenQuery
    var target: MessageTarget
    var isNew = true
}

extension CmanNode {
    private static var maximumProbes: Int { 1024 }

    /// Starts to listen on `port`. This is not announced: other nodes query it.
    public mutating func openPort(_ port: UInt8) {
        guard port > CmanPort.serviceManager else { return }
        ports.insert(port)
    }

    /// Stops listening on `port`, and notifies all members.
    public mutating func closePort(_ port: UInt8, at now: Instant, into effects: inout CmanEffects) {
        self.now = now
        guard port > CmanPort.serviceManager, ports.contains(port) else { return }
        ports.remove(port)
        guard role.takesPart else { return }
        announceClosed(port, at: now, into: &effects)
    }

    /// Sends PORTCLOSED whether or not the port was open, and leaves the port as it is.
    package mutating func announceClosed(_ port: UInt8, at now: Instant, into effects: inout CmanEffects) {
        self.now = now
        var message = CmanPortClosed()
        message.port = port
        send(.portClosed(message), to: .everyone, sourcePort: 0, into: &effects)
    }

    /// Queries `node` for a listener on `port`; `CmanEvent.listener` reports the result. The query is deferred during a
    /// transition.
    public mutating func probeListener(node: UInt32, port: UInt8, at now: Instant, into effects: inout CmanEffects) {
        probeListener(node: node, port: port, tag: nil, at: now, into: &effects)
    }

    /// The variant with an explicit tag, for replaying captures.
    package mutating func probeListener(
        node: UInt32,
        port: UInt8,
        tag: UInt16?,
        at now: Instant,
        into effects: inout CmanEffects
    ) {
        self.now = now
        if node == id, id != 0 {
            effects.report(.listener(node: node, port: port, isListening: isListening(port)))
            return
        }
        guard role.takesPart, probes.count < Self.maximumProbes, let index = table.index(ofID: node),
            table[index].state == .member,
            sharedLink == nil || !isQuiet(table[index])
        else {
            effects.report(.listener(node: node, port: port, isListening: nil))
            return
        }
        if tag == nil { nextProbeTag &+= 1 }
        probes.append(ListenerProbe(tag: tag ?? nextProbeTag, node: node, port: port, isWaiting: role.isInTransition))
        if !role.isInTransition { sendProbe(probes[probes.count - 1], into: &effects) }
    }

    private mutating func sendProbe(_ probe: ListenerProbe, into effects: inout CmanEffects) {
        var query = CmanListenQuery()
        query.port = probe.port
        query.tag = probe.tag
        send(.listenReq(query), to: .node(probe.node), flags: .replyExpected, into: &effects)
    }

    mutating func sendWaitingProbes(into effects: inout CmanEffects) {
        for index in probes.indices where probes[index].isWaiting {
            probes[index].isWaiting = false
            sendProbe(probes[index], into: &effects)
        }
    }

    /// Whether an application, or the node itself, listens on `port`.
    public func isListening(_ port: UInt8) -> Bool {
        let isBuiltIn = port == CmanPort.membership || (port == CmanPort.serviceManager && rules.servesServiceManager)
        return isBuiltIn || ports.contains(port)
    }

    /// Returns each deferred query once.
    package mutating func takeDeferredQuery() -> (tag: CmanTag, port: UInt8)? {
        guard let index = deferredQueries.firstIndex(where: \.isNew) else { return nil }
        deferredQueries[index].isNew = false
        return (deferredQueries[index].tag, deferredQueries[index].query.port)
    }

    package mutating func answerDeferredQuery(_ tag: CmanTag, at now: Instant, into effects: inout CmanEffects) {
        self.now = now
        guard let index = deferredQueries.firstIndex(where: { $0.tag == tag }) else { return }
        let deferred = deferredQueries.remove(at: index)
        guard role.takesPart, case .node(let node) = deferred.target, isMember(node) else { return }
        sendListenerAnswer(deferred.query, to: deferred.target, into: &effects)
    }

    mutating func answerListenerQuery(_ query: CmanListenQuery, from sender: Sender, into effects: inout CmanEffects) {
        // A non-member would never acknowledge the reply, which would block all reliable messages
        // (docs/protocol/cman-membership.md#b12).
        guard sender.id != 0 || !rules.refusesStrangers else {
            effects.report(.refused(.stranger(message: "listenreq", from: sender.endpoint)))
            return
        }
        guard let target = answerTarget(sender) else { return }
        guard defersQueries, isMember(sender.id), !isListening(query.port), deferredQueries.count < Self.maximumProbes
        else { return sendListenerAnswer(query, to: target, into: &effects) }
        let tag = makeTag()
        deferredQueries.append(DeferredQuery(tag: tag, query: query, target: target))
    }

    private mutating func sendListenerAnswer(
        _ query: CmanListenQuery,
        to target: MessageTarget,
        into effects: inout CmanEffects
    ) {
        var answer = query
        answer.listening = isListening(query.port) ? 1 : 0
        send(.listenResp(answer), to: target, into: &effects)
    }

    mutating func receiveListenerAnswer(_ answer: CmanListenQuery, from sender: Sender, into effects: inout CmanEffects)
    {
        guard let index = probes.firstIndex(where: { $0.tag == answer.tag && $0.node == sender.id }) else { return }
        let probe = probes.remove(at: index)
        effects.report(.listener(node: probe.node, port: probe.port, isListening: answer.listening != 0))
    }

    mutating func forgetProbes(of node: UInt32, into effects: inout CmanEffects) {
        for probe in probes where probe.node == node {
            effects.report(.listener(node: node, port: probe.port, isListening: nil))
        }
        probes.removeAll { $0.node == node }
    }

    mutating func forgetProbes(into effects: inout CmanEffects) {
        for probe in probes { effects.report(.listener(node: probe.node, port: probe.port, isListening: nil)) }
        probes.removeAll()
    }

    /// Aborts the pending operations of applications when the node leaves.
    mutating func abortServices(into effects: inout CmanEffects) {
        forgetProbes(into: &effects)
        for barrier in barriers where !barrier.isCompletion {
            effects.report(.barrier(name: String(decoding: barrier.name, as: UTF8.self), .aborted))
        }
        barriers.removeAll()
    }
}
