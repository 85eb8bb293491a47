/// A part of a YAML document that knows where it stands.
public struct YAMLNode: Sendable {
    /// What it holds.
    public enum Content: Sendable {
        /// The text of a scalar, without its quotes. An absent value is an empty text.
        case scalar(String)
        case sequence([YAMLNode])
        /// In the file's order; no key is there twice.
        case mapping([Entry])
    }

    /// A key of a mapping with its value.
    public struct Entry: Sendable {
        public var key: YAMLNode
        public var value: YAMLNode
    }

    /// What it holds.
    public let content: Content
    /// The line of the file in which it begins, from 1.
    public let line: Int

    /// The text; nil when it is no scalar.
    public var text: String? { if case .scalar(let text) = content { text } else { nil } }

    /// The elements; nil when it is no sequence.
    public var sequence: [YAMLNode]? { if case .sequence(let elements) = content { elements } else { nil } }

    /// The entries; nil when it is no mapping.
    public var mapping: [Entry]? { if case .mapping(let entries) = content { entries } else { nil } }

    /// The value of `key`; nil when it is not there.
    public subscript(key: String) -> YAMLNode? { mapping?.first { $0.key.text == key }?.value }
}

/// Why a text cannot be read.
public struct YAMLProblem: Error, Hashable, Sendable {
    /// What is wrong, e.g. `is not YAML: found character that cannot start any token`.
    public var reason: String
    /// What to do about it.
    public var remedy: String
    /// The line in which the broken construct begins, from 1.
    public var line: Int
}
