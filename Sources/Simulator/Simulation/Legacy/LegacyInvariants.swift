import CmanNode
import EngineKit

/// Checks a legacy cluster's history against the guarantees that its programs may rely on
/// (docs/protocol/cman-membership.md, docs/protocol/cman.md#user-messages). It uses only what the processes observed,
/// not their internal state.
public struct LegacyInvariants {
    /// The network's duplicate of a datagram arrives within this time. A sender's own copy is at least 500 ms late.
    private static let longestJitter = Interval.milliseconds(20)

    private let history: LegacyHistory
    private var violations: [Violation] = []

    private init(_ history: LegacyHistory) {
        self.history = history
    }

    /// The violations in `history`.
    /// - Parameter expectsCompletion: whether the run ended quietly, so that nothing may still be pending.
    public static func violations(of history: LegacyHistory, expectsCompletion: Bool) -> [Violation] {
        var checker = LegacyInvariants(history)
        checker.checkDeliveries()
        checker.checkAcknowledgements()
        checker.checkViews()
        if expectsCompletion { checker.checkCompletion() }
        return checker.violations
    }

    /// Violations in deliveries: foreign or damaged messages, duplicates, and messages out of order.
    public static func deliveryViolations(of history: LegacyHistory) -> [Violation] {
        deliveryViolations(of: history, checksViews: true)
    }

    static func deliveryViolations(of history: LegacyHistory, checksViews: Bool) -> [Violation] {
        var checker = LegacyInvariants(history)
        checker.checkDeliveries()
        if checksViews { checker.checkViews() }
        return checker.violations
    }

    private mutating func report(_ invariant: String, _ detail: String, exception: HistoricalException? = nil) {
        violations.append(Violation(invariant, detail, exception: exception))
    }

    private func nodeID(_ process: ProcessID) -> UInt32 { history.nodeIDs[process.host] }

    /// A process as reports name it.
    private func name(_ process: ProcessID) -> String {
        let profile = history.profiles[process.host]
        return profile == .ringbridge ? "\(process)" : "\(process) (\(profile.rawValue))"
    }

    // MARK: Messages

    /// Every delivered message was sent to this node, and arrives once and in sending order on its port.
    private mutating func checkDeliveries() {
        struct Stream: Hashable {
            var sender: ProcessID
            var port: UInt8
        }
        var sent: [MessageLabel: (port: UInt8, target: UInt32)] = [:]
        for process in history.processes {
            for record in history.records[process] ?? [] {
                if case .sent(let label, let port, let target, _) = record.fact { sent[label] = (port, target) }
            }
        }
        for process in history.processes {
            var last: [Stream: UInt32] = [:]
            var firstDeliveries: [MessageLabel: Instant] = [:]
            var lost: Set<UInt32> = []
            for record in history.records[process] ?? [] {
                switch record.fact {
                case .deliveredDamaged(let node):
                    report(
                        "only what was sent is delivered",
                        "process \(name(process)) got a damaged message of node \(node)"
                    )
                case .delivered(let label, let port, let isUnicast):
                    guard let (sentPort, target) = sent[label], sentPort == port else {
                        report(
                            "only what was sent is delivered",
                            "process \(name(process)) got \(label) on port \(port)"
                        )
                        continue
                    }
                    if target != 0 && target != nodeID(process) || isUnicast != (target != 0) {
                        report(
                            "a unicast is for its target only",
                            "process \(name(process)) got \(label), which was for \(target)"
                        )
                    }
                    let copyDelay = firstDeliveries[label].map { record.time - $0 }
                    if copyDelay == nil { firstDeliveries[label] = record.time }
                    let stream = Stream(sender: label.process, port: port)
                    if let before = last[stream], before >= label.number {
                        report(
                            before == label.number
                                ? "nothing is delivered twice" : "messages of a sender keep their order",
                            "process \(name(process)) got \(label) of \(name(label.process)) on port \(port) "
                                + "after number \(before) "
                                + "at \(record.time.seconds)",
                            exception: exception(
                                for: label,
                                copyDelay: copyDelay,
                                isNonMember: lost.contains(nodeID(label.process)),
                                at: process
                            )
                        )
                    }
                    last[stream] = label.number
                case .member(let node, let isUp):
                    if isUp { lost.remove(node) } else { lost.insert(node) }
                default: break
                }
            }
        }
    }

    /// Why an original may deliver a message again, or after a later one.
    /// - Parameter copyDelay: the time since the first delivery; nil if this is the first.
    private func exception(
        for label: MessageLabel,
        copyDelay: Interval?,
        isNonMember: Bool,
        at receiver: ProcessID
    ) -> HistoricalException? {
        // Of a proxy's message, only a datagram that the network itself has duplicated may arrive twice.
        if history.proxiedHosts.contains(label.process.host) {
            guard let copyDelay, copyDelay <= Self.longestJitter, history.isOriginal(receiver) else { return nil }
            return .lateCopy
        }
        if isNonMember, history.isOriginal(receiver) { return .messageOfStranger }
        if copyDelay != nil { return history.isOriginal(receiver) ? .lateCopy : nil }
        return history.isOriginal(label.process) ? .staleAcknowledgement : nil
    }

    /// When a message is acknowledged, every member that it was for has it, unless that node died meanwhile.
    private mutating func checkAcknowledgements() {
        var arrivals: [MessageLabel: [ProcessID: Instant]] = [:]
        for process in history.processes {
            for record in history.records[process] ?? [] {
                guard case .delivered(let label, _, _) = record.fact, arrivals[label]?[process] == nil else { continue }
                arrivals[label, default: [:]][process] = record.time
            }
        }
        for process in history.processes {
            var open: [MessageLabel: (since: Instant, receivers: Set<UInt32>)] = [:]
            for record in history.records[process] ?? [] {
                switch record.fact {
                case .sent(let label, _, let target, let members):
                    open[label] = (record.time, target == 0 ? Set(members).subtracting([nodeID(process)]) : [target])
                case .member(let node, isUp: false):
                    for label in open.keys { open[label]?.receivers.remove(node) }
                case .acknowledged(let label, let members):
                    guard let (since, receivers) = open.removeValue(forKey: label) else { continue }
                    for node in receivers.intersection(members) {
                        guard let receiver = running(node, from: since, to: record.time) else { continue }
                        if arrivals[label]?[receiver].map({ $0 > record.time }) ?? true {
                            report(
                                "an acknowledgement means received",
                                "\(label) of \(name(process)), sent at \(since.seconds) and acknowledged at "
                                    + "\(record.time.seconds), "
                                    + "never reached \(name(receiver))",
                                exception: history.isOriginal(process) ? .staleAcknowledgement : nil
                            )
                        }
                    }
                case .failed(let label, _): open[label] = nil
                default: break
                }
            }
        }
    }

    /// The process of `node` that lived all the time between two instants.
    private func running(_ node: UInt32, from start: Instant, to end: Instant) -> ProcessID? {
        history.processes.first { process in
            guard nodeID(process) == node, let first = history.records[process]?.first?.time else { return false }
            return first <= start && (history.ends[process].map { $0 > end } ?? true)
        }
    }

    /// Every accepted message and every barrier completes.
    private mutating func checkCompletion() {
        for process in history.processes where history.ends[process] == nil {
            var open: Set<MessageLabel> = []
            for record in history.records[process] ?? [] {
                switch record.fact {
                case .sent(let label, _, _, _): open.insert(label)
                case .acknowledged(let label, _), .failed(let label, _): open.remove(label)
                default: break
                }
            }
            if let first = open.min() {
                report(
                    "what is sent comes to an end",
                    "process \(process) still waits for \(open.count) messages, the first is \(first)"
                )
            }
        }
    }

    // MARK: Membership

    /// A process's view over an interval.
    private struct View {
        var process: ProcessID
        var node: UInt32
        var from: Instant
        var to: Instant
        var generation: UInt32
        var members: [UInt32]
        var quorum: CmanQuorum
        /// The nodes that were reported to the process as gone.
        var lost: Set<UInt32>

        /// Whether both hold for some time. A view that a process drops at the instant it resumes has had no effect.
        func overlaps(_ other: View) -> Bool { max(from, other.from) < min(to, other.to) }
    }

    /// Members of one generation that know each other agree on it, and two quorate views always share a member.
    private mutating func checkViews() {
        let views = history.processes.flatMap(views(of:))
        for (index, view) in views.enumerated() {
            if !view.members.contains(view.node) {
                report(
                    "a member is in its own view",
                    "process \(name(view.process)): generation \(view.generation) \(view.members)",
                    exception: history.isOriginal(view.process) && view.members.contains(0) ? .memberWithoutID : nil
                )
            }
            for other in views[..<index] where view.overlaps(other) && view.process != other.process {
                if view.generation == other.generation, view.members.contains(other.node),
                    other.members.contains(view.node),
                    view.members != other.members || view.quorum.quorum != other.quorum.quorum
                        || view.quorum.totalVotes != other.quorum.totalVotes
                {
                    report(
                        "members of one generation agree",
                        "generation \(view.generation): \(view.members) \(view.quorum) at process "
                            + "\(name(view.process)), "
                            + "\(other.members) \(other.quorum) at \(name(other.process))",
                        exception: disagreement(view, other) ?? disagreement(other, view)
                    )
                }
                if view.quorum.isQuorate, other.quorum.isQuorate, Set(view.members).isDisjoint(with: other.members) {
                    var known: HistoricalException?
                    if isDecreased(view) || isDecreased(other) {
                        known = .decreasedQuorum
                    } else if countsAbsent(view) || countsAbsent(other) {
                        known = .countedJoiner
                    }
                    report(
                        "one quorate component at the most",
                        "\(view.members) at process \(name(view.process)) and \(other.members) at "
                            + "\(name(other.process)) "
                            + "from \(view.from.seconds)",
                        exception: known
                    )
                }
            }
        }
    }

    /// Why an original with `view` may miss members of `other` while agreeing on everything else.
    private func disagreement(_ view: View, _ other: View) -> HistoricalException? {
        let members = Set(view.members.map { $0 == 0 ? view.node : $0 })
        let missing = Set(other.members).subtracting(members)
        guard history.isOriginal(view.process), members.isSubset(of: other.members),
            view.quorum.quorum == other.quorum.quorum, view.quorum.totalVotes == other.quorum.totalVotes
        else { return nil }
        if view.members.contains(0) { return .memberWithoutID }
        return missing.isSubset(of: view.lost) ? .nodeDownOfStranger : .forgottenJoiner
    }

    /// Whether the quorum of a view with an original in it, which may have been its master, is less than half of all
    /// there are.
    private func isDecreased(_ view: View) -> Bool {
        Int(view.quorum.quorum) <= Set(history.nodeIDs).count / 2 && hasOriginal(view)
    }

    /// Whether a view with an original in it, which may have been its master, has votes of nodes that are not in it.
    /// Every node has one.
    private func countsAbsent(_ view: View) -> Bool { view.quorum.totalVotes > view.members.count && hasOriginal(view) }

    private func hasOriginal(_ view: View) -> Bool {
        history.nodeIDs.indices.contains {
            history.profiles[$0] != .ringbridge && view.members.contains(history.nodeIDs[$0])
        }
    }

    private func views(of process: ProcessID) -> [View] {
        let end = history.ends[process] ?? Instant(nanoseconds: .max)
        var views: [View] = []
        var lost: Set<UInt32> = []
        /// Its view when it was paused.
        var suspended: View?
        for record in history.records[process] ?? [] {
            switch record.fact {
            case .view(let generation, let members, let quorum):
                close(&views, at: record.time)
                views.append(
                    View(
                        process: process,
                        node: nodeID(process),
                        from: record.time,
                        to: end,
                        generation: generation,
                        members: members,
                        quorum: quorum,
                        lost: lost
                    )
                )
            case .left: close(&views, at: record.time)
            case .runs(false):
                suspended = views.last.flatMap { $0.to == end ? $0 : nil }
                close(&views, at: record.time)
            case .runs(true):
                guard var view = suspended else { continue }
                view.from = record.time
                views.append(view)
            case .member(let node, isUp: false):
                lost.insert(node)
                close(&views, at: record.time)
            case .member(let node, isUp: true): lost.remove(node)
            default: break
            }
        }
        return views
    }

    private func close(_ views: inout [View], at time: Instant) {
        guard let last = views.indices.last else { return }
        views[last].to = min(views[last].to, time)
    }
}
