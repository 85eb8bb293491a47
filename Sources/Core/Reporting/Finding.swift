/// A result of a check or an analysis, with its remedy.
public struct Finding: Sendable, Hashable {
    /// How much a finding matters, worst first.
    public enum Severity: String, Sendable, Hashable, Comparable, CaseIterable, Encodable {
        /// Harms the cluster, or would harm it.
        case critical
        /// Needs attention, and the administrator can clear it.
        case warning
        /// Worth knowing, but needs no change. A check that could not run is also a notice.
        case notice
        /// The check passed.
        case passed

        public static func < (left: Severity, right: Severity) -> Bool {
            (allCases.firstIndex(of: left) ?? 0) < (allCases.firstIndex(of: right) ?? 0)
        }
    }

    /// What a report says nothing about, in the words of its verdict.
    package enum Omission: Sendable, Hashable {
        /// The verdict depends on it, and so cannot be good.
        case unchecked(String)
        /// It is no part of the question that was asked.
        case leftOut(String)
    }

    public var severity: Severity
    /// The topic, in a word or two that programs can match, such as `token` or `node-lost`.
    public var subject: String
    /// The position in a file, if the finding has one.
    public var place: ConfigurationPlace?
    /// The finding in one sentence.
    public var summary: String
    /// Nil if no action is needed.
    public var remedy: String?
    /// The evidence, one sentence each.
    public var details: [String]
    /// Set if the finding reports that a check did not run.
    package var omission: Omission?

    public init(
        _ severity: Severity,
        about subject: String = "",
        at place: ConfigurationPlace? = nil,
        _ summary: String,
        remedy: String? = nil,
        details: [String] = []
    ) {
        self.severity = severity
        self.subject = subject
        self.place = place
        self.summary = summary
        self.remedy = remedy
        self.details = details
    }

    /// Place, summary and remedy in one line, not yet escaped.
    package var sentence: String { "\(place.map { "\($0): " } ?? "")\(summary)\(remedy.map { "; \($0)" } ?? "")" }

    /// A copy with another subject.
    package func about(_ subject: String) -> Finding {
        var copy = self
        copy.subject = subject
        return copy
    }

    /// A copy that stands for a check which did not run.
    package func omitting(_ omission: Omission) -> Finding {
        var copy = self
        copy.omission = omission
        return copy
    }
}

/// The four results of a check.
extension Finding {
    package static func ok(_ summary: String, about subject: String = "") -> Finding {
        Finding(.passed, about: subject, summary)
    }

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
