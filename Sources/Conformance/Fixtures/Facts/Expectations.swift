/// The expected interpretation of a capture: the content of `expected.yaml`.
public struct Expectations: Sendable, Hashable {
    /// The origin of these values: the files below `captures/` that were read, or `decoder`.
    public var source = ""
    /// True until someone has confirmed values that only the decoder gave.
    public var isDraft = false
    /// Packets of the capture; 0 if they are not counted.
    public var packets = 0
    /// Packets that are wrong on purpose.
    public var malformed = 0
    /// How often each message occurs, where an independent program counted.
    public var messages: [String: Int] = [:]
    /// Views of the members, in the order of time.
    public var views: [MembershipView] = []
    /// The installed rings, in order for each node.
    public var formations: [RingFormation] = []
    /// The nodes whose logs are truncated, and which may have installed more rings.
    public var incompleteLogs: [UInt32] = []
    public var departures: [Departure] = []
    /// The messages that programs received.
    public var receptions: [Reception] = []
    /// The behaviour of any capture of the same scenario.
    public var behaviour = Behaviour()

    /// Whether anything is expected of members or deliveries.
    var hasEvents: Bool {
        !(views.isEmpty && formations.isEmpty && departures.isEmpty && receptions.isEmpty && behaviour.isEmpty)
    }

    public init() {}
}
