import Reporting

/// A cluster's problems and its next step. If there are no problems, the next step is safe now.
public struct Assessment: Sendable, Equatable {
    /// The next step in machine-readable form.
    public struct Step: Codable, Sendable, Equatable {
        public enum Action: String, Codable, Sendable {
            /// Upgrade `node`.
            case upgrade
            /// `node` may leave the cluster.
            case leave
            case wait
            case stopRelays = "stop-relays"
            case rollBack = "roll-back"
            /// Fix the first problem.
            case fix
        }

        public var action: Action
        public var node: UInt32?
    }

    /// The most urgent first.
    public private(set) var problems: [Problem]
    public private(set) var next = Step(action: .fix)
    /// The next step in words.
    public private(set) var nextStep = ""
    /// Whether resources keep running without quorum.
    private var ignoresQuorum = false

    /// Assesses the state of the daemons, and of the relay if the node has one. `known` are problems that were found
    /// before querying them.
    public init(_ observation: ClusterObservation, relay: RelayState? = nil, known: [Problem] = []) {
        problems = known
        ignoresQuorum = observation.ignoresQuorum
        var names = Dictionary((observation.corosync.value?.nodes ?? []).map { ($0.id, $0.name) }) { first, _ in first }
        for node in relay?.nodes ?? [] { names[node.id] = node.name }
        func name(_ id: UInt32) -> String { names[id] ?? "node \(id)" }
        let own = relay.map(Self.problems) ?? []
        switch observation.corosync {
        case .absent where relay?.hasDaemon == true:
            problems +=
                own + [.unknown("the state of corosync", "its port is open, but corosync-cmapctl cannot reach it")]
        case .absent: problems += [Self.stopped] + own
        case .unknown(let reason): problems += own + [.unknown("the state of corosync", reason)]
        case .running(let corosync):
            let expected = relay?.progress == .aside ? [] : relay?.nodes.map(\.id) ?? []
            problems += own + corosync.problems(expecting: expected, name: name) + observation.problems(above: corosync)
            if problems.isEmpty { advise(corosync, observation.pacemaker.value, relay, name) }
        }
        if let first = problems.first {
            next = Step(action: .fix)
            nextStep = "fix this first: \(first.text)"
        }
    }

    /// The daemons' problems, regardless of which node leaves next.
    package static func faults(_ observation: ClusterObservation) -> [Problem] {
        switch observation.corosync {
        case .absent: return [stopped]
        case .unknown(let reason): return [.unknown("the state of corosync", reason)]
        case .running(let corosync):
            let names = Dictionary(corosync.nodes.map { ($0.id, $0.name) }) { first, _ in first }
            return corosync.problems(expecting: []) { names[$0] ?? "node \($0)" }
                + observation.problems(above: corosync)
        }
    }

    /// A relay's own assessment, without querying the daemons. `missing` are the nodes that it has not seen in the
    /// ring.
    package init(relay: RelayState, missing: [String]) {
        problems =
            (relay.hasDaemon ? [] : [Self.stopped]) + Self.problems(of: relay)
            + (missing.isEmpty ? [] : [.missing(missing)])
        nextStep =
            problems.first.map { "fix this first: \($0.text)" }
            ?? "run `ringbridge status`, which asks corosync and Pacemaker"
    }

    /// An assessment whose only permitted step is `remedy`.
    package init(_ problems: [Problem], remedy: String) {
        self.problems = problems
        nextStep = remedy
    }

    private static let stopped = Problem(.corosyncStopped, "corosync does not run on this node: start it")

    private static func problems(of relay: RelayState) -> [Problem] {
        let text =
            """
            no guard watches this relay: start ringbridge-guard, \
            or a relay that fails leaves this node cut off but running
            """
        return relay.problems.map { Problem(.relay, $0) }
            + (relay.hasGuard || relay.progress == .aside ? [] : [Problem(.guard, text)])
    }

    private mutating func advise(_ action: Step.Action, node: UInt32? = nil, _ text: String) {
        next = Step(action: action, node: node)
        nextStep = text
    }

    private mutating func advise(
        _ corosync: CorosyncState,
        _ pacemaker: PacemakerState?,
        _ relay: RelayState?,
        _ name: (UInt32) -> String
    ) {
        guard let relay else {
            guard let node = choose(from: corosync.members.map(\.id), corosync, pacemaker, name) else { return }
            let caution =
                pacemaker?.isMixed == true
                ? "; if it is the last node with the older Pacemaker, this is the point of no return" : ""
            let quorum = quorumNote(node, corosync) ?? ": the other nodes keep quorum"
            return advise(.leave, node: node, "\(name(node)) can leave the cluster\(quorum)\(caution)")
        }
        let old = relay.nodes.filter { $0.standing == .old }
        let silent = relay.nodes.filter { $0.standing == .silent }
        if relay.progress == .aside {
            let stop = "remove the drop-ins, and stop the guards, then the relays"
            if !relay.unrecorded.isEmpty {
                advise(
                    .wait,
                    """
                    wait: the relay of \(Phrase.commaList(relay.unrecorded)) has not recorded the state of the upgrade \
                    yet
                    """
                )
            } else if relay.completion == .reopened {
                advise(.rollBack, "the upgrade is reopened: roll back a node, or \(stop)")
            } else {
                advise(.stopRelays, "the relays are bypassed: \(stop)")
            }
        } else if !silent.isEmpty {
            let text =
                """
                the relay of \(Phrase.commaList(silent.map(\.name))) sends no keepalives, \
                although that node is in the ring
                """
            problems.append(Problem(.relay, "\(text): wait a few seconds, then run `ringbridge status` there"))
        } else if old.isEmpty {
            advise(.wait, "wait: every node is upgraded, and the relays are testing the direct paths")
        } else if let node = choose(from: old.map(\.id), corosync, pacemaker, name) {
            var caution = ""
            if old.count == 1 {
                caution = ", the last old node"
                if let pacemaker, pacemaker.isMixed != false {
                    caution +=
                        """
                        ; this is the point of no return: once it has left, even for a restart, \
                        no older Pacemaker can join
                        """
                }
            } else if UpgradeOrder.isHalfWay(upgraded: relay.nodes.count - old.count, of: relay.nodes.count) {
                caution = "; do not pause here, with exactly half of the nodes upgraded"
            }
            advise(.upgrade, node: node, "upgrade \(name(node))\(caution)\(quorumNote(node, corosync) ?? "")")
        }
    }

    private func quorumNote(_ node: UInt32, _ corosync: CorosyncState) -> String? {
        corosync.partition?.stopping(node).isSafe == false
            ? "; the others lose quorum, which Pacemaker ignores (no-quorum-policy=ignore)" : nil
    }

    /// The node that leaves next. If there is none, a problem is added.
    private mutating func choose(
        from candidates: [UInt32],
        _ corosync: CorosyncState,
        _ pacemaker: PacemakerState?,
        _ name: (UInt32) -> String
    ) -> UInt32? {
        let partition = corosync.partition
        let sorted = corosync.members.count > 1 ? candidates.sorted() : []
        let spared = UpgradeOrder.next(of: sorted) { partition?.stopping($0).isSafe != false }
        guard let node = spared ?? (ignoresQuorum ? sorted.last : nil) else {
            let shortage = sorted.last.flatMap { partition?.shortage(without: $0, called: name($0)) }
            let text = shortage.map { "\($0.cause); \($0.remedy)" } ?? "this is the only node"
            problems.append(Problem(.noMargin, "no node can leave without costing the others quorum: \(text)"))
            return nil
        }
        if let problem = pacemaker?.problem(
            without: node,
            remaining: Set(corosync.members.map(\.id)).subtracting([node])
        ) {
            problems.append(problem)
            return nil
        }
        return node
    }
}
