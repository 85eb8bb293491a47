import UpgradeModel

/// A point at which the driver asks the daemons before it goes on.
package enum Gate: String, Encodable, Sendable {
    case leave, stop, corosync, pacemaker, online, next, bypass, reopen, links, wire
    case pointOfNoReturn = "point-of-no-return"

    /// What lies behind it.
    var purpose: String {
        switch self {
        case .leave: "before anything changes"
        case .stop: "before the cluster stack stops"
        case .corosync: "before corosync starts"
        case .pacemaker: "before Pacemaker starts"
        case .online: "before the node leaves standby"
        case .next: "before the next node"
        case .bypass: "before the relays are removed"
        case .reopen: "before an old node returns"
        case .links, .wire: "after the reload"
        case .pointOfNoReturn: "before the point of no return"
        }
    }
}

/// Something that keeps a gate closed.
package struct Obstacle: Error, Codable, Sendable, Hashable {
    /// The kinds that `ringbridge status` does not have.
    package enum Kind: String, Sendable {
        case unreachable, locked, busy, preflight, link, wire
        case hostKey = "host-key"
        case stepFailed = "step-failed"
        case filesChanged = "files-changed"
        case notMoved = "not-moved"
        case wrongBoot = "wrong-boot"
        case wrongRelease = "wrong-release"
        case wrongSystem = "wrong-system"
        case notJoined = "not-joined"
        case noOldNode = "no-old-node"
        case notBypassed = "not-bypassed"
        case hookFailed = "hook-failed"
        case hookRunning = "hook-running"
        case ringChanged = "ring-changed"
        case pointOfNoReturn = "point-of-no-return"
    }

    private enum CodingKeys: CodingKey {
        case kind, node, text
    }

    /// A `Kind` or a `Problem.Kind`.
    package var kind: String
    /// The node that it is about, or that has seen it.
    package var node: String?
    /// What was seen, and the remedy.
    package var text: String
    /// For how many seconds it may last; nil for as long as the gate waits.
    var patience: Double?

    package init(_ kind: Kind, node: String? = nil, _ text: String) { (self.kind, self.node, self.text) = (kind.rawValue, node, text) }

    package init(_ problem: Problem, node: String? = nil) { (kind, self.node, text) = (problem.kind.rawValue, node, problem.text) }

    package var sentence: String { "\(node.map { "\($0): " } ?? "")\(text)" }

    package func isOf(_ kind: Kind) -> Bool { self.kind == kind.rawValue }

    func isOf(problem kinds: Problem.Kind...) -> Bool { kinds.contains { $0.rawValue == kind } }

    /// The same, for something that waiting does not change.
    var final: Obstacle { lasting(0) }

    func lasting(_ seconds: Double) -> Obstacle {
        var obstacle = self
        obstacle.patience = seconds
        return obstacle
    }
}
