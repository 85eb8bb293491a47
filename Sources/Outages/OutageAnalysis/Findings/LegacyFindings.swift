import CmanWire
import Dissection
import Reporting
import WireFormat

/// What happened to a cluster with kernel cman, whose messages state the reason for each change.
struct LegacyFindings {
    let analysis: CaptureAnalysis
    let roster: Roster
    let wording: Wording

    /// cman gives up a transition step after 15 s and starts over, so one that lasts for twice that long is stuck.
    private static let longTransition = 30 * Span.second

    func findings() -> [Incident] {
        let split = analysis.legacy.split
        var changes =
            analysis.legacy.departures.filter { !isAcross(split, $0) }.compactMap { finding($0) }
            + (split.map { [finding($0)] } ?? [])
        changes.sort { $0.time < $1.time }
        var quorate: Set<UInt32> = []
        var orphans: [Incident] = []
        for change in analysis.quorum.changes.all where analysis.dialect?.generation == nil {
            if change.state.isQuorate { quorate.insert(change.node) }
            guard !change.state.isQuorate, quorate.remove(change.node) != nil else { continue }
            let loss = Consequence(
                kind: .quorumLost,
                moment: change.moment,
                hosts: [.node(change.node)],
                text: "\(wording.node(change.node)) lost quorum"
            )
            let index = changes.from(change.moment.time + 1, by: \.time).startIndex - 1
            guard index >= 0 else {
                orphans += [Incident(loss)].compactMap { $0 }
                continue
            }
            changes[index].consequences.append(loss)
            changes[index].finding.severity = .critical
        }
        return changes + orphans + refusals() + stuckTransitions()
            + [repetitions(), dissent(), elections()].compactMap { $0 }
    }

    /// Whether the two parts of a broken cluster explain why a node was declared dead.
    private func isAcross(_ split: LegacyWatch.Split?, _ departure: LegacyWatch.Departure) -> Bool {
        guard let split, !LegacyWatch.isOnPurpose(departure.reason) else { return false }
        return split.first.contains(departure.node) != split.first.contains(departure.by)
            && split.second.contains(departure.node) != split.second.contains(departure.by)
    }

    private func finding(_ split: LegacyWatch.Split) -> Incident {
        let deaths = analysis.legacy.departures.filter { isAcross(split, $0) }
        let sides = [split.first, split.second].sorted { ($1.count, $0[0]) < ($0.count, $1[0]) }
        return Incident(
            .critical,
            "cluster-split",
            [.partition],
            of: sides[1].map(Host.node),
            at: deaths.first?.moment.time ?? split.moment.time,
            "the cluster broke in two: "
                + "\(wording.set(sides[0])) and \(wording.set(sides[1])) took each other for dead, and both went on",
            details: deaths.prefix(8).map {
                "\(wording.node($0.by)) declared \(wording.node($0.node)) dead (NODEDOWN, "
                    + "\(CmanLeave.name(ofReason: $0.reason)))"
            },
            frames: deaths.prefix(8).map(\.moment.frame) + [split.moment.frame],
            advice:
                "check the network between the two parts, then restart cman on the nodes of one part: "
                + "they do not merge by themselves"
        )
    }

    private func finding(_ departure: LegacyWatch.Departure) -> Incident? {
        guard let rule = ChainRules.departures.first(where: { $0.holds(departure) }) else { return nil }
        let message = "\(departure.by == departure.node ? "LEAVE" : "NODEDOWN"), \(departure.reasonName)"
        let peer = wording.node(departure.isLoss ? departure.by : departure.killer ?? departure.by)
        let since = (departure.isLoss ? departure.lastPacket : nil) ?? departure.moment
        var incident = ChainWriter(roster: roster, wording: wording)
            .incident(rule, of: [.node(departure.node)], at: since, [.peer: peer, .line: message])
        if rule.severity == .notice { incident.finding.details = ["\(peer) announced it (\(message))"] }
        guard departure.isLoss else { return incident }
        incident.finding.details = [
            departure.silence.map { "its last packet had been recorded \(Wording.duration($0)) earlier" },
            departure.comeback.map { "it sent again from frame \($0.frame) on" },
        ].compactMap { $0 }
        incident.frames = Set([since, departure.moment, departure.comeback].compactMap { $0?.frame }).sorted()
        incident.next = "read the kernel log of \(wording.node(departure.node)), or capture there too"
        return incident
    }

    private func refusals() -> [Incident] {
        let waiting = analysis.legacy.applications.filter { $0.value.isIgnored }
        return (analysis.legacy.refusals.all + waiting.map { (address: $0.key, application: $0.value) }).map {
            address,
            application in
            let requests = application.requests
            let name = "\(Wording.text(application.name)) (\(address))"
            return Incident(
                .warning,
                "join-refused",
                [.joinRefused],
                of: [analysis.nodes[address].map(Host.node) ?? .address(address)],
                at: requests.first.time,
                application.refusal != nil
                    ? "the cluster refused to let \(name) join"
                    : "\(requests.count) join requests of \(name) had no answer",
                details: ["it asked with config version \(application.configVersion)"],
                frames: [requests.first.frame, application.refusal?.frame ?? requests.last.frame],
                advice: application.refusal != nil
                    ? nil : "check that the nodes that it asks are running members, and receive its packets"
            )
        }
    }

    private func stuckTransitions() -> [Incident] {
        analysis.legacy.transitions.all.compactMap { transition in
            guard let end = transition.end ?? analysis.recording.last,
                end.time - transition.begin.time >= Self.longTransition
            else {
                return nil
            }
            let duration = Wording.duration(end.time - transition.begin.time)
            return Incident(
                .critical,
                "transition-stuck",
                [.transitionStuck],
                of: [.node(transition.master)],
                at: transition.begin.time,
                "a transition that \(wording.node(transition.master)) began "
                    + "\(transition.end == nil ? "had not ended after" : "took") \(duration)",
                details: ["the cluster's services are blocked during a transition"],
                frames: [transition.begin.frame, transition.end?.frame]
            )
        }
    }

    private func repetitions() -> Incident? {
        let pairs = analysis.legacy.repetitions.sorted {
            ($0.value.count, $1.key.sender, $1.key.receiver) > ($1.value.count, $0.key.sender, $0.key.receiver)
        }
        guard let first = pairs.map(\.value.first).min(by: { $0.frame < $1.frame }) else { return nil }
        let count = pairs.reduce(0) { $0 + $1.value.count }
        let list = pairs.prefix(6).map { pair, counts in
            "\(wording.node(pair.sender)) to \(pair.receiver == 0 ? "all" : wording.node(pair.receiver)): "
                + "\(counts.count)"
        }
        // A node that has died or was killed acknowledges nothing, and its departure is reported already.
        let isExplained = analysis.legacy.departures.contains {
            $0.killer != nil || !LegacyWatch.isOnPurpose($0.reason)
        }
        return Incident(
            isExplained || count < 3 ? .notice : .warning,
            "unacknowledged",
            [.packetLoss],
            at: first.time,
            "\(count) messages were sent again because an acknowledgement was missing",
            details: [list.joined(separator: ", ")],
            frames: pairs.prefix(4).flatMap { [$0.value.first.frame, $0.value.last.frame] }
        )
    }

    private func dissent() -> Incident? {
        guard let first = analysis.legacy.dissents.first else { return nil }
        return Incident(
            .critical,
            "dissent",
            [.transitionStuck],
            of: [.node(first.node)],
            at: first.moment.time,
            "\(wording.node(first.node)) did not see the members as the master did (VIEWACK)",
            frames: analysis.legacy.dissents.prefix(8).map(\.moment.frame),
            advice: "restart cman on that node: the views do not converge by themselves"
        )
    }

    /// Transitions that were started because there was no master.
    private func elections() -> Incident? {
        let elections = analysis.legacy.elections.filter {
            $0.reason == CmanTransitionReason.newMaster.rawValue
                || $0.reason == CmanTransitionReason.deadMaster.rawValue
        }
        guard let first = elections.first else { return nil }
        return Incident(
            .notice,
            "election",
            [.transitionStuck],
            at: first.moment.time,
            "the master of a transition changed \(elections.count) times; "
                + "the last one is \(wording.node(elections.last?.master ?? 0))",
            frames: elections.prefix(8).map(\.moment.frame),
            advice: "nothing: this is how cman goes on when a master dies or gives up"
        )
    }
}
