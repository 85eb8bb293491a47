/// A node of a YAML document, with its line number.
public struct YAMLNode: Sendable {
    public enum Content: Sendable {
        /// The text of a scalar, without its quotes. An absent value is an empty text.
        case scalar(String)
        case sequence([YAMLNode])
        /// In the file's order, without duplicate keys.
        case mapping([Entry])
    }

    /// A key of a mapping with its value.
    public struct Entry: Sendable {
        public var key: YAMLNode
        public var value: YAMLNode

        /// The text of `key`, which is always a scalar.
        var name: String { key.text ?? "" }
    }

    public let content: Content
    /// The line of the file in which it begins, from 1.
    public let line: Int

    /// The text; nil if the node is not a scalar.
    public var text: String? { if case .scalar(let text) = content { text } else { nil } }

    /// The elements; nil if the node is not a sequence.
    public var sequence: [YAMLNode]? { if case .sequence(let elements) = content { elements } else { nil } }

    /// The entries; nil if the node is not a mapping.
    public var mapping: [Entry]? { if case .mapping(let entries) = content { entries } else { nil } }

    /// The value of `key`; nil if it is absent.
    public subscript(key: String) -> YAMLNode? { mapping?.first { $0.key.text == key }?.value }
}

/// Why a text cannot be read.
public struct YAMLProblem: Error, Hashable, Sendable {
    /// What is wrong, e.g. `is not YAML: found character that cannot start any token`.
    public var reason: String
    public var remedy: String
    /// The line in which the broken construct begins, from 1.
    public var line: Int
}
