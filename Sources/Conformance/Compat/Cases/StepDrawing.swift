/// Draws steps that are possible in the state which the earlier ones have left.
struct StepDrawing {
    private enum Kind {
        case fault, overlap, repair, reload, burst, client
    }

    /// With repetitions for their weights.
    private static let kinds: [Kind] = [.fault, .overlap, .overlap, .overlap, .repair, .reload, .burst, .client]
    /// In milliseconds: from one rotation of the token to the middle of the gathering that its loss causes.
    private static let delays = [0, 50, 300, 1500, 3200, 5000]
    /// Counts and sizes that stay below the queue of stock corosync, which drops what does not fit.
    private static let bursts = [(500, 30), (200, 700), (40, 1450), (8, 9000), (3, 66_000), (1, 400_000)]

    private let nodes: [Int]
    private var dice: Dice
    private var down: Set<Int> = []
    private var clientless: Set<Int> = []
    private var isPartitioned = false

    init(nodes: Int, dice: Dice) {
        self.nodes = Array(1...nodes)
        self.dice = dice
    }

    private var running: [Int] { nodes.filter { !down.contains($0) } }

    mutating func next() -> ClusterStep {
        while true {
            if let step = draw(dice.pick(Self.kinds)) { return step }
        }
    }

    /// The steps that make the cluster whole again.
    mutating func repairs() -> [ClusterStep] {
        var steps: [ClusterStep] = []
        while let step = repair() { steps.append(step) }
        return steps
    }

    private mutating func draw(_ kind: Kind) -> ClusterStep? {
        switch kind {
        case .fault: return fault()
        case .overlap: return overlap()
        case .repair: return repair()
        // A partition that had missed it would exit when it meets the other.
        case .reload: return isPartitioned ? nil : .reload
        case .burst:
            let (count, bytes) = dice.pick(Self.bursts)
            return .burst(count, bytes: bytes)
        case .client:
            let node = dice.pick(running)
            if clientless.remove(node) != nil { return .request(.joinGroup, on: node) }
            clientless.insert(node)
            return .request(dice.pick([.callLeave, .callLeave, .leaveGroup]), on: node)
        }
    }

    /// Two faults or repairs, or one while a node is paused or packets are lost.
    private mutating func overlap() -> ClusterStep? {
        let wait = ClusterStep.wait(milliseconds: dice.pick(Self.delays))
        switch dice.pick([Background.none, .none, .pause, .loss]) {
        case .none:
            guard let first = change() else { return nil }
            return .overlap([first, wait] + [change()].compactMap { $0 })
        case .pause:
            let node = dice.pick(running)
            // A client cannot join its group while its ring waits for the paused node, so nothing starts meanwhile.
            let step = dice.pick([true, false]) ? stop(sparing: node) : split()
            return .overlap([.freeze(node), wait] + [step].compactMap { $0 } + [wait, .thaw(node)])
        case .loss:
            // A partition and the loss would replace each other's filter.
            guard !isPartitioned, let step = dice.pick([true, false]) ? stop(sparing: nil) : start() else { return nil }
            return .overlap([.setLoss(dice.pick([1, 2])), step, wait, .heal])
        }
    }

    private enum Background {
        case none, pause, loss
    }

    private mutating func change() -> ClusterStep? {
        dice.pick([true, false]) ? fault() ?? repair() : repair() ?? fault()
    }

    private mutating func fault() -> ClusterStep? {
        switch dice.pick([1, 2, 3, 4]) {
        case 1: return split()
        case 2:
            let node = dice.pick(running)
            clientless.remove(node)
            return .restartQuickly(node)
        default: return stop(sparing: nil)
        }
    }

    private mutating func stop(sparing spared: Int?) -> ClusterStep? {
        guard running.count > 1 else { return nil }
        let node = dice.pick(running.filter { $0 != spared })
        down.insert(node)
        clientless.remove(node)
        return dice.pick([.kill(node), .kill(node), .leave(node)])
    }

    private mutating func split() -> ClusterStep? {
        guard !isPartitioned else { return nil }
        let first = nodes.filter { _ in dice.pick([true, false]) }
        guard !first.isEmpty, first.count < nodes.count else { return nil }
        isPartitioned = true
        return .part([first, nodes.filter { !first.contains($0) }])
    }

    private mutating func start() -> ClusterStep? {
        guard !down.isEmpty else { return nil }
        let node = dice.pick(down.sorted())
        down.remove(node)
        return .start(node)
    }

    private mutating func repair() -> ClusterStep? {
        guard isPartitioned, down.isEmpty || dice.pick([true, false]) else { return start() }
        isPartitioned = false
        return .heal
    }
}
