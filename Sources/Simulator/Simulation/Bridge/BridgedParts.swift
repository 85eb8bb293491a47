import ClusterServices
import CmanNode
import EngineKit
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

/// The environment of a bridged cluster's native legacy members.
final class LegacyPart: EngineEnvironment {
    typealias Engine = CmanNode

    unowned let cluster: BridgedCluster
    private var labels: [Int: [CmanTag: MessageLabel]] = [:]
    private var hasNewView = false

    init(cluster: BridgedCluster) {
        self.cluster = cluster
    }

    func forget(_ host: Int) { labels[host] = [:] }

    /// Gives a message to the node. Returns false if it is refused.
    func send(_ payload: [UInt8], label: MessageLabel, to target: UInt32, from host: EngineHost<LegacyPart>) -> Bool {
        host.command { engine, now, effects in
            payload.withUnsafeBytes { bytes in
                let members = engine.members.filter { $0.state == .member }.map(\.id)
                do throws(CmanSendError) {
                    let port = BridgedCluster.port
                    let tag = try engine.send(bytes, from: port, to: port, node: target, at: now, into: &effects)
                    labels[host.number, default: [:]][tag] = label
                    cluster.note(.sent(label, port: port, target: target, members: members), of: host.process)
                    return true
                } catch {
                    return false
                }
            }
        } ?? false
    }

    func transmit(
        _ datagram: UnsafeRawBufferPointer,
        to destination: CmanDestination,
        by engine: borrowing CmanNode,
        on host: EngineHost<LegacyPart>
    ) {
        let target =
            switch destination {
            case .group: BridgedCluster.legacyGroup
            case .endpoint(let endpoint, _): endpoint
            }
        cluster.note(datagram, from: cluster.nodeIDs[host.number], to: target)
        let source = BridgedCluster.legacyEndpoint(cluster.nodeIDs[host.number])
        cluster.network.transmit(datagram, from: source, host: host.number, to: target)
    }

    func observe(
        _ event: CmanEvent,
        in effects: borrowing Effects<CmanDestination, CmanEvent>,
        by engine: borrowing CmanNode,
        on host: EngineHost<LegacyPart>
    ) {
        let process = host.process
        if let programs = cluster.programs { return programs.observe(event, in: effects, on: host.number) }
        noteSight(event, in: effects, by: process)
        switch event {
        case .joined(let id): cluster.note(.joined(id: id), of: process)
        case .left(let reason):
            cluster.note(.left(reason), of: process)
            cluster.noteExit(of: host.number, reason)
            hasNewView = false
        case .memberUp(let member): cluster.note(.member(member.id, isUp: true), of: process)
        case .memberDown(let member, let reason):
            cluster.note(.member(member.id, isUp: false), of: process)
            cluster.note(.state("reason \(reason)"), of: process)
            cluster.noteLoss(of: member.id, by: host.number, reason)
            cluster.noticed.note(lost: [member.id], by: host.number)
            hasNewView = false
        case .transitionEnded: hasNewView = true
        case .message(let message):
            let label = effects.withBytes(message.payload) { MessageLabel(payload: $0) }
            cluster.note(
                label.map { .delivered($0, port: message.targetPort, isUnicast: message.target != 0) }
                    ?? .deliveredDamaged(from: message.source),
                of: process
            )
        case .sent(let tag):
            if let label = labels[host.number]?.removeValue(forKey: tag) {
                cluster.note(.state("\(label) acknowledged"), of: process)
            }
        case .sendFailed(let tag, let error):
            if let label = labels[host.number]?.removeValue(forKey: tag) {
                cluster.note(.failed(label, error), of: process)
            }
        case .state(let state): cluster.note(.state(state.rawValue), of: process)
        case .quorum(let quorum): cluster.noticed.note(isQuorate: quorum.isQuorate, of: host.number)
        case .barrier, .heard, .transitionBegan, .unheard, .portClosed, .listener, .reconfigured, .refused: break
        }
    }

    private func noteSight(_ event: CmanEvent, in effects: borrowing CmanEffects, by process: ProcessID) {
        switch event {
        case .memberUp(let member): cluster.note(.appeared, of: member.id, by: process)
        case .memberDown(let member, _): cluster.note(.left, of: member.id, by: process)
        case .portClosed(let node, BridgedCluster.port): cluster.note(.left, of: node, by: process)
        case .message(let message):
            guard let label = effects.withBytes(message.payload, { MessageLabel(payload: $0) }) else { return }
            let node = cluster.nodeIDs[Int(label.host)]
            cluster.note(.received(label), of: node, by: process)
            // A kernel delivers the messages of a node that it has dropped, but without that node's id.
            if message.source == 0 { cluster.note(.left, of: node, by: process) }
        default: break
        }
    }

    func settle(_ engine: inout CmanNode, on host: EngineHost<LegacyPart>) {
        if let harm = engine.takeHarm() { cluster.note(harm, at: host) }
        guard hasNewView else { return }
        hasNewView = false
        let members = engine.members.filter { $0.state == .member }.map(\.id)
        cluster.note(.view(generation: engine.generation, members: members, quorum: engine.quorum), of: host.process)
    }

    func arrival(at destination: Endpoint, viaGroup: Bool, host: EngineHost<LegacyPart>) -> Arrival {
        Arrival(viaGroup: viaGroup)
    }
}

/// The environment of a bridged cluster's native processors. Each has one client, in the group of the workload's port.
final class TotemPart: EngineEnvironment {
    typealias Engine = ClusterProcessor

    /// Added to the representative in the history of a ring that a proxy represents.
    private static let proxyOffset: UInt32 = 1000

    unowned let cluster: BridgedCluster
    let transport: RingTransport
    let program: RingProgram
    /// Nil for those of the setup.
    var timers: TotemTimers?
    private var storedRingSequences: [UInt32: UInt64] = [:]

    init(cluster: BridgedCluster) {
        self.cluster = cluster
        transport = cluster.setup.transport
        program = cluster.setup.program
    }

    func engine(of machine: Int, seed: UInt64) -> ClusterProcessor {
        var configuration = cluster.setup.processor(machine, timers: timers, at: cluster.network.now)
        configuration.totem.storedRingSequence = storedRingSequences[cluster.nodeIDs[machine]] ?? 0
        return ClusterProcessor(of: program.generation, configuration: configuration, seed: seed)
    }

    func start(_ host: EngineHost<TotemPart>) {
        host.command { engine, now, effects in program.start(&engine, at: now, into: &effects) }
    }

    func send(_ payload: [UInt8], label: MessageLabel, to target: UInt32, from host: EngineHost<TotemPart>) -> Bool {
        host.command { engine, now, effects in
            let members = program.members(of: engine)
            do throws(TotemSendError) {
                try program.send(
                    payload,
                    from: cluster.nodeIDs[host.number],
                    to: target,
                    by: &engine,
                    at: now,
                    into: &effects
                )
                cluster.note(
                    .sent(label, port: BridgedCluster.port, target: target, members: members),
                    of: host.process
                )
                return true
            } catch {
                return false
            }
        } ?? false
    }

    func transmit(
        _ datagram: UnsafeRawBufferPointer,
        to destination: TotemDestination,
        by engine: borrowing ClusterProcessor,
        on host: EngineHost<TotemPart>
    ) {
        let node = cluster.nodeIDs[host.number]
        var target = destination
        var members = engine.members
        if program.generation == .totem2005 {
            members = members.map(program.node(onRing:))
            if case .node(let ringID) = destination { target = .node(program.node(onRing: ringID)) }
        }
        transport.transmit(datagram, to: target, from: node, members: members, host: host.number, on: cluster.network)
    }

    func observe(
        _ event: ProcessorEvent,
        in effects: borrowing Effects<TotemDestination, ProcessorEvent>,
        by engine: borrowing ClusterProcessor,
        on host: EngineHost<TotemPart>
    ) {
        let process = host.process
        if let programs = cluster.programs {
            return programs.observe(event, in: effects, on: host.number - cluster.count)
        }
        noteSight(event, by: process)
        switch event {
        case .membership(let membership):
            cluster.ringHistory.add(
                .configuration(qualified(program.named(membership))),
                of: process,
                at: cluster.network.now
            )
            cluster.noticed.note(lost: program.named(membership).left, by: host.number - cluster.count)
            if !membership.isTransitional { cluster.noteRing(program.named(membership).members, of: process) }
            if !program.hasCman {
                for node in membership.left { cluster.note(.member(node, isUp: false), of: process) }
                for node in membership.joined { cluster.note(.member(node, isUp: true), of: process) }
            }
            cluster.note(
                .state(
                    "\(membership.isTransitional ? "transitional" : "regular") \(membership.ring) \(membership.members)"
                ),
                of: process
            )
        case .cman(.memberUp(let node)): cluster.note(.member(node, isUp: true), of: process)
        case .cman(.memberDown(let node, _)): cluster.note(.member(node, isUp: false), of: process)
        case .message(_, let sender, _):
            receive(program.message(event, in: effects), from: sender.node, effects, process, host)
        case .cman(.data(let sender, _, _, _, _)):
            receive(program.message(event, in: effects), from: sender, effects, process, host)
        case .storeRingSequence(let sequence): storedRingSequences[cluster.nodeIDs[host.number]] = sequence
        case .killed where program.hasCman, .seesDisallowed where program.hasCman:
            cluster.note(.state("\(event)"), of: process)
            cluster.restart(host.number - cluster.count)
        case .killed, .outdatedConfiguration, .seesDisallowed, .duplicateIdentity, .ring, .refused:
            cluster.note(.state("\(event)"), of: process)
        case .synchronised: cluster.note(.state(BridgedCluster.synchronised), of: process)
        case .group(let group):
            guard cluster.groupJoins[process] == nil,
                group.members.contains(where: { $0.node == cluster.nodeIDs[host.number] })
            else {
                return
            }
            cluster.groupJoins[process] = cluster.network.now
        case .cman(.disallowed(let node)): cluster.note(.state("disallows node \(node)"), of: process)
        case .quorum(let quorum):
            cluster.noticed.note(isQuorate: quorum.isQuorate, of: host.number - cluster.count)
            if !quorum.isQuorate { cluster.note(.state(BridgedCluster.inquorate), of: process) }
        case .unheard, .configuration, .storeExpectedVotes, .cman: break
        }
    }

    private func noteSight(_ event: ProcessorEvent, by process: ProcessID) {
        switch event {
        case .group(let group):
            let own = cluster.nodeIDs[process.host]
            guard group.members.contains(where: { $0.node == own }) else { return }
            let isFirst = group.joined.contains { $0.process.node == own }
            for change in group.left { cluster.note(.left, of: change.process.node, by: process) }
            for member in isFirst ? group.members : group.joined.map(\.process) {
                cluster.note(.appeared, of: member.node, by: process)
            }
        case .cman(.portOpened(let node, BridgedCluster.port)): cluster.note(.appeared, of: node, by: process)
        case .cman(.portClosed(let node, BridgedCluster.port)), .cman(.memberDown(let node, _)):
            cluster.note(.left, of: node, by: process)
        // It is no longer in the list of members, and cman tells its programs that the list has changed.
        case .cman(.disallowed(let node)): cluster.note(.left, of: node, by: process)
        default: break
        }
    }

    /// A ring's id is unique only as long as its representative keeps the last sequence number. A node and its proxy
    /// each keep their own, so a node that has just moved can repeat an id of its proxy, as a reinstalled node repeats
    /// its own.
    private func qualified(_ membership: TotemMembership) -> TotemMembership {
        var result = membership
        if !cluster.livesOnRing(program.node(onRing: membership.ring.representative)) {
            result.ring.representative += Self.proxyOffset
        }
        return result
    }

    /// The workload client's message handler, which accepts the messages for its node.
    private func receive(
        _ message: RingProgram.Message?,
        from sender: UInt32,
        _ effects: borrowing Effects<TotemDestination, ProcessorEvent>,
        _ process: ProcessID,
        _ host: EngineHost<TotemPart>
    ) {
        guard let message, let label = effects.withBytes(message.payload, { MessageLabel(payload: $0) }) else {
            return cluster.note(.deliveredDamaged(from: sender), of: process)
        }
        // Other nodes never see a cman unicast, so they cannot place it in the total order.
        if !program.hasCman || message.target == 0 {
            cluster.ringHistory.add(.delivered(label), of: process, at: cluster.network.now)
        }
        if label.process == process { cluster.orderedOnRing[label] = cluster.network.now }
        // A legacy member does not hear its own broadcast; here it does.
        guard label.process != process, message.target == 0 || message.target == cluster.nodeIDs[host.number] else {
            return
        }
        cluster.note(.received(label), of: sender, by: process)
        cluster.note(.delivered(label, port: BridgedCluster.port, isUnicast: message.target != 0), of: process)
    }

    func arrival(at destination: Endpoint, viaGroup: Bool, host: EngineHost<TotemPart>) -> Arrival {
        Arrival(viaGroup: viaGroup)
    }
}
