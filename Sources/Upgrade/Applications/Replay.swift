/// A place in a primary's stream of changes.
package struct LogPosition: Codable, Sendable, Equatable {
    /// Names the stream. The offsets of two streams cannot be compared.
    package var history: String
    /// The most significant part comes first.
    package var offset: [UInt64]

    package init(history: String, offset: [UInt64]) {
        self.history = history
        self.offset = offset
    }

    var text: String { offset.map(String.init).joined(separator: ":") }
}

/// Waits for replicas to reach a position that was just read from their primary.
enum Replay {
    /// What a replica says about itself.
    enum Reading {
        case follows(LogPosition)
        case interrupted(SyncState)
    }

    /// For how many seconds a replica may need to replay a position, and for how many it may make no progress.
    private static let limit = 20.0
    private static let stallLimit = 3.0
    private static let pollInterval = 0.25

    /// The states of the nodes that stay behind. `lags` says for each of them how far.
    static func laggards(sleep: (Double) -> Void, lags: () throws -> [String: String]) rethrows -> [String: SyncState] {
        var behind: [String: String] = [:]
        var lastProgress = 0.0
        for waited in stride(from: 0, to: limit, by: pollInterval) {
            let earlier = behind
            behind = try lags()
            if behind != earlier { lastProgress = waited }
            guard !behind.isEmpty, waited - lastProgress < stallLimit else {
                return behind.mapValues { .notInSync("it has stopped replaying, \($0)") }
            }
            sleep(pollInterval)
        }
        return behind.mapValues { _ in .catchingUp("its replay is more than \(Int(limit)) s behind") }
    }

    /// The answer of the primary on `host`, for an application whose replicas speak for themselves.
    static func answer(ofPrimary host: ApplicationHost, at position: LogPosition) -> ApplicationAnswer {
        var answer = ApplicationAnswer([host.node: .inSync])
        answer.position = position
        return answer
    }

    /// The answer of the replica on `host`, which has to reach `goal`.
    static func answer(ofReplica host: ApplicationHost, goal: LogPosition, read: () throws -> Reading) throws
        -> ApplicationAnswer
    {
        var verdict = SyncState.inSync
        let late = try laggards(sleep: host.sleep ?? { _ in }) {
            switch try read() {
            case .interrupted(let state): verdict = state
            case .follows(let own) where own.history != goal.history:
                verdict = .notInSync("it does not follow the present primary")
            case .follows(let own) where own.offset.lexicographicallyPrecedes(goal.offset):
                return [host.node: "at \(own.text), while the primary was at \(goal.text)"]
            case .follows: break
            }
            return [:]
        }
        return ApplicationAnswer([host.node: late[host.node] ?? verdict])
    }
}

/// The lines `NAME: VALUE` in a tool's output.
struct ReportedFields {
    private let tool: String
    private let lines: [Substring]

    init(of tool: String, _ lines: [Substring]) {
        self.tool = tool
        self.lines = lines
    }

    func all(_ names: [String]) -> [String] {
        lines.compactMap { line in
            let parts = line.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2, names.contains(String(parts[0].drop(while: \.isWhitespace))) else { return nil }
            return String(parts[1].drop(while: \.isWhitespace))
        }
    }

    subscript(name: String) -> String? { all([name]).first }

    /// The field that has one of `names`, which differ between versions. A client may report an error with status 0.
    func text(_ names: String...) throws -> String { try text(names) }

    func number(_ names: String...) throws -> UInt64 {
        guard let number = UInt64(try text(names)) else { throw QueryFailure.unreadable(tool) }
        return number
    }

    private func text(_ names: [String]) throws -> String {
        guard let value = all(names).first, !value.isEmpty else {
            let last = lines.last.map { ": \($0.prefix(200))" } ?? ""
            throw QueryFailure("\(tool) has not printed \(names[0])\(last)")
        }
        return value
    }
}
