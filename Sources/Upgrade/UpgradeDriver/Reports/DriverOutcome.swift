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
        case limit, paused, deadline
        /// For the administrator's own test of a service that has moved.
        case test
        /// Unlike at the other holds, the cluster is not whole.
        case application, alone
        case retreatAbandoned = "retreat-abandoned"
        case firstNode = "first-node"
        case pointOfNoReturn = "point-of-no-return"
    }

    /// The times of one absence of a node, in seconds.
    package struct Row: Codable, Sendable {
        package static let heading = [
            "node", "step", "total", "out of the ring", "hooks or manual work", "service interruption",
        ]

        package var node: String
        package var purpose: VisitPurpose
        package var total: Double
        package var outOfRing: Double
        package var hooks: Double
        /// For how long any resource was down, at most.
        package var interruption: Double
        /// False if the services were not seen for a part of the time, so that `interruption` may be too low.
        package var isObserved: Bool
        package var abandoned: Bool

        package var cells: [String] {
            // The table of the interruptions has their lengths.
            let observed = interruption > 0 ? "yes" : "none"
            let times: [String] = [total, outOfRing, hooks].map(elapsedTime)
            let step = purpose.rawValue + (abandoned ? " (abandoned)" : "")
            return [node, step] + times + [isObserved ? observed : "unknown"]
        }
    }

    /// For the administrator to run as root.
    package struct Command: Encodable, Sendable {
        package var node: String
        package var command: String
    }

    private static let listedDifferences = 20

    package let event = "result"
    package var outcome: Kind
    package var reason: Reason?
    package var node: String?
    package var gate: Gate?
    /// The result, in a sentence.
    package var summary: String
    package var seen: [DriverFinding] = []
    /// The administrator's next step.
    package var remedy: String?
    package var report: [Row] = []
    package var commands: [Command]?
    package var outages: [Outage] = []
    package var interruptions: [Interruption] = []
    /// The same, with one entry for the resources that were down together.
    package var serviceInterruptions: [Interruption] = []
    package var withoutRedundancy: [RedundancyGap] = []
    /// The nodes that had nothing to install.
    package var skipped: [String] = []
    /// Nil until all nodes are upgraded.
    package var packageDifferences: [PackageDifference]?
    package var notes: [String] = []
    /// Those of all runs; nil if there are none.
    var waivers: [WaiverRecord]?
    /// What will close a later gate. Each is among the `notes` too.
    var laterFindings: [DriverFinding]?
    /// Once this has the findings in full, `text` shortens them.
    package var findingsFile: String?

    package init(_ outcome: Kind, _ summary: String, node: String? = nil, remedy: String? = nil) {
        self.outcome = outcome
        self.summary = summary
        self.node = node
        self.remedy = remedy
    }

    package var exitStatus: Int32 {
        switch outcome {
        case .held where reason == .application: 4
        case .held, .upgraded, .finished, .rolledBack: 0
        case .failed: 1
        case .unusable: 2
        case .waiting: 3
        }
    }

    package var text: String {
        let tables = [
            [Row.heading] + report.map(\.cells),
            [Interruption.heading] + serviceInterruptions.map(\.cells),
            [RedundancyGap.heading] + withoutRedundancy.map(\.cells),
        ]
        var remarks = notes
        remarks.removeAll(where: Set((laterFindings ?? []).map(\.warningOfHandover)).contains)
        if !skipped.isEmpty { remarks.append("Nothing was to be installed on \(Phrase.commaList(skipped)).") }
        if let differences = packageDifferences, !differences.isEmpty {
            remarks.append("Packages whose versions differ between the nodes: \(differences.count).")
            remarks += differences.prefix(Self.listedDifferences).map { "  \($0.text)" }
        }
        let ending =
            [summary] + lines(for: seen) + (remedy?.split(separator: "\n").map(String.init) ?? [])
        var blocks = tables.filter { $0.count > 1 }.map { TextTable.lines($0) }
        let later = laterFindings.map { ["These findings will stop a handover:"] + lines(for: $0) } ?? []
        blocks += [remarks, outages.map { "\($0.text)." } + ending, later].map { $0.map(\.visible) }
        return blocks.filter { !$0.isEmpty }.map { "\n\($0.joined(separator: "\n"))\n" }.joined()
    }
}

extension Interruption {
    package static let heading = ["resource", "from", "to", "interrupted for"]

    package var cells: [String] {
        let time = elapsedTime(seconds)
        let ended =
            switch (source, isObserved == false) {
            case (.ports, false): "\(time), at its ports"
            case (.ports, true): "unknown: about \(time), with a gap in the measurement"
            case (.hook, false): "\(time), including the failures of the hook serving"
            case (.hook, true): "at least \(time), including the failures of the hook serving"
            case (nil, false): "at most \(time)"
            case (nil, true): "unknown: \(time), plus the time to detect the failure"
            }
        let length = end == nil ? "\(time), and still down" : ended
        return [resource, from ?? "-", to ?? "-", kind == .pause ? "\(length), if commits had to wait" : length]
    }
}

extension RedundancyGap {
    package static let heading = ["node", "without redundancy for"]

    package var cells: [String] { [node, elapsedTime(seconds) + (end == nil ? " so far" : "")] }
}

extension DriverOutcome.Row {
    init(_ visit: Visit, _ availability: Availability, _ interruptions: [Interruption]) {
        func span(_ first: UpgradeStep, _ last: UpgradeStep, _ state: JournalEntry.State = .done) -> Double {
            guard let start = visit.entries.first(where: { $0.step == first })?.time,
                let end = visit.time(of: last, state)
            else {
                return 0
            }
            return max(0, end - start)
        }
        let hasMoved = visit.departure?.instances.contains { $0.node == visit.node && $0.isService } == true
        // For a visit without a record: from the request to move the services until they were seen running.
        let estimate = (hasMoved ? span(.standby, .stop, .started) : 0) + (visit.entries.last?.failback ?? 0)
        let isRecorded = availability.since.map { $0 <= visit.period.lowerBound } == true
        let start = visit.period.lowerBound
        // The services of an abandoned visit move back after its last step.
        let recovery =
            visit.hasDone(.abandon) ? availability.gaps.first { $0.node == visit.node && $0.start >= start } : nil
        let end = max(visit.period.upperBound, recovery.map { $0.start + $0.seconds } ?? 0)
        let joined =
            visit.entries.last { [.startCorosync, .startCman].contains($0.step) }?.time ?? visit.period.upperBound
        // Pacemaker records nothing of a failure that only the hook `serving` has found.
        let hasFailed =
            visit.hasStarted(.recall)
            || interruptions.overlapping(start...end).contains { $0.isObserved == false }
        self.init(
            node: visit.node,
            purpose: visit.purpose,
            total: visit.period.upperBound - start,
            outOfRing: visit.time(of: .stop, .started).map { max(0, joined - $0) } ?? 0,
            hooks: Hook.allCases.compactMap(\.step).reduce(0) { $0 + span($1, $1) },
            interruption: isRecorded ? interruptions.downtime(during: start...end) : estimate,
            isObserved: isRecorded && !hasFailed && availability.unobservedSince.map { $0 >= end } != false,
            abandoned: !visit.hasDone(.end)
        )
    }
}

/// The driver's progress.
package struct DriverEvent: Encodable, Sendable {
    package enum Kind: String, Encodable, Sendable {
        case step, waiting
        /// A gate has opened.
        case gate
        /// A hook has printed a line.
        case output
        /// A service has gone down, or runs again.
        case outage
        /// A node's command is taking long, or has ended after that.
        case command
        /// Something to read, such as the cost of the next steps.
        case notice
    }

    private enum CodingKeys: CodingKey {
        case event, time, node, step, state, text, gate, seen, since, until, checks, log
    }

    package var event: Kind
    package var time: Double
    package var node: String?
    package var step: UpgradeStep?
    package var state: JournalEntry.State?
    package var text: String
    package var gate: Gate?
    package var seen: [DriverFinding]?
    /// When the gate, the hook or the command began.
    package var since: Double?
    /// With `waiting`: when the gate opens or fails if nothing changes.
    package var until: Double?
    /// With `gate`: the checks that have passed.
    package var checks: [Check]?
    /// With `output`: the file that has all of it.
    package var log: String?
    /// Whether it only shows progress, and so needs no lasting line without `--verbose`.
    package var isDetail = false

    static func detail(_ text: String, on node: String?, at time: Double) -> DriverEvent {
        DriverEvent(event: .notice, time: time, node: node, text: text, isDetail: true)
    }

    package static func output(
        _ text: String,
        of hook: Hook,
        on node: String,
        log: String,
        since: Double,
        at time: Double
    )
        -> DriverEvent
    {
        DriverEvent(event: .output, time: time, node: node, step: hook.step, text: text, since: since, log: log)
    }

    /// The event for the end of a command has no `since`.
    package static func command(_ activity: NodeActivity, _ state: NodeActivity.State) -> DriverEvent {
        let news =
            switch state {
            case .running: "is still running"
            case .ended: "took \(elapsedTime(activity.seconds))"
            case .unanswered: "has given no answer in \(elapsedTime(activity.seconds)), and may still be running"
            }
        let text = "\(activity.text) \(news)"
        let since = state == .running ? activity.start : nil
        var event = DriverEvent(event: .command, time: activity.end, node: activity.node, text: text, since: since)
        if state == .unanswered { event.state = .failed }
        return event
    }

    /// One line for people.
    package var line: String { "\(node.map { "\($0): " } ?? "")\(text)".visible }
}

/// For example `45 s` or `3 min 20 s`.
package func elapsedTime(_ seconds: Double) -> String {
    let whole = Int(min(max(seconds, 0), 1e9).rounded(.up))
    guard whole >= 120 else { return "\(whole) s" }
    return "\(whole / 60) min" + (whole.isMultiple(of: 60) ? "" : " \(whole % 60) s")
}
