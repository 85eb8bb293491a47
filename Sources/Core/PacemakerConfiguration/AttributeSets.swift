import Configuration

/// The name/value sets of a CIB as they are written. An `id-ref` may point forward, so they are resolved when all have
/// been read.
struct AttributeSets {
    enum Owner {
        case cluster, resourceDefaults
        case node(Int)
        case meta(resource: Int)
        case parameters(resource: Int)
        case templateMeta(String)
        case templateParameters(String)
        /// Something that no check reads. Its pairs can still be referred to.
        case other
    }

    private struct WrittenSet {
        var owner: Owner
        var reference: String?
        var score: Int
        var hasRule = false
        var pairs: Range<Int>
    }

    private struct Pair {
        var id: String?
        var reference: String?
        var name: String?
        var value: String?
    }

    private var sets: [WrittenSet] = []
    private var setsByID: [String: Int] = [:]
    private var pairs: [Pair] = []

    /// The set of cluster properties that the tools write. It outranks all others.
    private static let bootstrapOptions = "cib-bootstrap-options"

    mutating func beginSet(_ attributes: [String: String], of owner: Owner) {
        let score = attributes["id"] == Self.bootstrapOptions ? .max : attributes["score"].flatMap(CIBValue.score) ?? 0
        if let id = attributes["id"] { setsByID[id] = sets.count }
        sets.append(
            WrittenSet(owner: owner, reference: attributes["id-ref"], score: score, pairs: pairs.count..<pairs.count)
        )
    }

    /// Adds an `<nvpair>` to the latest set.
    mutating func addPair(_ attributes: [String: String]) {
        pairs.append(
            Pair(
                id: attributes["id"],
                reference: attributes["id-ref"],
                name: attributes["name"],
                value: attributes["value"]
            )
        )
        sets[sets.count - 1].pairs = sets[sets.count - 1].pairs.lowerBound..<pairs.count
    }

    /// Notes that the latest set has a rule.
    mutating func addRule() { sets[sets.count - 1].hasRule = true }

    /// Calls `body` for each set, in file order, with those of its pairs that have one of `names`. Like Pacemaker, it
    /// ignores a dangling reference.
    func resolve(
        names: Set<String>,
        withCandidates: Set<String>,
        _ body: (Owner, Attributes) throws(ConfigurationError) -> Void
    ) throws(ConfigurationError) {
        let wanted = Set(pairs.compactMap(\.reference))
        var referred: [String: Pair] = [:]
        for pair in pairs {
            if let id = pair.id, wanted.contains(id) { referred[id] = pair }
        }
        let resolved = sets.map { set in
            var attributes = Attributes()
            for pair in pairs[set.pairs] {
                let other = pair.reference.flatMap { referred[$0] }
                guard let name = pair.name ?? other?.name, name.utf8.count <= Self.longestName, names.contains(name),
                    let value = pair.value ?? other?.value
                else { continue }
                // It gives no value, but can remove that of another set.
                let isDefault = value == "#default"
                if withCandidates.contains(name) {
                    attributes.addCandidate(value, named: name, isCertain: !set.hasRule && !isDefault)
                }
                guard !isDefault else { continue }
                attributes.insert(set.hasRule ? .conditional : .fixed(value), named: name, score: set.score)
            }
            return attributes
        }
        for (index, set) in sets.enumerated() {
            guard let source = set.reference.map({ setsByID[$0] }) ?? index else { continue }
            try body(set.owner, resolved[source])
        }
    }

    /// Keeps many references to one huge name cheap.
    private static let longestName = 256
}
