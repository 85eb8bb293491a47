import BridgeStatusAPI
import Bridging
import EngineKit
import RelayStatusAPI
import RelayTestSupport
import StatusAPI
import TestSupport
import UpgradeModel

/// Sample status documents of bridges and relays.
enum SampleStatus {
    /// A bridge in the middle of an upgrade of `names`, whose nodes `moved` are on the totem side.
    static func bridge(_ names: [String] = ["node1", "node2", "node3"], moved: Set<UInt32> = [3]) -> StatusDocument {
        let ids = names.indices.map { UInt32($0 + 1) }
        func side(_ name: String, _ isNative: (UInt32) -> Bool) -> StatusDocument.Side {
            let votes = UInt32(ids.count)
            return StatusDocument.Side(
                name: name,
                isOperational: true,
                quorum: StatusDocument.Quorum(isQuorate: true, needed: votes / 2 + 1, votes: votes, expected: votes),
                natives: ids.filter(isNative).map { StatusDocument.Member(id: $0, name: names[Int($0) - 1], votes: 1) },
                proxies: ids.filter { !isNative($0) }.map {
                    StatusDocument.Proxy(
                        id: $0,
                        name: names[Int($0) - 1],
                        phase: .member,
                        holdsAddress: true,
                        failures: 0
                    )
                },
                queues: [StatusDocument.Queue(sender: 1, messages: 2, bytes: 100, oldestMilliseconds: 1500)],
                listeners: [],
                counters: StatusDocument.Counters(
                    carried: 160,
                    acknowledgedEarly: 0,
                    withoutRecipient: 1,
                    withoutListener: 2,
                    refused: ["tooLarge": 3],
                    refusedPackets: 4,
                    proxiesLost: 0,
                    gaps: 5
                )
            )
        }
        var rotations = DurationHistogram()
        for length in [200, 300, 300, 40_000] { rotations.add(.microseconds(Int64(length))) }
        var events = StatusEvents()
        events.add(
            .up,
            side: "totem",
            node: 3,
            "\(names[2]) (3) is up on the totem side",
            at: 1_700_000_000_000_000_000
        )
        events.add(.quorum, side: "totem", "totem side quorate: 3 votes of 3, 2 needed", at: 1_700_000_001_000_000_000)
        var status = StatusDocument(
            cluster: "alpha",
            processID: 4711,
            started: 1_700_000_000.5,
            time: StatusTime.fresh,
            clock: StatusTime.freshClock,
            isStopping: false,
            isConverged: true,
            doubleIdentities: [],
            nodes: ids.map {
                StatusDocument.Node(
                    id: $0,
                    name: names[Int($0) - 1],
                    votes: 1,
                    legacyAddress: "10.0.0.\($0)",
                    totemAddress: "10.0.1.\($0)",
                    standing: moved.contains($0) ? .totem : .legacy,
                    ringName: names[Int($0) - 1]
                )
            },
            legacy: side("legacy") { !moved.contains($0) },
            totem: side("totem") { moved.contains($0) },
            sockets: StatusDocument.Sockets(received: 10, sent: 20, sendFailures: 0, truncated: 0, handedOver: 0),
            problems: [],
            nextStep: "stop cman on \(names[1])",
            events: events.list,
            tokenRotation: StatusHistogram(rotations)
        )
        status.fencing = FencingStatus(method: .agents, nodes: [])
        return status
    }

    /// A relay whose node and one other of three are upgraded.
    static func relay(_ observation: ClusterObservation = .sample()) -> RelayStatus {
        var events = StatusEvents()
        events.add(.up, node: 2, "node 2 (node2) is upgraded", at: 1_700_000_000_000_000_000)
        var status = RelayStatus.sample("uuo")
        status.addedLatency = RelayStatus.Latency(meanMicroseconds: 25, longestMicroseconds: 250)
        (status.events, status.tokenRotation) = (events.list, StatusHistogram(DurationHistogram()))
        status.assess(observation)
        return status
    }
}
