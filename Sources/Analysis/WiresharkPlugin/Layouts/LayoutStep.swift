import WireFormat

/// One step of reading a message: a field, a structure, a list, or a decision about what follows. A layout is a list of them, in wire order;
/// unlike its `visit` function it can be looked at, and written down in another language.
indirect enum LayoutStep: Hashable {
    /// An integer.
    case number(String, type: String, FieldOrder, FieldStyle)
    /// Bytes.
    case bytes(String, LengthRule, FieldStyle)
    /// Text up to a NUL, of at most `limit` bytes.
    case terminated(String, limit: Int)
    /// Everything up to the end.
    case payload(String)
    /// A structure that has a layout of its own.
    case structure(String, LayoutID)
    /// Structures one after the other; without a rule up to the end.
    case list(String, LayoutID, LengthRule?)
    /// Integers one after the other.
    case numbers(String, type: String, FieldOrder, LengthRule, FieldStyle)
    /// The step again and again; a length that is an element of a list takes the next one each time.
    case repeated(LayoutStep, LengthRule)
    /// What follows depends on the value of a field that was read before.
    case choice(FieldPath, [LayoutCase], otherwise: [LayoutStep])
    /// What follows depends on whether bytes are left.
    case whereMore([LayoutStep], otherwise: [LayoutStep])
    /// The message is refused unless a field that was read before has such a value.
    case check(FieldPath, AcceptedValues)
}

/// What follows some values of a field.
struct LayoutCase: Hashable {
    var values: [UInt64]
    var steps: [LayoutStep]
}

/// The names that lead to a field: those of structures, and its own. Layouts may have dots in a name.
typealias FieldPath = [String]

/// A layout by its number.
typealias LayoutID = Int

/// In which byte order an integer is.
enum FieldOrder: Hashable {
    case little, big
    /// That of the sender.
    case sender
}

/// How many bytes, elements or repetitions there are.
enum LengthRule: Hashable {
    case constant(Int)
    /// So many, or as many as are left.
    case upTo(Int)
    /// As many as a field says.
    case value(FieldPath)
    /// As many as a field lacks to a number.
    case rest(of: Int, FieldPath)
    /// A field's value less a number, divided by another.
    case quotient(FieldPath, less: Int, by: Int)
    /// What a field's value lacks to a multiple.
    case filler(FieldPath, multiple: Int)
    /// The product of two fields.
    case product(FieldPath, FieldPath)
}

/// Which values of a field a receiver takes.
enum AcceptedValues: Hashable {
    case atMost(Int)
    case oneOf([UInt64])
}

/// How a field is shown, as a value that can be compared: `FieldFormat` with its functions asked for what they say.
enum FieldStyle: Hashable {
    case decimal, hexadecimal, text, address, hardwareAddress, padding
    case labels([Label])
    case flags([Label])

    /// A value, or the bits of a flag, and what it is called.
    struct Label: Hashable {
        var value: UInt64
        var text: String
    }

    /// The style of a field that has `width` bytes.
    init(_ format: FieldFormat, width: Int) {
        switch format {
        case .decimal: self = .decimal
        case .hexadecimal: self = .hexadecimal
        case .text: self = .text
        case .ipAddress: self = .address
        case .hardwareAddress: self = .hardwareAddress
        case .padding: self = .padding
        case .flags(let labels): self = .flags(labels.map { Label(value: $0.mask, text: $0.name) })
        case .labelled(let label):
            // No protocol here names greater values.
            let last: UInt64 = width == 1 ? 0xFF : 0xFFF
            self = .labels((0...last).compactMap { value in label(value).map { Label(value: value, text: $0.description) } })
        }
    }

    /// Values that a layout may depend on because they have a name.
    var namedValues: [UInt64] {
        switch self {
        case .labels(let labels), .flags(let labels): labels.map(\.value)
        default: []
        }
    }
}

extension LayoutStep {
    /// The name of the field that it reads; nil for a decision.
    var name: String? {
        switch self {
        case .number(let name, _, _, _), .bytes(let name, _, _), .terminated(let name, _), .payload(let name), .structure(let name, _),
            .list(let name, _, _), .numbers(let name, _, _, _, _):
            name
        case .repeated(let step, _): step.name
        case .choice, .whereMore, .check: nil
        }
    }
}
