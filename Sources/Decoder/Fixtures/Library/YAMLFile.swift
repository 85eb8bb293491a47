import Reporting
import YAMLReading

/// An error in a file of the library.
public struct FixtureError: Error, Sendable, Hashable, CustomStringConvertible {
    /// The file, and the line where there is one.
    public var place: String
    /// The problem, and its remedy unless that is obvious.
    public var reason: String

    public init(_ place: String, _ reason: String) {
        self.place = place
        self.reason = reason
    }

    public var description: String { "\(place): \(reason)" }
}

/// A mapping in one of the library's YAML files. It keeps its position, so that errors name the file and line.
package struct YAMLFile {
    private let node: YAMLNode
    private let path: String

    /// Reads a file whose outermost node is a mapping.
    package init(text: String, path: String) throws(FixtureError) {
        let root: YAMLNode?
        do throws(YAMLProblem) { root = try YAMLNode.document(text) } catch {
            throw FixtureError("\(path):\(error.line)", error.reason)
        }
        guard let root, root.mapping != nil else { throw FixtureError(path, "is not a mapping of keys to values") }
        self.init(node: root, path: path)
    }

    private init(node: YAMLNode, path: String) {
        self.node = node
        self.path = path
    }

    package func error(_ reason: String, key: String? = nil) -> FixtureError {
        let line = (key.flatMap { node[$0] } ?? node).line
        return FixtureError("\(path):\(line)", key.map { "\($0): \(reason)" } ?? reason)
    }

    /// Rejects keys that are not in `known`, so that a misspelt key is not treated as absent.
    package func allowOnly(_ known: Set<String>) throws(FixtureError) {
        guard let mapping = node.mapping else { throw error("is not a mapping") }
        for entry in mapping {
            let name = entry.key.text ?? ""
            guard known.contains(name) else { throw error("is not a known key", key: name) }
        }
    }

    private func value(_ key: String) -> YAMLNode? { node[key] }

    func optionalText(_ key: String) throws(FixtureError) -> String? {
        guard let value = value(key) else { return nil }
        guard let text = value.text else { throw error("is not a string", key: key) }
        return text
    }

    package func text(_ key: String) throws(FixtureError) -> String {
        guard let text = try optionalText(key) else { throw error("is missing", key: key) }
        return text
    }

    func texts(_ key: String) throws(FixtureError) -> [String] {
        guard let value = value(key) else { return [] }
        guard let sequence = value.sequence else { throw error("is not a list", key: key) }
        var texts: [String] = []
        for element in sequence {
            guard let text = element.text else { throw error("is not a list of strings", key: key) }
            texts.append(text)
        }
        return texts
    }

    func optionalFlag(_ key: String) throws(FixtureError) -> Bool? {
        switch try optionalText(key) {
        case nil: nil
        case "true": true
        case "false": false
        default: throw error("is neither true nor false", key: key)
        }
    }

    func flag(_ key: String) throws(FixtureError) -> Bool { try optionalFlag(key) ?? false }

    func number<Number: FixedWidthInteger>(_ key: String) throws(FixtureError) -> Number? {
        guard let text = try optionalText(key) else { return nil }
        guard let number = Number(text) else { throw error("\(text) is not a number", key: key) }
        return number
    }

    func requiredNumber<Number: FixedWidthInteger>(_ key: String) throws(FixtureError) -> Number {
        guard let number: Number = try number(key) else { throw error("is missing", key: key) }
        return number
    }

    func numbers(_ key: String) throws(FixtureError) -> [UInt32] {
        var numbers: [UInt32] = []
        for text in try texts(key) {
            guard let number = UInt32(text) else { throw error("\(text) is not a number", key: key) }
            numbers.append(number)
        }
        return numbers
    }

    func seconds(_ key: String) throws(FixtureError) -> Double? {
        guard let text = try optionalText(key) else { return nil }
        guard let seconds = Double(text), seconds.isFinite else {
            throw error("\(text) is not a time in seconds", key: key)
        }
        return seconds
    }

    func requiredSeconds(_ key: String) throws(FixtureError) -> Double {
        guard let seconds = try seconds(key) else { throw error("is missing", key: key) }
        return seconds
    }

    /// The mappings of a list.
    func list(_ key: String) throws(FixtureError) -> [YAMLFile] {
        guard let value = value(key) else { return [] }
        guard let sequence = value.sequence else { throw error("is not a list", key: key) }
        return sequence.map { YAMLFile(node: $0, path: path) }
    }

    /// The values of a mapping by their keys.
    package func mapping(_ key: String) throws(FixtureError) -> [(String, YAMLFile)] {
        guard let value = value(key) else { return [] }
        guard let mapping = value.mapping else { throw error("is not a mapping", key: key) }
        return mapping.map { ($0.key.text ?? "", YAMLFile(node: $0.value, path: path)) }
    }

    /// The mapping under `key`.
    func section(_ key: String) throws(FixtureError) -> YAMLFile? {
        guard let value = value(key) else { return nil }
        guard value.mapping != nil else { throw error("is not a mapping", key: key) }
        return YAMLFile(node: value, path: path)
    }

    /// This node's own value as text.
    package func scalarText() throws(FixtureError) -> String {
        guard let text = node.text else { throw error("is not a string") }
        return text
    }

    /// This node's own value as a number.
    func requiredNumber() throws(FixtureError) -> Int {
        guard let number = node.text.flatMap({ Int($0) }) else { throw error("is not a number") }
        return number
    }
}

/// `text` as a YAML scalar: plain if that is unambiguous, and otherwise in double quotes.
package func yamlText(_ text: String) -> String {
    let isPlain =
        !text.isEmpty && text.first != "-" && text.first != " " && text.last != " " && Double(text) == nil
        && !["true", "false", "null", "yes", "no", "on", "off", "~"].contains(text.lowercased())
        && text.utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"):
                true
            case UInt8(ascii: "-"), UInt8(ascii: "_"), UInt8(ascii: "."), UInt8(ascii: "/"), UInt8(ascii: " "),
                UInt8(ascii: "("),
                UInt8(ascii: ")"), UInt8(ascii: "+"), UInt8(ascii: ";"):
                true
            default: byte >= 0x80
            }
        }
    if isPlain { return text }
    var quoted = "\""
    for scalar in text.unicodeScalars {
        switch scalar {
        case "\"": quoted += "\\\""
        case "\\": quoted += "\\\\"
        case "\n": quoted += "\\n"
        case "\t": quoted += "\\t"
        default:
            if scalar.value < 0x20 || scalar.value == 0x7F {
                quoted += "\\x\(Hex.digits(scalar.value, width: 2))"
            } else {
                quoted.unicodeScalars.append(scalar)
            }
        }
    }
    return quoted + "\""
}
