import BridgeStandby
import BridgeStatusAPI
import Bridging
import EngineKit
import Reporting
import Sides
import UpgradeModel

/// Derives the problems and the next safe upgrade step from a bridge's status.
///
/// There are no problems if every configured node is heard on exactly one side, both sides are quorate, and messages
/// cross the bridge without delay or loss. An operator or a script can wait for that before the next step. Nor is a
/// clean end a problem.
struct UpgradeAdvice {
    /// Worst first; empty if nothing needs attention.
    private(set) var problems: [String] = []
    /// The next safe step.
    private(set) var nextStep = ""
    /// The change to the CIB that goes with it.
    private(set) var pacemakerStep: PacemakerStep?

    private let status: StatusDocument
    private let circumstances: UpgradeCircumstances

    /// A message that has waited longer is overdue. A normal transition of kernel cman takes about a second.
    private static let backlogLimit = Interval.seconds(3)
    /// How long a refusal is reported as a problem.
    private static let refusalMemory = Interval.seconds(10)

    private static let stepOfDriver =
        "none by hand: `ringbridge upgrade` manages this cluster, so follow `ringbridge upgrade status` where that runs"

    /// Assesses `status`, ignoring the advice that it already contains.
    init(_ status: StatusDocument, _ circumstances: UpgradeCircumstances) {
        self.status = status
        self.circumstances = circumstances
        if let pair = status.standby, status.isOfStandby {
            problems = circumstances.hostProblems + (pair.isReady || isFinished ? [] : [pair.summary])
            nextStep = isFinished ? pair.referral : pair.remedy(config: circumstances.config)
            return
        }
        problems = detectedProblems()
        let missing = absences()
        // A departure explains a stall, and has better advice.
        if missing.isEmpty { problems += stallProblems }
        nextStep = step(missing)
        problems = unfenced.map(\.summary) + problems + (isFinished ? [] : missing.map(\.problem))
        if let pair = status.missingStandby { problems.append(pair.summary) }
        if !circumstances.mayRunPacemaker { pacemakerStep = nil }
    }

    private var unfenced: [FencingStatus.Node] { status.fencing?.nodes.filter { !$0.isFenced } ?? [] }

    private var legacy: Set<UInt32> { Set(status.legacy.natives.map(\.id)) }
    private var totem: Set<UInt32> { Set(status.totem.natives.map(\.id)) }

    /// Whether one node has left the legacy side cleanly, and the bridge saw all others on the ring until then.
    /// A standby relies on the active bridge, which is healthy without a legacy node only then.
    var isFinished: Bool {
        if status.isOfStandby {
            guard let briefing = circumstances.briefing, briefing.isHealthy else { return false }
            return !briefing.nodes.values.contains { $0.side == .legacy && $0.standing == .member }
        }
        guard legacy.isEmpty, totem.isEmpty, !status.isStopping, circumstances.faults.isEmpty else { return false }
        let departures = status.nodes.map { circumstances.departures[$0.id] }
        let rest = departures.filter { $0 != MembershipHistory.LastDeparture(side: .totem, departure: .unobserved) }
        guard departures.count > 1, rest.count == 1, let last = rest[0] else { return false }
        return last.side == .legacy && [.left, .removed].contains(last.departure)
    }

    /// Silence proves nothing: the bridge may be the only one that cannot reach the node.
    func isKnownToBeDown(_ node: StatusDocument.Node) -> Bool {
        [.left, .removed].contains(circumstances.departures[node.id]?.departure)
            || status.fencing?.nodes.contains { $0.id == node.id && $0.isFenced } == true
    }

    /// Beside a legacy node with extra votes, the return of `node` can give each side a quorum of its own.
    private func renunciation(by node: StatusDocument.Node) -> String {
        let quorum = status.nodes.map(\.votes).reduce(0, +) / 2 + 1
        let ring = status.nodes.filter { totem.contains($0.id) }.map(status.votes).reduce(node.votes, +)
        guard ring >= quorum, let heavy = status.nodes.first(where: { status.votes(of: $0) > $0.votes }),
            legacy.contains(heavy.id)
        else { return "" }
        return "set `quorum_votes: 0` for it in its own corosync.conf, because \(heavy.name) has extra votes; then "
    }

    // MARK: Problems

    /// All problems except absent nodes.
    private func detectedProblems() -> [String] {
        var problems: [String] = []
        for id in status.doubleIdentities {
            problems.append("\(name(id)) is a native member of both sides: stop cman or corosync on that node")
        }
        if let masters = status.legacy.rivalMasters {
            problems.append(BridgeLogText.describeRivalMasters(masters.map(name)))
        }
        problems += status.nodes.compactMap { circumstances.faults[$0.id] }
        problems += circumstances.hostProblems
        for (side, other) in [(status.legacy, status.totem), (status.totem, status.legacy)] {
            problems += detectedProblems(of: side, other)
        }
        if !legacy.isEmpty, circumstances.isLegacyQuorate == false, status.legacy.quorum == nil {
            let expectsProxies = !status.legacy.proxies.isEmpty || !totem.isEmpty || circumstances.hasJustTakenOver
            let remedy = expectsProxies ? "wait until the proxies have joined" : "start more legacy nodes"
            problems.append("the legacy side is not quorate, according to its members: \(remedy)")
        }
        if circumstances.isTwoNode, !legacy.isEmpty, !totem.isEmpty {
            problems.append(
                """
                with two_node, stopping the bridge causes a split brain: keep it running, \
                and upgrade \(names(legacy)) soon
                """
            )
        }
        if !legacy.isEmpty, let silence = circumstances.legacySilence {
            problems.append("no traffic from the legacy side for \(silence) s: check the network of the bridge's host")
        } else {
            for (id, silence) in circumstances.silentMembers.sorted(by: { $0.key < $1.key }) {
                problems.append("no HELLO from \(name(id)) for \(silence) s: check that node and its network")
            }
        }
        if !status.isConverged {
            problems.append("the two sides have not converged: they do not list the same members yet")
        }
        if problems.isEmpty { problems = viewMismatches }
        if problems.isEmpty, let difference = status.voteDifference(circumstances) { problems = [difference] }
        return killProblems + problems + mergeProblems + [status.legacy, status.totem].flatMap(messageProblems)
    }

    private var killProblems: [String] {
        circumstances.unconfirmedKills.sorted(by: <).map { node, killer in
            """
            \(name(node)) is still a member, although \(name(killer)) has killed it: the kill is not confirmed, so \
            repeat it, or stop or fence \(name(node)) by hand, unless it has restarted since
            """
        }
    }

    private var mergeProblems: [String] {
        let merged = Set(circumstances.ring.unconfirmedMerge)
        guard !merged.isEmpty else { return [] }
        return [
            """
            \(names(merged)) rejoined the ring without a restart, so members may have disallowed nodes: \
            proceed only if `cman_tool nodes` shows no disallowed node on any ring node
            """
        ]
    }

    private var stallProblems: [String] {
        guard let time = circumstances.ring.timeSinceStall else { return [] }
        // The messages that a stall has delayed are overdue before they count as a backlog.
        guard time == .zero || time <= Self.backlogLimit && !status.legacy.queues.isEmpty else { return [] }
        return ["the ring stalls, which delays its messages: if this persists, check the network for packet loss"]
    }

    /// A node that is upgraded now would lose its backlog, and an application may depend on what was refused.
    private func messageProblems(of side: StatusDocument.Side) -> [String] {
        let remedy = side.isOperational ? ", or reduce the send rate" : ""
        var problems = side.queues.filter { $0.oldestMilliseconds > Self.backlogLimit.milliseconds }.map {
            """
            \(Phrase.count($0.messages, "message")) of \(name($0.sender)) \($0.messages == 1 ? "is" : "are") queued \
            for the \(side.name) side, the oldest for \($0.oldestMilliseconds / 1000) s: \
            wait until \($0.messages == 1 ? "it is" : "they are") delivered\(remedy)
            """
        }
        if let refusal = side.lastRefusal, refusal.ageMilliseconds < Self.refusalMemory.milliseconds {
            problems.append(
                """
                a message from the \(side.name) side was refused in the last \
                \(Self.refusalMemory.milliseconds / 1000) s (\(refusal.reason)): see the bridge's log for the sender\
                \(Refusal(rawValue: refusal.reason).map(BridgeLogText.explain) ?? "")
                """
            )
        }
        return problems
    }

    /// Reports the legacy members whose view of the cluster differs from that of the bridge's proxies.
    private var viewMismatches: [String] {
        let members = legacy.union(
            status.legacy.proxies.filter { [.member, .draining, .leaving].contains($0.phase) }.map(\.id)
        )
        // The members drop a leaving proxy before the bridge does.
        let leaving = status.legacy.proxies.count { $0.phase == .leaving && !legacy.contains($0.id) }
        return status.legacy.natives.compactMap { native in
            guard let view = circumstances.legacyViews[native.id] else { return nil }
            if !(members.count - leaving...members.count).contains(view.members) {
                return
                    """
                    \(native.name) counts \(Phrase.count(view.members, "member")) of the legacy side, but there are \
                    \(members.count): if this lasts more than a few seconds, check `cman_tool nodes` on that node
                    """
            }
            return view.isQuorate
                ? nil : "\(native.name) reports that it is not quorate: check `cman_tool status` on that node"
        }
    }

    private func detectedProblems(of side: StatusDocument.Side, _ other: StatusDocument.Side) -> [String] {
        var problems: [String] = []
        for proxy in side.proxies {
            if let holder = proxy.addressHolder {
                // A node that uses another node's id is already reported by name.
                guard !isExplained(holder) else { continue }
                problems.append("the \(side.name) address of \(proxy.name) is in use: \(holder)")
            } else if proxy.failures > 0 {
                let reason = proxy.lastLoss.map { ": \($0)" } ?? ""
                // A kernel logs why it rejects a join, but does not tell the sender.
                let repair =
                    circumstances.isDriven
                    ? "`ringbridge upgrade apply` gives the members and the bridge one config_version"
                    : "give the bridge the members' cluster.conf, with their config_version, and restart it"
                let remedy = reason.hasSuffix("rejected") ? "; \(repair)" : ""
                problems.append(
                    "the \(side.name) proxy of \(proxy.name) failed \(proxy.failures) times in a row\(reason)\(remedy)"
                )
            }
        }
        // Proxies alone run nothing, and have no votes while their nodes have quorum without them.
        if let quorum = side.quorum, !side.natives.isEmpty, !quorum.isQuorate {
            let votes = Phrase.count(Int(quorum.votes), "vote")
            problems.append("the \(side.name) side is not quorate: \(votes), \(quorum.needed) needed")
        }
        // A side without proxies orders nothing, and need not while the other has no native members.
        if !side.natives.isEmpty, !other.natives.isEmpty, !side.isOperational {
            problems.append("the \(side.name) side is not operational: it cannot order messages at the moment")
        }
        return problems
    }

    /// Whether `holder`, an address with a port, belongs to a node whose fault is already reported.
    private func isExplained(_ holder: String) -> Bool {
        status.nodes.contains { node in
            circumstances.faults[node.id] != nil
                && [node.legacyAddress, node.totemAddress].contains {
                    holder.hasPrefix("\($0):") || holder.hasPrefix("[\($0)]:")
                }
        }
    }

    // MARK: Absent nodes

    private struct Absence {
        var problem: String
        var remedy: String
    }

    private func absences() -> [Absence] {
        let away = status.nodes.filter { !legacy.contains($0.id) && !totem.contains($0.id) }
        guard away.count == status.nodes.count else {
            return away.filter { circumstances.faults[$0.id] == nil }.map(absence)
        }
        let fenced = status.fencing?.nodes.filter { $0.isFenced && $0.side == SideID.legacy.name }.map(\.id) ?? []
        if !fenced.isEmpty, unfenced.isEmpty { return away.filter { fenced.contains($0.id) }.map(fencedLegacyNode) }
        let inRing = away.filter { circumstances.departures[$0.id]?.side == .totem }
        if !inRing.isEmpty {
            return [end(ring: inRing, rest: away.filter { circumstances.departures[$0.id]?.side != .totem })]
        }
        if !circumstances.faults.isEmpty { return [] }
        let age = circumstances.age
        guard age > circumstances.hearingSeconds else {
            return [
                Absence(
                    problem: "no node has been heard yet: the bridge started \(age) s ago",
                    remedy: "wait a few seconds"
                )
            ]
        }
        let cause =
            circumstances.departures.isEmpty
            ? "no node has been heard since the bridge started, \(age) s ago"
            : "no node is heard any more: lost \(names(away))"
        return [
            Absence(
                problem: cause,
                remedy:
                    """
                    if cman is running, check that firewalls allow UDP port \(circumstances.legacyPort), and compare cluster name, \
                    port and group address; if every node runs corosync, the upgrade is done: stop the bridge
                    """
            )
        ]
    }

    /// No native legacy member is left, so the bridge has no proxy through which to see the ring. The nodes in `ring`
    /// were last seen there; those in `rest` were not.
    private func end(ring: [StatusDocument.Node], rest: [StatusDocument.Node]) -> Absence {
        let silent = rest.filter { circumstances.departures[$0.id]?.departure == .died }
        guard silent.isEmpty else {
            return Absence(
                problem:
                    """
                    the bridge has lost contact with all nodes: \(names(silent)) stopped responding, and without a legacy member it \
                    does not see the ring, whose members were \(names(ring))
                    """,
                remedy:
                    """
                    check the network of the bridge's host first. If it works, run `cman_tool join` on \
                    \(names(silent)), or start corosync with the Totem address. A node that was restarted too soon \
                    gives up joining after 16 s, so join again; reboot it only if `cman_tool status` still shows \
                    Joining after a minute
                    """
            )
        }
        let last = rest.isEmpty ? "every node" : rest.map { "\($0.name) (\($0.totemAddress))" }.joined(separator: ", ")
        return Absence(
            problem:
                """
                no node is left on the legacy side, as at the end of an upgrade: \
                without one the bridge does not see the ring, whose last known members were \(names(ring))
                """,
            remedy:
                """
                start \(circumstances.totemDaemon) on \(last) if it is not running yet; when `\(circumstances.totemTool)` lists all \
                \(status.nodes.count) nodes, the upgrade is done: stop \
                \(status.standby == nil ? "" : "the standby and then ")the bridge, which cannot detect this itself
                """
        )
    }

    /// `node` was fenced, and no legacy node is left to take its services over.
    private func fencedLegacyNode(_ node: StatusDocument.Node) -> Absence {
        Absence(
            problem: "\(node.name) is down: it was fenced, and the services in cluster.conf run nowhere",
            remedy:
                """
                start cman on \(node.name) again with \(node.legacyAddress); or keep cman from starting there, hand \
                those services over, and start \(circumstances.totemDaemon) with \
                \(circumstances.totemAddresses(of: node))
                """
        )
    }

    private func absence(_ node: StatusDocument.Node) -> Absence {
        if node.standing == .unseen {
            return Absence(
                problem: "\(node.name) is not on the legacy side, and the bridge does not see the ring yet",
                remedy: "wait until the bridge has a proxy in the ring"
            )
        }
        if node.id == status.hostNode, circumstances.hearsOwnCorosync, !isKnownToBeDown(node) {
            return Absence(
                problem: "\(node.name) runs corosync, but no proxy is in its ring yet",
                remedy: "wait until the proxies have joined the ring"
            )
        }
        let fence = status.fencing?.nodes.first { $0.id == node.id }
        if circumstances.hasJustTakenOver, fence == nil, circumstances.departures[node.id] == nil {
            return Absence(
                problem: "\(node.name) has not been heard yet: this bridge has just taken over",
                remedy: "wait a few seconds"
            )
        }
        let cause =
            switch circumstances.departures[node.id]?.departure {
            case .left?, .removed?: "it has left the \(circumstances.departures[node.id]?.side.name ?? "") side"
            case .died?: "it stopped responding"
            case .killed?: "a member has expelled it"
            case .unobserved?, nil: "it is heard on neither side"
            }
        let state = "\(node.name) is \(isKnownToBeDown(node) ? "down" : "unreachable")"
        let lead = isKnownToBeDown(node) ? "\(state):" : "\(state), but may be running: check it; if it has stopped,"
        for (side, place) in [(status.totem, "ring"), (status.legacy, "legacy side")]
        where side.proxies.contains(where: { $0.id == node.id && [.draining, .leaving].contains($0.phase) }) {
            return Absence(
                problem: "\(state): \(cause)",
                remedy: "wait until the proxy of \(node.name) has left the \(place)"
            )
        }
        if hasFailedInRing(node) {
            let bridge = node.name == status.standby?.peer ? "its bridge, " : ""
            return Absence(
                problem: "\(state): \(cause)",
                remedy:
                    """
                    \(lead) start it on its new system with \(circumstances.totemAddresses(of: node)), \
                    and there start \(circumstances.totemDaemon), \(bridge)and then its resource manager; if they \
                    already run, check its log and firewall (UDP \(circumstances.totemPort))
                    """
            )
        }
        return Absence(
            problem: "\(state): \(cause)",
            remedy:
                """
                \(lead) \(renunciation(by: node))give its host the address \
                \(circumstances.totemAddresses(of: node)) and start \
                \(circumstances.totemDaemon) there, or start cman again with \(node.legacyAddress); if either is already running, \
                check its log and firewall (UDP \(circumstances.totemPort), \(circumstances.legacyPort))
                """
        )
    }

    /// Such a node is not on its way to the other side.
    private func hasFailedInRing(_ node: StatusDocument.Node) -> Bool {
        status.fencing?.nodes.contains { $0.id == node.id && $0.side == SideID.totem.name } == true
    }

    // MARK: The next step

    private mutating func step(_ missing: [Absence]) -> String {
        if status.isStopping { return "none: the bridge is stopping" }
        let hearsOthers = legacy.union(totem).contains { $0 != status.hostNode }
        if let remedy = status.returnToQuorum(circumstances, hearsOthers: hearsOthers) { return remedy }
        if let remedy = unfenced.first?.remedy(config: circumstances.config, hearsOthers: hearsOthers) { return remedy }
        if circumstances.isDriven { return Self.stepOfDriver }
        if let problem = problems.first { return "wait, or fix this first: \(problem)" }
        if let first = missing.first {
            pacemakerStep = stepOfAbsentNode
            return first.remedy
        }
        if legacy.isEmpty { return "every node is a native member of the totem side: stop the bridge" }
        if circumstances.isTwoNode {
            return
                """
                none is safe: with two_node, stopping the bridge causes a split brain; add a third node first, or stop \
                both nodes and start both with corosync
                """
        }
        if let pair = status.missingStandby { return pair.remedy(config: circumstances.config) }
        let candidates = status.nodes.filter { legacy.contains($0.id) }
        // The standby's node comes first, which keeps the time without a standby short.
        if let node = candidates.first(where: { $0.name == status.standby?.peer }), shortage(without: node) == nil {
            return "\(move(node)); then start the bridge there, as the standby"
        }
        if let node = UpgradeOrder.next(of: candidates, canSpare: { shortage(without: $0) == nil }) {
            return move(node)
        }
        let disk = circumstances.quorumDiskVotes
        if status.legacy.quorum == nil, disk > 0,
            let node = UpgradeOrder.next(of: candidates, canSpare: { shortage(without: $0, disk: disk) == nil })
        {
            let votes = legacyVotes + UInt64(disk)
            return
                """
                if `cman_tool status` shows \(votes) votes, including those of the quorum disk: \(move(node)); \
                otherwise no step is safe
                """
        }
        guard let node = candidates.last, let shortage = shortage(without: node) else { return "none" }
        if status.votes(of: node) > node.votes {
            return "hand the remaining services over; then give all nodes their configured votes, \(node.name) first"
        }
        return
            "none: without \(node.name) \(shortage); \(circumstances.hasQuorumDisk ? "make sure that the votes of the quorum disk count (`cman_tool status`), " : "")raise votes or start another node first"
    }

    /// The change to the CIB if the first node that is down starts on the other side.
    private var stepOfAbsentNode: PacemakerStep? {
        for node in status.nodes where !hasFailedInRing(node) {
            guard let last = circumstances.departures[node.id], last.departure != .unobserved else { continue }
            if last.side == .legacy { return .upgrade(of: node, in: status) }
            return totem.isEmpty ? nil : .rollback(of: node)
        }
        return nil
    }

    private mutating func move(_ node: StatusDocument.Node) -> String {
        pacemakerStep = .upgrade(of: node, in: status)
        return """
            stop cman on \(node.name), remove the address \(node.legacyAddress) there, \
            add and announce \(circumstances.totemAddresses(of: node)), and start \(circumstances.totemDaemon)
            """
    }

    /// The votes that a side would lack without `node`; nil if both sides stay quorate. Until the bridge has a proxy on
    /// the legacy side, that side's quorum is derived from its members and cluster.conf
    /// (docs/protocol/cman-membership.md#quorum), and a quorum disk is assumed to add `disk` votes.
    private func shortage(without node: StatusDocument.Node, disk: UInt32 = 0) -> String? {
        let expected = UInt64(circumstances.legacyExpectedVotes)
        let counted = QuorumMargin(
            total: legacyVotes + UInt64(disk),
            expected: expected,
            twoNode: circumstances.isLegacyTwoNode
        )
        // The ring gets the legacy nodes' votes only once they have admitted a proxy.
        let ring = status.legacy.quorum == nil && !legacy.isEmpty ? nil : status.totem.quorum?.margin
        for (side, margin) in [(status.legacy, status.legacy.quorum?.margin ?? counted), (status.totem, ring)] {
            guard let rest = margin?.without(status.votes(of: node)), !rest.isQuorate else { continue }
            return "the \(side.name) side would have \(rest.total) of \(rest.needed) votes needed"
        }
        return nil
    }

    private var legacyVotes: UInt64 { status.nodes.reduce(0) { $0 + (legacy.contains($1.id) ? UInt64($1.votes) : 0) } }

    private func name(_ id: UInt32) -> String { status.nodes.first { $0.id == id }?.name ?? "node \(id)" }

    private func names(_ ids: Set<UInt32>) -> String { ids.sorted().map(name).joined(separator: ", ") }

    private func names(_ nodes: [StatusDocument.Node]) -> String { nodes.map(\.name).joined(separator: ", ") }
}
