import Reporting

/// A finding of a rehearsal, with its cause and the step that shows it.
public struct RehearsalFinding: Sendable, Hashable {
    public var finding: Finding
    public var cause: String
    /// The step in which it occurs, from 1; nil if it exists before the first one.
    public var step: Int?
    /// Whether it happens during the rollback.
    public var isRollback = false
    /// The affected node.
    public var node: String?
    /// The options that reproduce the finding, which may be none; nil if it needs no run.
    public var repetition: String?

    init(_ severity: Finding.Severity, about subject: String = "", _ summary: String, cause: String, remedy: String) {
        finding = Finding(severity, about: subject, summary, remedy: remedy)
        self.cause = cause
    }

    /// A finding that `check` also reports, under `headline`.
    init(_ found: Finding, headline: String) {
        let cause = "\(found.place.map { "\($0): " } ?? "")\(found.summary)"
        self.init(found.severity, about: found.subject, headline, cause: cause, remedy: found.remedy ?? "")
    }
}
