import Reporting

/// A finding of a rehearsal, with its cause and the step that shows it.
public struct RehearsalFinding: Sendable, Hashable {
    /// What happens, what was seen, and what to do.
    public var finding: Finding
    /// Why it happens.
    public var cause: String
    /// The step in which it happens, from 1; nil where it is there before the first one.
    public var step: Int?
    /// Whether it happens during the rollback.
    public var isOnTheWayBack = false
    /// The node that it is about.
    public var node: String?
    /// The option with which a rehearsal shows it again; nil where none is needed.
    public var repetition: String?

    init(_ severity: Finding.Severity, about subject: String = "", _ summary: String, cause: String, remedy: String) {
        (finding, self.cause) = (Finding(severity, about: subject, summary, remedy: remedy), cause)
    }

    /// What `check` finds too, under `headline`.
    init(_ found: Finding, headline: String) {
        let cause = "\(found.place.map { "\($0): " } ?? "")\(found.summary)"
        self.init(found.severity, about: found.subject, headline, cause: cause, remedy: found.remedy ?? "")
    }
}
