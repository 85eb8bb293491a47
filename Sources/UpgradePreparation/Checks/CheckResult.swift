import Configuration

/// What a check before an upgrade found.
public struct CheckResult: Sendable, Hashable {
    /// How much it matters.
    public enum Verdict: String, Sendable, Hashable, Encodable {
        /// As it should be.
        case ok
        /// The upgrade can go on, with less comfort or with something that nobody could look at.
        case warn
        /// The upgrade would stop half way.
        case fail
    }

    /// How much it matters.
    public var verdict: Verdict
    /// What was looked at, e.g. `token`.
    public var subject: String
    /// Where the matter stands; nil where it is no place in a file.
    public var place: ConfigurationPlace?
    /// What was found.
    public var finding: String
    /// What to do; nil where there is nothing to do.
    public var remedy: String?

    static func ok(_ finding: String) -> CheckResult { CheckResult(verdict: .ok, subject: "", place: nil, finding: finding, remedy: nil) }

    static func warn(_ place: ConfigurationPlace?, _ finding: String, remedy: String) -> CheckResult {
        CheckResult(verdict: .warn, subject: "", place: place, finding: finding, remedy: remedy)
    }

    static func fail(_ place: ConfigurationPlace?, _ finding: String, remedy: String) -> CheckResult {
        CheckResult(verdict: .fail, subject: "", place: place, finding: finding, remedy: remedy)
    }

    /// `subject` is as it should be.
    package static func ok(_ finding: String, about subject: String) -> CheckResult {
        CheckResult(verdict: .ok, subject: subject, place: nil, finding: finding, remedy: nil)
    }

    /// Something about `subject` that is to be looked at.
    package static func warn(_ finding: String, remedy: String, about subject: String) -> CheckResult {
        CheckResult(verdict: .warn, subject: subject, place: nil, finding: finding, remedy: remedy)
    }

    /// Something about `subject` that would stop the upgrade.
    package static func fail(_ finding: String, remedy: String, about subject: String) -> CheckResult {
        CheckResult(verdict: .fail, subject: subject, place: nil, finding: finding, remedy: remedy)
    }

    /// What a reader of configurations refuses.
    static func fail(_ error: ConfigurationError) -> CheckResult { fail(error.place, error.problem, remedy: error.remedy) }
}
