/// One move between upgraded nodes, as the journal has it.
struct FailoverMove: Codable, Sendable {
    var service: String
    var node: String
    /// Where the service ran before its test, and where those did that its moves interrupt.
    var homes: [String: String]
    /// Those of them that Pacemaker moves with it.
    var followers: [String]?
    /// Nil in the failover test. Any other move takes the service from this node to its home, and leaves it there.
    var origin: String?
    /// True if the step does not check that the service serves on `node`, and so is no test of that node.
    var isInTransit: Bool?

    /// Follows "the".
    var task: String { "\(origin == nil ? "failover test" : "move") of \(service)" }
    /// Where the service has its latest local files until it has passed on another node.
    var start: String { origin ?? homes[service] ?? "" }
}

/// What the journal says about the failover test.
struct FailoverProgress: Sendable {
    /// The latest move of a service that may still have our constraints.
    private(set) var openMove: FailoverMove?
    /// Whether it has begun, and the service has yet to pass.
    private(set) var isMoving = false
    /// Where that service has last passed, and so has its latest local files.
    private(set) var holder: String?
    /// By disk, before the latest stop.
    private(set) var marks: [String: DiskMark] = [:]
    /// By service and node, whether the latest move there has passed.
    private var results: [String: [String: Bool]] = [:]

    func nodes(of service: String, passed: Bool) -> [String] {
        (results[service] ?? [:]).filter { $0.value == passed }.keys.sorted()
    }

    mutating func add(_ entry: JournalEntry) {
        if entry.stage == nil { marks = entry.disks ?? marks }
        guard let move = entry.move else { return }
        isMoving = entry.step != .clearMoves && entry.state != .done
        if entry.step == .clearMoves {
            if entry.state == .done { (openMove, holder) = (nil, nil) }
        } else {
            openMove = move
            if entry.state == .done { holder = move.node }
            guard move.origin == nil, move.isInTransit != true else { return }
            results[move.service, default: [:]][move.node] = entry.state == .done
        }
    }
}
