import EngineKit
import LinuxRuntime
import Reporting
import WireFormat
import YAMLReading

/// A mapping in a YAML file, with its position for error messages and a check for unknown keys.
package struct YAMLSection {
    private let node: YAMLNode
    private let file: String
    /// The name of the mapping in messages, e.g. `legacy`; empty for the file itself.
    private let path: String
    package let place: ConfigurationPlace

    /// Reads the text of a file whose outermost node is a mapping.
    package init(text: String, file: String) throws(ConfigurationError) {
        try Self.refuseWhatIsNotMeantAsYAML(text, file: file)
        let root: YAMLNode?
        do throws(YAMLProblem) {
            root = try YAMLNode.document(text)
        } catch {
            throw ConfigurationError(
                ConfigurationPlace(file: file, line: error.line),
                error.reason,
                remedy: error.remedy
            )
        }
        let place = ConfigurationPlace(file: file, line: 1)
        guard let root, root.mapping != nil else {
            throw ConfigurationError(
                place,
                "is not a mapping of keys to values",
                remedy: "see \(Documentation.path("docs/reference/configuration.md")) for the keys"
            )
        }
        self.init(node: root, file: file, path: "", place: place)
    }

    /// Names the real cause where the YAML parser would report something obscure.
    private static func refuseWhatIsNotMeantAsYAML(_ text: String, file: String) throws(ConfigurationError) {
        if CorosyncSection.isCorosyncConf(text) {
            throw ConfigurationError(
                ConfigurationPlace(file: file),
                "is a corosync.conf, but the bridge needs its own bridge.yaml",
                remedy:
                    """
                    pass a bridge.yaml that names this file as totem.corosyncConf; for an upgrade with the relay, \
                    use --old and --new
                    """
            )
        }
        for (index, line) in CorosyncSection.lines(of: text).enumerated() {
            let code = line.prefix { $0 != "#" }
            guard code.prefix(while: \.isWhitespace).contains("\u{A0}") || code.contains(":\u{A0}") else { continue }
            let place = ConfigurationPlace(file: file, line: index + 1)
            throw ConfigurationError(
                place,
                "has a non-breaking space, which YAML treats as a letter",
                remedy: "replace it with a plain space"
            )
        }
    }

    private init(node: YAMLNode, file: String, path: String, place: ConfigurationPlace) {
        self.node = node
        self.file = file
        self.path = path
        self.place = place
    }

    /// Rejects keys that are not in `known`, so that a misspelt key is not mistaken for an absent one.
    package func allowOnly(_ known: Set<String>) throws(ConfigurationError) {
        for key in (node.mapping ?? []).map(\.key) {
            guard let name = key.text, known.contains(name) else {
                throw ConfigurationError(
                    at(key),
                    "unknown key \(qualified(key.text ?? "?"))",
                    remedy: "valid keys: \(known.sorted().joined(separator: ", "))"
                )
            }
        }
    }

    /// The keys, in the file's order.
    package var keys: [String] { (node.mapping ?? []).compactMap(\.key.text) }

    /// The position of the value of `key`.
    package func place(of key: String) -> ConfigurationPlace { node[key].map(at) ?? place }

    /// The text of `key`; nil if it is absent.
    package func text(_ key: String) throws(ConfigurationError) -> String? {
        guard let value = node[key] else { return nil }
        guard let text = value.text, !text.isEmpty else {
            throw ConfigurationError(at(value), "\(qualified(key)) is not a string", remedy: "write `\(key): value`")
        }
        return text
    }

    /// Whether `key` is present, with any value.
    package func has(_ key: String) -> Bool { node[key] != nil }

    /// The text of a required key.
    package func requiredText(_ key: String) throws(ConfigurationError) -> String {
        guard let text = try text(key) else {
            throw ConfigurationError(place, "\(qualified(key)) is missing", remedy: "add it")
        }
        return text
    }

    /// The file that a required key names. Of a list of paths, it is the first that exists.
    package func requiredFile(_ key: String, from directory: String) throws(ConfigurationError) -> String {
        guard let names = node[key]?.sequence?.map({ $0.text ?? "" }), !names.isEmpty, !names.contains("") else {
            return FilePaths.resolve(try requiredText(key), from: directory)
        }
        let paths = names.map { FilePaths.resolve($0, from: directory) }
        guard let path = paths.first(where: { !FilePaths.isAbsent($0) }) else {
            throw ConfigurationError(
                place(of: key),
                "\(qualified(key)): there is no file \(paths.joined(separator: " or "))",
                remedy: "copy the file to this host, or correct the path"
            )
        }
        return path
    }

    /// The number of `key`; nil if it is absent.
    package func number<T: FixedWidthInteger>(_ key: String, _ range: ClosedRange<T>) throws(ConfigurationError) -> T? {
        guard let text = try text(key) else { return nil }
        guard let number = T(text), range.contains(number) else {
            throw ConfigurationError(
                place(of: key),
                "\(qualified(key)): \(text) is not a valid number",
                remedy: "write a whole number from \(range.lowerBound) to \(range.upperBound)"
            )
        }
        return number
    }

    /// The Boolean value of `key`; nil if it is absent.
    package func flag(_ key: String) throws(ConfigurationError) -> Bool? {
        guard let text = try text(key) else { return nil }
        switch text.lowercased() {
        case "true", "yes", "on": return true
        case "false", "no", "off": return false
        default:
            throw ConfigurationError(
                place(of: key),
                "\(qualified(key)): \(text) is neither true nor false",
                remedy: "write true or false"
            )
        }
    }

    /// The IP address of `key`; nil if it is absent.
    package func address(_ key: String) throws(ConfigurationError) -> IPAddress? {
        guard let text = try text(key) else { return nil }
        guard let address = IPAddress(text) else {
            throw ConfigurationError(
                place(of: key),
                "\(qualified(key)): \(text) is not an IP address",
                remedy: "use a numeric address"
            )
        }
        return address
    }

    /// The duration of `key`, in milliseconds or with the unit s or ms; nil if it is absent.
    package func interval(_ key: String) throws(ConfigurationError) -> Interval? {
        guard let text = try text(key) else { return nil }
        let digits = text.prefix { $0.isNumber }
        let unit = text.dropFirst(digits.count).trimmingPrefix { $0 == " " }
        guard let number = Int64(digits), number <= 86_400_000, number > 0, ["", "ms", "s"].contains(unit) else {
            throw ConfigurationError(
                place(of: key),
                "\(qualified(key)): \(text) is not a duration",
                remedy: "write milliseconds, or a unit: 500, 500 ms, 5 s"
            )
        }
        return unit == "s" ? .seconds(number) : .milliseconds(number)
    }

    /// The mapping of `key`; nil if it is absent.
    package func section(_ key: String) throws(ConfigurationError) -> YAMLSection? {
        guard let value = node[key] else { return nil }
        guard value.mapping != nil else {
            throw ConfigurationError(
                at(value),
                "\(qualified(key)) is not a mapping",
                remedy: "write its keys below it, indented"
            )
        }
        return YAMLSection(node: value, file: file, path: qualified(key), place: at(value))
    }

    /// The mapping of a required key.
    package func requiredSection(_ key: String) throws(ConfigurationError) -> YAMLSection {
        guard let section = try section(key) else {
            throw ConfigurationError(place, "\(qualified(key)) is missing", remedy: "add it")
        }
        return section
    }

    /// The mappings in the list of `key`; nil if it is absent.
    package func sections(_ key: String) throws(ConfigurationError) -> [YAMLSection]? {
        guard let value = node[key] else { return nil }
        guard let sequence = value.sequence else {
            throw ConfigurationError(
                at(value),
                "\(qualified(key)) is not a list",
                remedy: "write its elements with leading dashes"
            )
        }
        var result: [YAMLSection] = []
        for (index, element) in sequence.enumerated() {
            guard element.mapping != nil else {
                throw ConfigurationError(
                    at(element),
                    "\(qualified(key))[\(index)] is not a mapping",
                    remedy: "write its keys and values"
                )
            }
            result.append(
                YAMLSection(node: element, file: file, path: "\(qualified(key))[\(index)]", place: at(element))
            )
        }
        return result
    }

    /// The strings in the list of `key`; nil if it is absent.
    package func texts(_ key: String) throws(ConfigurationError) -> [String]? {
        guard let value = node[key] else { return nil }
        guard let sequence = value.sequence else {
            throw ConfigurationError(at(value), "\(qualified(key)) is not a list", remedy: "write e.g. [1, 2]")
        }
        return sequence.compactMap { $0.text }
    }

    /// Which packets are captured; nil if the key is absent.
    package func captureDirection() throws(ConfigurationError) -> CaptureDirection? {
        guard let text = try text("captureDirection") else { return nil }
        guard let direction = CaptureDirection(rawValue: text) else {
            throw ConfigurationError(
                place(of: "captureDirection"),
                "captureDirection: \(text) is unknown",
                remedy: "write all or sent"
            )
        }
        return direction
    }

    /// The full name of `key` in messages.
    func qualified(_ key: String) -> String { path.isEmpty ? key : "\(path).\(key)" }

    private func at(_ node: YAMLNode) -> ConfigurationPlace { ConfigurationPlace(file: file, line: node.line) }
}
