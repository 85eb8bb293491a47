/// A structure that most of Totem's messages contain, and whose size one build has changed. That moves fields in all
/// of them, so it is the one difference to report.
struct SharedStructureChange {
    /// Such as `every address`.
    let subject: String
    let growth: Int
    /// A token of the changed build, one of the other build, and where the former first looks wrong.
    let own: SentMessage
    let reference: SentMessage
    let offset: Int

    /// Each with the end of the path of a field that the structure has once.
    private static let structures = [
        (subject: "the header", marker: "encapsulated"), (subject: "every ring id", marker: "ring_id.seq"),
        (subject: "every address", marker: "family"),
    ]
    /// Any two runs have the same shortest message of these kinds.
    private static let fixedMessages = ["token", "merge-detect", "hold-cancel"]
    /// Timing decides the lengths of their lists, so two runs may have none in common.
    private static let listingMessages = ["join", "commit-token"]
    /// Fewer kinds of messages could agree by chance.
    private static let leastWitnesses = 3

    /// Nil unless one structure explains the lengths in `changed` better than any other.
    init?(in changed: Traffic, from stock: Traffic) {
        guard changed.conforming["token"] == nil, stock.deviating["token"] == nil,
            let own = changed.shortest("token"), let reference = stock.shortest("token")
        else { return nil }
        let growth = own.length - reference.length
        let witnesses = Self.structures.map { Self.witnesses(of: $0.marker, growth: growth, in: changed, from: stock) }
        guard growth != 0, let most = witnesses.max(), most >= Self.leastWitnesses,
            witnesses.count(where: { $0 == most }) == 1, let best = witnesses.firstIndex(of: most)
        else { return nil }
        subject = Self.structures[best].subject
        self.growth = growth
        self.own = own
        self.reference = reference
        offset = changed.deviating["token"]?[own.length]?.offset ?? 0
    }

    /// How many kinds of messages have the length that follows if this structure has grown; 0 if one refutes that.
    private static func witnesses(of marker: String, growth: Int, in changed: Traffic, from stock: Traffic) -> Int {
        var count = 0
        for name in fixedMessages + listingMessages {
            let lengths = changed.lengths(of: name)
            guard !lengths.isEmpty, let examples = stock.conforming[name]?.values else { continue }
            let agrees = examples.contains { example in
                lengths.contains(example.length + growth * example.fields.count { $0.path.hasSuffix(marker) })
            }
            if !agrees, fixedMessages.contains(name) { return 0 }
            if agrees { count += 1 }
        }
        return count
    }
}
