/// An error in a file of the library.
public struct FixtureError: Error, Sendable, Hashable, CustomStringConvertible {
    /// The file, and the line where there is one.
    public var place: String
    /// The problem, and its remedy unless that is obvious.
    public var reason: String

    public init(_ place: String, _ reason: String) {
        self.place = place
        self.reason = reason
    }

    public var description: String { "\(place): \(reason)" }
}
