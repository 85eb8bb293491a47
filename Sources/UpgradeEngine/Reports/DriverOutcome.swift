import Reporting
import UpgradeModel

/// How a run of the driver has ended.
package struct DriverOutcome: Error, Encodable, Sendable {
    package enum Kind: String, Encodable, Sendable {
        /// It has stopped where it was meant to, and the cluster is whole.
        case held
        /// A node is stopped, and waits for the administrator to change its system.
        case waiting
        case failed
        /// Every node is upgraded, and the relays are still installed.
        case upgraded
        case finished
        case rolledBack = "rolled-back"
        case unusable
    }

    package enum Reason: String, Encodable, Sendable {
        case limit, paused
        case firstNode = "first-node"
        case pointOfNoReturn = "point-of-no-return"
    }

    /// The times of one absence of a node, in seconds.
    package struct Row: Encodable, Sendable {
        package var node: String
        package var purpose: VisitPurpose
        package var total: Double
        package var outOfRing: Double
        package var hooks: Double
        /// An upper bound: from the request to move services until they were seen running, there and back.
        package var interruption: Double
    }

    package let event = "result"
    package var outcome: Kind
    package var reason: Reason?
    package var node: String?
    package var gate: Gate?
    /// What has happened, in a sentence.
    package var summary: String
    package var seen: [Obstacle] = []
    /// What to do next.
    package var remedy: String?
    package var report: [Row] = []

    package init(_ outcome: Kind, _ summary: String, node: String? = nil, remedy: String? = nil) {
        self.outcome = outcome
        self.summary = summary
        self.node = node
        self.remedy = remedy
    }

    package var exitStatus: Int32 {
        switch outcome {
        case .held, .upgraded, .finished, .rolledBack: 0
        case .failed: 1
        case .unusable: 2
        case .waiting: 3
        }
    }

    package var text: String {
        let rows = report.map {
            [$0.node, $0.purpose.rawValue, elapsedTime($0.total), elapsedTime($0.outOfRing), elapsedTime($0.hooks)]
                + [$0.interruption > 0 ? "at most \(elapsedTime($0.interruption))" : "none"]
        }
        let heading = ["node", "step", "total", "out of the ring", "hooks", "service interruption"]
        let table = rows.isEmpty || outcome == .failed ? [] : TextTable.lines([heading] + rows) + [""]
        let lines =
            [summary] + seen.map { "  \($0.sentence)" } + (remedy?.split(separator: "\n").map(String.init) ?? [])
        return ([""] + table + lines.map(\.visible) + [""]).joined(separator: "\n")
    }
}

extension DriverOutcome.Row {
    init(_ visit: Visit) {
        func span(_ first: UpgradeStep, _ last: UpgradeStep, _ state: JournalEntry.State = .done) -> Double {
            guard let start = visit.entries.first(where: { $0.step == first })?.time,
                let end = visit.time(of: last, state)
            else {
                return 0
            }
            return max(0, end - start)
        }
        let hasMoved = visit.departure?.instances.contains { $0.node == visit.node && $0.isService } == true
        let stop = visit.entries.first { $0.step == .stop }
        let trial = stop.flatMap { stop in stop.moved.map { stop.time - $0 } } ?? 0
        self.init(
            node: visit.node,
            purpose: visit.purpose,
            total: span(.begin, .end),
            outOfRing: span(.stop, .startCorosync),
            hooks: Hook.allCases.compactMap(\.step).reduce(0) { $0 + span($1, $1) },
            interruption: (hasMoved ? span(.standby, .stop, .started) - trial : 0) + (visit.entries.last?.failback ?? 0)
        )
    }
}

/// The driver's progress.
package struct DriverEvent: Encodable, Sendable {
    package enum Kind: String, Encodable, Sendable {
        case step, waiting
        /// A gate has opened.
        case gate
    }

    package var event: Kind
    package var time: Double
    package var node: String?
    package var step: UpgradeStep?
    package var state: JournalEntry.State?
    package var text: String
    package var gate: Gate?
    package var seen: [Obstacle]?
    /// With `waiting`: when the gate began to wait.
    package var since: Double?
    /// With `gate`: the checks that have passed.
    package var checks: [Check]?

    /// One line for people.
    package var line: String { "\(node.map { "\($0): " } ?? "")\(text)".visible }
}

/// For example `45 s` or `3 min 20 s`.
package func elapsedTime(_ seconds: Double) -> String {
    let whole = Int(min(max(seconds, 0), 1e9).rounded(.up))
    return whole < 120 ? "\(whole) s" : "\(whole / 60) min \(whole % 60) s"
}
