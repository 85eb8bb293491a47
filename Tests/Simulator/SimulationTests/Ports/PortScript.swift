import EngineKit
import VirtualNetworking

@testable import Simulation

/// What the programs on cman's ports do in one run. Nodes are numbered from 0.
///
/// Under cman, the outcome depends on no timing: between two `settle`s, a port is bound only before the messages for
/// it, and closed only by its one sender.
struct PortScript {
    /// Two messages of a busy node, whose sequence numbers lie `distance` apart.
    struct Jump {
        struct Message {
            var target: Int?
            /// False for `MSG_NOACK`.
            var isReliable = true
        }

        var node: Int
        var before: Message
        var distance: Int
        var timePerNumber: Interval
        var after: Message
    }

    enum Step {
        /// The program broadcasts at once. The next step follows as soon as the port is bound.
        case bind(node: Int, port: UInt8)
        case close(node: Int, port: UInt8)
        case send(node: Int, port: UInt8, target: Int?, count: Int, length: Int)
        case ask(node: Int, port: UInt8, target: Int)
        case jump(Jump)
        /// As fast as the target receives them. Only real messages use up the numbers of a proxy.
        case flood(node: Int, target: Int, count: Int)
        /// The node reads nothing until `resume`.
        case stall(node: Int)
        case resume(node: Int)
        case wait(Interval)
        case restart(downtime: Interval)
        case swap
        case settle
    }

    /// All nodes have it bound throughout.
    static let commonPort: UInt8 = 12
    private static let ports: [UInt8] = [5, 11, 200]
    private static let manyPorts: Range<UInt8> = 30..<180
    private static let rounds = 8
    /// Both ends of the two ranges that a kernel receives intact.
    private static let lengths = [8, 100, 730, 1461, 1480]

    private(set) var steps: [Step] = []
    private let nodes: [Int]
    private let kernels: [Int]
    private var random: RandomSource
    private var bound: [UInt8: [Int]] = [:]

    /// `isLegacy` has each node's side in the bridged cluster.
    init(isLegacy: [Bool], floods: Bool, seed: UInt64) {
        nodes = Array(isLegacy.indices)
        kernels = isLegacy.indices.filter { isLegacy[$0] }
        random = RandomSource(seed: seed)
        steps = nodes.flatMap { [Step.bind(node: $0, port: Self.commonPort), .wait(.seconds(3))] }
        for _ in 0..<Self.rounds {
            // Nobody repeats a message with MSG_NOACK for a bridge that is restarting.
            let calm = random.chance(0.7) ? [jump(unreliableShare: 0.5), .wait(.milliseconds(5))] : slowReader()
            steps += calm
            var round: [Step] = []
            for port in Self.ports.shuffled(using: &random) { round += draw(for: port) }
            if random.chance(0.3) { round.insert(jump(unreliableShare: 0), at: random.below(round.count)) }
            add(round)
        }
        if random.chance(0.1) { useManyPorts() }
        if floods { flood() }
    }

    private mutating func add(_ calls: [Step]) {
        let downtime = random.interval(in: .milliseconds(10)...(.milliseconds(800)))
        let event = random.choice([Step.restart(downtime: downtime), .swap, .wait(.zero)])
        var round = calls
        round.insert(event, at: random.below(calls.count))
        steps += round + [.settle]
    }

    private mutating func peer(of node: Int) -> Int { random.choice(nodes.filter { $0 != node }) }

    private mutating func jump(unreliableShare: Double) -> Step {
        let node = random.choice(kernels)
        let period = BusySender.period
        let near = random.below(5) - 2
        let distances = [
            2 + random.below(100), 2 + random.below(2 * period), period / 2 + 1 + near, period - random.below(100),
            period + near, period,
        ]
        let messages = (0..<2).map { _ in
            Jump.Message(target: random.chance(0.6) ? peer(of: node) : nil, isReliable: !random.chance(unreliableShare))
        }
        let distance = random.choice(distances)
        let time = Interval.microseconds(random.choice([2, 10, 50, 200]))
        return .jump(Jump(node: node, before: messages[0], distance: distance, timePerNumber: time, after: messages[1]))
    }

    private mutating func slowReader() -> [Step] {
        let reader = random.choice(nodes)
        let (count, length) = (random.choice([10, 70, 200]), random.choice(Self.lengths))
        let burst = Step.send(node: peer(of: reader), port: Self.commonPort, target: nil, count: count, length: length)
        return [.stall(node: reader), burst, .wait(random.interval(upTo: .milliseconds(800))), .resume(node: reader)]
    }

    private mutating func useManyPorts() {
        let first = random.choice(nodes)
        let second = peer(of: first)
        add(Self.manyPorts.map { .bind(node: first, port: $0) })
        add(Self.manyPorts.map { .bind(node: second, port: $0) })
        add(Self.manyPorts.map { .send(node: first, port: $0, target: second, count: 1, length: 0) })
        add(Self.manyPorts.map { .close(node: first, port: $0) })
        add(Self.manyPorts.map { .ask(node: second, port: $0, target: first) })
    }

    /// Across the bridge, and between two broadcasts, so that the other nodes see a jump.
    private mutating func flood() {
        let upgraded = nodes.filter { !kernels.contains($0) }
        var ends = [random.choice(upgraded), random.choice(kernels)]
        if random.chance(0.25) { ends.reverse() }
        let count = random.choice([32_760, 33_000, 65_480, 65_600])
        let broadcast = Step.send(node: ends[0], port: Self.commonPort, target: nil, count: 1, length: 0)
        steps += [broadcast, .flood(node: ends[0], target: ends[1], count: count), broadcast, .settle]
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
        let target = random.chance(0.4) ? peer(of: node) : nil
        let count = random.choice([1, 1, 3, 40])
        return .send(node: node, port: port, target: target, count: count, length: random.choice(Self.lengths))
    }
}
