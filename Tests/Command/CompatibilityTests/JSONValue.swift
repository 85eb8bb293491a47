import Foundation

/// Any JSON, to see whether a consumer of an earlier version still finds everything in it.
enum JSONValue: Decodable, Equatable {
    case null
    case flag(Bool)
    case integer(Int64)
    case large(UInt64)
    case number(Double)
    case text(String)
    case list([JSONValue])
    case object([String: JSONValue])

    /// Reads a text that is one JSON value.
    init(_ text: String) throws { self = try JSONDecoder().decode(JSONValue.self, from: Data(text.utf8)) }

    init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if container.decodeNil() {
            self = .null
        } else if let value = try? container.decode([String: JSONValue].self) {
            self = .object(value)
        } else if let value = try? container.decode([JSONValue].self) {
            self = .list(value)
        } else if let value = try? container.decode(String.self) {
            self = .text(value)
        } else if let value = try? container.decode(Bool.self) {
            self = .flag(value)
        } else if let value = try? container.decode(Int64.self) {
            self = .integer(value)
        } else if let value = try? container.decode(UInt64.self) {
            self = .large(value)
        } else {
            self = .number(try container.decode(Double.self))
        }
    }

    /// What of `old` is not in this value, or is another; nil when all of it is there. Keys and elements may have been
    /// added.
    func difference(from old: JSONValue, at path: String = "") -> String? {
        switch (old, self) {
        case (.object(let old), .object(let new)):
            for (key, value) in old.sorted(by: { $0.key < $1.key }) {
                guard let found = new[key] else { return "\(path).\(key) is missing" }
                if let difference = found.difference(from: value, at: "\(path).\(key)") { return difference }
            }
            return nil
        case (.list(let old), .list(let new)):
            var rest = new[...]
            for (index, element) in old.enumerated() {
                guard let place = rest.firstIndex(where: { $0.difference(from: element) == nil }) else {
                    let counterpart = new.indices.contains(index) ? new[index] : .null
                    return counterpart.difference(from: element, at: "\(path)[\(index)]")
                        ?? "\(path)[\(index)] stands elsewhere"
                }
                rest = rest[(place + 1)...]
            }
            return nil
        default:
            return self == old ? nil : "\(path) was \(old) and is \(self)"
        }
    }

    /// Whether every key of `old` is here with a value of the same type, whatever the values are.
    func hasShape(of old: JSONValue) -> Bool {
        switch (old, self) {
        case (.object(let old), .object(let new)):
            old.allSatisfy { key, value in new[key]?.hasShape(of: value) == true }
        case (.list(let old), .list(let new)): old.allSatisfy { element in new.contains { $0.hasShape(of: element) } }
        case (.null, .null), (.flag, .flag), (.text, .text): true
        case (.integer, .integer), (.integer, .large), (.large, .integer), (.large, .large), (.number, .number): true
        default: false
        }
    }

    /// Every key path with the JSON type of its value, such as `.nodes[].id: number`. The elements of a list count
    /// together.
    func keyTypes(at path: String = "") -> Set<String> {
        switch self {
        case .null: []
        case .flag: ["\(path): boolean"]
        case .integer, .large, .number: ["\(path): number"]
        case .text: ["\(path): string"]
        case .list(let elements): Set(["\(path): array"] + elements.flatMap { $0.keyTypes(at: "\(path)[]") })
        case .object(let values):
            Set(["\(path): object"] + values.flatMap { $0.value.keyTypes(at: "\(path).\($0.key)") })
        }
    }

    /// The key paths of `old` that are missing here or have another type.
    func missingKeys(of old: JSONValue) -> [String] { old.keyTypes().subtracting(keyTypes()).sorted() }

    /// The value at `key` of an object.
    subscript(key: String) -> JSONValue? {
        guard case .object(let values) = self else { return nil }
        return values[key]
    }
}
