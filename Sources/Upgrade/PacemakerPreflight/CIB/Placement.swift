/// Where location constraints let each resource run. Colocation, ordering and utilization are left to `crm_simulate`.
struct Placement {
    /// The sum of the constraints on one resource for one node.
    struct Preference {
        /// Nil if no constraint is known to apply.
        var score: Int?
        /// A rule that cannot be evaluated here may lower the score, or raise it.
        var mayFall = false
        var mayRise = false
        /// A constraint from `crm_resource --ban` or `--move` keeps the resource away.
        var isBannedByCommand = false

        mutating func add(_ other: Preference) {
            score = other.score.map { CIBValue.sum(score ?? 0, $0) } ?? score
            mayFall = mayFall || other.mayFall
            mayRise = mayRise || other.mayRise
            isBannedByCommand = isBannedByCommand || other.isBannedByCommand
        }
    }

    /// Each pattern is tried on every resource, so their number is limited. Further ones count as rules that cannot be
    /// evaluated.
    private static let patternLimit = 100

    private let cib: PacemakerCIB
    /// `symmetric-cluster`; nil if a rule decides.
    private let isSymmetric: Bool?
    /// By the id of a resource or a template, a preference for each node.
    private var byID: [String: [Preference]] = [:]
    private var byPattern: [(pattern: NamePattern, isInverted: Bool, preferences: [Preference])] = []
    /// The constraints that may apply to any resource.
    private var everywhere: [Preference]

    init(_ cib: PacemakerCIB, nodes: [String]) {
        let symmetric = cib.property(.symmetricCluster, formerly: .symmetricCluster1)
        self.cib = cib
        isSymmetric = symmetric == .conditional ? nil : symmetric.boolean ?? true
        everywhere = Array(repeating: Preference(), count: nodes.count)
        let names = nodes.map { $0.lowercased() }
        for location in cib.locations where !location.isForPromotedRole {
            let preferences = names.map { Self.preference(location, for: $0) }
            for subject in location.subjects { byID[subject] = Self.sum(preferences, byID[subject]) }
            guard let text = location.pattern else { continue }
            let isInverted = text.hasPrefix("!")
            if byPattern.count < Self.patternLimit,
                let pattern = NamePattern(String(text.dropFirst(isInverted ? 1 : 0)))
            {
                byPattern.append((pattern, isInverted, preferences))
            } else {
                let uncertain = preferences.map {
                    Preference(mayFall: $0.mayFall || $0.score ?? 0 < 0, mayRise: $0.mayRise || $0.score ?? -1 >= 0)
                }
                everywhere = Self.sum(everywhere, uncertain)
            }
        }
        let direct = byID
        for (tag, members) in cib.tags {
            guard let preferences = direct[tag] else { continue }
            for member in members { byID[member] = Self.sum(preferences, byID[member]) }
        }
    }

    /// For each node, the constraints on `resource` and on its parents.
    func preferences(of resource: Resource) -> [Preference] {
        var total = everywhere
        var current = resource
        while true {
            total = Self.sum(Self.sum(total, byID[current.id]), current.template.flatMap { byID[$0] })
            guard let parent = current.parent else { break }
            current = cib.resources[parent]
        }
        // Pacemaker tries patterns on top-level resources only.
        for entry in byPattern where entry.pattern.matches(current.id) != entry.isInverted {
            total = Self.sum(total, entry.preferences)
        }
        return total
    }

    /// For each node, whether `resource` may run there; nil if a rule decides. No node with a negative score runs a
    /// resource.
    func permissions(of resource: Resource) -> [Bool?] { preferences(of: resource).map(permits) }

    func permits(_ preference: Preference) -> Bool? {
        guard let score = preference.score ?? (isSymmetric == true ? 0 : nil) else {
            return isSymmetric == nil || preference.mayRise ? nil : false
        }
        if score < 0 { return score > -CIBValue.infinity && preference.mayRise ? nil : false }
        return preference.mayFall ? nil : true
    }

    private static func preference(_ location: Location, for node: String) -> Preference {
        var total = Preference()
        for rule in location.rules {
            let holds = rule.holds(for: node)
            guard holds != false else { continue }
            if holds == true, let score = rule.score {
                total.add(Preference(score: score, isBannedByCommand: score < 0 && location.isFromCommand))
            } else {
                total.add(Preference(mayFall: rule.score ?? -1 < 0, mayRise: rule.score ?? 0 >= 0))
            }
        }
        return total
    }

    private static func sum(_ left: [Preference], _ right: [Preference]?) -> [Preference] {
        guard let right else { return left }
        var total = left
        for index in total.indices { total[index].add(right[index]) }
        return total
    }
}
