/// A point at which the driver asks the daemons before it goes on.
package enum Gate: String, Codable, Sendable {
    case leave, stop, corosync, pacemaker, online, next, bypass, reopen, links, wire, failback, trial, retreat, recover
    case pointOfNoReturn = "point-of-no-return"
    case cman, system, publish, handover, release, finish, failover, votes

    var purpose: String {
        switch self {
        case .leave: "before anything is stopped or reloaded"
        case .stop: "before the cluster stack stops"
        case .corosync: "before corosync starts"
        case .pacemaker: "before Pacemaker starts"
        case .online: "before the node leaves standby"
        case .next: "before the next node"
        case .bypass: "before the relays are removed"
        case .reopen: "before an old node returns"
        case .failback: "while the services return to their nodes"
        case .trial: "while the services prove themselves on the new system"
        case .retreat: "before the services leave the node on which they have failed"
        case .recover: "while the services recover"
        case .links, .wire: "after the reload"
        case .cman: "while cman's membership changes"
        case .votes: "while the votes change"
        case .system: "before the node's system is replaced"
        case .publish: "during a change of cluster.conf"
        case .handover: "before the services stop"
        case .release: "before the other side may start the services"
        case .failover: "during the failover test"
        case .finish: "before the upgrade ends"
        case .pointOfNoReturn: "before the point of no return"
        }
    }
}

/// A gate at one place in the procedure. It opens only when all of its checks have passed together.
struct GateDefinition: Sendable, Equatable {
    enum Subject: Sendable, Equatable {
        case cluster
        case node(UpgradePlan.Node, VisitPurpose)
        case stage(Int)
        case members([UpgradePlan.Node])
    }

    /// For how long the checks must keep passing.
    enum Duration: String, Encodable, Sendable {
        case settle
        /// Like `settle`, but also until every service has been monitored again.
        case trial
    }

    var name: Gate
    var checks: [Check]
    var subject: Subject
    var condition: Condition?
    var duration: Duration?
    /// The primary may fail at any moment, so the gate polls fast, and does not wait for its next monitor.
    var isUrgent = false
    /// The node stays in service, so its copies have to be in sync too.
    var keepsNode = false

    init(name: Gate, checks: [Check], subject: Subject, condition: Condition? = nil, duration: Duration? = nil) {
        self.name = name
        self.checks = checks
        self.subject = subject
        self.condition = condition
        self.duration = duration
    }

    init(_ name: Gate, _ checks: [Check], subject: Subject = .cluster, duration: Duration? = nil) {
        self.init(name: name, checks: checks, subject: subject, duration: duration)
    }

    /// The variants of a check are equal, but ask different questions.
    func repeats(_ other: GateDefinition) -> Bool { self == other && checks.elementsEqual(other.checks) { $0 === $1 } }

    var node: UpgradePlan.Node? { if case .node(let node, _) = subject { node } else { nil } }
    var isForRollback: Bool { if case .node(_, .rollback) = subject { true } else { false } }
}
