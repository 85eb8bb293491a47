import TotemWire
import WireFormat

/// Every field of the plugin by its full name. Wireshark allows one type per name, even if dialects differ.
struct PluginFields {
    /// The field's type in Wireshark.
    enum Kind: String {
        case unsigned = "uint32"
        case wideUnsigned = "uint64"
        case signed = "int32"
        case wideSigned = "int64"
        case address = "ipv4"
        case text = "string"
        case bytes = "bytes"
        /// A structure.
        case group = "none"

        /// The kind that can represent both.
        func union(_ other: Kind) -> Kind {
            if self == other { return self }
            switch (self, other) {
            case (.group, _): return other
            case (_, .group): return self
            case (.unsigned, .wideUnsigned), (.wideUnsigned, .unsigned): return .wideUnsigned
            case (.unsigned, .signed), (.signed, .unsigned), (.wideSigned, .unsigned), (.unsigned, .wideSigned),
                (.signed, .wideSigned),
                (.wideSigned, .signed), (.wideSigned, .wideUnsigned), (.wideUnsigned, .wideSigned),
                (.signed, .wideUnsigned),
                (.wideUnsigned, .signed):
                return .wideSigned
            // The field is an address in one dialect, and a node id in another.
            case (.address, .unsigned), (.unsigned, .address): return .unsigned
            default: return .text
            }
        }
    }

    struct Field {
        var name: String
        var kind: Kind
        /// The maximum width of a number in bytes; 0 if unknown.
        var width = 0
        var isHexadecimal = false
        /// The labels of its values, if they are the same everywhere.
        var labels: [FieldStyle.Label]?
        var hasOneMeaning = true

        /// Its type in Wireshark, which determines the number of digits shown.
        var type: String {
            switch kind {
            case .unsigned where width > 0: "uint\(8 * width)"
            case .signed where width > 0: "int\(8 * width)"
            default: kind.rawValue
            }
        }
    }

    private(set) var fields: [Field] = []
    private var numbers: [String: Int] = [:]
    private let layouts: [LayoutLearner.Layout]

    init(_ messages: PluginMessages) {
        layouts = messages.learner.layouts
        for message in messages.messages { add(layouts[message.layout].steps, message.protocolName) }
        // A recovering ring encapsulates the messages of the old ring.
        for message in messages.messages
        where message.protocolName == "totem" && message.name == TotemMessageKind.mcast.name.description {
            add(layouts[message.layout].steps, "totem.recovered")
        }
        // Trailing bytes after the known fields.
        for message in messages.messages { add("\(message.protocolName).trailing", .bytes, .decimal) }
        for (name, kind) in Self.others { add(name, kind, .decimal) }
    }

    /// Fields that no learned layout has.
    private static let others: [(String, Kind)] = [
        ("totem.recovered", .group), ("security.cipher_type", .unsigned), ("security.hash_type", .unsigned),
        ("security.pad0", .unsigned), ("security.pad1", .unsigned), ("security.data", .bytes),
        ("security.hmac", .bytes),
    ]

    private mutating func add(_ steps: [LayoutStep], _ prefix: String) {
        for step in steps { add(step, prefix) }
    }

    private mutating func add(_ step: LayoutStep, _ prefix: String) {
        switch step {
        case .number(let name, let type, _, let style), .numbers(let name, let type, _, _, let style):
            let width = (Int(type.dropFirst()) ?? 0) / 8
            let signedKind: Kind = width == 8 ? .wideSigned : .signed
            let unsignedKind: Kind = width == 8 ? .wideUnsigned : .unsigned
            let kind = type.hasPrefix("i") ? signedKind : unsignedKind
            add("\(prefix).\(name)", kind, style, width: width)
        case .bytes(let name, let length, let style):
            let kind: Kind
            switch style {
            case .text: kind = .text
            case .address: kind = length == .constant(4) ? .address : .text
            default: kind = .bytes
            }
            add("\(prefix).\(name)", kind, style)
        case .terminated(let name, _): add("\(prefix).\(name)", .text, .text)
        case .payload(let name): add("\(prefix).\(name)", .bytes, .decimal)
        case .structure(let name, let layout), .list(let name, let layout, _):
            add("\(prefix).\(name)", .group, .decimal)
            add(layouts[layout].steps, "\(prefix).\(name)")
        case .repeated(let step, _): add(step, prefix)
        case .choice(_, let cases, let otherwise):
            for found in cases { add(found.steps, prefix) }
            add(otherwise, prefix)
        case .whereMore(let steps, let otherwise):
            add(steps, prefix)
            add(otherwise, prefix)
        case .check: break
        }
    }

    private mutating func add(_ name: String, _ kind: Kind, _ style: FieldStyle, width: Int = 0) {
        var labels: [FieldStyle.Label]?
        if case .labels(let found) = style { labels = found }
        guard let number = numbers[name] else {
            numbers[name] = fields.count
            fields.append(
                Field(name: name, kind: kind, width: width, isHexadecimal: style == .hexadecimal, labels: labels)
            )
            return
        }
        fields[number].kind = fields[number].kind.union(kind)
        fields[number].width = max(fields[number].width, width)
        fields[number].isHexadecimal = fields[number].isHexadecimal && style == .hexadecimal
        if kind != .group, fields[number].labels != labels { fields[number].hasOneMeaning = false }
    }
}
