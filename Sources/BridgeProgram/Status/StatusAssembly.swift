import Bridging
import ClusterServices
import Configuration
import EngineKit
import HostRuntime
import Sides

extension StatusDocument {
    /// The picture of a bridge at `time` (nanoseconds since 1970).
    init(
        _ status: BridgeStatus,
        settings: BridgeSettings,
        refusedPackets: PerSide<UInt64>,
        tokenRotations: DurationHistogram,
        events: [StatusEvent],
        sockets: BridgeSockets.Counters,
        circumstances: UpgradeCircumstances,
        view: ClusterView? = nil,
        recording: String? = nil,
        process: StatusEndpoint.Process,
        time: Int64,
        clock: Instant
    ) {
        cluster = settings.cluster
        processID = process.id
        started = Double(process.started) / 1e9
        self.time = Double(time) / 1e9
        self.clock = Double(clock.nanoseconds) / 1e9
        isStopping = status.isStopping
        isConverged = status.isConverged
        doubleIdentities = status.doubleIdentities
        nodes = settings.nodes.map {
            Node(
                id: $0.id,
                name: $0.name,
                votes: UInt32($0.legacyVotes),
                legacyAddress: "\($0.legacyAddress)",
                totemAddress: "\($0.totemAddress)",
                standing: Self.standing(of: $0.id, status, circumstances)
            )
        }
        let names = Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.id, $0.name) })
        legacy = Side(.legacy, status, names, refusedPackets.legacy)
        totem = Side(.totem, status, names, refusedPackets.totem)
        self.sockets = Sockets(
            received: sockets.received,
            sent: sockets.sent,
            sendFailures: sockets.sendFailures,
            truncated: sockets.truncated,
            handedOver: sockets.handedOver
        )
        tokenRotation = StatusHistogram(tokenRotations)
        self.events = events
        clm = view
        self.recording = recording
        problems = []
        nextStep = ""
        let advice = UpgradeAdvice(self, circumstances)
        (problems, nextStep) = (advice.problems, advice.nextStep)
    }

    private static func standing(of node: UInt32, _ status: BridgeStatus, _ circumstances: UpgradeCircumstances) -> String {
        let sides = SideID.allCases.filter { side in status.sides[side].natives.contains { $0.id == node } }
        if let side = sides.first { return sides.count > 1 ? "both" : side.name }
        // Without a proxy in the ring the bridge sees none of its members (docs/bridge.md#what-the-bridge-sees-of-a-side).
        let seesRing = status.sides.totem.proxies.contains { $0.phase == .member }
        guard let farewell = circumstances.farewells[node] else { return seesRing ? "unheard" : "unseen" }
        return seesRing || farewell.side == .legacy && !status.sides.legacy.natives.isEmpty ? "down" : "unseen"
    }
}

extension StatusDocument.Side {
    init(_ id: SideID, _ status: BridgeStatus, _ names: [UInt32: String], _ refusedPackets: UInt64) {
        let side = status.sides[id]
        let counts = status.counters
        name = id.name
        isOperational = side.isOperational
        quorum = side.quorum.map {
            StatusDocument.Quorum(isQuorate: $0.isQuorate, needed: $0.quorum, votes: $0.totalVotes, expected: $0.expectedVotes)
        }
        natives = side.natives.map {
            StatusDocument.Member(id: $0.id, name: $0.name ?? names[$0.id] ?? "?", votes: $0.votes)
        }
        proxies = side.proxies.map {
            StatusDocument.Proxy(
                id: $0.node,
                name: names[$0.node] ?? "?",
                phase: $0.phase.rawValue,
                holdsAddress: $0.holdsAddress,
                failures: $0.failures,
                lastLoss: $0.lastLoss.map { BridgeWords.describe($0) },
                addressHolder: $0.addressHolder
            )
        }
        queues = side.queues.map {
            StatusDocument.Queue(
                sender: $0.sender,
                messages: $0.messages,
                bytes: $0.bytes,
                oldestMilliseconds: $0.oldest.milliseconds
            )
        }
        listeners = side.listeners.filter { !$0.value.isEmpty }.sorted { $0.key < $1.key }.map {
            StatusDocument.Listener(node: $0.key, ports: $0.value.sorted())
        }
        counters = StatusDocument.Counters(
            carried: counts.carried[id],
            acknowledgedEarly: counts.acknowledgedEarly[id],
            withoutRecipient: counts.withoutRecipient[id],
            withoutListener: counts.withoutListener[id],
            refused: Dictionary(uniqueKeysWithValues: counts.refused[id].map { ($0.key.rawValue, $0.value) }),
            refusedPackets: refusedPackets,
            proxiesLost: counts.proxiesLost[id]
        )
    }
}
