import EngineKit
import VirtualNetworking

/// What the programs on cman's ports do in one run. Nodes are numbered from 0.
///
/// Under cman, the outcome depends on no timing: between two `settle`s, a port is bound only before the messages for
/// it, and closed only by its one sender.
struct PortScript {
    enum Step {
        /// The program broadcasts at once. The next step follows as soon as the port is bound.
        case bind(node: Int, port: UInt8)
        case close(node: Int, port: UInt8)
        case send(node: Int, port: UInt8, target: Int?, count: Int, length: Int)
        case ask(node: Int, port: UInt8, target: Int)
        case wait(Interval)
        case restart(downtime: Interval)
        case swap
        case settle
    }

    private static let ports: [UInt8] = [5, 11, 200]
    private static let rounds = 8

    private(set) var steps: [Step] = []
    private let nodes: [Int]
    private var random: RandomSource
    private var bound: [UInt8: [Int]] = [:]

    init(nodes: Int, seed: UInt64) {
        self.nodes = Array(0..<nodes)
        random = RandomSource(seed: seed)
        for _ in 0..<Self.rounds {
            var round: [Step] = []
            for port in Self.ports.shuffled(using: &random) { round += draw(for: port) }
            let downtime = random.interval(in: .milliseconds(10)...(.milliseconds(800)))
            let event = random.choice([Step.restart(downtime: downtime), .swap, .wait(.zero)])
            round.insert(event, at: random.below(round.count))
            steps += round + [.settle]
        }
    }

    private mutating func draw(for port: UInt8) -> [Step] {
        let node = random.choice(nodes)
        var steps: [Step] = []
        if !bound[port, default: []].contains(node) {
            bound[port, default: []].append(node)
            steps.append(.bind(node: node, port: port))
        } else if random.chance(0.5) {
            bound[port]?.removeAll { $0 == node }
            return [send(from: node, port), .close(node: node, port: port)]
        }
        for _ in 0..<6 {
            let actor = random.choice(bound[port] ?? [node])
            let target = random.choice(nodes + [node])
            steps.append(random.chance(0.3) ? .ask(node: actor, port: port, target: target) : send(from: actor, port))
            let longest = random.choice([Interval.milliseconds(1), .milliseconds(200)])
            if random.chance(0.6) { steps.append(.wait(random.interval(upTo: longest))) }
        }
        return steps
    }

    private mutating func send(from node: Int, _ port: UInt8) -> Step {
        let target = random.chance(0.4) ? random.choice(nodes.filter { $0 != node }) : nil
        let count = random.choice([1, 1, 3, 40])
        return .send(node: node, port: port, target: target, count: count, length: random.choice([8, 100, 730, 1480]))
    }
}
