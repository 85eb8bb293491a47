import ClusterServices
import ClusterTransport
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import RelayStatusAPI
import Reporting
import RingGateway
import StatusAPI
import TotemNode
import UpgradeModel
import WireFormat

/// The gateway's member in one ring: its engine and its sockets.
final class GatewayHalf {
    var engine: GatewayEngine
    let name: String
    /// Why the process must exit.
    private(set) var failure: String?

    private var ring: GatewaySettings.Ring
    private let transport: any TotemTransport
    private let state: StateFile
    private let journal: GatewayJournal
    private let logger: Logger
    private var effects = ProcessorEffects()
    private var refusals = RefusalLog()
    private var mustReload = false
    private var mustReenable = false
    private var outgoingGaps = Dictionary(uniqueKeysWithValues: GapReason.allCases.map { ("\($0)", UInt64(0)) })
    private var incomingGaps: [String: UInt64]

    init(
        _ ring: GatewaySettings.Ring,
        stateDirectory: String,
        registry: EventLoop.Registry,
        tokenBase: UInt64,
        journal: GatewayJournal
    )
        throws
    {
        self.ring = ring
        self.journal = journal
        name = ring.gateway.ring
        logger = journal.logger
        incomingGaps = outgoingGaps
        for warning in ring.node.warnings { journal.logger.warning("\(warning)") }
        transport = try ring.totem.openTransport(
            of: ring.node.id,
            registry: registry,
            recorder: nil,
            tokenBase: tokenBase,
            logger: journal.logger
        )
        let path = "\(stateDirectory)/gateway-\(ring.gateway.ring).state"
        try RuntimeDirectory.make(containing: path)
        let state = try StateFile(path: path)
        self.state = state
        let settings = ProcessorConfiguration(starting: ring.node, ring.totem, state: state)
        engine = GatewayEngine(
            ring.gateway,
            of: ring.totem.generation,
            processor: settings,
            seed: .random(in: 0 ... .max)
        )
    }

    var nextDeadline: Instant? {
        let next = ask(&engine) { $0.nextDeadline }
        return transport.nextDeadline.map { min($0, next ?? $0) } ?? next
    }

    var hasLeft: Bool { ask(&engine) { $0.processor.state == .left } }
    var isCarrying: Bool { ask(&engine) { $0.isCarrying } }

    func start(at now: Instant) {
        engine.start(at: now, into: &effects)
        carryOut(at: now)
    }

    func leave(at now: Instant) {
        engine.leave(at: now, into: &effects)
        carryOut(at: now)
    }

    func ready(_ token: EventLoop.Token, at now: Instant) {
        transport.receive(token, at: now) { receive($0, from: $1, $2, at: now) }
        transport.flush()
    }

    func advance(to now: Instant) {
        transport.advance(to: now) { receive($0, from: $1, $2, at: now) }
        engine.advance(to: now, into: &effects)
        carryOut(at: now)
        transport.flush()
    }

    func work(at now: Instant) {
        engine.work(at: now, into: &effects)
        carryOut(at: now)
        if mustReload { reload(at: now) }
        if mustReenable {
            mustReenable = false
            transport.reenable(at: now) { receive($0, from: $1, $2, at: now) }
        }
        for event in engine.takeEvents() { report(event) }
    }

    private func receive(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, _ arrival: Arrival, at now: Instant)
    {
        engine.receive(datagram, from: source, arrival: arrival, at: now, into: &effects)
        carryOut(at: now)
    }

    private func carryOut(at now: Instant) {
        guard !effects.isEmpty else { return }
        transport.transmit(
            effects,
            of: ring.node.id,
            members: ask(&engine) { $0.processor.settledMembers },
            state: state,
            at: now
        )
        for case .event(let event) in effects.effects { handle(event, at: now) }
        effects.removeAll()
    }

    private func handle(_ event: ProcessorEvent, at now: Instant) {
        switch event {
        case .killed(let node): fail("node \(node) has expelled the gateway")
        case .outdatedConfiguration(let own, let newest):
            fail("config_version is \(own), but the ring has \(newest): copy corosync.conf from a ring member")
        case .seesDisallowed(let node): fail("node \(node) sees disallowed nodes: restart the disallowed nodes first")
        case .duplicateIdentity(let source):
            fail("\(source) also uses node id \(ring.node.id): give the gateway a unique node id")
        case .configuration(.reload, _): mustReload = true
        case .configuration(.reenableRings, _): mustReenable = true
        case .refused(let refusal):
            if let others = refusals.admit(at: now) {
                logger.warning("\(name): refused \(refusal) (\(others) more suppressed)")
            }
        default: break
        }
    }

    private func fail(_ reason: String) { failure = failure ?? "\(name): \(reason)" }

    /// Follows `corosync-cfgtool -R`, so that nodes can be added while the gateway runs.
    private func reload(at now: Instant) {
        mustReload = false
        let node: NodeConfiguration
        do {
            node = try ring.node.reread()
        } catch {
            return logger.error("\(name): the configuration was not reloaded: \(error)")
        }
        do { _ = try node.ringForGateway() } catch { return fail("\(error)") }
        guard let totem = ring.totem.reloaded(from: node, of: ring.node.id, logger: logger) else { return }
        ring.totem = totem
        transport.setPeers(totem.peers)
        engine.reconfigure(ProcessorConfiguration(node, totem), at: now, into: &effects)
        carryOut(at: now)
        logger.notice("\(name): reloaded \(node.place.file), which has \(totem.peers.count) nodes")
    }

    // MARK: Status

    private func report(_ event: GatewayEvent) {
        switch event {
        case .established: journal.add(.ring, .notice, side: name, "joined the CPG groups")
        case .connected(let far): journal.add(.link, .notice, side: name, "connected to ring \(far.visible)")
        case .overflowing:
            journal.add(.alarm, .error, side: name, "the queue is full: dropping messages until it is half empty")
        case .gap(let reason, let isOutgoing, let lost):
            if isOutgoing {
                outgoingGaps["\(reason)", default: 0] += 1
            } else {
                incomingGaps["\(reason)", default: 0] += 1
            }
            let text =
                """
                gap in the messages \(isOutgoing ? "to" : "from") the far ring \
                (\(reason))\(lost > 0 ? ": \(lost) dropped" : "")
                """
            journal.add(.gap, reason == .start ? .notice : .warning, side: name, text)
        case .rival(let node, let group):
            fail(
                """
                the gateway on node \(node) already carries group \(group.visible): stop that gateway first, \
                or remove the group
                """
            )
        case .fencer(let program, let node):
            fail(
                "\(program.rawValue) runs on node \(node), and its startup fencing would fence the gateway's "
                    + "node or wait for it: "
                    + "remove node \(ring.node.id) from the nodelist"
            )
        }
    }

    var status: GatewayStatus.Side {
        var side = GatewayStatus.Side(ring: .init(name, engine.ring))
        side.far = engine.channel.far.map { .init($0.name, $0.ring) }
        side.roundTrip = engine.channel.roundTrip.map { Double($0.nanoseconds) / 1e9 }
        side.queued = engine.channel.queued
        side.queuedBytes = engine.channel.queuedBytes
        side.queueLimit = ring.gateway.queueLimit
        side.forwarded = engine.channel.forwarded
        side.delivered = engine.delivered
        side.dropped = engine.channel.dropped
        side.outgoingGaps = outgoingGaps
        side.incomingGaps = incomingGaps
        return side
    }
}

extension GatewayStatus.Ring {
    fileprivate init(_ name: String, _ ring: RingSummary) {
        let quorum = ring.quorum.map {
            QuorumMargin(
                total: UInt64($0.total),
                expected: UInt64($0.expected),
                needed: UInt64($0.needed),
                isQuorate: $0.isQuorate
            )
        }
        self.init(name: name, node: ring.node, members: ring.members, quorum: quorum)
    }
}
