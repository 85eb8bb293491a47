extension LogEvent.Level {
    private static let errorMarks: [StaticString] = ["err", "crit", "emerg", "alert ", "alert>", "ERROR", "CRIT"]
    private static let complaints = [
        "rror", "ould not", "ouldn't", "annot ", "an't ", "ailed", "nable to", "nvalid", "refused",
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
}
