import BridgeConfiguration
import BridgeStatusAPI
import Bridging
import ClusterServices
import Configuration
import EngineKit
import Reporting
import Sides
import StatusAPI
import TotemNode

extension StatusDocument {
    /// The snapshot of a bridge at `time` (nanoseconds since 1970).
    init(
        _ status: BridgeStatus,
        settings: BridgeSettings,
        refusedPackets: PerSide<UInt64>,
        tokenRotations: DurationHistogram,
        events: [StatusEvent],
        sockets: BridgeSockets.Counters,
        circumstances: UpgradeCircumstances,
        fencing: FencingStatus? = nil,
        view: ClusterView? = nil,
        recording: String? = nil,
        process: StatusEndpoint.Process,
        time: Int64,
        clock: Instant
    ) {
        let names = Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.id, $0.name) })
        self.init(
            cluster: settings.cluster,
            processID: process.id,
            started: Double(process.started) / 1e9,
            time: Double(time) / 1e9,
            clock: Double(clock.nanoseconds) / 1e9,
            isStopping: status.isStopping,
            isConverged: status.isConverged,
            doubleIdentities: status.doubleIdentities,
            nodes: settings.nodes.map {
                Node(
                    id: $0.id,
                    name: $0.name,
                    votes: UInt32($0.legacyVotes),
                    legacyAddress: "\($0.legacyAddress)",
                    totemAddress: "\($0.totemAddress)",
                    standing: Self.state(of: $0.id, status, circumstances),
                    ringName: settings.ringName(of: $0)
                )
            },
            legacy: Side(.legacy, status, names, refusedPackets.legacy),
            totem: Side(.totem, status, names, refusedPackets.totem),
            sockets: Sockets(
                received: sockets.received,
                sent: sockets.sent,
                sendFailures: sockets.sendFailures,
                truncated: sockets.truncated,
                handedOver: sockets.handedOver
            ),
            clm: view,
            recording: recording,
            problems: [],
            nextStep: "",
            events: events,
            tokenRotation: StatusHistogram(tokenRotations)
        )
        tokenTimeout = settings.corosyncConf.timers.token.milliseconds
        clusterConf = settings.clusterConf.place.absolutePath
        self.fencing = fencing
        hostNode = circumstances.hostNode
        standby = circumstances.standby
        configVersion = circumstances.configVersion
        isDriven = circumstances.isDriven
        shiftedVotes = circumstances.shiftedVotes
        services = .notChecked("only `ringbridge status` asks Pacemaker")
        let advice = UpgradeAdvice(self, circumstances)
        problems = advice.problems
        nextStep = advice.nextStep
        pacemakerStep = advice.pacemakerStep
        isFinished = advice.isFinished
        for index in nodes.indices where nodes[index].standing == .down && !advice.isKnownToBeDown(nodes[index]) {
            nodes[index].isUnreachable = true
        }
    }

    private static func state(of node: UInt32, _ status: BridgeStatus, _ circumstances: UpgradeCircumstances)
        -> NodeState
    {
        let sides = SideID.allCases.filter { side in status.sides[side].natives.contains { $0.id == node } }
        if let side = sides.first { return sides.count > 1 ? .both : side == .legacy ? .legacy : .totem }
        // Without a proxy in the ring the bridge sees none of its members
        // (docs/internals/bridge-design.md#what-the-bridge-sees-of-a-side).
        let seesRing = status.sides.totem.proxies.contains { $0.phase == .member }
        guard let lastDeparture = circumstances.departures[node] else { return seesRing ? .unheard : .unseen }
        let leftVisibleLegacySide = lastDeparture.side == .legacy && !status.sides.legacy.natives.isEmpty
        return seesRing || leftVisibleLegacySide ? .down : .unseen
    }
}

extension StatusDocument.Side {
    init(_ id: SideID, _ status: BridgeStatus, _ names: [UInt32: String], _ refusedPackets: UInt64) {
        let side = status.sides[id]
        let counts = status.counters
        let quorum = side.quorum.map {
            StatusDocument.Quorum(
                isQuorate: $0.isQuorate,
                needed: $0.quorum,
                votes: $0.totalVotes,
                expected: $0.expectedVotes
            )
        }
        let natives = side.natives.map {
            StatusDocument.Member(id: $0.id, name: $0.name ?? names[$0.id] ?? "?", votes: $0.votes)
        }
        let proxies = side.proxies.map {
            StatusDocument.Proxy(
                id: $0.node,
                name: names[$0.node] ?? "?",
                phase: $0.phase,
                holdsAddress: $0.holdsAddress,
                failures: $0.failures,
                lastLoss: $0.lastLoss.map { BridgeLogText.describe($0) },
                addressHolder: $0.addressHolder
            )
        }
        let queues = side.queues.map {
            StatusDocument.Queue(
                sender: $0.sender,
                messages: $0.messages,
                bytes: $0.bytes,
                oldestMilliseconds: $0.oldest.milliseconds
            )
        }
        let listeners = side.listeners.filter { !$0.value.isEmpty }.sorted { $0.key < $1.key }.map {
            StatusDocument.Listener(node: $0.key, ports: $0.value.sorted())
        }
        let counters = StatusDocument.Counters(
            carried: counts.carried[id],
            acknowledgedEarly: counts.acknowledgedEarly[id],
            withoutRecipient: counts.withoutRecipient[id],
            withoutListener: counts.withoutListener[id],
            refused: Dictionary(uniqueKeysWithValues: counts.refused[id].map { ($0.key.rawValue, $0.value) }),
            refusedPackets: refusedPackets,
            proxiesLost: counts.proxiesLost[id],
            gaps: counts.gaps[id]
        )
        self.init(
            name: id.name,
            isOperational: side.isOperational,
            quorum: quorum,
            natives: natives,
            proxies: proxies,
            queues: queues,
            listeners: listeners,
            counters: counters
        )
        let interrupted = side.interruptedPorts.filter { !$0.value.isEmpty }.sorted { $0.key < $1.key }.map {
            StatusDocument.Listener(node: $0.key, ports: $0.value.sorted())
        }
        interruptedPorts = interrupted.isEmpty ? nil : interrupted
        rivalMasters = side.rivalMasters.isEmpty ? nil : side.rivalMasters
        lastRefusal = side.lastRefusal.map {
            StatusDocument.LastRefusal(reason: $0.reason.rawValue, ageMilliseconds: $0.age.milliseconds)
        }
    }
}
