import ClusterServices
import ClusterTransport
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

/// A member of an openais or corosync ring, with its sockets and one CPG client process.
final class TotemMember: ClusterMember {
    /// The configuration as last loaded. Settings that cannot change at run time keep their values from startup.
    var configuration: NodeConfiguration
    var totem: NodeConfiguration.Totem
    let output: ReportOutput
    let logger: Logger
    let transport: any TotemTransport
    private let state: StateFile?
    private let pid = UInt32(getpid())

    var engine: ClusterProcessor
    var effects = ProcessorEffects()
    /// The listener queries to cman members that are still unanswered.
    var askedListeners: [(node: UInt32, port: UInt8)] = []
    private var filter: QuorumFilter?
    private var tracking: MembershipTracking
    private var waiting = WaitingMessages()
    private var measurement: Measurement?
    private var measurements: UInt64 = 0
    private var refusals = RefusalLog()
    /// Whether the measurement's last turn stopped at its limit with messages left.
    private var isMeasurementInterrupted = false
    private var joined: Set<String> = []
    private var wasLeft = false
    /// When to reread cman's configuration file; nil while no member has a newer version.
    var nextReading: Instant?
    /// The reason to leave the ring once the current effects are executed.
    var expulsion: String?
    private var leaveReason = "leave"
    /// Whether a member has ordered all nodes to re-enable faulty networks.
    private var mustReenable = false
    /// Whether a member has ordered all nodes to reload their configuration.
    private var mustReread = false
    private var knownMembers: [UInt32] = []

    init(
        _ configuration: NodeConfiguration,
        _ totem: NodeConfiguration.Totem,
        filter rule: QuorumFilter.Rule?,
        output: ReportOutput,
        registry: EventLoop.Registry,
        recorder: PacketRecorder?,
        logger: Logger
    ) throws {
        self.configuration = configuration
        self.totem = totem
        self.output = output
        self.logger = logger
        tracking = MembershipTracking(output: output)
        filter = rule.map { QuorumFilter($0) }
        transport = try totem.openTransport(
            of: configuration.id,
            registry: registry,
            recorder: recorder,
            logger: logger
        ) {
            output.report(NodeReport($0))
        }
        state = try StateFile.ofMember(configuration)
        engine = Self.engine(configuration, totem, state)
    }

    private static func engine(
        _ configuration: NodeConfiguration,
        _ totem: NodeConfiguration.Totem,
        _ state: StateFile?,
        lastRing: UInt64 = 0
    ) -> ClusterProcessor {
        let settings = ProcessorConfiguration(starting: configuration, totem, state: state, lastRing: lastRing)
        // A processor that starts twice in a row must not use the same ring sequence numbers for different rings.
        return ClusterProcessor(of: totem.generation, configuration: settings, seed: UInt64.random(in: 0 ... .max))
    }

    var nextDeadline: Instant? {
        if waiting.isInterrupted || isMeasurementInterrupted { return .zero }
        var next = ask(&engine) { $0.nextDeadline }
        if let deadline = transport.nextDeadline { next = min(deadline, next ?? deadline) }
        if let nextReading { next = min(nextReading, next ?? nextReading) }
        return next
    }

    var hasLeft: Bool { wasLeft }

    func start(at now: Instant) {
        wasLeft = false
        leaveReason = "leave"
        engine.start(at: now, into: &effects)
        carryOut(at: now)
    }

    func ready(_ token: EventLoop.Token, at now: Instant) {
        transport.receive(token, at: now) { receive($0, from: $1, $2, at: now) }
        transport.flush()
    }

    func finishTurn(at now: Instant) {
        engine.deliver(at: now, into: &effects)
        carryOut(at: now)
        sendWaiting(at: now)
    }

    private func receive(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, _ arrival: Arrival, at now: Instant)
    {
        engine.receiveBeforeDelivery(datagram, from: source, arrival: arrival, at: now, into: &effects)
        carryOut(at: now)
    }

    func advance(to now: Instant) {
        transport.advance(to: now) { receive($0, from: $1, $2, at: now) }
        engine.advance(to: now, into: &effects)
        if let reading = nextReading, reading <= now { reread(at: now) }
        carryOut(at: now)
        transport.flush()
        sendWaiting(at: now)
    }

    // MARK: Commands

    func perform(_ command: NodeCommand, at now: Instant) {
        if totem.cman != nil, performOnCman(command, at: now) { return carryOut(at: now) }
        switch command {
        case .send(let channel, let node, let payload, let count):
            guard accepts(channel, node) else { return }
            join(channel, at: now)
            waiting.add(WaitingMessages.Message(channel: channel, node: node, payload: payload, count: count))
            sendWaiting(at: now)
        case .load(let channel, let count, let size, let tag):
            join(channel, at: now)
            waiting.add(WaitingMessages.Message(channel: channel, node: 0, payload: tag, count: count, size: size))
            sendWaiting(at: now)
        case .measure(let kind, let channel, let count, let size):
            guard measurement == nil else { return fail("a measurement is already running") }
            join(channel, at: now)
            measurements += 1
            measurement = Measurement(
                kind,
                number: measurements,
                group: name(of: channel),
                count: count,
                size: size,
                at: now
            )
            sendWaiting(at: now)
        case .listen(let channel):
            let group = name(of: channel)
            guard joined.insert(group).inserted, engine.join(group: group, pid: pid, at: now, into: &effects) else {
                return fail("cannot join \(group): already joined, or not a valid group name")
            }
        case .close(let channel):
            let group = name(of: channel)
            guard joined.remove(group) != nil, engine.leave(group: group, pid: pid, at: now, into: &effects) else {
                return fail("this node has not joined group \(group)")
            }
        case .probe(let node, let port):
            let isListening = engine.processes(in: name(of: .port(port))).contains { $0.node == node }
            output.report(NodeReport("listener").with("node", node).with("port", port).with("listening", isListening))
        case .members: reportMembers()
        case .track(let isWanted): tracking.track(isWanted)
        case .quorum: engine.quorum.map(report) ?? fail("there is no quorum provider")
        case .status: reportStatus()
        case .kill(let node):
            do throws(TotemSendError) {
                try engine.kill(node: node, reason: "asked for by an operator", at: now, into: &effects)
            } catch {
                fail("\(error)")
            }
        case .barrier: fail("barriers require cman")
        case .reread:
            // Before corosync 2 there is no reload request for the other members.
            if !engine.orderReload(at: now, into: &effects) { reloadConfiguration(at: now) }
        case .expect(let votes):
            if !engine.reconfigure(expectedVotes: votes, at: now, into: &effects) {
                fail("cannot set expected votes to \(votes)")
            }
        case .votes(let votes):
            if !engine.reconfigure(votes: votes, of: configuration.id, at: now, into: &effects) {
                fail("cannot set votes to \(votes)")
            }
        case .leave(let removed): engine.leave(reason: removed ? 3 : 0, at: now, into: &effects)
        case .start:
            guard wasLeft else { return fail("cannot start: the node has not left the cluster") }
            // Read the configuration, as a starting daemon does.
            guard reloadConfiguration(at: now) else { return }
            engine = Self.engine(configuration, totem, state, lastRing: engine.ring.sequence)
            joined.removeAll()
            askedListeners.removeAll()
            waiting.removeAll()
            measurement = nil
            nextReading = nil
            return start(at: now)
        case .reenable: transport.reenable(at: now) { receive($0, from: $1, $2, at: now) }
        case .quit: break
        }
        carryOut(at: now)
    }

    /// CPG delivers only what a member of the group sends.
    private func join(_ channel: NodeCommand.Channel, at now: Instant) {
        if totem.cman != nil, case .port = channel { return }
        let group = name(of: channel)
        if joined.insert(group).inserted { engine.join(group: group, pid: pid, at: now, into: &effects) }
    }

    private func accepts(_ channel: NodeCommand.Channel, _ node: UInt32) -> Bool {
        if case .group = channel, node != 0 {
            fail("a CPG group does not support unicast; send to a cman port number instead")
            return false
        }
        return true
    }

    /// A port's group, with the header of cman in front of every payload (docs/upgrade/bridge-messages.md).
    private func name(of channel: NodeCommand.Channel) -> String {
        switch channel {
        case .port(let port): "cman.\(port)"
        case .group(let name): name
        }
    }

    private func sendWaiting(at now: Instant) {
        sendMeasured(at: now)
        waiting.drain { message in
            let payload = message.nextPayload
            do throws(TotemSendError) {
                if totem.cman != nil, case .port(let port) = message.channel {
                    try sendOnCman(payload, to: message.node, port: port, at: now)
                } else {
                    try withFramed(payload, message) { bytes throws(TotemSendError) in
                        try engine.send(bytes, group: name(of: message.channel), from: pid, at: now, into: &effects)
                    }
                }
                if message.size == nil || message.next == message.count {
                    output.report(NodeReport("sent").with("number", UInt64(message.next)))
                }
                carryOut(at: now)
                return .sent
            } catch {
                if error == .queueFull { return .full }
                fail("not sent: \(error)")
                return .failed
            }
        }
    }

    /// Sends the measurement's due messages, until the queue is full or the limit per turn is reached.
    private func sendMeasured(at now: Instant) {
        isMeasurementInterrupted = false
        for _ in 0..<Measurement.turn {
            guard let running = measurement, running.wantsToSend else { return }
            measurement?.sent(at: MonotonicClock.now())
            let isSent = running.payload.withUnsafeBytes { payload in
                do throws(TotemSendError) {
                    try engine.send(payload, group: running.group, from: pid, at: now, into: &effects)
                    return true
                } catch {
                    return false
                }
            }
            carryOut(at: now)
            guard isSent else {
                measurement?.wasNotSent()
                return
            }
        }
        isMeasurementInterrupted = true
    }

    /// Whether a message belongs to the measurement, in which case it is not reported.
    private func countMeasured(_ payload: UnsafeRawBufferPointer, _ group: String, _ process: CPGProcess) -> Bool {
        guard let running = measurement, running.group == group else { return false }
        guard process.node == configuration.id, process.pid == pid else { return true }
        // A late message from before the measurement is reported like any other.
        guard running.isPart(payload) else { return false }
        if let report = measurement?.returned(at: MonotonicClock.now()) {
            output.report(report)
            measurement = nil
        }
        return true
    }

    /// Calls `body` with the payload, preceded by the cman header if it is for a port.
    private func withFramed(
        _ payload: [UInt8],
        _ message: WaitingMessages.Message,
        _ body: (UnsafeRawBufferPointer) throws(TotemSendError) -> Void
    ) throws(TotemSendError) {
        var framed = payload
        if case .port(let port) = message.channel {
            var header = CmanOnTotemHeader(
                source: Int32(bitPattern: configuration.id),
                sourcePort: port,
                target: Int32(bitPattern: message.node),
                targetPort: port
            )
            framed = [UInt8](repeating: 0, count: CmanOnTotemHeader.byteCount) + payload
            let isWritten = framed.withUnsafeMutableBytes { room in
                var writer = WireWriter(room)
                do throws(WireError) { try header.visit(&writer) } catch { return false }
                return true
            }
            guard isWritten else { throw .tooLarge(payload.count) }
        }
        var failure: TotemSendError?
        framed.withUnsafeBytes { bytes in
            do throws(TotemSendError) { try body(bytes) } catch { failure = error }
        }
        if let failure { throw failure }
    }

    // MARK: Effects

    private func carryOut(at now: Instant) {
        guard !effects.isEmpty else { return }
        let members = ask(&engine) { $0.settledMembers }
        // Transmit first, so that the token does not wait for the reports to this node's client.
        transport.transmit(effects, of: configuration.id, members: members, state: state, at: now)
        handleEvents()
        effects.removeAll()
        if mustReenable {
            mustReenable = false
            transport.reenable(at: now) { receive($0, from: $1, $2, at: now) }
        }
        if mustReread {
            mustReread = false
            reloadConfiguration(at: now)
            carryOut(at: now)
        }
        guard let reason = expulsion else { return }
        // A daemon would exit silently. A clean leave spares the other members the token timeout.
        expulsion = nil
        leaveReason = reason
        engine.leave(at: now, into: &effects)
        carryOut(at: now)
    }

    private func handleEvents() {
        guard filter != nil else {
            for case .event(let event) in effects.effects { handle(event, effects) }
            return
        }
        filter?.pass(effects, isPrimary: ask(&engine) { $0.isPrimary }) { passed, effects in
            switch passed {
            case .event(let event): handle(event, effects)
            case .withheld(let node): output.report(NodeReport("withheld").with("from", node))
            case .open(let isOpen): output.report(NodeReport("filter").with("open", isOpen))
            }
        }
    }

    private func handle(_ event: ProcessorEvent, _ effects: borrowing ProcessorEffects) {
        switch event {
        case .ring(let state):
            output.report(NodeReport("state").with("state", state.rawValue))
            if state == .left {
                wasLeft = true
                tracking.leave()
                output.report(NodeReport("left").with("reason", leaveReason))
            }
        case .membership(let membership): reportChanges(membership)
        case .synchronised(let ring):
            output.report(NodeReport("synchronised").with("ring", ring.description))
            updateView(of: ring)
        case .quorum(let quorum): report(quorum)
        case .group(let group): report(group)
        case .message(let group, let process, let payload):
            effects.withBytes(payload) { bytes in
                if !countMeasured(bytes, group, process) { report(bytes, group: group, from: process) }
            }
        case .unheard: break
        case .killed(let node):
            output.report(NodeReport("killed").with("by", node))
            expulsion = "killed"
        case .outdatedConfiguration(let own, let newest):
            logger.error(
                "config_version is \(own), another node has \(newest): update the configuration, and restart this node"
            )
            output.report(NodeReport("outdated-configuration").with("own", own).with("newest", newest))
            expulsion = "outdated configuration"
        case .seesDisallowed(let node):
            logger.error("node \(node) sees disallowed nodes: this node must leave the cluster")
            output.report(NodeReport("sees-disallowed").with("node", node))
            expulsion = "sees disallowed nodes"
        case .configuration(let order, let node):
            logger.notice("node \(node) sent the command: \(order)")
            switch order {
            case .reenableRings: mustReenable = true
            case .reload: mustReread = true
            case .shutdown, .setCrypto, .reconfigureCrypto: break
            }
        case .cman(let event): handle(event, effects)
        case .duplicateIdentity(let source):
            logger.error("another processor, \(source), uses node id \(configuration.id)")
            output.report(NodeReport("duplicate-identity").with("from", source.description))
        case .storeRingSequence, .storeExpectedVotes: break  // Done before anything was sent.
        case .refused(let refusal):
            guard let others = refusals.admit(at: MonotonicClock.now()) else { return }
            logger.warning("refused \(refusal)\(others > 0 ? " (\(others) more suppressed)" : "")")
        }
    }

    func fail(_ text: String) {
        output.report(NodeReport("error").with("text", text))
    }

    private func peerName(_ id: UInt32) -> String { totem.peers.first { $0.id == id }?.name ?? "" }

    private func reportChanges(_ membership: TotemMembership) {
        guard !membership.isTransitional else { return }
        // With cman, the members are reported from cman's events instead.
        let known = totem.cman == nil ? knownMembers : membership.members
        for id in known where !membership.members.contains(id) {
            output.report(
                NodeReport("member-down").with("id", id).with("name", peerName(id)).with("reason", "left the ring")
            )
        }
        for id in membership.members where !known.contains(id) {
            output.report(NodeReport("member-up").with("id", id).with("name", peerName(id)))
        }
        knownMembers = membership.members
        output.report(NodeReport("ring").with("ring", membership.ring.description).with("members", membership.members))
    }

    private func updateView(of ring: TotemRingID) {
        let members = knownMembers.map { id in
            let address = totem.peers.first { $0.id == id }?.addresses.first?.description
            return ClusterView.Node(
                id: id,
                name: peerName(id),
                address: address ?? "",
                bootTimestamp: engine.bootTime(of: id)
            )
        }
        // Views are numbered as in openais. The ring sequence numbers of corosync 3 may differ by only one.
        tracking.update(to: members, number: totem.generation < .corosync3 ? ring.sequence / 4 : ring.sequence)
    }

    private func report(_ quorum: VoteQuorum) {
        output.report(
            .quorum(quorum.isQuorate, needed: quorum.quorum, votes: quorum.totalVotes, expected: quorum.expectedVotes)
        )
    }

    private func report(_ group: CPGMembership) {
        output.report(
            NodeReport("group").with("group", group.group).with("nodes", group.members.map(\.node))
                .with("joined", group.joined.map(\.process.node)).with("left", group.left.map(\.process.node))
        )
    }

    private func report(_ payload: UnsafeRawBufferPointer, group: String, from process: CPGProcess) {
        var report = NodeReport("message").with("from", process.node).with("group", group)
        var body = payload
        if group.hasPrefix("cman."), joined.contains(group) {
            var header = CmanOnTotemHeader()
            var reader = WireReader(payload)
            do throws(WireError) {
                try header.visit(&reader)
            } catch {
                return logger.warning(
                    "refused: a message from node \(process.node) in \(group) without a cman header: \(error)"
                )
            }
            guard header.srcid == Int32(bitPattern: process.node) else {
                return logger.warning(
                    "refused: a message from node \(process.node) in \(group) with the wrong source id \(header.srcid)"
                )
            }
            guard header.tgtid == 0 || header.tgtid == Int32(bitPattern: configuration.id) else { return }
            body = UnsafeRawBufferPointer(rebasing: payload[reader.offset...])
            report = report.with("port", header.tgtport).with("to", UInt32(bitPattern: header.tgtid))
        }
        output.report(report.with(payload: body))
    }

    private func reportMembers() {
        let members = engine.members.map { NodeReport("member").with("id", $0).with("name", peerName($0)) }
        output.report(NodeReport("members").with("members", members))
    }

    private func reportStatus() {
        output.report(
            NodeReport("status").with("protocol", "corosync").with("dialect", totem.generation.name.description)
                .with("id", configuration.id).with("name", configuration.name)
                .with("state", engine.state.rawValue).with("ring", engine.ring.description)
                .with("members", engine.members).with("synchronised", engine.isSynchronised).with(
                    "sent",
                    transport.sent
                )
                .with("send_failures", transport.failed).with("unconfirmed", transport.unconfirmed)
                .with("networks", transport.networkStates.map { NodeReport($0) })
        )
    }
}
