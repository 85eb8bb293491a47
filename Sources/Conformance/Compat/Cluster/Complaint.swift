import Glibc

/// A warning or an error in the log of a node.
struct Complaint: Sendable, Equatable, Encodable {
    var node: Int
    /// The build that has logged it, or `relay`.
    var build: String
    var step: String
    /// Without its time and its priority.
    var line: String

    private static let priorities: Set<Substring> = ["warning", "error", "crit", "critical", "alert", "emerg"]
    /// The priority follows a timestamp of at most three words.
    private static let leadingWords = 4
    /// What any daemon logs because of the laboratory.
    private static let routine = [
        // Its hosts grant no privileges, and have no watchdog.
        "SCHED_RR", "Could not set priority", "Could not increase RLIMIT_MEMLOCK", "Could not lock memory",
        "Can't read file /proc", "cgroup", "[WD    ]",
        // Its clients connect early, and exit without notice.
        "Denied connection, is not ready", "event_send ret",
        // Its cases stop and pause nodes, and cut links.
        "has no active links", "Failed to receive the leave message", "Node was shut down by a signal",
        "message during flush", "downlist left_list", "was not scheduled", "FAULTY", "is faulty",
        "Incrementing problem counter",
    ]

    /// The words of a line that complains; nil for any other.
    static func words(in line: String) -> String? {
        let words = line.split(separator: " ", maxSplits: leadingWords)
        guard let priority = words.prefix(leadingWords).first(where: priorities.contains) else {
            // These two do not pass through the daemon's logging.
            return line.contains("Assertion") || line.hasPrefix("parse error") ? line : nil
        }
        return routine.contains { line.contains($0) } ? nil : String(line[priority.endIndex...].drop { $0 == " " })
    }

    /// What it has in common with its repetitions on other nodes and in other runs.
    var pattern: String {
        ([build[...]] + line.split(separator: " ").filter { !$0.contains(where: \.isNumber) }).joined(separator: " ")
    }

    var text: String { "node \(node) (\(build)) has logged during '\(step)': \(line)" }
}

/// Follows the logs of a run while they grow, because their timestamps are too coarse to tell which node was first.
final class ComplaintWatch {
    private struct Log {
        var descriptor: Int32
        var node: Int
        var build: String
        var reader = LineReader()
    }

    /// The first complaint of each pattern in each step, oldest first.
    private(set) var complaints: [Complaint] = []

    private static let complaintLimit = 200
    /// A daemon that floods its log must not keep the run from its deadline.
    private static let readLimit = 16

    private var logs: [String: Log] = [:]
    private var patterns: Set<String> = []

    deinit { for log in logs.values { close(log.descriptor) } }

    /// From now on, `build` writes this file.
    func follow(_ path: String, node: Int, build: String) throws {
        guard logs[path] == nil else {
            logs[path]?.build = build
            return
        }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw RunFailure(.laboratory, "cannot read \(path): \(String(cString: strerror(errno)))")
        }
        logs[path] = Log(descriptor: descriptor, node: node, build: build)
    }

    /// Reads what has been logged since the last call.
    func read(during step: String) {
        for (path, var log) in logs.sorted(by: { $0.key < $1.key }) {
            for _ in 0..<Self.readLimit where complaints.count < Self.complaintLimit {
                let lines = log.reader.lines(from: log.descriptor)
                guard !lines.isEmpty else { break }
                for line in lines.compactMap(Complaint.words) where complaints.count < Self.complaintLimit {
                    let complaint = Complaint(node: log.node, build: log.build, step: step, line: line)
                    if patterns.insert(step + complaint.pattern).inserted { complaints.append(complaint) }
                }
            }
            logs[path] = log
        }
    }
}
