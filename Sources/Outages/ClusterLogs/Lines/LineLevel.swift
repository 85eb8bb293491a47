extension LogEvent.Level {
    private static let errorMarks: [StaticString] = ["err", "crit", "emerg", "alert ", "alert>", "ERROR", "CRIT"]
    private static let complaints = [
        "rror", "ould not", "ouldn't", "annot ", "an't ", "ailed", "nable to", "nvalid", "refused",
    ].map { Array($0.utf8) }

    /// In lower case. Other programs have more ways to complain than the cluster's daemons.
    private static let alarms = [
        "fail", "fatal", "panic", "denied", "timed out", "segfault", "segv", "killed", "no such", "not found", "abort",
        "corrupt", "out of memory", "no space", "split-brain", "split brain", "exception", "not permitted",
        "fence request",
    ].map { Array($0.utf8) }
    private static let worries = [
        "warn", "timeout ", " lost", " down", "not ", "n't ", " no ", "reject", "fencing", "fenced", " hang", " hung",
        "blocked", "mismatch", "missing", "expired", "busy", "too ", "unknown", "unexpected", "stderr",
    ].map { Array($0.utf8) }

    /// From the level that `text` begins with. Early Pacemaker 1.1 writes the grave ones in capitals.
    init?(mark text: Cursor) {
        if text.starts(with: "notice") || text.starts(with: "info") || text.starts(with: "debug") {
            self = .info
        } else if text.starts(with: "warning") || text.starts(with: "WARN") {
            self = .warning
        } else if Self.errorMarks.contains(where: text.starts) {
            self = .error
        } else {
            return nil
        }
    }

    /// Syslog's files keep no level, and only Pacemaker and sbd repeat it in the message.
    init(wording text: Cursor) {
        self = Self.complaints.contains { text.offset(of: $0) != nil } ? .error : .info
    }

    /// How grave the message of any program sounds. This only ranks the lines that are quoted.
    init(tone text: Cursor) {
        let lowercased = Array((" " + text.text + " ").lowercasedASCII.utf8)
        self = lowercased.withUnsafeBytes { bytes in
            func has(_ words: [[UInt8]]) -> Bool { words.contains { Cursor(bytes).offset(of: $0) != nil } }
            return has(Self.complaints) || has(Self.alarms) ? .error : has(Self.worries) ? .warning : .info
        }
    }
}
