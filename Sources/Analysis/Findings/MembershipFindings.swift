import Captures
import Dissection
import Reporting
import TotemWire
import WireFormat

/// What happened when nodes came and went.
struct MembershipFindings {
    let analysis: CaptureAnalysis
    let wording: Wording

    /// How long a node has to be silent to have been away: knet pings every 0.6 s, all others send more often.
    private static let absence = 1500 * Span.millisecond

    func findings() -> [Incident] {
        var result: [Incident] = []
        let changes = analysis.membership.changes
        // A ring that breaks has several followers. The largest one tells it; the others are the same seen from the other side.
        var followers: [RingID: Int] = [:]
        for (index, change) in changes.enumerated() where !change.departures.isEmpty {
            guard let previous = change.previous else { continue }
            if let known = followers[previous], changes[known].members.count >= change.members.count { continue }
            followers[previous] = index
        }
        for (index, change) in changes.enumerated() {
            guard !change.departures.isEmpty else {
                result += joins(change)
                continue
            }
            if let previous = change.previous, followers[previous] != index { continue }
            for departure in change.departures { result.append(finding(departure, change)) }
        }
        return result + slowDisks() + [separateRings(), unstable()].compactMap { $0 }
    }

    // MARK: Nodes that went

    private func finding(_ departure: MembershipWatch.Departure, _ change: MembershipWatch.Change) -> Incident {
        let name = wording.node(departure.node)
        let last = departure.lastPacket ?? change.moment
        let without = "ring \(change.ring) of \(wording.set(change.members)) was used from frame \(change.moment.frame) on"
        if let leave = departure.leave {
            return Incident(
                .notice,
                "node-left",
                at: leave.time,
                "\(name) left in an orderly way (LEAVE)",
                details: [without],
                frames: [leave.frame, change.moment.frame],
                advice: "nothing, if somebody stopped corosync there; its log says who"
            )
        }
        var details: [String] = []
        var frames: [Int?] = [last.frame, change.moment.frame]
        if let token = change.lostToken, token.receiver == departure.node {
            details.append(
                "the token of frame \(token.first.frame) went to it from \(wording.node(token.sender)) and never came on"
                    + (token.repetitions > 0 ? "; it was sent again \(token.repetitions) times" : "")
            )
            frames.append(token.first.frame)
        }
        if let accusation = change.accusations[departure.node] {
            details.append("\(wording.node(accusation.by)) was the first to call it failed, in frame \(accusation.moment.frame)")
            frames.append(accusation.moment.frame)
        }
        details.append("\(without), \(Wording.duration(change.moment.time - last.time)) after its last packet (frame \(last.frame))")
        if let sign = departure.firstSign {
            details.append("it sent again from frame \(sign.frame) on, after \(Wording.duration(sign.time - last.time))")
            frames.append(sign.frame)
        }
        let (kind, what, advice, cause) = explain(departure, change, since: last)
        frames.append(cause)
        return Incident(
            .critical,
            kind,
            at: last.time,
            "\(name) \(what)",
            details: details,
            frames: frames,
            advice: advice,
            weight: Double((departure.firstSign?.time ?? change.moment.time) - last.time) / 1e9
        )
    }

    /// What the packets say of the cause: its kind, how the sentence goes on, what to do, and a frame that shows it.
    private func explain(
        _ departure: MembershipWatch.Departure,
        _ change: MembershipWatch.Change,
        since last: Moment
    ) -> (kind: String, what: String, advice: String, frame: Int?) {
        let name = wording.node(departure.node)
        if let kill = analysis.quorum.kills.first(where: { $0.node == departure.node && abs($0.moment.time - last.time) < 10 * Span.second }
        ) {
            return (
                "node-killed", "was told by \(wording.node(kill.by)) to end",
                "look into the log of \(wording.node(kill.by)) at that time: somebody, or a service above the ring, asked for it",
                kill.moment.frame
            )
        }
        if let commit = interruptedCommit(of: departure.node, around: last) {
            return ("disk-slow", Self.waited(commit), Self.diskAdvice, commit.from.frame)
        }
        let silence = departure.firstSign.map { $0.time - last.time }
        if departure.wasHeardMeanwhile || silence.map({ $0 < Self.absence }) == true {
            if let proof = deafness(of: departure, change) {
                return (
                    "one-way-link", "hears nobody: its packets reach the others, and theirs do not reach it",
                    "look at the way towards \(name): one fibre of a pair, a switch port that only receives, a firewall on it that drops silently",
                    proof
                )
            }
            return (
                "node-cut-off", "was cut off: it went on sending, and \(wording.nodes(change.members)) took it for dead",
                "look at the network between them (switch, VLAN, firewall, MTU), not at the node; its packets got as far as where this was recorded",
                nil
            )
        }
        let addresses = Set(analysis.nodes.addresses[departure.node] ?? [])
        let refusal = analysis.links.complaints.first { complaint, counts in
            complaint.failure == .portUnreachable && addresses.contains(complaint.destination) && counts.last.time > last.time
        }
        if let refusal {
            return (
                "daemon-ended", "lost its cluster daemon: the host answers that nobody listens on port \(refusal.key.port)",
                "look into the logs of \(name) for a crash, a kill or the OOM killer; the host itself and its network were up",
                refusal.value.first.frame
            )
        }
        switch departure.comeback?.how {
        case .inOldRing:
            return (
                "node-paused", "stood still for \(Wording.duration(silence ?? 0)), and then went on as if nothing had happened",
                "look for what stopped the process or the machine: a paused or migrated VM, swapping, a stuck disk, SIGSTOP, no processor time",
                nil
            )
        case .asNewcomer:
            return (
                "node-restarted", "fell silent, and came back \(Wording.duration(silence ?? 0)) later as a newcomer",
                "look into its logs before that time: its cluster daemon or the host was started again", nil
            )
        case .otherwise:
            return (
                "node-lost", "fell silent, and came back \(Wording.duration(silence ?? 0)) later with a ring of its own",
                "look into its log: if its daemon ran all the time, its network was cut; otherwise it was started again", nil
            )
        case nil:
            return (
                "node-lost", "fell silent and did not come back in this recording",
                "look whether the host runs and is reachable; a crash, a pause and a cut network look the same from here", nil
            )
        }
    }

    // MARK: Disks

    private static let diskAdvice =
        "look at the disk under /var/lib/corosync of that host: latency, errors and full queues in the kernel's log, snapshots and backups at "
        + "that time; corosync logs \"not scheduled for\""

    private static func waited(_ commit: MembershipWatch.InterruptedCommit) -> String {
        "waited \(Wording.duration(commit.to.time - commit.from.time)) for its disk, to which it writes the number of a new ring"
    }

    private func interruptedCommit(of node: UInt32, around last: Moment) -> MembershipWatch.InterruptedCommit? {
        analysis.membership.interruptedCommits.first { $0.node == node && abs($0.from.time - last.time) < Span.second }
    }

    /// Disks that only made a ring late.
    private func slowDisks() -> [Incident] {
        let departures = analysis.membership.changes.flatMap(\.departures)
        return analysis.membership.interruptedCommits.compactMap { commit in
            let isTold = departures.contains { departure in
                departure.node == commit.node && departure.lastPacket.map { abs(commit.from.time - $0.time) < Span.second } == true
            }
            guard !isTold else { return nil }
            return Incident(
                .warning,
                "disk-slow",
                at: commit.from.time,
                "\(wording.node(commit.node)) \(Self.waited(commit))",
                frames: [commit.from.frame, commit.to.frame],
                advice: Self.diskAdvice,
                weight: Double(commit.to.time - commit.from.time) / 1e9
            )
        }
    }

    // MARK: One way

    /// A frame that shows that a node was heard and did not hear: nil when nothing tells.
    private func deafness(of departure: MembershipWatch.Departure, _ change: MembershipWatch.Change) -> Int? {
        guard let last = departure.lastPacket else { return nil }
        // Its pings are answered, and it answers none.
        let unanswered = analysis.links.links.filter { link, counts in
            analysis.nodes[link.to] == departure.node && change.members.contains(link.from)
                && counts.allSilences.contains { $0.first.time < change.moment.time && ($0.end ?? $0.last).time > last.time }
        }
        if let silence = unanswered.first?.value.allSilences.last {
            let own = analysis.links.links.filter { $0.key.from == departure.node }
            return !own.isEmpty && own.allSatisfy { $0.value.allSilences.isEmpty } ? silence.first.frame : nil
        }
        // Without knet: the others hear it, gather, and are the same again, because it does not answer.
        return analysis.membership.changes.drop { $0.ring != change.ring }.dropFirst()
            .prefix { !$0.members.contains(departure.node) || $0.members == [departure.node] }
            .first { $0.members == change.members && $0.joined.isEmpty && $0.departures.isEmpty }?.moment.frame
    }

    // MARK: Nodes that came

    private func joins(_ change: MembershipWatch.Change) -> [Incident] {
        guard !change.joined.isEmpty, change.previous != nil else { return [] }
        // Who was left out still names the ring that broke.
        let broken = Set(analysis.membership.changes.filter { !$0.departures.isEmpty }.compactMap(\.previous))
        // A newcomer was alone in a ring of its own before.
        let isOne = change.joined.count == 1
        let merged = isOne ? [] : change.merged.filter { !broken.contains($0) }.map(\.description)
        let what =
            merged.isEmpty
            ? "\(wording.nodes(change.joined)) joined"
            : "rings \(([change.previous?.description ?? ""] + merged).joined(separator: " and ")) became one"
        return [
            Incident(
                .notice,
                merged.isEmpty ? "node-joined" : "rings-merged",
                at: change.moment.time,
                "\(what): ring \(change.ring) of \(wording.set(change.members))",
                frames: [change.gathering?.frame, change.moment.frame],
                advice: "nothing"
            )
        ]
    }

    // MARK: The whole

    /// Rings that stay apart though their packets are on one wire.
    private func separateRings() -> Incident? {
        guard let end = analysis.recording.last else { return nil }
        let detects = analysis.membership.separateRings(at: end)
        guard detects.count > 1 else { return nil }
        let rings = detects.map { "\($0.ring) (\(wording.nodes($0.nodes)))" }.joined(separator: ", ")
        return Incident(
            .critical,
            "separate-rings",
            at: detects[0].since.time,
            "\(detects.count) rings exist side by side and do not find each other: \(rings)",
            frames: detects.map(\.since.frame) + detects.map(\.last.frame),
            advice:
                "their packets are on the wire here and do not reach the other side: look at multicast (IGMP snooping without a querier), "
                + "firewalls, and whether cluster name, key and port are the same; or use transport udpu or knet",
            weight: Double(end.time - detects[0].since.time) / 1e9
        )
    }

    private func unstable() -> Incident? {
        let changes = analysis.membership.changes
        guard changes.count >= 6, let first = changes.first, let last = changes.last else { return nil }
        let duration = last.moment.time - first.moment.time
        guard duration < Int64(changes.count) * 30 * Span.second else { return nil }
        return Incident(
            .warning,
            "unstable-ring",
            at: first.moment.time,
            "the ring was formed \(changes.count) times within \(Wording.duration(duration))",
            frames: changes.prefix(8).map(\.moment.frame),
            advice: "mend what the findings above name; until then a longer `token` timeout keeps the ring together",
            weight: Double(changes.count)
        )
    }
}
