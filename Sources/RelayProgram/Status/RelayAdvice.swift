import Configuration
import StatusAPI
import UpgradePreparation

/// What is wrong with an upgrade, and what may be done next. It claims no more than what the relay has heard.
struct RelayAdvice {
    /// What needs attention.
    private(set) var problems: [String] = []
    /// What may be done next.
    private(set) var nextStep = ""

    /// Judges `status`, whose own advice is not looked at. `found` are the problems that it does not show.
    init(_ status: RelayStatus, found: [String] = []) {
        let old = status.nodes.filter { $0.standing == "old" }
        let missing = status.nodes.filter { $0.isMember == false }
        if !status.hasDaemon { problems.append("corosync does not run on this node: start it") }
        problems += found
        if !status.hasGuard, status.progress != "aside" {
            problems.append(
                "no guard watches this relay: start ringbridge-guard, or a relay that fails leaves this node cut off but running"
            )
        }
        if status.hasDaemon, !missing.isEmpty {
            problems.append("not in the ring: \(Self.names(missing))")
        }
        nextStep = problems.isEmpty ? Self.next(status, old) : "fix this first: \(problems[0])"
    }

    /// The relay hears the ring, and not the resource manager above it, which takes longer to come back.
    private static let pacemaker = "when Pacemaker, if it runs here, has every node online and no action pending (`crm_mon -1`): "

    private static func next(_ status: RelayStatus, _ old: [RelayStatus.Node]) -> String {
        switch status.progress {
        case "aside" where !(status.unrecorded ?? []).isEmpty:
            return "wait: the relay of \((status.unrecorded ?? []).joined(separator: ", ")) has not recorded the state of the upgrade yet"
        case "aside" where status.completion == "reopened":
            return "the upgrade is reopened: roll back a node, or remove the drop-ins and stop the guards, then the relays"
        case "aside":
            return
                "the relays are bypassed: when corosync-quorumtool lists every node, remove the drop-ins, and stop the guards, then the relays"
        default: break
        }
        if status.nodes.allSatisfy({ $0.standing == "upgraded" }) {
            return "wait: every node is upgraded, and the relays are testing the direct paths"
        }
        guard status.nodes.allSatisfy({ $0.isMember != nil }) else {
            return "ask corosync-quorumtool: the ring is older than this relay, which therefore does not know its members"
        }
        guard !old.isEmpty else {
            return
                "wait: the relay of \(names(status.nodes.filter { $0.standing == "silent" })) is not heard, although that node is in the ring"
        }
        // A node that moves is away for a while; the others must go on without it.
        let votes = status.nodes.reduce(UInt64(0)) { $0 + UInt64($1.votes) }
        let ring = QuorumMargin(votes: votes, expected: votes)
        let isTwoNodes = status.nodes.count == 2
        guard let next = UpgradeOrder.nextBesideRelay(of: old, votes: \.votes, from: ring, count: status.nodes.count) else {
            return "no node can leave without taking quorum from the others: stop the cluster's services first"
        }
        if old.count == 1 || isTwoNodes {
            return
                "\(pacemaker)upgrade \(next.name), the last old node; with a newer Pacemaker there is no way back from there: once it has left, even for a restart, Pacemaker lets no older one in"
        }
        let upgraded = status.nodes.count - old.count
        let isEvenSplit = 2 * upgraded == status.nodes.count
        return "\(pacemaker)upgrade \(next.name)" + (isEvenSplit ? "; do not rest here, with as many old nodes as upgraded ones" : "")
    }

    private static func names(_ nodes: [RelayStatus.Node]) -> String { nodes.map(\.name).joined(separator: ", ") }
}
