/// The order in which a ring's nodes are upgraded, and the faults along the way.
enum UpgradeProcedure: String, Sendable, CaseIterable {
    /// One at a time, starting with the last node.
    case upgrade
    /// Starting with the first node, so that the upgraded nodes have the lowest ids and addresses.
    case upgradeFromFirst = "upgrade from the first"
    /// One at a time, with ids in the reverse order of addresses.
    case againstAddresses = "upgrade against addresses"
    /// All of them while 1 and 5 % of all datagrams are lost.
    case loss = "upgrade with loss"
    /// Half of the nodes, followed by a rollback.
    case wayBack = "way back"
    /// An old and an upgraded node die and come back, while half are upgraded.
    case kill = "upgrade with kills"
    /// Half of the nodes. Then relays die and restart, and lose their routing rules. One hangs, and its stand-in dies
    /// for good.
    case relays = "upgrade with failing relays"
    /// One node. Its relay then returns slowly, once after a crash and once after a stall.
    case slowRelay = "upgrade with a slow relay"
    /// One more, where half of them were upgraded before.
    case half = "half upgraded"
    /// The network is partitioned between old and upgraded nodes, and into mixed partitions.
    case partition = "upgrade with partitions"
    /// Half of them; then one of two networks fails, and then the other one.
    case networkFailures = "upgrade with failures of both networks"

    /// The steps for nodes 1 to `nodes`, which all begin as old ones.
    func steps(nodes: Int) -> [RingScenario.Step] {
        let all = Array(1...nodes)
        let later = Array(all.dropFirst((nodes + 1) / 2))
        func upgrade(_ nodes: [Int]) -> [RingScenario.Step] {
            nodes.flatMap { [.leave($0), .change($0, to: .upgraded)] }
        }
        switch self {
        case .upgrade: return upgrade(all.reversed())
        case .upgradeFromFirst, .againstAddresses: return upgrade(all)
        case .loss: return all.flatMap { upgrade([$0]) + [.lose($0 % 2 == 0 ? 5 : 1)] }
        case .wayBack: return upgrade(later) + later.flatMap { [.leave($0), .change($0, to: .old)] }
        case .kill: return upgrade(later) + [.kill(nodes), .start(nodes), .kill(1), .start(1)]
        case .networkFailures:
            return upgrade(later) + [.fail(network: 0), .restoreLink, .fail(network: 1), .restoreLink]
                + upgrade(all.filter { !later.contains($0) })
        case .relays:
            return upgrade(later) + later.flatMap { [.replaceRelay($0), .loseRules($0)] } + [
                .hangRelay(nodes), .loseRelay(nodes), .start(nodes),
            ]
        case .slowRelay: return upgrade([nodes]) + [true, false].map { .delayRelay(nodes, isKilled: $0) }
        case .half: return upgrade([nodes / 2])
        case .partition:
            return upgrade(later) + [
                .part([all.filter { !later.contains($0) }, later]), .heal,
                .part([all.filter { $0 % 2 == 1 }, all.filter { $0 % 2 == 0 }]), .heal,
            ]
        }
    }
}
