import WireFormat

/// Copies all values out of a packet, by the names that `ringbridge fields` lists. It allocates, unlike `FieldReader`.
package struct NamedValues {
    package enum Value {
        case number(Int128)
        case text(String)
        case bytes([UInt8])
    }

    /// A dissector needs it for the packets that `values` reads.
    package let selection: FieldSelection
    private let keys: [FieldReference]
    /// By their numbers in the catalogue.
    private let fields: [Int32: FieldReference]
    private var reader = FieldReader()

    package init(_ catalogue: FieldCatalogue) {
        let references = catalogue.allNames.compactMap(catalogue.reference)
        selection = FieldSelection(references)
        keys = references.filter { if case .key = $0.target { true } else { false } }
        let numbered = references.compactMap { reference -> (Int32, FieldReference)? in
            guard case .field = reference.target else { return nil }
            return reference.number.map { ($0, reference) }
        }
        fields = Dictionary(numbered) { first, _ in first }
    }

    /// Whether `name` is that of a key or a field, and not of a structure, a protocol or a message.
    package static func hasValues(_ name: String, in catalogue: FieldCatalogue) -> Bool {
        switch catalogue.reference(name)?.target {
        case .key?, .field?: true
        default: false
        }
    }

    package mutating func values(in packet: Dissection) -> [String: [Value]] {
        let present = Set(packet.headers.selectedFields + packet.tree.selectedFields).compactMap { fields[$0] }
        var values: [String: [Value]] = [:]
        for reference in keys + present {
            reader.forEachValue(of: reader.source(of: reference), in: packet) { datum, _ in
                if let value = Self.value(datum) { values[reference.name, default: []].append(value) }
                return true
            }
        }
        return values
    }

    private static func value(_ datum: FieldDatum) -> Value? {
        switch datum {
        case .unsigned(let number): .number(Int128(number))
        case .signed(let number), .time(let number): .number(Int128(number))
        case .address(let address): .text(address.description)
        case .text(let bytes): .text(String(decoding: bytes, as: UTF8.self))
        case .bytes(let bytes): .bytes(Array(bytes))
        case .present: nil
        }
    }
}
