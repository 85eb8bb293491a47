import Configuration
import EngineKit
import FoundationEssentials
import HostRuntime
import RingRelay
import WireFormat

/// Gathers what a relay tells `ringbridge status`.
final class RelayStatusBoard {
    private let settings: RelaySettings
    private let node: RelaySettings.Node
    private let daemon: PortWatch
    private let endpoint: StatusEndpoint
    private let recorder: RelayRecorder
    private var refused: [String: UInt64] = [:]
    private var unconfirmed = RelaySockets.Refusals()
    private var latency: (mean: Interval, longest: Interval)?
    private var events = StatusEvents()
    /// The ring that was told of last, and whether corosync ran then.
    private var told: (members: [UInt32]?, hasDaemon: Bool)

    /// Whether corosync runs beside the relay.
    var hasDaemon: Bool { daemon.isTaken }

    /// Reasons that are counted apart; packets can name any.
    private static let reasonLimit = 32

    /// Opens the relay's socket for questions.
    init(_ settings: RelaySettings, node: RelaySettings.Node, daemon: PortWatch, recorder: RelayRecorder) throws {
        self.recorder = recorder
        self.settings = settings
        self.node = node
        self.daemon = daemon
        told = (nil, daemon.isTaken)
        endpoint = try StatusEndpoint(path: RelaySettings.statusSocket, of: "relay")
    }

    /// Something has happened, to `node` if to one.
    func note(_ kind: StatusEvent.Kind, node: UInt32? = nil, _ text: String) { events.add(kind, node: node, text, at: WallClock.now()) }

    /// A packet was refused.
    func note(_ error: TranslationError) {
        let reason =
            switch error {
            case .unreadable(let error): "unreadable (\(error.field))"
            case .unknownAddress: "of an unknown address"
            case .unknownNode: "with an unknown node id"
            }
        refused[refused.count < Self.reasonLimit || refused[reason] != nil ? reason : "for other reasons", default: 0] += 1
    }

    /// Shows how things stand. Returns whose key has not confirmed datagrams since the last time.
    func update(
        _ engine: RelayEngine,
        _ sockets: RelaySockets,
        _ latency: (mean: Interval, longest: Interval)?,
        isWatched: Bool
    ) -> String? {
        let counters = engine.counters
        var reasons = refused
        if sockets.refusals.old > 0 { reasons["not confirmed by the old nodes' key"] = sockets.refusals.old }
        if sockets.refusals.relay > 0 { reasons["not confirmed by the upgraded nodes' key"] = sockets.refusals.relay }
        let hasDaemon = hasDaemon
        // An idle ring has none of its own.
        if let latency { self.latency = latency }
        // Daemons that talk to each other form their rings unheard.
        let (standings, members) = (engine.standings, engine.progress == .aside ? nil : engine.members)
        noteChanges(members, hasDaemon)
        var document = RelayStatus(
            cluster: settings.cluster ?? "",
            node: node.id,
            processID: endpoint.process.id,
            started: Double(endpoint.process.started) / 1e9,
            time: Double(WallClock.now()) / 1e9,
            progress: "\(engine.progress)",
            hasDaemon: hasDaemon,
            hasGuard: isWatched,
            nodes: settings.nodes.map { other in
                RelayStatus.Node(
                    id: other.id,
                    name: other.name,
                    address: other.address.description,
                    votes: other.votes,
                    standing: other.id == node.id ? "upgraded" : "\(standings[other.id] ?? .silent)",
                    isMember: members.map { $0.contains(other.id) }
                )
            },
            packets: RelayStatus.Packets(
                upgraded: counters.upgraded,
                downgraded: counters.downgraded,
                passedOn: counters.passedOn,
                refused: reasons,
                unsent: sockets.failed
            ),
            addedLatency: self.latency.map {
                RelayStatus.Latency(meanMicroseconds: $0.mean.nanoseconds / 1000, longestMicroseconds: $0.longest.nanoseconds / 1000)
            },
            problems: [],
            nextStep: "",
            events: events.list,
            tokenRotation: StatusHistogram(engine.tokenRotations),
            recordings: recorder.latestFiles
        )
        let advice = RelayAdvice(document)
        (document.problems, document.nextStep) = (advice.problems, advice.nextStep)
        endpoint.publish { [document] in try? RelayStatusClient.encode(document) }
        defer { unconfirmed = sockets.refusals }
        if sockets.refusals.old > unconfirmed.old { return "the old nodes" }
        return sockets.refusals.relay > unconfirmed.relay ? "the upgraded nodes" : nil
    }

    /// Notes what the relay sees and does not report.
    private func noteChanges(_ members: [UInt32]?, _ hasDaemon: Bool) {
        if hasDaemon != told.hasDaemon {
            note(hasDaemon ? .up : .down, node: node.id, "corosync \(hasDaemon ? "runs" : "has ended") on this node")
        }
        if let members, members != told.members {
            let names = settings.nodes.filter { members.contains($0.id) }.map(\.name)
            note(.ring, "a ring has formed: \(names.joined(separator: ", "))")
        }
        told = (members, hasDaemon)
    }
}
