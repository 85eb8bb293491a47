/// A JSON document whose keys are not known in advance.
enum JSONTree: Codable, Equatable {
    case null
    case flag(Bool)
    case number(Double)
    case text(String)
    case list([JSONTree])
    case object([String: JSONTree])

    init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if container.decodeNil() {
            self = .null
            return
        }
        self =
            try (try? .text(container.decode(String.self))) ?? (try? .flag(container.decode(Bool.self)))
            ?? (try? .number(container.decode(Double.self))) ?? (try? .list(container.decode([JSONTree].self)))
            ?? .object(container.decode([String: JSONTree].self))
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch self {
        case .null: try container.encodeNil()
        case .flag(let value): try container.encode(value)
        case .number(let value): try container.encode(value)
        case .text(let value): try container.encode(value)
        case .list(let value): try container.encode(value)
        case .object(let value): try container.encode(value)
        }
    }

    subscript(key: String) -> JSONTree? {
        get { if case .object(let members) = self { members[key] } else { nil } }
        set {
            guard case .object(var members) = self else { return }
            members[key] = newValue
            self = .object(members)
        }
    }

    /// Those of a list, or the values of an object.
    var children: [JSONTree] {
        switch self {
        case .list(let items): items
        case .object(let members): Array(members.values)
        default: []
        }
    }

    mutating func editChildren(_ edit: (inout JSONTree) -> Void) {
        func edited(_ child: JSONTree) -> JSONTree {
            var child = child
            edit(&child)
            return child
        }
        switch self {
        case .list(let items): self = .list(items.map(edited))
        case .object(let members): self = .object(members.mapValues(edited))
        default: break
        }
    }

    /// How often each key has a value, by a path such as `nodes[].name`.
    var keyCounts: [String: Int] {
        var counts: [String: Int] = [:]
        countKeys(at: "", into: &counts)
        return counts
    }

    private func countKeys(at path: String, into counts: inout [String: Int]) {
        if case .list(let items) = self {
            for item in items { item.countKeys(at: "\(path)[]", into: &counts) }
        }
        guard case .object(let members) = self else { return }
        for (key, value) in members where value != .null {
            let own = path.isEmpty ? key : "\(path).\(key)"
            counts[own, default: 0] += 1
            value.countKeys(at: own, into: &counts)
        }
    }
}
