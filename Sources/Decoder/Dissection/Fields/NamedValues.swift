import WireFormat

/// Copies all values out of a packet, by the names that `ringbridge fields` lists. It allocates, unlike `FieldReader`.
package struct NamedValues {
    package enum Value {
        /// `names` are those by which a filter finds it: its label, or the flags that are set.
        case number(Int128, names: [String] = [])
        case address(IPAddress)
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
            reader.forEachValue(of: reader.source(of: reference), in: packet) { datum, style in
                if let value = Self.value(datum, style.format) { values[reference.name, default: []].append(value) }
                return true
            }
        }
        return values
    }

    private static func value(_ datum: FieldDatum, _ format: FieldFormat) -> Value? {
        switch datum {
        case .unsigned(let number): .number(Int128(number), names: names(of: number, format))
        case .signed(let number): .number(Int128(number), names: names(of: UInt64(bitPattern: number), format))
        case .time(let number): .number(Int128(number))
        case .address(let address): .address(address)
        case .text(let bytes): .text(String(decoding: bytes, as: UTF8.self))
        case .bytes(let bytes): .bytes(Array(bytes))
        case .present: nil
        }
    }

    private static func names(of number: UInt64, _ format: FieldFormat) -> [String] {
        if case .labelled(let label) = format { return label(number).map { [$0.description] } ?? [] }
        return format.allNames.filter { format.names(number, as: Array($0.utf8)) }
    }
}
