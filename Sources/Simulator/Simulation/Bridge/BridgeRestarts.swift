import EngineKit
import VirtualNetworking

/// Kills of the bridge's process on a host that stays up.
enum BridgeRestarts: Sendable {
    /// Each is over within 2 s, and must cost neither a transition nor quorum.
    case unnoticed
    /// Some last longer than the kernels wait, and some hit a process that is still resuming.
    case any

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
            time = back + random.interval(in: life)
        }
        return faults
    }
}

extension BridgedCluster {
    /// The state of a ring member whose votequorum lacks quorum.
    static let inquorate = "inquorate"

    /// What native members have noticed since the first kill in `script`.
    func restartViolations(in script: Script<BridgedCommand>) -> [Violation] {
        let kill = script.steps.first { if case .fault(.crash) = $0.action { true } else { false } }
        guard let kill else { return [] }
        return history.processes.flatMap { process in
            (history.records[process] ?? []).compactMap { record -> Violation? in
                guard record.time >= kill.time else { return nil }
                switch record.fact {
                case .view: return Violation("a restart causes no transition", "\(process) at \(record.time.seconds)")
                case .state(Self.inquorate):
                    return Violation("a restart costs no quorum", "\(process) at \(record.time.seconds)")
                default: return nil
                }
            }
        }
    }
}
