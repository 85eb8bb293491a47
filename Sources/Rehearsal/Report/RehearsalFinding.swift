/// Something that an operator has to know before the first node moves.
public struct RehearsalFinding: Sendable, Hashable {
    /// How much it matters.
    public enum Severity: String, Sendable, Hashable, Encodable {
        /// The upgrade would hurt the cluster.
        case critical
        /// It goes well, if something is seen to.
        case warning
    }

    /// How much it matters.
    public var severity: Severity
    /// The step in which it happens, from 1; nil where it is there before the first one.
    public var step: Int?
    /// Whether it happens on the way back.
    public var isOnTheWayBack = false
    /// The node that it is about.
    public var node: String?
    /// What happens.
    public var summary: String
    /// Why.
    public var cause: String
    /// What to do.
    public var remedy: String
    /// What was seen, and how often.
    public var details: [String] = []
    /// The option with which a rehearsal shows it again; nil where none is needed.
    public var repetition: String?
}
