import Configuration
import EngineKit
import FoundationEssentials
import Glibc
import LinuxRuntime
import Logging
import RelayConfiguration
import RelayStatusAPI
import Reporting
import RingRelay
import StatusAPI
import UpgradeModel
import WireFormat

/// Reports the relay's events and state to the log, the flight recorder and `ringbridge status`.
final class RelayStatusBoard {
    let recorder: RelayRecorder
    private let setup: RelaySetup
    private let isStandIn: Bool
    private let process: StatusEndpoint.Process
    private var endpoint: StatusEndpoint?
    private var socketInode: ino_t?
    private let logger: Logger
    private var refused: [String: UInt64] = [:]
    private var refusalLog = RefusalLog()
    private var unconfirmed = RelaySockets.Refusals()
    private var unconfirmedLog = RefusalLog()
    private var lastUnconfirmed: Instant?
    /// The latest packet of a known node that named an unknown one.
    private var unknownNodeRefusal: (error: TranslationError, at: Instant)?
    private var latency: (mean: Interval, longest: Interval)?
    private var events = StatusEvents()
    /// The state that was last reported.
    private var reported: (members: [UInt32]?, hasDaemon: Bool, rings: Int, problems: [String])

    /// The maximum number of reasons that are counted separately, because packets can cause any number.
    private static let reasonLimit = 32
    /// How long a received packet counts as recent. Even an idle ring sends more often.
    private static let memory = Interval.seconds(5)

    /// Opens the relay's status socket.
    init(_ setup: RelaySetup, isStandIn: Bool, hasDaemon: Bool, recorder: RelayRecorder, logger: Logger) throws {
        self.setup = setup
        self.isStandIn = isStandIn
        self.recorder = recorder
        self.logger = logger
        reported = (nil, hasDaemon, 0, [])
        let endpoint = try StatusEndpoint(path: RelayPaths.statusSocket, of: "relay")
        self.endpoint = endpoint
        process = endpoint.process
        socketInode = Self.currentSocketInode
    }

    private static var currentSocketInode: ino_t? {
        var found = stat()
        return lstat(RelayPaths.statusSocket, &found) == 0 ? found.st_ino : nil
    }

    /// A stand-in that started at the same moment as this relay may have removed or replaced the socket before it gave
    /// way.
    private func restoreSocket() {
        guard socketInode == nil || socketInode != Self.currentSocketInode else { return }
        // Release the old endpoint first, because its `deinit` removes whatever is at the path.
        endpoint = nil
        endpoint = try? StatusEndpoint(path: RelayPaths.statusSocket, of: "relay")
        socketInode = endpoint == nil ? nil : Self.currentSocketInode
    }

    // MARK: Events

    func note(_ event: RelayEvent, at now: Instant) {
        switch event {
        case .standing(let node, let standing):
            report(.notice, standing == .silent ? .down : .up, node: node, "\(name(of: node)) is \(standing)")
        case .progress(.mixed): report(.notice, .progress, "packets go through the relays")
        case .progress(.complete):
            report(.notice, .progress, "every node is upgraded, and the direct paths of this node are verified")
        case .progress(.aside):
            report(
                .notice,
                .progress,
                "every node is upgraded: the relays are bypassed, and corosync communicates directly"
            )
        case .completion(let completion) where completion.phase == .reopened:
            report(.notice, .progress, "the upgrade is reopened: the relay listens to old nodes again")
        case .completion, .intercepts: break
        case .otherConfiguration(let node):
            let text =
                """
                the relay of \(name(of: node)) has different nodes, names or addresses; \
                give both nodes the same corosync.conf
                """
            report(.error, .alarm, node: node, text)
        case .startedToken(let sequence):
            let own = setup.node.name
            report(
                .info,
                .ring,
                "no member would have started ring \(sequence): sent its commit token on behalf of \(own)"
            )
        case .refused(let node, let error): noteRefusal(error, of: node, at: now)
        }
    }

    private func noteRefusal(_ error: TranslationError, of node: UInt32?, at now: Instant) {
        let (reason, isUnknown) =
            switch error {
            case .unreadable(let error): ("unreadable (\(error.field))", false)
            case .unknownAddress: ("of an unknown address", true)
            case .unknownNode: ("with an unknown node id", true)
            case .notOld: ("forged or replayed", false)
            }
        if isUnknown, node != nil { unknownNodeRefusal = (error, now) }
        refused[
            refused.count < Self.reasonLimit || refused[reason] != nil ? reason : "for other reasons",
            default: 0
        ] += 1
        guard let others = refusalLog.admit(at: now) else { return }
        recorder.note("refused-packet", at: now)
        report(
            .warning,
            .refused,
            node: node,
            "refused: a packet\(node.map { " from \(name(of: $0))" } ?? ""): \(error)\(Self.more(others))"
        )
    }

    /// Logs `text`, and adds it to the events of `ringbridge status`.
    private func report(_ level: Logger.Level, _ kind: StatusEvent.Kind, node: UInt32? = nil, _ text: String) {
        logger.log(level: level, "\(text)", metadata: node.map { ["node": "\($0)"] })
        events.add(kind, node: node, text, at: WallClock.now())
    }

    private func name(of id: UInt32) -> String {
        setup.settings.nodes.first { $0.id == id }.map { "node \(id) (\($0.name))" } ?? "node \(id)"
    }

    private static func more(_ count: UInt64) -> String { count > 0 ? " (\(count) more suppressed)" : "" }

    // MARK: The status

    /// Publishes the current status.
    func update(
        _ engine: RelayEngine,
        _ sockets: RelaySockets,
        _ latency: (mean: Interval, longest: Interval)?,
        _ host: RelayFindings.Host,
        at now: Instant
    ) {
        // An idle ring yields no sample, so keep the previous one.
        if let latency { self.latency = latency }
        noteUnconfirmed(sockets.refusals, at: now)
        // After the bypass, the relay does not see the rings that the daemons form.
        let isCarrying = host.hasDaemon && engine.progress != .aside
        let members = isCarrying ? host.ring.members : nil
        let findings = findings(engine, host, at: now)
        noteChanges(members, host.hasDaemon, engine.ring.count, findings.problems, at: now)
        recorder.advance(to: now)
        var document = document(engine, sockets, host, members: members)
        document.hasToken = isCarrying ? host.ring != .withoutToken : nil
        document.hearsOthers = engine.lastPacket.map { now - $0 < Self.memory } ?? false
        document.completion = .init(engine.completion.phase)
        document.clock = Double(now.nanoseconds) / 1e9
        document.relayProblems = findings.problems
        document.notes = findings.notes
        document.unrecorded = findings.unrecorded
        // For clients that read the socket directly. `ringbridge status` queries the daemons, and replaces both fields.
        let advice = Assessment(
            relay: document.state,
            missing: document.nodes.filter { $0.isMember == false }.map(\.name)
        )
        document.problems = advice.problems.map(\.text)
        document.nextStep = advice.nextStep
        restoreSocket()
        endpoint?.publish { [document] in try? Array(JSON.line(document).utf8) }
    }

    private func findings(_ engine: RelayEngine, _ host: RelayFindings.Host, at now: Instant) -> RelayFindings {
        let isRefusingKeys = lastUnconfirmed.map { now - $0 < Self.memory } ?? false
        var findings = RelayFindings(
            setup,
            host,
            engine.findings(at: now),
            engine.completion,
            isRefusingKeys: isRefusingKeys
        )
        if let unknownNodeRefusal, now - unknownNodeRefusal.at < Self.memory {
            findings.problems.insert(
                """
                the relay refuses packets of the ring, because \(unknownNodeRefusal.error): \
                add that node to both files on every upgraded node
                """,
                at: 0
            )
        }
        if isStandIn {
            findings.problems.append(
                """
                the relay has failed, and the guard has started a stand-in: read `journalctl -u ringbridge-relay`, \
                then start ringbridge-relay
                """
            )
        }
        return findings
    }

    private func document(
        _ engine: RelayEngine,
        _ sockets: RelaySockets,
        _ host: RelayFindings.Host,
        members: [UInt32]?
    ) -> RelayStatus {
        let counters = engine.counters
        let standings = engine.standings
        var reasons = refused
        if unconfirmed.old > 0 { reasons["not confirmed by the old nodes' key"] = unconfirmed.old }
        if unconfirmed.relay > 0 { reasons["not confirmed by the upgraded nodes' key"] = unconfirmed.relay }
        var status = RelayStatus(
            cluster: setup.settings.cluster ?? "",
            node: setup.node.id,
            processID: process.id,
            started: Double(process.started) / 1e9,
            time: Double(WallClock.now()) / 1e9,
            progress: .init(engine.progress),
            hasDaemon: host.hasDaemon,
            hasGuard: host.isWatched,
            nodes: setup.settings.nodes.map { other in
                RelayStatus.Node(
                    id: other.id,
                    name: other.name,
                    address: other.address.description,
                    votes: other.votes,
                    standing: other.id == setup.node.id || standings[other.id] == .upgraded
                        ? .upgraded : standings[other.id] == .old ? .old : .silent,
                    isMember: members.map { $0.contains(other.id) }
                )
            },
            packets: RelayStatus.Packets(
                upgraded: counters.upgraded,
                downgraded: counters.downgraded,
                passedOn: counters.passedOn,
                refused: reasons,
                unsent: sockets.failed
            )
        )
        status.addedLatency = latency.map {
            RelayStatus.Latency(
                meanMicroseconds: $0.mean.nanoseconds / 1000,
                longestMicroseconds: $0.longest.nanoseconds / 1000
            )
        }
        status.events = events.list
        status.tokenRotation = StatusHistogram(engine.tokenRotations)
        status.recordings = recorder.latestFiles
        return status
    }

    private func noteUnconfirmed(_ refusals: RelaySockets.Refusals, at now: Instant) {
        defer { unconfirmed = refusals }
        guard refusals.old > unconfirmed.old || refusals.relay > unconfirmed.relay else { return }
        lastUnconfirmed = now
        guard let others = unconfirmedLog.admit(at: now) else { return }
        let whose = refusals.old > unconfirmed.old ? "the old nodes" : "the upgraded nodes"
        logger.warning("refused: datagrams that failed authentication with the key of \(whose)\(Self.more(others))")
        recorder.note("refused-packet", at: now)
    }

    /// Records the changes for which the engine has no event.
    private func noteChanges(
        _ members: [UInt32]?,
        _ hasDaemon: Bool,
        _ rings: Int,
        _ problems: [String],
        at now: Instant
    ) {
        if hasDaemon != reported.hasDaemon {
            let text = "corosync \(hasDaemon ? "is running" : "has stopped") on this node"
            events.add(hasDaemon ? .up : .down, node: setup.node.id, text, at: WallClock.now())
        }
        if let members, members != reported.members {
            let names = setup.settings.nodes.filter { members.contains($0.id) }.map(\.name)
            events.add(.ring, node: nil, "a ring has formed: \(names.joined(separator: ", "))", at: WallClock.now())
        }
        if rings != reported.rings { recorder.note("new-ring", at: now) }
        for problem in problems where !reported.problems.contains(problem) {
            logger.notice("needs attention: \(problem)")
        }
        reported = (members, hasDaemon, rings, problems)
    }
}

extension RelayState.Progress {
    fileprivate init(_ progress: RelayProgress) {
        switch progress {
        case .mixed: self = .mixed
        case .complete: self = .complete
        case .aside: self = .aside
        }
    }
}

extension RelayState.Completion {
    fileprivate init(_ phase: RelayCompletion.Phase) {
        switch phase {
        case .reopened: self = .reopened
        case .open: self = .open
        case .committed: self = .committed
        }
    }
}
