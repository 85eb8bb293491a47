/// The result of replaying one life of a captured daemon.
public struct ReplayResult: Sendable, Hashable {
    /// Which engine replayed which daemon.
    public struct Role: Sendable, Hashable, CustomStringConvertible {
        /// Name of the fixture without its dialect: `02-join3-k`.
        public var recording: String
        /// The daemon, as its own reports call it: a name for cman, an id for Totem.
        public var node: String
        /// `running` when it ran before the recording began, otherwise `started`; its next lives are `started 2` and so
        /// on.
        public var life: String
        /// The engine, or whose rules it follows; `ReplayResult.unplayed` when there is no replay.
        public var engine: String

        public init(recording: String, node: String, life: String, engine: String) {
            self.recording = recording
            self.node = node
            self.life = life
            self.engine = engine
        }

        public var description: String { "\(recording), node \(node), \(life), \(engine)" }
    }

    /// The engine of a life that is known to be impossible to replay.
    public static let unplayed = "-"

    public var role: Role
    /// Packets that the daemon sent.
    public var sent = 0
    /// Those of them that the engine sent too.
    public var equal = 0
    /// The number of differences.
    public var differences = 0
    /// The replay's own finding: the first difference, the rules that cause the differences, or why packets were
    /// skipped.
    public var finding = ""
    /// A manually written explanation, for differences that the replay cannot explain.
    public var reason = ""

    /// A result without any packets.
    public init(_ role: Role) {
        self.role = role
    }

    /// Whether the engine sent all that the daemon sent, and nothing else.
    public var isWhole: Bool { sent > 0 && equal == sent && differences == 0 }

    /// Whether an incomplete result still needs a written explanation. Rules and missing packets need none.
    public var lacksReason: Bool {
        guard reason.isEmpty else { return false }
        switch role.engine {
        case Self.unplayed: return true
        case CmanReplay.Profile.kernel.rawValue, CmanReplay.Profile.ringbridge.rawValue:
            return finding.contains(Self.unexplained)
        default: return differences > 0
        }
    }

    /// The prefix of differences that no rule explains.
    static let unexplained = "unexplained: "

    /// How a result compares with an earlier one.
    public enum Change: String, Sendable, Hashable {
        /// Nothing is different.
        case none = "is the same"
        /// More packets are equal or fewer things differ, and nothing is worse.
        case better = "got better"
        /// The same numbers with a different finding.
        case otherWords = "has the same numbers for another reason"
        /// Fewer packets are equal, more are not, or more things differ.
        case worse = "got worse"
    }

    /// How this compares with `earlier`.
    public func change(since earlier: ReplayResult) -> Change {
        if self == earlier { return .none }
        let wasPlayed = earlier.sent > 0
        if wasPlayed,
            equal < earlier.equal || sent - equal > earlier.sent - earlier.equal || differences > earlier.differences
        {
            return .worse
        }
        return (sent, equal, differences) == (earlier.sent, earlier.equal, earlier.differences) ? .otherWords : .better
    }
}
