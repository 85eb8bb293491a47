import CmanConversion
import YAMLReading

/// A YAML document that can be edited, and written again.
enum YAMLValue {
    case scalar(String)
    case sequence([YAMLValue])
    case mapping([String: YAMLValue])

    init(_ node: YAMLNode) {
        switch node.content {
        case .scalar(let text): self = .scalar(text)
        case .sequence(let nodes): self = .sequence(nodes.map(YAMLValue.init))
        case .mapping(let entries):
            self = .mapping(Dictionary(entries.map { ($0.key.text ?? "", YAMLValue($0.value)) }) { _, last in last })
        }
    }

    mutating func set(_ path: [String], to text: String) {
        guard let key = path.first else { return self = .scalar(text) }
        var entries: [String: YAMLValue] = if case .mapping(let present) = self { present } else { [:] }
        entries[key, default: .mapping([:])].set(Array(path.dropFirst()), to: text)
        self = .mapping(entries)
    }

    /// With a line for each key of the outermost mapping.
    var text: String { entries.map { "\($0)\n" }.joined() }

    private var entries: [String] {
        guard case .mapping(let entries) = self else { return [] }
        return entries.sorted { $0.key < $1.key }.map { "\(YAMLValue.scalar($0).flow): \($1.flow)" }
    }

    private var flow: String {
        switch self {
        case .scalar(let text): !text.isEmpty && text.allSatisfy(\.isLetter) ? text : BridgeFileWriter.quoted(text)
        case .sequence(let values): "[\(values.map(\.flow).joined(separator: ", "))]"
        case .mapping: "{ \(entries.joined(separator: ", ")) }"
        }
    }
}
