import Bridging
import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// Handles the events of the proxies' processors.
extension TotemSide {
    /// The group that would carry barriers. A process that joins it would wait for ever.
    private static let barrierGroup = "cman.barrier"
    private static let misnamedGroupLimit = 8

    mutating func handle(_ event: ProcessorEvent, of index: Int, at now: Instant, into effects: inout BridgeEffects) {
        let proxy = ring.all[index].id
        switch event {
        case .message, .unheard, .refused, .storeRingSequence: break
        default:
            ring.isStale = true
            ring.revision += 1
        }
        switch event {
        case .ring(let state):
            if state == .left { ring.all[index].end = ring.all[index].end ?? .withdrawn }
        case .membership(let membership):
            follow(membership, of: index)
            if membership.isTransitional, membership.members.allSatisfy({ ring.index(of: $0) != nil }) {
                ring.all[index].isContinuing = false
            }
        case .synchronised:
            ring.all[index].stream.synchronised()
            changedPorts.formUnion(ring.listeners.keys)
            guard !ring.all[index].isMember else { return }
            ring.all[index].isMember = true
            if ring.all[index].isContinuing { reports.append(.continued(proxy)) }
            reports.append(.proxy(proxy, .member))
        case .group(let membership):
            guard let port = ports.port(for: membership.group) else { return inspectUnmapped(membership, of: index) }
            reportInOrder(membership, port: port, of: index)
            ring.all[index].stream.groupChanged(port)
            changedPorts.insert(port)
            usedPorts.insert(port)
        case .message(let group, let process, let payload):
            handle(payload, group: group, from: process, of: index, at: now)
        case .unheard(let group, let process):
            handle(nil, group: group, from: process, of: index, at: now)
        case .killed(let killer):
            if ring.natives[killer] != nil { reports.append(.killed(proxy: proxy, by: killer)) }
            ring.all[index].end = .killed
        case .outdatedConfiguration(let own, let newest):
            ring.all[index].end = .expelled("config_version \(own), the ring has \(newest)")
        case .duplicateIdentity(let source):
            reports.append(.doubleIdentity(proxy, holder: "\(source)"))
        case .storeRingSequence(let sequence):
            ring.ringSequences[proxy] = sequence
            effects.report(.storeRingSequence(proxy: proxy, sequence))
        case .refused(let refusal):
            guard ring.reportsRefusals else { return }
            refusedPackets += 1
            effects.report(.refusedPacket(side: .totem, proxy: proxy, reason: "\(refusal)"))
        case .configuration(.reload, let node):
            if index == authority { effects.report(.reloadOrdered(by: node)) }
        case .storeExpectedVotes:
            // A proxy stores none: the highest value among the members counts, and the native daemons store theirs.
            break
        case .quorum, .seesDisallowed, .configuration, .cman:
            break
        }
    }

    /// Reports a join or a leave at its place among the messages. `reportListeners` finds what a new ring changes.
    private mutating func reportInOrder(_ membership: CPGMembership, port: UInt8, of index: Int) {
        guard ring.all[index].stream.isSynchronised else { return }
        let (stretch, number) = ring.all[index].stream.delivered(port)
        guard ring.reported.take(stretch, number) else { return }
        let changed = Set((membership.joined + membership.left).map(\.process.node)).intersection(ring.natives.keys)
        let present = changed.intersection(membership.members.map(\.node))
        reportListeners(of: port, ring.listeners[port, default: []].subtracting(changed).union(present))
    }

    private mutating func inspectUnmapped(_ membership: CPGMembership, of index: Int) {
        let name = membership.group
        if name == Self.barrierGroup {
            if index == authority { refuseBarriers(of: membership.joined) }
        } else if name != ListenerQuery.group, ports.resembles(name),
            misnamedGroups[name] != nil || misnamedGroups.count < Self.misnamedGroupLimit
        {
            misnamedGroups[name] = membership.members.isEmpty ? nil : Set(membership.members.map(\.node))
        }
    }

    private mutating func refuseBarriers(of processes: [CPGMembership.Change]) {
        for change in processes where ring.index(of: change.process.node) == nil {
            reports.append(.refused(.barrier, node: change.process.node))
        }
    }

    /// - Parameter payload: nil for a message in pieces that the processor has not put together.
    private mutating func handle(
        _ payload: ByteRange?,
        group: String,
        from process: CPGProcess,
        of index: Int,
        at now: Instant
    ) {
        if lastGroup?.name != group { lastGroup = (group, ports.port(for: group)) }
        guard let port = lastGroup?.port else {
            if let payload, group == ListenerQuery.group { handleQuery(payload, from: process.node, of: index) }
            return
        }
        let (stretch, number) = ring.all[index].stream.delivered(port)
        if process.node == ring.all[index].id {
            if let payload { settle(port, payload.count, of: index) }
            return
        }
        guard ring.reported.take(stretch, number), ring.index(of: process.node) == nil else { return }
        // If this processor knows a member that has not been reported yet, report the member first.
        if ring.natives[process.node] == nil { reportMembers(at: now) }
        if let payload {
            let entry = ports.entry(for: port)
            switch engineEffects.withBytes(payload, { Self.message($0, port: port, entry: entry, from: process.node) })
            {
            case .success(let message): return reports.append(.message(message))
            case .failure(let refusal): reports.append(.refused(refusal.refusal, node: process.node))
            }
        } else {
            reports.append(.refused(.tooLarge, node: process.node))
        }
        reports.append(.missed(node: process.node, target: 0, port: port))
    }

    private struct RefusedMessage: Error {
        var refusal: Refusal
    }

    /// Decodes a payload from the group of `port`.
    private static func message(
        _ payload: UnsafeRawBufferPointer,
        port: UInt8,
        entry: PortMap.Entry?,
        from sender: UInt32
    ) -> Result<SideMessage, RefusedMessage> {
        guard let entry else { return .failure(RefusedMessage(refusal: .unmappedPort)) }
        let header: CmanOnTotemHeader
        let content: UnsafeRawBufferPointer
        switch entry.mapping {
        case .raw:
            header = CmanOnTotemHeader(source: Int32(bitPattern: sender), sourcePort: port, target: 0, targetPort: port)
            content = payload
        case .cman:
            guard let read = try? CmanOnTotemHeader(reading: payload) else {
                return .failure(RefusedMessage(refusal: .malformed))
            }
            header = read
            content = UnsafeRawBufferPointer(rebasing: payload[CmanOnTotemHeader.byteCount...])
        }
        guard UInt32(exactly: header.srcid) == sender else { return .failure(RefusedMessage(refusal: .sourceMismatch)) }
        guard header.tgtport == port else { return .failure(RefusedMessage(refusal: .portMismatch)) }
        guard let target = UInt32(exactly: header.tgtid) else { return .failure(RefusedMessage(refusal: .malformed)) }
        guard content.count <= BridgeEngine.largestPayload else { return .failure(RefusedMessage(refusal: .tooLarge)) }
        return .success(
            SideMessage(
                source: sender,
                target: target,
                sourcePort: header.srcport,
                targetPort: port,
                payload: Array(content)
            )
        )
    }
}
