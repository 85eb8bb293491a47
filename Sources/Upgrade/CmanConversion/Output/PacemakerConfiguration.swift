/// The part of Pacemaker's configuration language that a conversion uses. cib.xml and the pcs commands are both
/// written from it.
struct PacemakerConfiguration {
    typealias Attributes = [String: String]

    struct Agent: Hashable {
        var standard: String
        var provider: String?
        var type: String

        static func heartbeat(_ type: String) -> Agent { Agent(standard: "ocf", provider: "heartbeat", type: type) }

        /// As pcs writes it.
        var name: String { [standard, provider, type].compactMap(\.self).joined(separator: ":") }
    }

    struct Operation {
        enum Name: String {
            case start, stop, monitor, promote, demote, notify
            case migrateTo = "migrate_to"
            case migrateFrom = "migrate_from"
        }

        enum FailureResponse: String {
            case block, fence, stop, ignore
        }

        var name: Name
        /// In seconds, like `timeout`.
        var interval = 0
        var timeout: Int
        var onFail: FailureResponse?
        /// Whether a monitor is that of the promoted instance.
        var isForPromoted = false
        /// For how many seconds the first of a monitor's runs waits.
        var startDelay: Int?

        var attributes: Attributes {
            var attributes = ["interval": "\(interval)s", "timeout": "\(timeout)s"]
            attributes["on-fail"] = onFail?.rawValue
            attributes["start-delay"] = startDelay.map { "\($0)s" }
            if isForPromoted { attributes["role"] = "Promoted" }
            return attributes
        }
    }

    struct Primitive {
        var id: String
        var agent: Agent
        var parameters: Attributes = [:]
        var meta: Attributes = [:]
        var operations: [Operation]
        /// For the member of a service, `ResourceTree.origin` of what it was made from.
        var origin: Int?
    }

    struct Group {
        var id: String
        var members: [Primitive]
        var meta: Attributes
    }

    struct Clone {
        var id: String
        /// The id of the group around the members; nil for a single primitive.
        var group: String?
        var members: [Primitive]
        var meta: Attributes
    }

    /// A test of a node attribute.
    struct Expression {
        enum Comparison: String {
            case isDefined = "defined"
            case isUndefined = "not_defined"
            case equals = "eq"
            case isBelow = "lt"
        }

        var attribute: String
        var comparison: Comparison
        var value: String?

        init(_ attribute: String, _ comparison: Comparison, _ value: String? = nil) {
            self.attribute = attribute
            self.comparison = comparison
            self.value = value
        }
    }

    enum Rule {
        case prefer(resource: String, node: String, score: Int)
        /// A ban also turns off probes on the node.
        case ban(resource: String, node: String)
        case banAll(node: String)
        case order(first: String, then: String, isSymmetrical: Bool)
        case colocate(resource: String, with: String)
        case startAfterPromotion(of: String, then: String)
        case colocateWithPromoted(resource: String, with: String)
        case promoteAfterStart(of: String, then: String)
        /// On the nodes that pass all tests.
        case score(String, resource: String, where: [Expression])
        /// No two of the resources share a node.
        case separate([String])
        /// None of `resources` shares a node with any of `from`, which are placed first.
        case keepAway(resources: [String], from: [String])
    }

    struct Constraint {
        var id: String
        var rule: Rule
    }

    struct FencingLevel {
        var node: String
        var index: Int
        var devices: [String]
    }

    var identifiers = Identifiers()
    var nodes: [ConvertedNode]
    /// The nodes that still run cman behind a bridge when the CIB is loaded.
    var legacyNodes: [ConvertedNode] = []
    var properties: Attributes = [:]
    /// For the properties whose nvpairs need a certain id.
    var propertyIDs: Attributes = [:]
    var resourceDefaults: Attributes = [:]
    var fenceDevices: [Primitive] = []
    var fencingLevels: [FencingLevel] = []
    var clones: [Clone] = []
    var groups: [Group] = []
    /// Those outside any group or clone.
    var primitives: [Primitive] = []
    var constraints: [Constraint] = []

    var hasPromotable: Bool { clones.contains { $0.meta["promotable"] != nil } }
    var isBridged: Bool { !legacyNodes.isEmpty }

    func uses(_ agent: Agent) -> Bool {
        (groups.map(\.members) + clones.map(\.members)).joined().contains { $0.agent == agent }
    }

    mutating func add(_ rule: Rule, named name: String) {
        constraints.append(Constraint(id: identifiers.make(name), rule: rule))
    }
}

extension [String: String] {
    /// The pairs in a reproducible order.
    var sortedByKey: [(key: String, value: String)] { sorted { $0.key < $1.key } }
}
