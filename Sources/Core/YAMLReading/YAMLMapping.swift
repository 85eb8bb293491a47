import Reporting

/// The error that the reader of one kind of file throws.
package protocol YAMLFailure: Error {
    init(_ place: ConfigurationPlace, _ problem: String, remedy: String)
}

/// A mapping in a YAML file. A value of the wrong shape is an error that names its file and line, and is never skipped.
package struct YAMLMapping<Failure: YAMLFailure> {
    private var node: YAMLNode
    /// The name of the mapping in messages, e.g. `legacy`; empty for the file itself.
    private var path = ""
    private let acceptsEmptyText: Bool
    package private(set) var place: ConfigurationPlace

    /// Reads the text of a file whose outermost node is a mapping. `remedy` is for a file that is something else.
    package init(parsing text: String, file: String, acceptsEmptyText: Bool, remedy: String) throws(Failure) {
        let root: YAMLNode?
        do throws(YAMLProblem) {
            root = try YAMLNode.document(text)
        } catch {
            throw Failure(ConfigurationPlace(file: file, line: error.line), error.reason, remedy: error.remedy)
        }
        let place = ConfigurationPlace(file: file, line: 1)
        guard let root, root.mapping != nil else {
            throw Failure(place, "is not a mapping of keys to values", remedy: remedy)
        }
        node = root
        self.acceptsEmptyText = acceptsEmptyText
        self.place = place
    }

    // MARK: Keys

    /// Rejects keys that are not in `known`, so that a misspelt key is not mistaken for an absent one.
    package func allowOnly(_ known: Set<String>) throws(Failure) {
        for entry in node.mapping ?? [] where !known.contains(entry.name) {
            throw Failure(
                ConfigurationPlace(file: place.file, line: entry.key.line),
                "unknown key \(qualified(entry.name))",
                remedy: "valid keys: \(known.sorted().joined(separator: ", "))"
            )
        }
    }

    /// The keys, in the file's order.
    package var keys: [String] { (node.mapping ?? []).map(\.name) }

    /// Each key with a mapping that has no other, so that reading all values takes linear time.
    package var entries: [(key: String, entry: Self)] {
        (node.mapping ?? []).map { entry in
            var single = self
            single.node = YAMLNode(content: .mapping([entry]), line: entry.key.line)
            return (entry.name, single)
        }
    }

    /// Whether `key` is present, with any value.
    package func has(_ key: String) -> Bool { node[key] != nil }

    package func isList(_ key: String) -> Bool { node[key]?.sequence != nil }

    /// The position of the value of `key`.
    package func place(of key: String) -> ConfigurationPlace { node[key].map(at) ?? place }

    /// The full name of `key` in messages.
    package func qualified(_ key: String) -> String { path.isEmpty ? key : "\(path).\(key)" }

    /// An error about the value of `key`.
    package func error(_ problem: String, key: String, remedy: String) -> Failure {
        Failure(place(of: key), "\(qualified(key)): \(problem)", remedy: remedy)
    }

    /// The `value` that was read from `key`, which must be present.
    package func required<Value>(_ value: Value?, _ key: String) throws(Failure) -> Value {
        guard let value else { throw Failure(place, "\(qualified(key)) is missing", remedy: "add it") }
        return value
    }

    // MARK: Values, which are nil if the key is absent

    package func text(_ key: String) throws(Failure) -> String? {
        guard let value = node[key] else { return nil }
        guard let text = value.text, acceptsEmptyText || !text.isEmpty else {
            throw Failure(at(value), "\(qualified(key)) is not a string", remedy: "write `\(key): value`")
        }
        return text
    }

    package func requiredText(_ key: String) throws(Failure) -> String { try required(text(key), key) }

    package func number<T: FixedWidthInteger>(_ key: String, _ range: ClosedRange<T> = T.min...T.max) throws(Failure)
        -> T?
    {
        guard let text = try text(key) else { return nil }
        return try number(from: text, key, range)
    }

    package func requiredNumber<T: FixedWidthInteger>(_ key: String) throws(Failure) -> T {
        try number(from: requiredText(key), key, T.min...T.max)
    }

    package func flag(_ key: String) throws(Failure) -> Bool? {
        guard let text = try text(key) else { return nil }
        switch text.lowercased() {
        case "true", "yes", "on": return true
        case "false", "no", "off": return false
        default: throw error("\(text) is neither true nor false", key: key, remedy: "write true or false")
        }
    }

    /// The case that the value of a required key names.
    package func choice<Choice: CaseIterable & RawRepresentable<String>>(_ key: String) throws(Failure) -> Choice {
        let text = try requiredText(key)
        guard let choice = Choice(rawValue: text) else {
            let words = Choice.allCases.map(\.rawValue).joined(separator: ", ")
            throw error("\(text) is unknown", key: key, remedy: "write one of \(words)")
        }
        return choice
    }

    package func section(_ key: String) throws(Failure) -> Self? {
        guard let value = node[key] else { return nil }
        return try section(value, named: qualified(key), remedy: "write its keys below it, indented")
    }

    package func requiredSection(_ key: String) throws(Failure) -> Self { try required(section(key), key) }

    // MARK: Lists

    package func sections(_ key: String) throws(Failure) -> [Self]? {
        guard let elements = try list(key, remedy: "write its elements with leading dashes") else { return nil }
        var sections: [Self] = []
        for (index, element) in elements.enumerated() {
            let name = "\(qualified(key))[\(index)]"
            sections.append(try section(element, named: name, remedy: "write its keys and values"))
        }
        return sections
    }

    package func texts(_ key: String) throws(Failure) -> [String]? {
        guard let elements = try list(key, remedy: "write e.g. [1, 2]") else { return nil }
        var texts: [String] = []
        for (index, element) in elements.enumerated() {
            guard let text = element.text else {
                let remedy = "remove its colon or brackets, or put it in quotes"
                throw Failure(at(element), "\(qualified(key))[\(index)] is not a string", remedy: remedy)
            }
            texts.append(text)
        }
        return texts
    }

    package func numbers<T: FixedWidthInteger>(_ key: String) throws(Failure) -> [T]? {
        guard let texts = try texts(key) else { return nil }
        var numbers: [T] = []
        for text in texts { numbers.append(try number(from: text, key, T.min...T.max)) }
        return numbers
    }

    private func list(_ key: String, remedy: String) throws(Failure) -> [YAMLNode]? {
        guard let value = node[key] else { return nil }
        guard let elements = value.sequence else {
            throw Failure(at(value), "\(qualified(key)) is not a list", remedy: remedy)
        }
        return elements
    }

    private func section(_ value: YAMLNode, named name: String, remedy: String) throws(Failure) -> Self {
        guard value.mapping != nil else { throw Failure(at(value), "\(name) is not a mapping", remedy: remedy) }
        var section = self
        (section.node, section.path, section.place) = (value, name, at(value))
        return section
    }

    private func number<T: FixedWidthInteger>(from text: String, _ key: String, _ range: ClosedRange<T>) throws(Failure)
        -> T
    {
        guard let number = T(text), range.contains(number) else {
            let remedy = "write a whole number from \(range.lowerBound) to \(range.upperBound)"
            throw error("\(text) is not a valid number", key: key, remedy: remedy)
        }
        return number
    }

    private func at(_ node: YAMLNode) -> ConfigurationPlace { ConfigurationPlace(file: place.file, line: node.line) }
}
