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
    /// What else is wrong, so that all of it can be mended at once.
    public private(set) var others: [ConfigurationError] = []

    /// `problem` at `place`, to be mended by `remedy`.
    public init(_ place: ConfigurationPlace, _ problem: String, remedy: String) {
        self.place = place
        self.problem = problem
        self.remedy = remedy
    }

    /// More than this nobody mends at once.
    private static let limit = 10

    /// All of `errors` in one, the first one first; nil when there are none.
    init?(_ errors: [ConfigurationError]) {
        let all = errors.flatMap { [ConfigurationError($0.place, $0.problem, remedy: $0.remedy)] + $0.others }
        guard let first = all.first else { return nil }
        self = first
        others = Array(all.dropFirst().prefix(Self.limit - 1))
    }

    /// The same as a failed check.
    package var finding: Finding { .fail(place, problem, remedy: remedy) }

    public var description: String {
        (["\(place): \(problem); \(remedy)".visible] + others.map(\.description)).joined(separator: "\n")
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
