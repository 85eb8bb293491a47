import Bridging
import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// Carries out the bridge's orders on the Totem side.
extension TotemSide {
    mutating func carryOut(_ order: SideOrder, at now: Instant, into effects: inout BridgeEffects) {
        switch order {
        case .admit(let identity):
            // Without a proxy, nobody has seen their processes leave.
            if ring.all.isEmpty { misnamedGroups = [:] }
            admit(identity, at: now, into: &effects)
        case .withdraw(let node, _):
            if !leaveAtOnce(node, at: now, into: &effects) { withdraw(node, at: now, into: &effects) }
        case .drop(let node): drop(node, at: now)
        case .send(let message, let tag):
            guard let index = ring.index(of: message.source) else {
                reports.append(.sendFailed(from: message.source, tag, .proxyLost))
                return
            }
            open(message.targetPort, index, at: now, into: &effects)
            ring.all[index].pending.append((message, tag))
            sendPending(index, at: now, into: &effects)
        case .acknowledge:
            // Senders on a ring do not wait for acknowledgements.
            break
        case .openPort(let port, let proxy):
            guard let index = ring.index(of: proxy) else { return }
            open(port, index, at: now, into: &effects)
        case .closePort(let port, let proxy):
            guard let index = ring.index(of: proxy) else { return }
            // Only a member of the group can leave it.
            open(port, index, at: now, into: &effects)
            ring.all[index].openPorts.remove(port)
            updateGroup(of: port, index, at: now, into: &effects)
        case .survey(let port): survey(port, at: now, into: &effects)
        case .answer(let query, let isListening): answer(query, isListening, at: now, into: &effects)
        case .hidePorts(let hidden, let proxy):
            guard let index = ring.index(of: proxy) else { return }
            ring.all[index].hiddenPorts = hidden
            for port in ring.all[index].openPorts.sorted() { updateGroup(of: port, index, at: now, into: &effects) }
        case .kill(let node, let killer):
            guard let index = ring.all.firstIndex(where: { $0.id == killer && $0.isSynchronised }) ?? authority else {
                return
            }
            var isAccepted = true
            run(index, at: now, into: &effects) { processor, engineEffects in
                do throws(TotemSendError) {
                    try processor.kill(
                        node: node,
                        reason: "killed in the legacy cluster",
                        at: now,
                        into: &engineEffects
                    )
                } catch {
                    isAccepted = false
                }
            }
            if !isAccepted { reports.append(.refused(.queueFull, node: killer)) }
        case .setVotes(let votes, let proxy):
            guard let index = ring.index(of: proxy) else { return }
            run(index, at: now, into: &effects) { $0.announce(votes: votes, of: proxy, at: now, into: &$1) }
        case .setExpectedVotes(let votes, let proxy):
            reconfigure(proxy, at: now, into: &effects) { $0.reconfigure(expectedVotes: votes, at: now, into: &$1) }
            reports.append(.announced(.expectedVotes))
        case .setConfigurationVersion, .barrier:
            // Never ordered: corosync has neither.
            break
        }
        reportChanges(at: now)
    }

    /// The group of the queries alone must not keep a proxy's votes in the ring for further rotations of the token.
    /// Returns false if the proxy has anything else to announce.
    private mutating func leaveAtOnce(_ node: UInt32, at now: Instant, into effects: inout BridgeEffects) -> Bool {
        guard let index = ring.index(of: node), ring.all[index].standing?.isResting == true,
            ring.all[index].openPorts.isSubset(of: ring.all[index].hiddenPorts),
            !ring.configuration.totem.quorumOptions.allowDownscale
        else { return false }
        ring.all[index].isLeaving = true
        run(index, at: now, into: &effects) { $0.leaveRing(at: now, into: &$1) }
        return true
    }

    private mutating func reconfigure(
        _ proxy: UInt32,
        at now: Instant,
        into effects: inout BridgeEffects,
        _ body: (inout ClusterProcessor, inout ProcessorEffects) -> Bool
    ) {
        guard let index = ring.index(of: proxy) else { return }
        var isAccepted = false
        run(index, at: now, into: &effects) { isAccepted = body(&$0, &$1) }
        if !isAccepted { reports.append(.refused(.reconfiguration, node: proxy)) }
    }

    mutating func open(_ port: UInt8, _ index: Int, at now: Instant, into effects: inout BridgeEffects) {
        if ring.all[index].openPorts.insert(port).inserted { updateGroup(of: port, index, at: now, into: &effects) }
    }

    /// Keeps the proxy's process in the group of `port` while that is open and not hidden.
    mutating func updateGroup(of port: UInt8, _ index: Int, at now: Instant, into effects: inout BridgeEffects) {
        guard let group = ports.entry(for: port)?.group else { return }
        // The call resets that if nothing changes.
        ring.all[index].changesGroups = true
        if ring.all[index].openPorts.contains(port), !ring.all[index].hiddenPorts.contains(port) {
            run(index, at: now, into: &effects) { $0.join(group: group, pid: Self.processID, at: now, into: &$1) }
        } else {
            run(index, at: now, into: &effects) { $0.leave(group: group, pid: Self.processID, at: now, into: &$1) }
        }
    }

    mutating func sendPending(_ index: Int, at now: Instant, into effects: inout BridgeEffects) {
        while !ring.all[index].awaitsInheritedPackets, let message = ring.all[index].pending.first?.message {
            guard let entry = ports.entry(for: message.targetPort) else { return }
            // Its port may have been closed while it waited; outside the group the proxy would not see it ordered.
            open(message.targetPort, index, at: now, into: &effects)
            let count = fill(message, entry.mapping)
            var own: [UInt8] = []
            swap(&own, &scratch)
            let isTaken = own.withUnsafeBytes { bytes in
                let bytes = UnsafeRawBufferPointer(rebasing: bytes[..<count])
                return sendNext(index, count: count, at: now, into: &effects) {
                    processor,
                    effects throws(TotemSendError) in
                    try processor.send(bytes, group: entry.group, from: Self.processID, at: now, into: &effects)
                }
            }
            swap(&own, &scratch)
            guard isTaken else { return }
        }
    }

    /// Writes a message into `scratch` as it travels in its group; returns its length.
    private mutating func fill(_ message: SideMessage, _ mapping: PortMap.Mapping) -> Int {
        var count = 0
        scratch.withUnsafeMutableBytes { buffer in
            message.payload.withUnsafeBytes { payload in
                var writer = WireWriter(buffer)
                do throws(WireError) {
                    if mapping == .cman {
                        var header = CmanOnTotemHeader(
                            source: Int32(bitPattern: message.source),
                            sourcePort: message.sourcePort,
                            target: Int32(bitPattern: message.target),
                            targetPort: message.targetPort
                        )
                        try header.visit(&writer)
                    }
                    try writer.append(payload)
                    count = writer.offset
                } catch {
                    count = 0
                }
            }
        }
        return count
    }
}
