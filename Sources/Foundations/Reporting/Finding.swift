/// Something that a command has found, and what to do about it.
public struct Finding: Sendable, Hashable {
    /// How much a finding matters, worst first.
    public enum Severity: String, Sendable, Hashable, Comparable, CaseIterable, Encodable {
        /// It harms the cluster, or would.
        case critical
        /// It needs attention, and the administrator can clear it.
        case warning
        /// It is worth knowing and needs no change. What could not be checked is a notice too.
        case notice
        /// It was checked, and is as it should be.
        case passed

        public static func < (left: Severity, right: Severity) -> Bool {
            (allCases.firstIndex(of: left) ?? 0) < (allCases.firstIndex(of: right) ?? 0)
        }
    }

    /// How much it matters.
    public var severity: Severity
    /// What it is about, in a word or two that programs can match, e.g. `token` or `node-lost`.
    public var subject: String
    /// Where it stands, if in a file.
    public var place: ConfigurationPlace?
    /// What was found, in one sentence.
    public var summary: String
    /// What to do; nil if there is nothing to do.
    public var remedy: String?
    /// The evidence, one sentence each.
    public var details: [String]

    /// A finding with all its values.
    public init(
        _ severity: Severity,
        about subject: String = "",
        at place: ConfigurationPlace? = nil,
        _ summary: String,
        remedy: String? = nil,
        details: [String] = []
    ) {
        (self.severity, self.subject, self.place) = (severity, subject, place)
        (self.summary, self.remedy, self.details) = (summary, remedy, details)
    }

    /// Place, summary and remedy in one line, not yet escaped.
    package var sentence: String { "\(place.map { "\($0): " } ?? "")\(summary)\(remedy.map { "; \($0)" } ?? "")" }

    /// The same finding about `subject`.
    package func about(_ subject: String) -> Finding {
        Finding(severity, about: subject, at: place, summary, remedy: remedy, details: details)
    }
}

/// The four results of a check.
extension Finding {
    package static func ok(_ summary: String, about subject: String = "") -> Finding { Finding(.passed, about: subject, summary) }

    package static func note(_ place: ConfigurationPlace?, _ summary: String, remedy: String? = nil) -> Finding {
        Finding(.notice, at: place, summary, remedy: remedy)
    }

    package static func warn(_ place: ConfigurationPlace?, _ summary: String, remedy: String) -> Finding {
        Finding(.warning, at: place, summary, remedy: remedy)
    }

    package static func fail(_ place: ConfigurationPlace?, _ summary: String, remedy: String) -> Finding {
        Finding(.critical, at: place, summary, remedy: remedy)
    }

    package static func warn(_ summary: String, remedy: String, about subject: String) -> Finding {
        Finding(.warning, about: subject, summary, remedy: remedy)
    }

    package static func fail(_ summary: String, remedy: String, about subject: String) -> Finding {
        Finding(.critical, about: subject, summary, remedy: remedy)
    }
}
