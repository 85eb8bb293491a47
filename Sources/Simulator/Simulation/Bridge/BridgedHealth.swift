import Bridging
import CmanNode
import CmanWire
import EngineKit
import Sides
import TotemNode

/// What the bridge knows at one moment.
package struct BridgeObservation: Sendable {
    package var status: BridgeStatus
    package var ring: RingDoubts
    package var timers: CmanTimers
    /// The last HELLO from each node.
    package var hellos: [UInt32: (hello: CmanHello, age: Interval)] = [:]
}

/// An observation, and whether the nodes were not one cluster then.
struct StatusSample {
    var time: Instant
    var seen: BridgeObservation
    var isSplit: Bool
}

/// Whether `ringbridge status` would call a bridge healthy.
package typealias HealthVerdict = @Sendable (BridgeObservation) -> Bool

/// Checks the verdict `healthy` against what the nodes and their applications saw.
extension BridgedCluster {
    /// A healthy bridge has delivered the messages that the ring ordered this long ago, and has discarded none in this
    /// time.
    private static let messageTolerance = Interval.seconds(5)
    /// Legacy members need 26 s to notice a silent node.
    private static let membershipTolerance = Interval.seconds(30)

    /// The first time that `isHealthy` was wrong.
    func healthViolations(_ isHealthy: HealthVerdict) -> [Violation] {
        let delays = slowDeliveries
        var refusals: (count: UInt64, grown: Instant?) = (0, nil)
        var wronglyHealthySince: Instant?
        var previous = Instant.zero
        for sample in statusSamples {
            // A paused bridge is not sampled, and may have refused a message just before its pause.
            let change = min(sample.time, previous + .seconds(1))
            previous = sample.time
            let refused = sample.seen.status.counters.refused
            let count = SideID.allCases.reduce(0) { $0 + refused[$1].values.reduce(0, +) }
            // A new process counts from zero.
            if count != refusals.count { refusals = (count, count > refusals.count ? change : nil) }
            let hasRefused = refusals.grown.map { sample.time - $0 < Self.messageTolerance } ?? false
            let delay = delays.first { $0.overdue.contains(sample.time) }
            guard hasRefused || delay != nil || sample.isSplit, isHealthy(sample.seen) else {
                wronglyHealthySince = nil
                continue
            }
            let since = wronglyHealthySince ?? sample.time
            wronglyHealthySince = since
            guard hasRefused || delay != nil || sample.time - since > Self.membershipTolerance else { continue }
            let otherFault = hasRefused ? "a message was just refused" : "a node is missing"
            let truth = delay.map { "\($0.label) is overdue" } ?? otherFault
            return [Violation("healthy is true", "the status is healthy at \(sample.time.seconds), but \(truth)")]
        }
        return []
    }

    /// Messages that reached a legacy member long after the ring had delivered them to their sender.
    private var slowDeliveries: [(label: MessageLabel, overdue: Range<Instant>)] {
        // The bridge cannot tell a lost token from one that an idle ring holds.
        let tolerance = max(Self.messageTolerance, setup.bridge.totem.timers.hold * 2)
        var found: [(label: MessageLabel, overdue: Range<Instant>)] = []
        for process in history.processes where process.host < count {
            var seen: Set<MessageLabel> = []
            for record in history.records[process] ?? [] {
                guard case .delivered(let label, _, _) = record.fact, seen.insert(label).inserted,
                    let ordered = orderedOnRing[label]
                else { continue }
                let due = ordered + tolerance
                if due < record.time { found.append((label, due..<record.time)) }
            }
        }
        return found
    }
}
