import Reporting

/// A configuration that cannot be used. The description has one line for each error, with its location, problem and
/// remedy.
public struct ConfigurationError: Error, Sendable, Hashable, CustomStringConvertible {
    public var place: ConfigurationPlace
    public var problem: String
    public var remedy: String
    /// Whether trying again later may succeed without any change to a file.
    package var isTransient = false
    /// Further errors that were found at the same time.
    public private(set) var others: [ConfigurationError] = []

    public init(_ place: ConfigurationPlace, _ problem: String, remedy: String) {
        self.place = place
        self.problem = problem
        self.remedy = remedy
    }

    /// The maximum number of errors that the description lists.
    private static let limit = 10

    /// Combines `errors` in their order, without duplicates; nil if there are none.
    package init?(_ errors: [ConfigurationError]) {
        var seen: Set<ConfigurationError> = []
        let all = errors.flatMap(\.all).filter { seen.insert($0).inserted }
        guard let first = all.first else { return nil }
        self = first
        others = Array(all.dropFirst())
    }

    /// This error and `others`, as separate errors.
    package var all: [ConfigurationError] {
        var first = self
        first.others = []
        return [first] + others
    }

    /// The error as a failed check.
    package var finding: Finding { .fail(place, problem, remedy: remedy) }

    public var description: String {
        let lines = all.prefix(Self.limit).map { "\($0.place): \($0.problem); \($0.remedy)".visible }
        let rest = others.count + 1 - lines.count
        return (lines + (rest > 0 ? ["and \(rest) more"] : [])).joined(separator: "\n")
    }
}

/// A setting that has no effect, and that the operator should know about.
public struct ConfigurationWarning: Sendable, Hashable, CustomStringConvertible {
    public var place: ConfigurationPlace
    public var message: String

    public init(_ place: ConfigurationPlace, _ message: String) {
        self.place = place
        self.message = message
    }

    public var description: String { "\(place): \(message)".visible }
}
