import Reporting

/// A configuration that cannot be used. Its description is one line for each fault: where, what, and what to do.
public struct ConfigurationError: Error, Sendable, Hashable, CustomStringConvertible {
    /// Where.
    public var place: ConfigurationPlace
    /// What is wrong.
    public var problem: String
    /// What to do about it.
    public var remedy: String
    /// Whether trying again later may succeed without any change to a file.
    package var canPass = false
    /// The other faults that were found with it.
    public private(set) var others: [ConfigurationError] = []

    /// `problem` at `place`, to be fixed by `remedy`.
    public init(_ place: ConfigurationPlace, _ problem: String, remedy: String) {
        self.place = place
        self.problem = problem
        self.remedy = remedy
    }

    /// How many faults the description lists.
    private static let limit = 10

    /// All of `errors` in one, in their order and each once; nil when there are none.
    package init?(_ errors: [ConfigurationError]) {
        var seen: Set<ConfigurationError> = []
        let all = errors.flatMap(\.all).filter { seen.insert($0).inserted }
        guard let first = all.first else { return nil }
        self = first
        others = Array(all.dropFirst())
    }

    /// This fault and the others, one by one.
    package var all: [ConfigurationError] {
        var first = self
        first.others = []
        return [first] + others
    }

    /// The same as a failed check.
    package var finding: Finding { .fail(place, problem, remedy: remedy) }

    public var description: String {
        let lines = all.prefix(Self.limit).map { "\($0.place): \($0.problem); \($0.remedy)".visible }
        let rest = others.count + 1 - lines.count
        return (lines + (rest > 0 ? ["and \(rest) more"] : [])).joined(separator: "\n")
    }
}

/// Something in a configuration file that has no effect, and that the operator ought to know about.
public struct ConfigurationWarning: Sendable, Hashable, CustomStringConvertible {
    /// Where.
    public var place: ConfigurationPlace
    /// What has no effect.
    public var message: String

    /// `message` about `place`.
    public init(_ place: ConfigurationPlace, _ message: String) {
        self.place = place
        self.message = message
    }

    public var description: String { "\(place): \(message)".visible }
}
