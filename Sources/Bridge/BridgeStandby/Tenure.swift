/// One of the two hosts of a pair.
public enum Seat: String, Codable, Sendable, CaseIterable {
    case first, second

    package var other: Seat { self == .first ? .second : .first }
}

/// Whose turn it is. It must be on disk before a heartbeat reports it, and before a proxy starts.
package struct Tenure: Codable, Equatable, Sendable {
    /// It only grows. Even terms belong to the first host, and odd ones to the second.
    package var term: UInt64 = 0
    /// Whether this host has ever heard the other, which may fence it from then on.
    package var isPaired = false
    /// Whether this host has been active in this term.
    package var hasStarted = false

    package var holder: Seat { term.isMultiple(of: 2) ? .first : .second }
}
