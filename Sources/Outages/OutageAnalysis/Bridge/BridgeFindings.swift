import Captures
import Crossing
import Dissection
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

/// The findings and end states of a bridged cluster. They replace those about rings and members, whose rules would take
/// proxies for nodes.
struct BridgeFindings {
    let history: BridgeHistory
    let wording: Wording
    /// That of the legacy member with the most frequent HELLOs.
    let helloInterval: Int64?

    /// The bridge needs a moment to pass on a node's join or departure.
    private static let settling = 3 * Span.second
    /// A run of lost messages is compared with so many incidents and members before it.
    private static let lookback = 64
    private static let resumedKind = "bridge-resumed"

    private var watch: BridgeWatch { history.watch }

    /// `stuckTransitions` are those of the legacy side.
    func incidents(stuckTransitions: [Incident]) -> [Incident] {
        var outages = history.outages.map(incident(of:))
        let stuck = stuckTransitions.compactMap { attribute($0, to: &outages) }
        var incidents = watch.members.all.compactMap(incident(ofNode:)) + outages
        incidents.sort { $0.time < $1.time }
        let faults = incidents.indices.filter { incidents[$0].severity != .notice }
        // A handover is no fault, but has its gap too.
        let breaks = incidents.indices.filter { incidents[$0].severity != .notice || incidents[$0].isLoss }
        var unexplained: [BridgeWatch.Run] = []
        for run in watch.runs {
            let earlier = breaks[..<breaks.from(run.end.time + Self.settling, by: { incidents[$0].time }).startIndex]
            let owner = earlier.suffix(Self.lookback).last { run.begin.time <= incidents[$0].until + Self.settling }
            if run.first.outcome == .lostInGap, let owner {
                // A planned restart loses nothing.
                if incidents[owner].finding.subject == Self.resumedKind { incidents[owner].finding.severity = .warning }
                if incidents[owner].finding.details.count < Incident.listLimit {
                    incidents[owner].finding.details.append(sentence(run))
                }
            } else if run.first.outcome.isFault || !isPartOfChange(run) {
                unexplained.append(run)
            }
        }
        if let last = faults.last ?? incidents.indices.last { addLackOfQuorum(to: &incidents[last]) }
        let all = incidents + stuck + self.incidents(of: unexplained)
        return watch.check.hasUnknownClocks ? all.map(doubted) : all
    }

    /// A file whose clock is wrong makes members seem silent.
    private func doubted(_ incident: Incident) -> Incident {
        guard incident.severity != .notice else { return incident }
        return Incident(
            .warning,
            "clocks-unknown",
            [.recording],
            at: incident.time,
            "not checked, because the clocks of the files may differ: \(incident.finding.summary)",
            frames: incident.frames,
            advice: "if one host recorded the files, merge them with mergecap; otherwise analyse each alone"
        )
    }

    // MARK: Nodes

    private func incident(ofNode member: Member) -> Incident? {
        guard let end = member.end else { return nil }
        guard member.role != .proxy else { return incident(ofLoneProxy: member) }
        let node = wording.node(member.node)
        let side = member.side.phrase
        let next = history.nextNative(after: member)
        var incident: Incident
        func make(_ severity: Finding.Severity, _ kind: String, _ causes: [Cause], _ summary: String) -> Incident {
            let report = history.reportOfLoss(of: member).flatMap { $0.frame < member.lastHeard.frame ? $0 : nil }
            let began = end.how == .left || end.how == .failed ? end.mark : report ?? member.lastHeard
            return Incident(
                severity,
                kind,
                causes,
                of: [.node(member.node)],
                at: Moment(began).time,
                summary,
                frames: [began.frame, end.mark.frame, next?.start.frame],
                advice: causes.count > 1 ? "read the logs of \(node), and check its power and its network" : nil
            )
        }
        switch history.ending(of: member) {
        case .left where next?.side == member.side.other:
            incident = make(
                .notice,
                "node-moved",
                [.nodeMoved],
                "\(node) moved from \(side) to \(member.side.other.phrase)"
            )
        case .left where member.role == .unknown:
            incident = make(.notice, "node-left", [.plannedLeave, .bridgeStopped], "\(node) or its proxy left \(side)")
        case .left: incident = make(.notice, "node-left", [.plannedLeave], "\(node) left \(side) cleanly")
        case .killed:
            incident = make(
                .critical,
                "node-lost",
                [.nodeKilled],
                "\(node) left \(side), and said that it was killed or had failed"
            )
        case .died:
            incident = make(
                .critical,
                "node-lost",
                [.hostDown, .nodeIsolated, .daemonDied],
                "\(node) fell silent on \(side)"
            )
        case .restarted:
            incident = make(
                .critical,
                "node-lost",
                [.hostDown, .daemonDied],
                "\(node) started again without having left \(side)"
            )
        case .expelled:
            incident = make(
                .critical,
                "node-lost",
                [.partition, .oneWay, .packetLoss],
                "the other members of \(side) dropped \(node), although it was sending"
            )
            incident.hosts = []
        case .diedOrUnheard:
            let summary = "\(node) fell silent, or the bridge lost \(side), whose only native member it was"
            incident = make(.critical, "node-lost", [.hostDown, .nodeIsolated, .daemonDied, .bridgeLostSide], summary)
            incident.hosts = []
            incident.next = "capture on \(node) too"
        case .unseen:
            guard let next, next.side != member.side, let left = history.lastProxy(of: member)?.end, left.how == .left
            else { return nil }
            incident = Incident(
                .notice,
                "node-moved",
                [.nodeMoved],
                of: [.node(member.node)],
                at: Moment(left.mark).time,
                "\(node) moved from \(side) to \(member.side.other.phrase)",
                frames: [left.mark.frame, next.start.frame]
            )
        case .unheard, nil: return nil
        }
        if incident.hosts.isEmpty { incident.namedNode = member.node }
        incident.isLoss = incident.severity != .notice
        incident.until = next.map { settled($0) } ?? watch.presence.lastPacket?.time ?? incident.time
        incident.consequences = steps(after: member, next: next, isFault: incident.isLoss)
        return incident
    }

    private func steps(after member: Member, next: Member?, isFault: Bool) -> [Consequence] {
        let hosts = [Host.node(member.node)]
        let node = wording.node(member.node)
        var steps: [Consequence] = []
        if isFault, let end = member.end, end.how == .dropped || end.how == .unreachable {
            let text = "\(member.side.phrase) went on without \(node)"
            steps.append(Consequence(kind: .membershipChanged, moment: Moment(end.mark), hosts: hosts, text: text))
        }
        if let end = history.lastProxy(of: member)?.end, end.mark.frame >= member.lastHeard.frame {
            let text = "its proxy left \(member.side.other.phrase)"
            steps.append(Consequence(kind: .proxyLeft, moment: Moment(end.mark), hosts: hosts, text: text))
        }
        if let next {
            let text = "\(node) joined \(next.side.phrase)"
            steps.append(Consequence(kind: .nodeRejoined, moment: Moment(next.start), hosts: hosts, text: text))
        }
        return steps
    }

    /// When a native member had its proxy.
    private func settled(_ native: Member) -> Int64 {
        max(Moment(native.start).time, Moment(history.firstProxy(of: native)?.start).time)
    }

    /// With one side in sight, a proxy's departure is all that is known of its node.
    private func incident(ofLoneProxy proxy: Member) -> Incident? {
        guard history.isLone(proxy), let (how, mark) = proxy.end, how == .left || how == .failed else { return nil }
        // That is reported as the node's move.
        if how == .left, watch.check.has(.ring), proxy.side == .legacy, history.successor(of: proxy)?.role == .native {
            return nil
        }
        var incident = Incident(
            .warning,
            "proxy-left",
            how == .left ? [.plannedLeave, .bridgeStopped, .bridgeLostSide] : [.hostDown, .bridgeLostSide],
            at: Moment(mark).time,
            "the proxy of \(wording.node(proxy.node)) left \(proxy.side.phrase); only the other side can show why",
            frames: [mark.frame],
            advice: "read the bridge's log, or analyse its own recording with the ring's key"
        )
        incident.involved = [.node(proxy.node)]
        incident.namedNode = proxy.node
        if how == .left { incident.finding.severity = .notice }
        return incident
    }

    // MARK: The bridge

    private func incident(of outage: BridgeHistory.Outage) -> Incident {
        // After a settled handover, the legacy side has noticed nothing.
        let isSeamless =
            [.handedOver, .resumed].contains(outage.kind) && outage.members.allSatisfy { $0.side == .ring }
        let (causes, summary): ([Cause], String) =
            switch outage.kind {
            case .silent where isDroppedEarly(outage):
                (
                    [.configMismatch, .bridgeDied],
                    "the members send HELLO every \(Wording.duration(helloInterval ?? 0)), and dropped the proxies before a HELLO of the default timers was due"
                )
            case .silent:
                ([.bridgeDied], "the bridge died, or its host lost the network: all proxies fell silent at once")
            case .restarted:
                ([.bridgeDied], "the bridge ended without withdrawing its proxies, and another process took over")
            case .resumed:
                (
                    [.bridgeDied, .bridgeStopped, .bridgeHandedOver],
                    "the bridge restarted or handed over, and its proxies stayed members"
                )
            case .stopped: ([.bridgeStopped], "the bridge withdrew its proxies while their nodes kept running")
            case .handedOver where isSeamless: ([.bridgeHandedOver], "the bridge handed over to its standby")
            case .handedOver:
                ([.bridgeHandedOver], "the bridge handed over to its standby, whose legacy proxies had to join again")
            case .absent:
                ([.bridgeDied, .bridgeStopped, .bridgeLostSide], "both sides were running, but the bridge was silent")
            case .lost(let sides): ([.bridgeLostSide], "the bridge lost \(Phrase.list(sides.map(\.phrase)))")
            }
        var incident = Incident(
            outage.recovery == nil ? .critical : isSeamless ? .notice : .warning,
            outage.kind == .absent ? "bridge-absent" : outage.kind == .resumed ? Self.resumedKind : causes[0].rawValue,
            causes,
            at: outage.begin.time,
            summary,
            details: outage.ignored.map { [sentence(ignored: $0)] } ?? [],
            frames: [outage.begin.frame] + outage.members.prefix(Incident.listLimit).map(\.end?.mark.frame),
            advice: advice(for: outage)
        )
        incident.isLoss = true
        incident.until = outage.recovery?.time ?? watch.presence.lastPacket?.time ?? incident.time
        incident.consequences = outage.members.prefix(Incident.listLimit).compactMap(step(ending:))
        if let recovery = outage.recovery, outage.kind == .absent || !outage.members.isEmpty {
            let state = outage.kind == .absent ? "heard again" : "back on both sides"
            let text = "the bridge was \(state), after \(Wording.duration(recovery.time - outage.begin.time))"
            incident.consequences.append(Consequence(kind: .nodeRejoined, moment: recovery, text: text))
        }
        return incident
    }

    private func isDroppedEarly(_ outage: BridgeHistory.Outage) -> Bool {
        helloInterval ?? .max < PresenceWatch.silence
            && outage.members.allSatisfy {
                $0.side == .legacy && Moment($0.end?.mark).time - Moment($0.lastHeard).time < PresenceWatch.rollCall
            }
    }

    /// Nil unless the capture contradicts the usual advice for the cause.
    private func advice(for outage: BridgeHistory.Outage) -> String? {
        if outage.kind == .silent, isDroppedEarly(outage) {
            return "give the bridge the cluster's timers in `legacy.timers`, and read its log for that time"
        }
        if outage.ignored != nil { return "read the bridge's log for that time, and report this with the capture" }
        guard outage.kind == .stopped, history.hasBridge(after: outage) else { return nil }
        return "the bridge ran afterwards; if this was not intended, read its log for that time"
    }

    private func sentence(ignored message: IgnoredMessages.Message) -> String {
        "the proxy of \(wording.node(message.proxy)) did not acknowledge a message of \(wording.node(message.sender)) "
            + "(frame \(message.sent.frame)), although the two exchanged other packets meanwhile"
    }

    /// Adds a stuck transition to the outage in which it began, or else returns it. Its master is never blamed, because
    /// it may be waiting for a proxy.
    private func attribute(_ transition: Incident, to outages: inout [Incident]) -> Incident? {
        let earlier = outages[..<outages.from(transition.time + 1, by: \.time).startIndex]
        guard let index = earlier.indices.last, transition.time <= outages[index].until else {
            var unexplained = transition
            unexplained.hosts = []
            return unexplained
        }
        outages[index].finding.severity = min(outages[index].finding.severity, transition.finding.severity)
        if outages[index].finding.details.count < Incident.listLimit {
            outages[index].finding.details.append("\(transition.finding.summary), which blocked the legacy services")
        }
        return nil
    }

    private func step(ending member: Member) -> Consequence? {
        guard let (how, mark) = member.end else { return nil }
        let node = wording.node(member.node)
        let side = member.side.phrase
        let text =
            switch how {
            case _ where member.role != .proxy: "nothing more was heard of \(node) on \(side)"
            case .left, .failed: "the proxy of \(node) left \(side)"
            case .restarted: "the proxy of \(node) started again on \(side)"
            case .dropped, .unreachable, .silent, .alone, .unseen:
                "\(side) went on without the proxy of \(node)"
            }
        return Consequence(kind: .proxyLeft, moment: Moment(mark), hosts: [.node(member.node)], text: text)
    }

    private func addLackOfQuorum(to incident: inout Incident) {
        for side in Side.allCases where watch.check.lacksQuorum(side) {
            incident.finding.severity = .critical
            let lack = side == .legacy ? "no quorum" : "no majority of the expected votes"
            incident.finding.details.insert("at the end of the capture, \(side.phrase) has \(lack)", at: 0)
        }
    }

    // MARK: Messages

    /// Whether the messages were sent while their sender, or a receiver, was joining or leaving.
    private func isPartOfChange(_ run: BridgeWatch.Run) -> Bool {
        guard run.first.announcement != nil else { return true }
        let members = watch.members.all
        let earlier = members[..<members.from(run.end.time + Self.settling, by: { Moment($0.start).time }).startIndex]
        return earlier.suffix(Self.lookback).contains { member in
            guard member.role != .proxy, member.node == run.first.node || member.side != run.first.side else {
                return false
            }
            if member.hasJoined, run.begin.time >= Moment(member.start).time - Self.settling,
                run.end.time <= settled(member) + Self.settling
            {
                return true
            }
            guard let end = member.end, end.how == .left else { return false }
            return abs(run.begin.time - Moment(end.mark).time) <= Self.settling
        }
    }

    /// One for each outcome, so that a fault is not hidden among announced losses.
    private func incidents(of runs: [BridgeWatch.Run]) -> [Incident] {
        let groups = Dictionary(grouping: runs, by: \.first.outcome)
        return Passage.Outcome.allCases.compactMap { outcome in
            guard let runs = groups[outcome]?.sorted(by: { $0.begin.frame < $1.begin.frame }), let first = runs.first
            else { return nil }
            let count = runs.reduce(0) { $0 + $1.count }
            let what = Phrase.count(count, runs.allSatisfy(\.first.subject.isMessage) ? "message" : "event")
            let senders = wording.nodes(Set(runs.map(\.first.node)).sorted())
            let fate =
                switch outcome {
                case .lostInGap: "did not cross the bridge, which announced the gap"
                case .lost: "did not cross the bridge, and no gap was announced"
                default: "\(count == 1 ? "was" : "were") \(outcome.words) by the bridge"
                }
            let cause: Cause = outcome.isFault ? .bridgeMistranslated : .messagesLost
            var incident = Incident(
                outcome.isFault ? .critical : .warning,
                "crossing-\(outcome.rawValue)",
                [cause],
                at: first.begin.time,
                "\(what) of \(senders) \(fate)",
                details: runs.prefix(Incident.listLimit).map(sentence),
                frames: runs.prefix(Incident.listLimit).map(\.begin.frame)
            )
            incident.lastTime = runs.map(\.end.time).max() ?? incident.time
            return incident
        }
    }

    private func sentence(_ run: BridgeWatch.Run) -> String {
        guard case .message(let port, _, let length) = run.first.subject, run.count > 1 else { return run.first.text }
        let sizes = run.last.subject == run.first.subject ? " of \(length) bytes" : ""
        let (first, last) = (run.begin.frame, run.end.frame)
        let frames = first == last ? "frame \(first)" : "frames \(first) to \(last)"
        return "\(run.count) messages\(sizes) of \(wording.node(run.first.node)) for port \(port), "
            + "\(frames): \(run.first.outcome.words)"
    }

    // MARK: End states

    /// By each node's latest native member, unless a log has the node's fate after the capture.
    func fates(besides others: [Host: Fate], _ analysis: CaptureAnalysis) -> [Host: Fate] {
        var fates = others.filter { $0.value.sighting?.line != nil || $0.key.node != nil }
        let end = analysis.recording.last?.time ?? 0
        for (node, members) in history.byNode where others[.node(node)]?.time ?? 0 <= end {
            fates[.node(node)] = fateOfLoneNode(members, analysis) ?? fate(of: members)
        }
        return fates
    }

    /// A node whose peers are all gone has no packet on the wire. But knet goes on pinging them, and a capture on that
    /// host has the errors of its own kernel.
    private func fateOfLoneNode(_ members: [Member], _ analysis: CaptureAnalysis) -> Fate? {
        guard let member = members.last(where: { $0.side == .ring || $0.role != .proxy }), member.side == .ring,
            member.role == .native, history.ending(of: member) == .unseen, let end = analysis.recording.last
        else { return nil }
        let addresses = analysis.nodes.addresses[member.node] ?? []
        let returned = analysis.network.icmpErrors.filter { error, _ in
            error.reporter == error.source && addresses.contains(error.source) && error.port != ClusterPorts.cman
        }
        guard let last = returned.values.compactMap(\.all.last?.last).max(by: { $0.frame < $1.frame }),
            last.time - Moment(member.lastHeard).time > PresenceWatch.rollCall,
            end.time - last.time < PresenceWatch.rollCall
        else { return nil }
        return Fate(.running, "corosync still calls its peers, and reaches none", Sighting(last))
    }

    private func fate(of members: [Member]) -> Fate {
        guard let member = members.last(where: { $0.role != .proxy }) else {
            return Fate(
                .unknown,
                "only its proxy is in the capture",
                members.last.map { Sighting(Moment($0.lastHeard)) }
            )
        }
        let side = member.side.phrase
        let heard = Sighting(Moment(member.lastHeard))
        let ended = Sighting(Moment(member.end?.mark))
        guard member.role == .native else {
            return Fate(.unknown, "on \(side), but nothing shows whether natively or by its proxy", heard)
        }
        return switch history.ending(of: member) {
        case nil: Fate(.running, "a native member of \(side)", Sighting(Moment(member.start)))
        case .left: Fate(.stopped, "left \(side)", ended)
        case .killed: Fate(.down, "left \(side)", ended)
        case .died where watch.check.hasUnknownClocks: Fate(.unknown, "the capture no longer shows it", heard)
        case .died: Fate(.down, "fell silent on \(side)", heard)
        case .restarted, .expelled: Fate(.unknown, "no longer a member of \(side)", ended)
        case .unheard, .diedOrUnheard, .unseen: Fate(.unknown, "the capture no longer shows it", heard)
        }
    }

    // MARK: The capture

    /// What the capture leaves unchecked.
    func remarks() -> [Incident] {
        let summary = watch.check.summary
        let omitted = watch.members.omitted + watch.omittedRuns + watch.presence.omitted + watch.resumptions.omitted
        let time = Moment(watch.members.all.first?.start).time
        var remarks = [
            Incident(
                .notice,
                "bridged",
                [.recording],
                at: time,
                "a bridge joins this cluster; messages: \(summary.messages.text); changes: \(summary.changes.text)",
                details: summary.notes + ["not checked: the timing, links and packet loss within each side"],
                frames: [],
                advice: "`ringbridge decode -z crossing` lists the changes and the lost messages"
            )
        ]
        if omitted > 0 {
            let text = "this report is incomplete: \(omitted) joins and losses were left out"
            let advice = "split the capture with `editcap -i`, and analyse the parts"
            remarks.append(Incident(.warning, "limit", [.recording], at: time, text, frames: [], advice: advice))
        }
        return remarks
    }
}
