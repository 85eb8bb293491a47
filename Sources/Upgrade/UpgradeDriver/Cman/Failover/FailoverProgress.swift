/// One move of the failover test, as the journal has it.
struct FailoverMove: Codable, Sendable {
    var service: String
    var node: String
    /// Where the service ran before its test, and where those did that its moves interrupt.
    var homes: [String: String]
}

/// What the journal says about the failover test.
struct FailoverProgress: Sendable {
    /// The latest move of a service that may still have our constraints.
    private(set) var openMove: FailoverMove?
    /// By service and node, whether the latest move there has passed.
    private var results: [String: [String: Bool]] = [:]

    func nodes(of service: String, passed: Bool) -> [String] {
        (results[service] ?? [:]).filter { $0.value == passed }.keys.sorted()
    }

    mutating func add(_ entry: JournalEntry) {
        guard let move = entry.move else { return }
        if entry.step == .clearMoves {
            if entry.state == .done { openMove = nil }
        } else {
            openMove = move
            results[move.service, default: [:]][move.node] = entry.state == .done
        }
    }
}
