import Bridging
import ClusterServices
import CmanNode
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// Handles the events of the proxies' processors.
extension CmanOnTotemSide {
    /// Barriers have no port. For ordering, they count as messages on cman's own port.
    private static let barrierPort: UInt8 = 0

    mutating func handle(_ event: ProcessorEvent, of index: Int, at now: Instant, into effects: inout BridgeEffects) {
        let proxy = ring.all[index].id
        switch event {
        case .cman(.data), .refused, .storeRingSequence: break
        default: ring.isStale = true
        }
        switch event {
        case .ring(let state):
            if state == .left { ring.all[index].end = ring.all[index].end ?? .withdrawn }
        case .membership(let membership):
            follow(membership, of: index)
            guard !membership.isTransitional else { return }
            joinTimes[proxy] = ring.all[index].processor.cmanJoinTime
            if generation == .openais080 {
                let formerRings = ring.all[index].processor.totem[0].formerRings
                merges.enter(membership, from: formerRings, freshSince: joinTime(at: now - traits.readmission))
            }
        case .cman(let event): handle(event, of: index, at: now, into: &effects)
        case .killed:
            // The sighting has already supplied the details.
            ring.all[index].end = ring.all[index].end ?? .killed
        case .seesDisallowed(let node):
            ring.all[index].end = .expelled(
                "node \(node) sees disallowed nodes: restart the disallowed nodes (`cman_tool nodes` tells which)"
            )
        case .duplicateIdentity(let source): reports.append(.doubleIdentity(proxy, holder: "\(source)"))
        case .storeRingSequence(let sequence):
            ring.ringSequences[proxy] = sequence
            effects.report(.storeRingSequence(proxy: proxy, sequence))
        case .refused(let refusal):
            guard ring.reportsRefusals else { return }
            refusedPackets += 1
            effects.report(.refusedPacket(side: .totem, proxy: proxy, reason: "\(refusal)"))
        case .synchronised, .quorum, .group, .message, .unheard, .outdatedConfiguration, .configuration,
            .storeExpectedVotes:
            break
        }
    }

    private mutating func handle(
        _ event: CmanOnTotemEvent,
        of index: Int,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        switch event {
        case .data(let node, let sourcePort, let target, let port, let payload):
            handle(payload, port: port, from: (node, sourcePort), to: target, of: index, at: now)
        case .leaving(let node, let reason):
            ring.farewells[node] = Departure(CmanLeaveReason(rawValue: UInt8(reason & 0xF)) ?? .down)
        case .newerConfiguration(let version, let node):
            let isNews = version > file.version
            file.version = max(file.version, version)
            let file = file
            call(index) { _ = $0.reread(file, announcing: false, at: now, into: &$1) }
            guard isNews, ring.natives[node] != nil else { return }
            reports.append(.configurationVersion(version, by: node))
            effects.report(.reloadOrdered(by: node))
        case .unheard(_, port: 0): takeSighting(of: index)
        case .memberUp, .memberDown, .disallowed, .quorum, .portOpened, .portClosed, .ports, .unheard, .barrier, .left,
            .fenced:
            break
        }
    }

    private mutating func handle(
        _ payload: ByteRange,
        port: UInt8,
        from source: (node: UInt32, port: UInt8),
        to target: UInt32,
        of index: Int,
        at now: Instant
    ) {
        let (stretch, number) = ring.all[index].stream.delivered(port)
        if source.node == ring.all[index].id { return settle(port, payload.count, of: index) }
        guard ring.reported.take(stretch, number), ring.index(of: source.node) == nil else { return }
        // If this processor knows a member that has not been reported yet, report the member first.
        if ring.natives[source.node] == nil { reportMembers(at: now) }
        guard payload.count <= BridgeEngine.largestPayload else {
            reports.append(.refused(.tooLarge, node: source.node))
            reports.append(.missed(node: source.node, target: target, port: port))
            return
        }
        reports.append(
            .message(
                SideMessage(
                    source: source.node,
                    target: target,
                    sourcePort: source.port,
                    targetPort: port,
                    payload: engineEffects.bytes(payload)
                )
            )
        )
    }

    /// Handles the processor's next `CmanSighting`.
    private mutating func takeSighting(of index: Int) {
        switch ring.all[index].takeSighting() {
        case .expectedVotes(let votes, let node):
            if index == authority, ring.natives[node] != nil { reports.append(.expectedVotes(votes, by: node)) }
        case .barrier(let name, let operation, let node):
            let (stretch, number) = ring.all[index].stream.delivered(Self.barrierPort)
            guard ring.reported.take(stretch, number), ring.natives[node] != nil else { return }
            switch operation {
            case .wait: reports.append(.barrier(.waiting, name, node: node))
            case .complete:
                reports.append(.barrier(.complete, name, node: node))
                completedBarriers.append(name)
            case .register, .change: break
            }
        case .killed(let reason, let killer):
            // Members also kill a node that they refuse to admit. Such a kill concerns the proxy, not its node.
            guard ring.natives[killer] != nil, reason ?? .cmanTool == .cmanTool, ring.all[index].isMember else {
                ring.all[index].end = .expelled("killed by node \(killer)")
                return
            }
            reports.append(.killed(proxy: ring.all[index].id, by: killer))
            ring.all[index].end = .killed
        case nil: break
        }
    }
}
