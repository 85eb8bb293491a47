import DaemonQueries

/// Finds what an agent has said about a failure.
public enum AgentMessages {
    private static let longest = 300

    /// From the output of `crm_resource --validate`, which has the agent's errors, its own summary, or both.
    public static func exitReason(in output: String) -> String? {
        let lines = output.split(whereSeparator: \.isNewline)
        // A later one may only state the consequence.
        if let reason = lines.compactMap({ rest(of: $0, after: "ocf-exit-reason:") }).first { return shortened(reason) }
        // Operation validate for db (ocf:heartbeat:pgsql) returned 5 (not installed: REASON)
        let summary = lines.compactMap { rest(of: $0, after: ") returned ") }.last
        return summary.flatMap { rest(of: $0, after: ": ") }.map { shortened($0.dropLast($0.hasSuffix(")") ? 1 : 0)) }
    }

    /// From the XML of crm_mon, by the name that `PacemakerState` has for each failure.
    static func exitReasons(in status: CIBElement) -> [String: String] {
        let pairs = status.descendants("failure").map { failure in
            let reason = failure["exitreason"].flatMap { $0.isEmpty ? nil : unescaped($0) }
            // Pacemaker 3 calls an action that has ended "Done".
            let hasEnded = ["complete", "done"].contains(failure["status"]?.lowercased())
            let result = hasEnded ? failure["exitstatus"] : failure["status"]
            return ("\(failure["op_key"] ?? "") on \(failure["node"] ?? "")", shortened((reason ?? result ?? "")[...]))
        }
        return Dictionary(pairs.filter { !$0.1.isEmpty }) { first, _ in first }
    }

    /// From Pacemaker's detail log: the agent's last error since `resource` was last started, or its last message.
    public static func lastError(of resource: String, in lines: [String]) -> String? {
        let start = lines.lastIndex { $0.contains("executing - rsc:\(resource) action:start") } ?? 0
        // A stop that follows has its own complaints.
        let attempt = lines[start...].prefix { !$0.contains("executing - rsc:\(resource) action:stop") }
        let messages = attempt.compactMap { line -> (text: Substring, isError: Bool)? in
            // pgsql(db)[123]:    ERROR: TEXT
            if let text = rest(of: line[...], after: "(\(resource))[").flatMap({ rest(of: $0, after: "]:") }) {
                return (text, text.contains("ERROR:"))
            }
            // db_start_0[123] error output [ TEXT ]
            guard line.contains("\(resource)_"), !line.contains("ocf-exit-reason:") else { return nil }
            return rest(of: line[...], after: " error output [ ").map { ($0.dropLast(" ]".count), true) }
        }
        let text = (messages.last(where: \.isError) ?? messages.last).map { shortened($0.text) }
        // pgsql waits for ever for a server that has exited, and by default discards its output.
        guard text?.hasSuffix("PostgreSQL is down") == true else { return text }
        return "the server has exited; to see its error, give the resource the parameter logfile"
    }

    /// crm_mon escapes an exit reason twice.
    private static func unescaped(_ text: String) -> String {
        [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'"), ("&amp;", "&")].reduce(text) {
            $0.replacing($1.0, with: $1.1)
        }
    }

    private static func rest(of line: Substring, after marker: String) -> Substring? {
        line.firstRange(of: marker).map { line[$0.upperBound...] }
    }

    private static func shortened(_ text: Substring) -> String {
        String(text.split(whereSeparator: \.isWhitespace).joined(separator: " ").prefix(longest))
    }
}
