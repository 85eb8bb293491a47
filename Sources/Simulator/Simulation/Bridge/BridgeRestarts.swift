import Bridging
import CmanNode
import EngineKit
import VirtualNetworking

/// Kills of the bridge's process on a host that stays up.
enum BridgeRestarts: Sendable {
    /// Each is over within 2 s, and must cost neither a transition nor quorum.
    case unnoticed
    /// Some last longer than the kernels wait, and some hit a process that is still resuming.
    case any
    /// Like `unnoticed`, but each hits a flood of messages from all nodes, and must lose none of them.
    case underLoad

    /// The messages of each node in a flood, which are more than the bridge carries in that time.
    private static let flood = (messages: 150, time: Interval.milliseconds(30))

    func schedule(
        of bridge: Int,
        from begin: Instant,
        over span: Interval,
        random: inout RandomSource
    ) -> [(time: Instant, fault: Fault)] {
        var faults: [(time: Instant, fault: Fault)] = []
        var time = begin + random.interval(upTo: .seconds(5))
        while time < begin + span {
            let isLong = self == .any && random.chance(0.3)
            let back = time + random.interval(in: .milliseconds(200)...(.seconds(isLong ? 12 : 2)))
            faults += [(time, .crash(host: bridge)), (back, .restart(host: bridge))]
            let isBrief = self == .any && random.chance(0.3)
            let life: ClosedRange<Interval> =
                isBrief ? .milliseconds(1)...(.milliseconds(300)) : .seconds(3)...(.seconds(15))
            time = back + random.interval(in: life) + (self == .underLoad ? .seconds(3) : .zero)
        }
        return faults
    }

    /// Adds a flood around each kill in `script`. Most messages share a packet of the ring, and some need two.
    static func addFloods(to script: inout Script<BridgedCommand>, nodes: Int, random: inout RandomSource) {
        for kill in script.kills {
            let start = kill - random.interval(upTo: flood.time * 2)
            for node in 0..<nodes {
                for _ in 0..<flood.messages {
                    let length =
                        random.chance(0.05)
                        ? CmanNode.maximumPayload - random.below(16)
                        : MessageLabel.size + random.below(random.chance(0.2) ? 700 : 100)
                    let target = random.chance(0.2) ? random.below(nodes) : nil
                    script.add(
                        .send(node: node, to: target, length: length),
                        at: start + random.interval(upTo: flood.time)
                    )
                }
            }
        }
    }
}

extension Script {
    var kills: [Instant] { steps.compactMap { if case .fault(.crash) = $0.action { $0.time } else { nil } } }
}

extension BridgedCluster {
    /// The state of a ring member whose votequorum lacks quorum.
    static let inquorate = "inquorate"

    /// Lets half of the kills come earlier, between two datagrams of one step. Before a third of them, the ring
    /// loses packets, so that the members lack different ones. The legacy links keep their order, because kernels that
    /// miscount an overtaken acknowledgement lose messages by themselves (docs/protocol/cman-membership.md#b7).
    func prepareKillsUnderLoad(at kills: [Instant], seed: UInt64) {
        var random = RandomSource(seed: seed ^ 0x6B69_6C6C)
        network.setProfile(LinkProfile(jitter: .zero))
        for kill in kills {
            if random.chance(0.5) {
                let limit = (side: random.chance(0.5) ? SideID.legacy : .totem, datagrams: random.below(8))
                schedule(at: kill - .milliseconds(2)) { $0.bridgeHost?.datagramLimit = limit }
            }
            if random.chance(0.3) { schedule(at: kill - .milliseconds(5)) { $0.setRingLoss(0.2) } }
            schedule(at: kill) { $0.setRingLoss(0) }
        }
    }

    private func setRingLoss(_ loss: Double) {
        for host in totemHosts {
            network.setProfile(LinkProfile(loss: loss), from: host.number, to: 2 * count)
            network.setProfile(LinkProfile(loss: loss), from: 2 * count, to: host.number)
        }
    }

    /// What native members have noticed since the first kill in `script`.
    func restartViolations(in script: Script<BridgedCommand>, isSeamless: Bool) -> [Violation] {
        guard let kill = script.kills.min() else { return [] }
        return history.processes.flatMap { process in
            (history.records[process] ?? []).compactMap { record -> Violation? in
                guard record.time >= kill else { return nil }
                switch record.fact {
                case .view: return Violation("a restart causes no transition", "\(process) at \(record.time.seconds)")
                case .state(Self.inquorate):
                    return Violation("a restart costs no quorum", "\(process) at \(record.time.seconds)")
                case .state(let text) where isSeamless && text.hasSuffix(" \(ClientViews.Sight.left)"):
                    return Violation("a restart leaves no gap", "\(process) at \(record.time.seconds)")
                default: return nil
                }
            }
        }
    }
}
