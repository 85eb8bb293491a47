import FoundationEssentials

/// The JSON of all commands and state files, with sorted keys. Only the packet decoder has its own writer, for speed.
package enum JSON {
    /// `value` on one line, with a final newline.
    package static func line(_ value: some Encodable) throws -> String { try text(value, encoder()) + "\n" }

    /// `value` indented and with keys in snake case, with a final newline.
    package static func indented(_ value: some Encodable) throws -> String {
        let encoder = encoder()
        encoder.keyEncodingStrategy = .convertToSnakeCase
        encoder.outputFormatting.insert(.prettyPrinted)
        return try text(value, encoder) + "\n"
    }

    /// `string` as a JSON string.
    package static func quoted(_ string: String) -> String {
        let isPlain = string.utf8.allSatisfy { $0 >= 0x20 && $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\") }
        return isPlain ? "\"\(string)\"" : (try? text(string, encoder())) ?? "null"
    }

    package static func read<Value: Decodable>(_ type: Value.Type, from bytes: some Sequence<UInt8>) throws -> Value {
        try JSONDecoder().decode(type, from: Data(bytes))
    }

    private static func encoder() -> JSONEncoder {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return encoder
    }

    private static func text(_ value: some Encodable, _ encoder: JSONEncoder) throws -> String {
        String(decoding: try encoder.encode(value), as: UTF8.self)
    }
}
