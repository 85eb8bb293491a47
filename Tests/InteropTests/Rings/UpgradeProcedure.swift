/// How the nodes of a ring are upgraded, and what befalls them meanwhile.
enum UpgradeProcedure: String, Sendable, CaseIterable {
    /// One after the other, the last first.
    case upgrade
    /// The first first, so that the upgraded nodes have the lowest ids and addresses.
    case upgradeFromFirst = "upgrade from the first"
    /// One after the other, with ids that run against addresses.
    case againstAddresses = "upgrade against addresses"
    /// All of them while 1 and 5 % of all datagrams are lost.
    case loss = "upgrade with loss"
    /// Half of them, and back again.
    case wayBack = "way back"
    /// An old and an upgraded node die and come back, while half are upgraded.
    case kill = "upgrade with kills"
    /// Half of them; then relays die, and are there again at once, or not at all; and somebody removes their rules.
    case relays = "upgrade with failing relays"
    /// One of them; then its relay is slow to come back, after it died and after it stood still.
    case slowRelay = "upgrade with a slow relay"
    /// One more, where half of them were upgraded before.
    case half = "half upgraded"
    /// The network falls into old and upgraded nodes, and into parts with both.
    case partition = "upgrade with partitions"
    /// Half of them; then one of two networks fails, and then the other one.
    case networkFailures = "upgrade with failures of both networks"

    /// The steps for nodes 1 to `nodes`, which all begin as old ones.
    func steps(nodes: Int) -> [RingScenario.Step] {
        let all = Array(1...nodes)
        let later = Array(all.dropFirst((nodes + 1) / 2))
        func upgrade(_ nodes: [Int]) -> [RingScenario.Step] { nodes.flatMap { [.leave($0), .change($0, to: .upgraded)] } }
        switch self {
        case .upgrade: return upgrade(all.reversed())
        case .upgradeFromFirst, .againstAddresses: return upgrade(all)
        case .loss: return all.flatMap { upgrade([$0]) + [.lose($0 % 2 == 0 ? 5 : 1)] }
        case .wayBack: return upgrade(later) + later.flatMap { [.leave($0), .change($0, to: .old)] }
        case .kill: return upgrade(later) + [.kill(nodes), .start(nodes), .kill(1), .start(1)]
        case .networkFailures:
            return upgrade(later) + [.fail(network: 0), .restoreLink, .fail(network: 1), .restoreLink]
                + upgrade(all.filter { !later.contains($0) })
        case .relays: return upgrade(later) + later.flatMap { [.replaceRelay($0), .loseRules($0)] } + [.loseRelay(nodes), .start(nodes)]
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
